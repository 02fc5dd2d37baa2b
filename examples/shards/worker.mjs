// One of any number of workers that share twelve shards: `node worker.mjs`, in several terminals.
import { setTimeout } from 'node:timers/promises';
import { Pool } from 'graft-election/pool';

const servers = process.env.NATS_URL ?? 'nats://127.0.0.1:4222';
// A short promiseMs makes failover quick to watch. The default tolerates longer stalls.
const pool = await Pool.join({ name: 'tenants', jetstream: { servers }, promiseMs: 1_000 });

process.once('SIGINT', () => pool.close());
process.once('SIGTERM', () => pool.close());

/** Runs once for each shard that this worker owns. */
async function serve({ shard, term, signal }) {
  console.log(`took shard ${shard} with token ${term}`);
  try {
    // Process the shard here, and send `term` with every write.
    while (!signal.aborted) await setTimeout(1_000, undefined, { signal });
  } finally {
    console.log(`released shard ${shard}`);
  }
}

await pool.lead({ shards: 12 }, serve, { retry: true });
