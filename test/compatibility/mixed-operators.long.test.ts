// Pauses, requested times and removals beside members, voters and nodes of release 2.0, on real servers.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { builtRelease } from '../../scripts/build/built-release.mjs';
import * as current from '../../src/pool/index.ts';
import { NatsRpcDriver } from '../../src/transport/nats/index.ts';
import { graftHere } from '../cli/graft-here.ts';
import { closedAfterTest, ScheduledJobs } from '../cli/live/scheduled-jobs.ts';
import { JetstreamCluster } from '../support/jetstream-cluster.ts';
import { BUCKET_BACKENDS, usePoolBackends } from '../support/pool-backends.ts';

const WAIT = 30_000;
let server: JetstreamCluster;
let old: typeof current;
const importOld = (path: string) => import(pathToFileURL(join(builtRelease(), 'dist', path)).href);
beforeAll(async () => {
  old = await importOld('pool/index.js');
  server = await JetstreamCluster.start(1);
}, 600_000);
afterAll(() => server[Symbol.asyncDispose]());
const backends = usePoolBackends(() => server.urls);

const driver = () => new NatsRpcDriver({ servers: server.urls }, { allowStepDown: true });
const refusal = { code: 'UPGRADE_NEEDED' };
const PAST = { scheduledAt: '2024-01-01T00:00:00Z' };

describe.each(BUCKET_BACKENDS)('on %s', (backend) => {
  /** A pool with a job for every second. */
  function poolOf(name: string) {
    const [runs, errors] = [[] as number[], [] as string[]];
    const join = async ({ Pool }: typeof current, member: string) => {
      const pool = closedAfterTest(await Pool.join({ name, member, ...backends.options(backend), promiseMs: 1_500 }));
      pool.on('asyncError', ({ code, message }) => code === 'SCHEDULE_BLOCKED' && errors.push(message));
      void pool.schedule('report', '* * * * * *', ({ scheduledAt }) => void runs.push(+scheduledAt));
      return pool;
    };
    const untilRun = async () => {
      const sinceMs = Date.now();
      await vi.waitUntil(() => runs.at(-1) > sinceMs, WAIT);
    };
    const schedules = (...words: string[]) =>
      graftHere(['schedules', ...words, '--pool', name, ...backends.flags(backend)]);
    return { runs, errors, join, untilRun, schedules };
  }

  test('a pause and a requested time are refused while a member of 2.0 leads or stands by, and no run is lost', async () => {
    const { runs, join, untilRun } = poolOf('present');
    const first = await join(old, 'old');
    await untilRun();
    const second = await join(current, 'new');
    for (const leader of [first, second]) {
      await vi.waitUntil(() => leader.isLeader('report'), WAIT);
      // Members announce their release every 0.9 s.
      for (const _ of [1, 2, 3]) await untilRun();
      await expect(second.schedules.pause('report')).rejects.toMatchObject({
        ...refusal,
        message: expect.stringMatching(/since old/),
      });
      await expect(second.trigger('report', PAST)).rejects.toMatchObject(refusal);
      expect(await second.schedules.runs('report')).not.toEqual([]);
      await first.stepDown('report');
    }
    await second.close();
    await untilRun();
    expect(runs.map((atMs) => (atMs - runs[0]) / 1_000)).toEqual([...runs.keys()]);
  });

  test('after a rollback in a pause, 2.0 runs nothing until the command resumes the schedule, and skips the pause', async () => {
    const { runs, errors, join, untilRun, schedules } = poolOf('rollback');
    const member = await join(current, 'new');
    await untilRun();
    await member.schedules.pause('report');
    const pausedMs = Date.now();
    await member.close();
    await join(old, 'old');
    await vi.waitUntil(() => errors.length > 0 && Date.now() > pausedMs + 3_000, WAIT);
    expect(errors[0]).toMatch(/release 3\.0: upgrade, or resume the schedule\. Do not delete this record/);
    const resumedMs = Date.now();
    expect(await schedules('resume', 'report')).toMatchObject({ code: 0 });
    await untilRun();
    expect(runs.filter((atMs) => pausedMs < atMs && atMs < resumedMs)).toEqual([]);
  });

  test('2.0 begins a removed schedule afresh', async () => {
    const { runs, errors, join, untilRun, schedules } = poolOf('removed');
    const member = await join(current, 'new');
    await untilRun();
    await member.close();
    const count = runs.length;
    expect(await schedules('remove', 'report')).toMatchObject({ code: 0 });
    const removedMs = Date.now();
    await vi.waitUntil(() => Date.now() > removedMs + 2_000, WAIT);
    await join(old, 'old');
    await untilRun();
    expect([runs[count] > removedMs + 2_000, errors]).toEqual([true, []]);
  });
});

test.each(['leader', 'voter'])(
  'with a %s of 2.0, a pool on voters takes no command for a plain trigger',
  async (who) => {
    const [jobs, { Voter, MemoryJournal }] = [new ScheduledJobs(), who === 'voter' ? old : current];
    closedAfterTest(await Voter.start({ id: 'v', voters: ['v'], directory: new MemoryJournal(), rpc: driver() }));
    jobs.add(
      closedAfterTest(await (who === 'leader' ? old : current).Pool.join({ name: who, rpc: driver() })),
      'report',
    );
    const other = closedAfterTest(await current.Pool.join({ name: who, rpc: driver() }));
    await vi.waitUntil(() => jobs.records.size === 1, WAIT);
    await expect(other.schedules.pause('report')).rejects.toMatchObject(refusal);
    await expect(other.schedules.runs('report')).rejects.toMatchObject(refusal);
    await expect(other.trigger('report', PAST)).rejects.toMatchObject(refusal);
    expect(jobs.records.get('report')).not.toMatch(/request/);
  },
);

test('the commands refuse a pause and a requested time in a cluster with a node of 2.0', async () => {
  const [{ Node, MemoryLog }, nats] = [await importOld('index.js'), await importOld('transport/nats/index.js')];
  const rpc = new nats.NatsRpcDriver({ servers: server.urls }, { allowStepDown: true });
  const jobs = new ScheduledJobs();
  jobs.add(
    closedAfterTest(await Node.start({ id: 'a', cluster: { name: 'c', voters: ['a'] }, rpc, log: new MemoryLog() })),
    'report',
  );
  await vi.waitUntil(() => jobs.records.size === 1, WAIT);
  for (const words of [
    ['schedules', 'pause'],
    ['trigger', '--at', PAST.scheduledAt],
  ]) {
    const result = await graftHere([...words, 'report', '--cluster=c', '--server', server.urls.join()]);
    expect(result).toMatchObject({ code: 5, stderr: expect.stringMatching(/since a runs a release before 3\.0/) });
  }
  expect(jobs.runs).toEqual([]);
});
