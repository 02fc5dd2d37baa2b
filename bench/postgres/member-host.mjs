// A process with members of one service: node member-host.mjs <JSON>. Each member has a connection of its own.
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { AdvisoryLock } from './advisory-lock.mjs';

const { library, system, name, shards, limitMs } = JSON.parse(process.argv[2]);
const { Pool } = await import(pathToFileURL(join(library, 'pool/index.js')).href);
// A pool would load its client while it joins, which is measured.
if (system === 'jetstream') await import('@nats-io/transport-node');
const now = () => Number(process.hrtime.bigint()) / 1e6;

const members = new Map();
/** The starts and ends of work, which are sent together. */
const changes = [];

function report(member, shard, leads) {
  if (changes.push({ member, shard, leads, atMs: now() }) > 1) return;
  setImmediate(() => process.send({ changes: changes.splice(0) }));
}

async function joinPool(member, url) {
  const backend = system === 'postgres' ? { postgres: url } : { jetstream: { servers: url }, bucket: name };
  const pool = await Pool.join({ name, member, promiseMs: limitMs, initTimeoutMs: 30_000, ...backend });
  // Errors are ignored, since the parent prints nothing but figures.
  pool.on('asyncError', () => undefined);
  void pool.lead({ shards }, async ({ shard, signal }) => {
    report(member, shard, true);
    if (!signal.aborted) await once(signal, 'abort');
    report(member, shard, false);
  });
  return pool;
}

const ORDERS = {
  async join({ member, url }) {
    const lock = { url, shards, limitMs, report: (shard, leads) => report(member, shard, leads) };
    members.set(member, system === 'lock' ? new AdvisoryLock(lock) : await joinPool(member, url));
  },
  async leave({ member }) {
    await members.get(member).close();
    members.delete(member);
  },
  schedule({ member }) {
    void members.get(member).schedule('tick', '* * * * * *', ({ scheduledAt }) => {
      process.send({ lateMs: Date.now() - scheduledAt.getTime() });
    });
  },
};

process.on('message', async (order) => {
  const begunMs = now();
  await ORDERS[order.kind](order);
  process.send({ done: order.member, begunMs });
});
process.send({ ready: true });
process.on('disconnect', () => process.exit());
