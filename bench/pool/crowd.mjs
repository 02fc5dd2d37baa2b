// Many members of a pool in one process: node crowd.mjs <JSON>. Each behaves as if it had a process of its own. On an
// order, the leading one falls silent, as if its process had been killed.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const { id, size, library, natsUrl, election } = JSON.parse(process.argv[2]);
const load = (file) => import(pathToFileURL(join(library, file)).href);
const { Pool } = await load('pool/index.js');
const { NatsRpcDriver } = await load('transport/nats/index.js');
const now = () => Number(process.hrtime.bigint()) / 1e6;

const driver = new NatsRpcDriver({ servers: natsUrl });
const dead = new Set();

/** A driver that neither sends nor receives for a member that counts as dead. */
const rpc = {
  async openChannel(context, signal) {
    const isDead = () => dead.has(context.id);
    const receive = (subject, payload) => isDead() || context.receive(subject, payload);
    const channel = await driver.openChannel({ ...context, receive }, signal);
    return {
      publish: (subject, payload) => isDead() || channel.publish(subject, payload),
      close: () => channel.close(),
    };
  },
};

for (let index = 0; index < size; index++) {
  const member = `${id}-${index}`;
  const pool = await Pool.join({ name: 'bench', member, rpc });
  pool.on('elected', ({ term }) => process.send({ elected: member, term, atMs: now() }));
  pool.on('asyncError', () => undefined);
  void pool.lead(election, ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)));
}
process.send({ ready: id });
process.on('message', ({ kill }) => {
  dead.add(kill);
  process.send({ killed: kill, atMs: now() });
});
process.on('disconnect', () => process.exit());
