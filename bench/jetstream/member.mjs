// A member of a pool on JetStream, in a process of its own: node member.mjs <JSON>. It leads all that it can.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const { id, library, natsUrl, name, limitMs, elections } = JSON.parse(process.argv[2]);
const { Pool } = await import(pathToFileURL(join(library, 'pool/index.js')).href);
const now = () => Number(process.hrtime.bigint()) / 1e6;

const pool = await Pool.join({ name, member: id, promiseMs: limitMs, jetstream: { servers: natsUrl } });
pool.on('elected', ({ election }) => process.send({ elected: id, election, atMs: now() }));
// Errors are ignored, since the parent prints nothing but figures.
pool.on('asyncError', () => undefined);
for (const election of elections) {
  void pool.lead(election, ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)));
}
process.send({ ready: id });
process.on('message', async (message) => {
  if (message !== 'stepDown') return;
  process.send({ begun: id, atMs: now() });
  await pool.stepDown(elections[0]);
});
process.on('disconnect', () => process.exit());
