// How the runs of a group share their member's slots, in simulated time.
import { expect, test, vi } from 'vitest';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { scheduleFinding } from '../../src/schedule/core/schedule-finding.ts';
import { shardElection, shardOf } from '../../src/schedule/group-list.ts';
import { RunSlot } from '../../src/schedule/run-slot.ts';
import { GroupStage, tenants } from './group-stage.ts';

const MINUTE = 60_000;
const FOREVER = 1e9;

test('a job of 16 minutes finishes once, and the next run gets its slot after 15', async () => {
  const stage = new GroupStage();
  const job = (_run, { wait }) => stage.calls.length === 1 && wait(16 * MINUTE);
  const { pool } = await stage.join('a', tenants(2), job, { concurrency: 1, retries: 3 });
  await stage.until(959);
  expect(stage.calls).toHaveLength(1);
  await stage.until(961);
  expect(stage.calls).toHaveLength(2);
  await stage.until(1_100);
  const runs = await stage.clock.settled(pool.schedules.runs(`digest.${stage.calls[0].id}`));
  expect([runs, stage.calls.length, stage.errors]).toMatchObject([[{ state: 'finished', attempt: 1 }], 2, []]);
});

test('a run with a timeout keeps its slot until it ends', async () => {
  const stage = new GroupStage();
  await stage.join('a', tenants(2), ({ sleep }) => sleep(16 * MINUTE), { concurrency: 1, timeoutMs: 60 * MINUTE });
  await stage.until(1_019);
  expect(stage.calls).toHaveLength(1);
  await stage.until(1_021);
  expect(stage.calls).toHaveLength(2);
});

test('a hung job also gives up its slot if its leadership has ended', async () => {
  const stage = new GroupStage();
  const job = (_run, { wait }) => stage.calls.length === 1 && wait(FOREVER);
  const { pool } = await stage.join('a', tenants(2), job, { concurrency: 1 });
  await stage.until(61);
  void pool.stepDown(shardElection('digest', shardOf(stage.calls[0].id)));
  await stage.until(961);
  expect(stage.calls.map(({ id }) => id).sort()).toEqual(['t1', 't2']);
});

test('a hung run is not aborted, and is reported when the next one is overdue', async () => {
  const stage = new GroupStage();
  const { pool } = await stage.join('a', tenants(1, '0 1,18 0 * * *'), (_run, { wait }) => wait(FOREVER));
  await stage.until(18 * 60 + 70);
  expect(pool.status().schedules.map(scheduleFinding)).toMatchObject([
    { subject: 'digest' },
    { code: 'scheduleOverdue', text: expect.stringMatching(/digest.t1 is overdue, since an earlier run has not/) },
  ]);
  expect([stage.warnings, stage.errors]).toEqual([[expect.stringMatching(/digest.t1 is overdue/)], []]);
});

/** `t1` kills its process in the middle of the other jobs. Returns those that have finished, and the most jobs at once. */
async function withCrashingTenant(concurrency: number, otherGroup: readonly object[] = []) {
  const stage = new GroupStage();
  const finished: string[] = [];
  let [running, most, isDead] = [0, 0, true];
  const job = async ({ id, sleep }, { clock }) => {
    most = Math.max(most, ++running);
    await sleep(2_000);
    if (id === 't1') {
      isDead = true;
      clock.kill();
    }
    await sleep(3_000);
    running -= 1;
    finished.push(id);
  };
  for (let second = 10; second < 360; second += 5) {
    if (isDead) {
      [running, isDead] = [0, false];
      const { schedule } = await stage.join('a', tenants(4), job, { concurrency, maxAttempts: 4 });
      if (otherGroup.length > 0) schedule('export', otherGroup);
    }
    await stage.until(second + 5);
  }
  return { finished: finished.sort(), most };
}

test('the neighbours of a tenant that crashes its process finish, also those in another group', async () => {
  const { finished } = await withCrashingTenant(10, tenants(5).slice(4));
  expect(finished).toEqual(['t2', 't3', 't4', 't5']);
});

test('mutant: if runs that have crashed twice start together, the neighbours are abandoned', async () => {
  const { tryTake } = RunSlot.prototype;
  using _ = vi.spyOn(RunSlot.prototype, 'tryTake').mockImplementation(function (this: RunSlot, record) {
    return tryTake.call(this, { ...record, crashes: 0 });
  });
  expect((await withCrashingTenant(10)).finished).toEqual([]);
});

