// A service in any number of copies: all of them answer requests, and one at a time runs the schedule.
import { createServer } from 'node:http';
import * as prom from '@prometheus-io/client';
import { PoolMetrics } from 'graft-election/metrics';
import { NatsRpcDriver } from 'graft-election/nats';
import { Pool } from 'graft-election/pool';

const { POOL, VOTES, NATS_URL, PORT } = process.env;

// A container's first process ignores SIGTERM unless it has a handler, so this comes before the start.
let stop = () => process.exit();
process.on('SIGTERM', () => stop());

// JetStream keeps the votes, or three voters do. Nothing else depends on that.
const options =
  VOTES === 'voters' ? { rpc: new NatsRpcDriver({ servers: NATS_URL }) } : { jetstream: { servers: NATS_URL } };
const pool = await Pool.join({ name: POOL, ...options, logger: console });
const registry = new prom.Registry();
new PoolMetrics({ prom, registry }).watchMember(pool);

const server = createServer(async (request, response) => {
  if (request.url === '/metrics') {
    response.setHeader('content-type', registry.contentType).end(await registry.metrics());
  } else {
    response.end(`${pool.member} ${pool.isLeader('schedule') ? 'leads' : 'serves'}\n`);
  }
}).listen(Number(PORT));

stop = async () => {
  await pool.close();
  server.close();
};

await pool.lead(
  'schedule',
  async ({ term, signal, sleep }) => {
    while (!signal.aborted) {
      console.log(`runs the schedule with token ${term}`);
      await sleep(1_000);
    }
  },
  { retry: true },
);
