// In a Deployment, use a pool, which needs no plugin. This version uses voters. For JetStream, replace `rpc` with
// `jetstream: { servers }`.
import Fastify from 'fastify';
import { NatsRpcDriver } from 'graft-election/nats';
import { Pool } from 'graft-election/pool';
import { polling } from './polling.js';

async function main(): Promise<void> {
  const { NATS_URL: servers = 'nats://127.0.0.1:4222', PORT = '3000' } = process.env;
  const app = Fastify({ logger: true });
  // A container's first process ignores SIGTERM unless it has a handler, so this comes before the join.
  let stop: () => unknown = () => process.exit();
  process.on('SIGTERM', () => stop());
  const pool = await Pool.join({ name: 'orders', rpc: new NatsRpcDriver({ servers }), logger: app.log });
  app.get('/', async () => ({ instance: pool.member, leads: pool.isLeader('reports') }));
  app.addHook('preClose', () => pool.close());
  stop = () => app.close();
  await app.listen({ port: Number(PORT), host: '::' }); // on a kernel without IPv6, '0.0.0.0'

  const sendReports = polling(60_000, async ({ token }) => {
    app.log.info(`reports are sent with token ${token}`); // your work here
  });
  await pool.lead('reports', sendReports, { retry: true });
}

main();