test('a run that has crashed twice counts toward concurrency', async () => {
  const stage = new GroupStage();
  const list = [...tenants(1), { id: 'late', pattern: '0 2 0 * * *' }];
  for (const second of [61, 90]) {
    const { clock } = await stage.join('a', list, ({ sleep }) => sleep(FOREVER));
    await stage.until(second);
    clock.kill();
  }
  await stage.join('a', list, ({ sleep }) => sleep(60_000), { concurrency: 1 });
  await stage.until(179);
  expect(stage.calls.map(({ id }) => id)).toEqual(['t1', 't1', 'late']);
  await stage.until(181);
  expect(stage.calls.at(-1)).toMatchObject({ id: 't1', attempt: 3 });
});

/** Six runs of 30 s share one slot. The store fails from just before the third one ends. Returns how many have started. */
async function startsAfterOutage(seconds: number, options: object): Promise<number> {
  const stage = new GroupStage();
  await stage.join('a', tenants(6), ({ sleep }) => sleep(30_000), { concurrency: 1, ...options });
  await stage.until(149.9);
  const outage = ['read', 'replace'].map((call) => vi.spyOn(stage.store, call).mockRejectedValue(new Error('down')));
  await stage.until(150 + seconds);
  for (const spy of outage) spy.mockRestore();
  await stage.until(330);
  return stage.calls.length;
}

test.each([
  [1, { missed: 'skip' }],
  [40, { catchUpMs: MINUTE }],
])('waiting runs keep their credit when the store fails for %i s, with %j', async (seconds, options) => {
  expect(await startsAfterOutage(seconds, options)).toBe(6);
});

test('mutant: if a failure of the store ends the credit, the waiting runs are skipped', async () => {
  const { release, giveWay } = RunSlot.prototype;
  let isReleasing = false;
  using _ = vi.spyOn(RunSlot.prototype, 'giveWay').mockImplementation(function (this: RunSlot) {
    if (isReleasing) return giveWay.call(this);
    isReleasing = true;
    release.call(this);
    isReleasing = false;
  });
  expect(await startsAfterOutage(1, { missed: 'skip' })).toBe(3);
});

test('the outage itself makes waiting runs late, as it does any run', async () => {
  expect(await startsAfterOutage(40, { missed: 'skip' })).toBe(3);
});

test('runs that queue for a slow store are not too late either', async () => {
  const stage = new GroupStage();
  await stage.join('a', tenants(400), () => undefined, { concurrency: 400, missed: 'skip' });
  await stage.until(59);
  const replace = stage.store.replace.bind(stage.store);
  stage.store.replace = (...call) => timePassed(stage.clock, 4_000).then(() => replace(...call));
  await stage.until(120);
  expect([stage.calls.length, stage.errors]).toEqual([400, []]);
});

test('a run that still waits at its next time is overdue', async () => {
  const stage = new GroupStage();
  const list = tenants(2, '0,20 1 0 * * *');
  const { pool } = await stage.join('a', list, ({ sleep }) => sleep(30_000), { concurrency: 1, missed: 'latest' });
  await stage.until(79);
  expect(pool.status().schedules).toMatchObject([{ counts: { failing: 0, waiting: 1 } }]);
  await stage.until(81);
  const { schedules } = pool.status();
  expect(schedules).toMatchObject([{ counts: { failing: 1, waiting: 1 } }, { overdueMs: 21_000 }]);
  expect(scheduleFinding(schedules[1]).text).toMatch(/raise concurrency/);
});

test('a run that waits for minutes is not overdue before its next time', async () => {
  const stage = new GroupStage();
  const { pool } = await stage.join('a', tenants(2), ({ sleep }) => sleep(5 * MINUTE), { concurrency: 1 });
  await stage.until(300);
  expect(pool.status().schedules).toMatchObject([{ counts: { failing: 0, waiting: 1 } }]);
});

test('a waiting run keeps its credit if a requested run goes first', async () => {
  const stage = new GroupStage();
  const { pool } = await stage.join('a', tenants(2), ({ sleep }) => sleep(30_000), { concurrency: 1, missed: 'skip' });
  await stage.until(61);
  const waiting = stage.calls[0].id === 't1' ? 't2' : 't1';
  await stage.clock.settled(pool.trigger(`digest.${waiting}`, { scheduledAt: '2024-01-01T00:00:05Z' }));
  await stage.until(200);
  expect([stage.calls.map(({ second }) => second), stage.errors]).toEqual([[60, 5, 60], []]);
});
