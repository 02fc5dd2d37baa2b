// One member of a pool, in a process of its own. It leads whenever it can. It reports its events as
// `transport-member.mjs` does for a node, so that the two can be compared.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const { id, library, natsUrl, election } = JSON.parse(process.argv[2]);
const load = (file) => import(pathToFileURL(join(library, file)).href);
const { Pool } = await load('pool/index.js');
const { NatsRpcDriver } = await load('transport/nats/index.js');
const now = () => Number(process.hrtime.bigint()) / 1e6;

const pool = await Pool.join({ name: 'bench', member: id, rpc: new NatsRpcDriver({ servers: natsUrl }) });
pool.on('elected', ({ term }) => process.send({ elected: id, term, atMs: now() }));
// Errors are ignored, since the parent prints nothing but figures.
pool.on('asyncError', () => undefined);
void pool.lead(election, ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)));
process.send({ ready: id });
process.on('message', async (message) => {
  if (message !== 'stepDown') return;
  process.send({ begun: id, atMs: now() });
  await pool.stepDown(election);
});
process.on('disconnect', () => process.exit());
