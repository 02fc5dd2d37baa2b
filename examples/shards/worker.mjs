// One of any number of workers that consume a queue per tenant: `node worker.mjs`, in several terminals.
import { setTimeout } from 'node:timers/promises';
import { Pool } from 'graft-election/pool';
import { AckPolicy, connect, nanos } from 'nats';

const connection = await connect({
  servers: process.env.NATS_URL ?? 'nats://127.0.0.1:4222',
  maxReconnectAttempts: -1,
});
const manager = await connection.jetstreamManager();
await manager.streams.add({ name: 'jobs', subjects: ['jobs.*'] });

// A short promiseMs makes failover quick to watch. The default tolerates longer stalls.
const pool = await Pool.join({
  name: 'tenants',
  jetstream: connection,
  promiseMs: 1_000,
  metadata: { pid: `${process.pid}` },
});
pool.on('asyncError', (error) => console.error(error.message));
process.on('SIGINT', () => pool.close());
process.on('SIGTERM', () => pool.close());

/** Twelve tenants, and every other one that has been sent a job. A real service would ask its database. */
async function listTenants() {
  const { state } = await manager.streams.info('jobs', { subjects_filter: 'jobs.*' });
  const seen = Object.keys(state.subjects ?? {}).map((subject) => subject.slice('jobs.'.length));
  return [...new Set([...Array.from({ length: 12 }, (_, index) => `${index + 1}`), ...seen])];
}

/** Runs once for each tenant that this worker owns, and handles its jobs in order. */
async function consume({ shard: tenant, term, signal, isLeader }) {
  console.log(`took tenant ${tenant} with token ${term}`);
  try {
    await manager.consumers.add('jobs', {
      durable_name: tenant,
      filter_subject: `jobs.${tenant}`,
      ack_policy: AckPolicy.Explicit,
      max_ack_pending: 1,
      ack_wait: nanos(5_000),
      max_deliver: 5,
    });
    const consumer = await connection.jetstream().consumers.get('jobs', tenant);
    while (!signal.aborted) {
      const job = await consumer.next({ expires: 1_000 });
      if (job === null) continue;
      try {
        if (!isLeader()) return job.nak();
        if (job.string() === 'fail') throw new Error(`job ${job.seq} asked to fail`);
        // Handle the job here, and send `term` with every write.
        console.log(`tenant ${tenant}: ${job.string()}`);
        await job.ackAck();
      } catch (error) {
        job.nak();
        throw error;
      }
    }
  } finally {
    console.log(`released tenant ${tenant}`);
  }
}

async function followTenants() {
  for (;;) {
    await setTimeout(1_000, undefined, { ref: false });
    try {
      pool.setShards('tenant', await listTenants());
    } catch (error) {
      if (!connection.isClosed()) console.error(`the list of tenants stays as it is: ${error.message}`);
    }
  }
}

const leading = pool.lead({ name: 'tenant', shards: await listTenants() }, consume, { retry: true });
void followTenants();
await leading;
await connection.close();
