// A member of a pool on voters. Start the voters as in docs/guide/pools.md, and then run this several times.
import { NatsRpcDriver } from 'graft-election/nats';
import { Pool } from 'graft-election/pool';

const rpc = new NatsRpcDriver({ servers: process.env.NATS_URL ?? 'nats://127.0.0.1:4222' });
const pool = await Pool.join({ name: 'orders', rpc });
process.on('SIGTERM', () => pool.close());

await pool.lead('nightly-report', async ({ term, signal, sleep }) => {
  console.log(`${pool.member} leads with token ${term}`); // pool.member identifies this instance
  while (!signal.aborted) await sleep(1_000); // your work here
});
