// One instance of a service with shards, in a process of its own: node service-member.mjs <JSON>.
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

const { id, library, natsUrl, backend, promiseMs, shards, drainMs } = JSON.parse(process.argv[2]);
const load = (file) => import(pathToFileURL(join(library, file)).href);
const { Pool } = await load('pool/index.js');
const { NatsRpcDriver } = await load('transport/nats/index.js');
// The driver would load its client while joining, and five instances that do so at once can delay a renewal.
await import('nats');
const now = () => Number(process.hrtime.bigint()) / 1e6;
process.on('disconnect', () => process.exit());

// It joins on order, so that the figures leave out the start of Node.js.
process.send({ ready: id });
await once(process, 'message');
const keeper =
  backend === 'voters'
    ? { rpc: new NatsRpcDriver({ servers: natsUrl }) }
    : { jetstream: { servers: natsUrl }, promiseMs };
const closing = once(process, 'message');
const pool = await Pool.join({ name: 'bench', member: id, ...keeper });
// Errors are ignored, since the parent prints nothing but figures.
pool.on('asyncError', () => undefined);
pool.on('deposed', ({ reason }) => reason === 'leaseExpired' && process.send({ lapsed: true }));
void pool.lead({ shards }, async ({ shard, signal }) => {
  process.send({ started: shard, atMs: now() });
  await once(signal, 'abort');
  process.send({ stopped: shard, atMs: now() });
  await sleep(drainMs);
});
await closing;
await pool.close();
process.send({ closed: id });
