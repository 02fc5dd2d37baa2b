// Two queues, and a drain in the middle: the jobs of each tenant are handled once, in their order.
import { Pool } from 'graft-election/pool';
import { connect } from 'nats';
import { perTenant } from './per-tenant.js';
import { until } from './three-nodes.js';

const connection = await connect({ servers: process.env['NATS_URL'] ?? '' });
await (await connection.jetstreamManager()).streams.add({ name: 'jobs', subjects: ['jobs.*'] });

const shards = ['acme', 'globex'];
const handled: { readonly member: string; readonly job: string }[] = [];
const join = (member: string) => Pool.join({ name: 'per-tenant', member, jetstream: connection });
const lead = (pool: Pool) =>
  pool.lead(
    { name: 'tenant', shards },
    perTenant(connection, async (job) => void handled.push({ member: pool.member, job: job.string() })),
  );
async function send(from: number): Promise<void> {
  for (let number = from; number < from + 5; number++) {
    for (const tenant of shards) await connection.jetstream().publish(`jobs.${tenant}`, `${tenant} ${number}`);
  }
}

const [a, b] = await Promise.all([join('a'), join('b')]);
const work = [lead(a)];
await send(0);
await until(() => handled.length >= 10);
work.push(lead(b));
await Promise.all([a.drain(), send(5)]);
await send(10);
await until(() => handled.length >= 30);
await Promise.all([a.close(), b.close(), ...work]);
await connection.close();
const isInOrder = shards.every((tenant) =>
  handled.filter(({ job }) => job.startsWith(tenant)).every(({ job }, index) => job === `${tenant} ${index}`),
);
console.log(`the last by ${handled.at(-1)?.member}, once and in order: ${isInOrder}`);
