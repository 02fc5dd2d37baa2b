// The service of deploy/kubernetes/reports.yaml: one pod leads and does the work, all show who leads and their metrics.
import { once } from 'node:events';
import { createServer } from 'node:http';
import * as prom from '@prometheus-io/client';
import { Node } from 'graft-election';
import { NodeMetrics } from 'graft-election/metrics';
import { NatsRpcDriver } from 'graft-election/nats';

const { NODE_ID, VOTERS = '', NATS_URL, LOG, PORT, HANDOVER_PORT } = process.env;

// A container's first process ignores SIGTERM unless it has a handler, so this comes before the start.
let stop = () => process.exit();
process.on('SIGTERM', () => stop());

const registry = new prom.Registry();
const metrics = new NodeMetrics({ prom, registry });
const node = await Node.start({
  cluster: { name: 'reports', voters: VOTERS.split(',') },
  id: NODE_ID,
  rpc: new NatsRpcDriver({ servers: NATS_URL }),
  log: LOG,
  logger: console,
});
metrics.watch(node);

// Ready from the first leader on, so that a rollout waits until a restarted voter has reached the others. It stays
// ready, because nobody leads while the work fails on every pod, or while NATS is down.
let hasSeenLeader = node.leader !== undefined;
node.on('leaderChange', ({ leader }) => {
  hasSeenLeader ||= leader !== undefined;
});

// For Kubernetes and Prometheus.
const server = createServer(async (request, response) => {
  if (request.url === '/metrics') {
    response.setHeader('content-type', registry.contentType).end(await registry.metrics());
  } else if (request.url === '/ready') {
    const isReady = hasSeenLeader && node.state !== 'CLOSED';
    response.writeHead(isReady ? 200 : 503).end(`${node.leader ?? 'no leader is known'}\n`);
  } else if (request.url === '/alive') {
    response.writeHead(node.state === 'CLOSED' ? 503 : 200).end();
  } else {
    response.writeHead(404).end();
  }
}).listen(Number(PORT));

// For the pod's own preStop hook: nobody else reaches the loopback address.
const handover = createServer(async (_request, response) => {
  await node.stepDown();
  response.end();
}).listen(Number(HANDOVER_PORT), '127.0.0.1');

stop = async () => {
  await node.close();
  for (const each of [server, handover]) {
    each.close();
    each.closeAllConnections();
  }
};

// Runs while, and only while, this pod leads. With `retry`, an error in the work is logged and does not end the process.
await node.lead(
  async ({ term, signal }) => {
    console.log(`${NODE_ID} is at work in term ${term}`);
    if (!signal.aborted) await once(signal, 'abort');
  },
  { retry: true },
);
