// One member of a pool that leads its share of many shards, in a process of its own: node shard-member.mjs <JSON>.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { measureOnOrder } from './usage.mjs';

const { id, library, natsUrl, shards } = JSON.parse(process.argv[2]);
const load = (file) => import(pathToFileURL(join(library, file)).href);
const { Pool } = await load('pool/index.js');
const { NatsRpcDriver } = await load('transport/nats/index.js');
const now = () => Number(process.hrtime.bigint()) / 1e6;

const pool = await Pool.join({ name: 'bench', member: id, rpc: new NatsRpcDriver({ servers: natsUrl }) });
/** The times at which this member has won a shard. */
const times = [];
let led = 0;
pool.on('elected', () => {
  led += 1;
  times.push(now());
});
pool.on('deposed', () => {
  led -= 1;
});
// Errors are ignored, since the parent prints nothing but figures.
pool.on('asyncError', () => undefined);
void pool.lead({ shards }, ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)));
measureOnOrder();
process.on('message', ({ count, wonSinceMs }) => {
  if (count !== undefined) process.send({ count, id, led });
  if (wonSinceMs !== undefined) process.send({ id, won: times.filter((atMs) => atMs >= wonSinceMs) });
});
process.send({ ready: id });
process.on('disconnect', () => process.exit());
