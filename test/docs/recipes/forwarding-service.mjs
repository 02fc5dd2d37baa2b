// A service around examples/recipes/forward-to-leader.ts, on a pool or as a node. It prints each request that it handles.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import express from 'express';
import { MemoryLog, Node } from 'graft-election';
import { NatsRpcDriver } from 'graft-election/nats';
import { Pool } from 'graft-election/pool';
import { forwardToLeader, ofNode, ofPool } from './forward/forward.js';
import { drain } from './replica-server.mjs';

const { kind, name, id, servers, addresses } = JSON.parse(process.argv[2]);

async function joinPool() {
  const pool = await Pool.join({
    name,
    jetstream: { servers },
    promiseMs: 3_000,
    metadata: { address: addresses[id] },
  });
  void pool.lead('writer', () => {});
  return {
    election: ofPool(pool, 'writer'),
    stepDown: () => pool.stepDown('writer'),
    leave: () => pool.drain(),
    close: () => pool.close(),
  };
}

async function startNode() {
  const cluster = { name, voters: Object.keys(addresses) };
  const timings = { electionTimeoutMinMs: 1_500, electionTimeoutMaxMs: 2_000 };
  const node = await Node.start({ id, cluster, timings, rpc: new NatsRpcDriver({ servers }), log: new MemoryLog() });
  return {
    election: ofNode(node, addresses),
    stepDown: () => node.stepDown(),
    leave: () => node.stepDown(),
    close: () => node.close(),
  };
}

const { election, stepDown, leave, close } = await (kind === 'pool' ? joinPool() : startNode());

async function handle({ method, url, headers }, { body, token }) {
  console.log(`handles ${url}`);
  if (headers['x-hang-on'] === id) await new Promise(() => {});
  if (url === '/throws') throw new Error('no stock');
  const reply = { id, token, method, url, body: String(body), user: headers['x-user'] };
  return { status: url === '/busy' ? 503 : 201, headers: { 'x-order': '7' }, body: JSON.stringify(reply) };
}

const routes = {
  '/step-down': (_request, response) => stepDown().then(() => response.end()),
  '/idempotent': forwardToLeader(election, handle, { idempotent: true, attemptTimeoutMs: 1_000 }),
  '/express': express().post('/express', forwardToLeader(election, handle)),
  '/api/orders': express().use('/api', express.Router().post('/orders', forwardToLeader(election, handle))),
  '/parsed': express().use(express.json()).post('/parsed', forwardToLeader(election, handle)),
  '/close': (_request, response) => close().then(() => response.end()),
  '/hasty': forwardToLeader(election, handle, { timeoutMs: 500 }),
};
const others = forwardToLeader(election, handle);
const server = createServer((request, response) => (routes[request.url] ?? others)(request, response));
await once(server.listen(new URL(addresses[id]).port, '127.0.0.1'), 'listening');
process.once('SIGTERM', async () => {
  await leave();
  await sleep(1_000);
  await drain(server);
  await close();
});
console.log('listens');
