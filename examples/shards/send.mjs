// Queues a job for a tenant, and says which worker owns that tenant: `node send.mjs TENANT TEXT`.
import { Pool } from 'graft-election/pool';
import { connect } from 'nats';

const [tenant = '7', text = 'hello'] = process.argv.slice(2);
if (!/^[\w-]{1,64}$/.test(tenant)) throw new Error("a tenant's name is 1 to 64 ASCII letters, digits, '_' and '-'");

const connection = await connect({ servers: process.env.NATS_URL ?? 'nats://127.0.0.1:4222' });
await connection.jetstream().publish(`jobs.${tenant}`, text);

// This member leads nothing. It only asks.
const pool = await Pool.join({ name: 'tenants', jetstream: connection, promiseMs: 1_000 });
const leader = await pool.leaderOf(`tenant.${tenant}`);
console.log(
  leader ? `queued for the worker with pid ${leader.metadata.pid}` : 'queued; no worker owns this tenant yet',
);
await pool.close();
await connection.close();
