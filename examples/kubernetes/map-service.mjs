// A replicated map for deploy/kubernetes/store.yaml. Replace the route with your own.
import * as prom from '@prometheus-io/client';
import { NodeMetrics } from 'graft-election/metrics';
import { NatsRpcDriver } from 'graft-election/nats';
import { ReplicatedMap } from 'graft-election/replica';
import { createReplicaServer, drain } from './replica-server.mjs';

const { CLUSTER, NODE_ID, VOTERS, NATS_URL, DATA_DIR, PORT } = process.env;
if (!DATA_DIR) throw new Error('DATA_DIR is not set: give the folder in which this process keeps its data');

// A container's first process ignores SIGTERM unless it has a handler, so this comes before the start.
let stop = () => process.exit();
process.on('SIGTERM', () => stop());

const map = await ReplicatedMap.start({
  cluster: { name: CLUSTER, voters: VOTERS?.split(',') },
  id: NODE_ID,
  join: true, // pods that are not in VOTERS join the running cluster
  rpc: new NatsRpcDriver({ servers: NATS_URL }, { allowAdmin: true }), // for backups and graft members
  directory: `${DATA_DIR}/log`,
  logger: console,
  maxBytes: 224 * 2 ** 20, // what the manifest's memory and volume allow
});
const registry = new prom.Registry();
new NodeMetrics({ prom, registry }).watchMap(map);

const server = createReplicaServer({
  election: map.replica.election,
  registry,
  routes: {
    'POST /visits': () => map.update('visits', (count = 0) => count + 1),
  },
}).listen(Number(PORT));

stop = async () => {
  await drain(server);
  await map.close();
};
