// Manual runs and pauses of schedules, beside nodes, members and voters of release 3.0.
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
const graft = (...words: string[]) => graftHere([...words, 'report', '--server', server.urls.join()]);
const PAST = '2024-01-01T00:00:00.000Z';

test.each([
  ['old', 'new', []],
  ['new', 'old', []],
  ['old', 'new', ['new']],
  ['new', 'old', ['new']],
  ['new', 'new', ['old']],
])(
  '%s leader, %s member, voters %j: triggers and pauses work, and no message is malformed',
  async (age, otherAge, ages) => {
    const [jobs, ids] = [new ScheduledJobs(), ages.map((_, index) => `v${index}`)];
    const name = [age, otherAge, ...ages].join('-');
    const voters = await Promise.all(
      ages.map(async (each, index) => {
        const { Voter, MemoryJournal } = await poolLibrary(each);
        const options = {
          id: `v${index}`,
          voters: ids,
          directory: new MemoryJournal(),
          rpc: driver(),
          promiseMs: 3_000,
        };
        return closedAfterTest(await Voter.start(options));
      }),
    );
    const backend = () =>
      ages.length > 0 ? { rpc: driver() } : { jetstream: { servers: server.urls }, promiseMs: 3_000 };
    const leader = closedAfterTest(await (await poolLibrary(age)).Pool.join({ name, ...backend() }));
    const other = closedAfterTest(await (await poolLibrary(otherAge)).Pool.join({ name, ...backend() }));
    jobs.add(leader, 'report');
    await vi.waitUntil(() => jobs.records.size === 1, 30_000);
    const results = await Promise.all([
      graft('trigger', '--pool', name, ...(ages.length > 0 ? [] : ['--jetstream'])),
      other.trigger('report'),
    ]);
    expect(results).toMatchObject([{ code: 0 }, expect.any(Date)]);
    await vi.waitUntil(() => jobs.runs.length > 0, 30_000);

    // 3.0 refuses these unless our notices have the release, and our responses to its probes have a status.
    await other.trigger('report', { scheduledAt: PAST });
    await vi.waitUntil(() => jobs.runs.includes(PAST), 30_000);
    await other.schedules.pause('report');
    expect(leader.status().schedules).toMatchObject([{ pausedMs: expect.any(Number) }]);
    // This schedule has a store of its own, so only its leader can end the pause.
    if (age === 'old') await expect(other.schedules.resume('report')).rejects.toMatchObject({ code: 'UPGRADE_NEEDED' });
    await other.schedules.resume('report', age === 'old' ? { skipMissed: true } : {});
    expect(leader.status().schedules[0].pausedMs).toBeUndefined();
    expect(await other.schedules.runs('report')).toContainEqual(expect.objectContaining({ atMs: Date.parse(PAST) }));
    for (const each of [leader, other, ...voters]) expect(each.status().errors).not.toHaveProperty('MALFORMED_MESSAGE');
  },
);

test('an old leader of a cluster takes a trigger, a requested time and a pause', async () => {
  const [{ Node, MemoryLog }, nats] = [await importOld('index.js'), await importOld('transport/nats/index.js')];
  const rpc = new nats.NatsRpcDriver({ servers: server.urls }, { allowStepDown: true });
  const node = closedAfterTest(
    await Node.start({ id: 'a', cluster: { name: 'c', voters: ['a'] }, rpc, log: new MemoryLog() }),
  );
  const jobs = new ScheduledJobs();
  jobs.add(node, 'report');
  await vi.waitUntil(() => jobs.records.size === 1, 30_000);
  expect(await graft('trigger', '--cluster=c')).toMatchObject({ code: 0 });
  await vi.waitUntil(() => jobs.runs.length > 0, 30_000);
  expect(await graft('trigger', '--cluster=c', '--at', PAST)).toMatchObject({ code: 0 });
  await vi.waitUntil(() => jobs.runs.includes(PAST), 30_000);
  expect(await graft('schedules', 'pause', '--cluster=c')).toMatchObject({ code: 0 });
  expect(node.status().schedules).toMatchObject([{ pausedMs: expect.any(Number) }]);
  const stderr = expect.stringMatching(/stays paused, since its leader a runs release 3.0.*--skip-missed/);
  expect(await graft('schedules', 'resume', '--cluster=c')).toMatchObject({ stderr });
  expect(await graft('schedules', 'resume', '--cluster=c', '--skip-missed')).toMatchObject({ code: 0 });
  expect(node.status().schedules[0].pausedMs).toBeUndefined();
});
