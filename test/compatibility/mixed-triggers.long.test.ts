// Manual runs of schedules, beside nodes, members and voters of release 2.0.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import * as current from '../../src/pool/index.ts';
import { NatsRpcDriver } from '../../src/transport/nats/index.ts';
import { graftHere } from '../cli/graft-here.ts';
import { closedAfterTest, ScheduledJobs } from '../cli/live/scheduled-jobs.ts';
import { JetstreamCluster } from '../support/jetstream-cluster.ts';

let server: JetstreamCluster;
let release: string;
beforeAll(async () => {
  release = builtRelease();
  server = await JetstreamCluster.start(1);
}, 600_000);
afterAll(() => server[Symbol.asyncDispose]());

const importOld = (path: string) => import(pathToFileURL(join(release, 'dist', path)).href);
const poolLibrary = async (age: string): Promise<typeof current> =>
  age === 'old' ? await importOld('pool/index.js') : current;
const driver = () => new NatsRpcDriver({ servers: server.urls }, { allowStepDown: true });
const trigger = (...flags: string[]) => graftHere(['trigger', 'report', '--server', server.urls.join(), ...flags]);

test.each([
  ['old', []],
  ['old', ['new']],
  ['new', ['old']],
])('%s leader, voters %j: a request works, and nobody reports a malformed message', async (age, ages) => {
  const [jobs, name, ids] = [new ScheduledJobs(), [age, ...ages].join('-'), ages.map((_, index) => `v${index}`)];
  const voters = await Promise.all(
    ages.map(async (each, index) => {
      const { Voter, MemoryJournal } = await poolLibrary(each);
      const options = { id: `v${index}`, voters: ids, directory: new MemoryJournal(), rpc: driver(), promiseMs: 1_500 };
      return closedAfterTest(await Voter.start(options));
    }),
  );
  const backend = () =>
    ages.length > 0 ? { rpc: driver() } : { jetstream: { servers: server.urls }, promiseMs: 1_500 };
  const leader = closedAfterTest(await (await poolLibrary(age)).Pool.join({ name, ...backend() }));
  const other = closedAfterTest(await current.Pool.join({ name, ...backend() }));
  jobs.add(leader, 'report');
  await vi.waitUntil(() => jobs.records.size === 1, 30_000);
  const results = await Promise.all([
    trigger('--pool', name, ...(ages.length > 0 ? [] : ['--jetstream'])),
    other.trigger('report'),
  ]);
  expect(results).toMatchObject([{ code: 0 }, expect.any(Date)]);
  await vi.waitUntil(() => jobs.runs.length > 0, 30_000);
  for (const each of [leader, other, ...voters]) expect(each.status().errors).not.toHaveProperty('MALFORMED_MESSAGE');
});

test('an old leader of a cluster takes a request', async () => {
  const [{ Node, MemoryLog }, nats] = [await importOld('index.js'), await importOld('transport/nats/index.js')];
  const rpc = new nats.NatsRpcDriver({ servers: server.urls }, { allowStepDown: true });
  const node = closedAfterTest(
    await Node.start({ id: 'a', cluster: { name: 'c', voters: ['a'] }, rpc, log: new MemoryLog() }),
  );
  const jobs = new ScheduledJobs();
  jobs.add(node, 'report');
  await vi.waitUntil(() => jobs.records.size === 1, 30_000);
  expect(await trigger('--cluster=c')).toMatchObject({ code: 0 });
  await vi.waitUntil(() => jobs.runs.length > 0, 30_000);
});
