// Rules P15 and J15 on real processes: one member reaches a real server through a proxy that turns slow.
import { pathToFileURL } from 'node:url';
import { expect, test, vi } from 'vitest';
import { Subprocess } from '../../scripts/harness/subprocess.mjs';
import { MemoryJournal, Voter } from '../../src/pool/index.ts';
import { NatsRpcDriver } from '../../src/transport/nats/index.ts';
import { DIST } from '../support/built.ts';
import { JetstreamCluster } from '../support/jetstream-cluster.ts';
import { startPostgres } from '../support/pool-backends.ts';
import { Link } from '../verification/chaos/link.ts';

const MEMBER = `
  import { once } from 'node:events';
  const [library, backend, servers] = process.argv.slice(1);
  const { Pool } = await import(library + '/pool/index.js');
  const { NatsRpcDriver } = await import(library + '/transport/nats/index.js');
  const bucket = backend === 'postgres' ? { postgres: servers } : { jetstream: { servers } };
  const where = backend === 'voters' ? { rpc: new NatsRpcDriver({ servers }) } : bucket;
  const pool = await Pool.join({ name: 'tenants', ...where });
  pool.on('asyncError', ({ code, message }) => console.log(code, message));
  process.on('message', () => process.send(pool.status().elections.filter(({ role }) => role === 'leading').length));
  console.log('joined');
  await pool.lead({ shards: 60 }, ({ signal }) => once(signal, 'abort'));
`;

test.concurrent.each([
  ['voters', 600, 'VOTERS_SILENT'],
  ['jetstream', 1_500, 'BUCKET_SILENT'],
  ['postgres', 700, 'BUCKET_SILENT'],
])(
  'on %s, the others lead all shards while a member is %i ms late each way',
  { timeout: 300_000 },
  async (backend, delayMs, code) => {
    await using server = await JetstreamCluster.start(1);
    await using postgres = backend === 'postgres' ? await startPostgres() : undefined;
    const url = postgres?.url ?? server.urls[0];
    const { port } = new URL(url);
    await using link = await Link.open('slow', () => Number(port));
    const rpc = new NatsRpcDriver({ servers: server.urls });
    await using _voter = await Voter.start({
      id: 'v1',
      voters: ['v1'],
      directory: new MemoryJournal(),
      rpc,
      promiseMs: 1_000,
    });
    const library = pathToFileURL(DIST).href;
    const start = (servers: string) =>
      Subprocess.fork(['--input-type=module', '-e', MEMBER, library, backend, servers], { stdout: 'collect' });
    await using slow = start(url.replace(`:${port}`, `:${link.port}`));
    await using second = start(url);
    await using third = start(url);
    const members = [slow, second, third];
    for (const member of members) await member.prints(/joined/);
    const spread = () => Promise.all(members.map((member) => member.ask('led')));
    const untilSpread = (counts: number[]) => vi.waitFor(async () => expect(await spread()).toEqual(counts), 90_000);
    await untilSpread([20, 20, 20]);

    const cures = [link.up, link.down].map((way) => way.add({ kind: 'delay', delayMs }));
    await slow.prints(new RegExp(`${code} .* too late to keep a lease`));
    await untilSpread([0, 30, 30]);
    for (const cure of cures) cure();
    await untilSpread([20, 20, 20]);
  },
);
