// The schedules of a group start, wake and stop in portions, so that heartbeats get through. Time is simulated.
import { expect, onTestFinished, test, vi } from 'vitest';
import { shardElection, shardOf } from '../../src/schedule/group-list.ts';
import { Scheduler } from '../../src/schedule/scheduler.ts';
import { GroupStage, tenants } from './group-stage.ts';

const COUNT = 200;
/** They are all on one shard. */
const LIST = tenants(9_999)
  .filter(({ id }) => shardOf(id) === 0)
  .slice(0, COUNT);
/** Only the one that is stopped last is ever due. */
const LAST_IS_DUE = LIST.map((each, at) => (at === COUNT - 1 ? each : { ...each, pattern: '@yearly' }));

async function start(list = LIST) {
  const stage = new GroupStage();
  const member = await stage.join('a', list, () => undefined, { concurrency: COUNT });
  await stage.until(30);
  const afterPendingInput = member.clock.afterPendingInput.bind(member.clock);
  /** What was counted in each turn of the event loop. */
  const turns = [0];
  member.clock.afterPendingInput = (callback) => afterPendingInput(() => turns.push(0) && callback());
  return { stage, ...member, turns, count: () => (turns[turns.length - 1] += 1) };
}

function spyOnScheduler(method: 'run' | 'wake', replacement) {
  const original = Scheduler.prototype[method];
  const spy = vi.spyOn(Scheduler.prototype, method).mockImplementation(function (this: Scheduler) {
    return replacement(() => original.call(this));
  });
  onTestFinished(() => spy.mockRestore());
}

const sum = (numbers: readonly number[]) => numbers.reduce((total, each) => total + each);

test.each([
  ['close()', (pool) => pool.close()],
  ['an empty list', (pool) => pool.setSchedules('digest', [])],
])('%s stops the schedules in portions', async (_what, stop) => {
  spyOnScheduler('run', (run) => run().finally(() => count()));
  const { stage, pool, turns, count } = await start();
  void stop(pool);
  await stage.until(31);
  expect(sum(turns)).toBe(COUNT);
  expect(Math.max(...turns)).toBeLessThanOrEqual(16);
});

test('a step of the date wakes the schedules in portions', async () => {
  const { stage, clock, turns, count } = await start();
  spyOnScheduler('wake', (wake) => count() && wake());
  clock.stepWall(1_000);
  await stage.until(45);
  expect(sum(turns)).toBe(COUNT);
  expect(Math.max(...turns)).toBeLessThanOrEqual(16);
});

test('a leadership that ends leaves no starts queued', async () => {
  const { stage, pool, turns } = await start([]);
  pool.setSchedules('digest', LIST);
  void pool.drain();
  await stage.until(31);
  // One turn for each portion of the list, and none for each schedule.
  expect([turns.length < COUNT / 2, stage.store.texts.size]).toEqual([true, 0]);
});

/** Stops the schedules just before second 60, in turns so slow that the last one is due before its portion. */
async function startsWhileStopping(stop): Promise<number> {
  const { stage, pool, clock } = await start(LAST_IS_DUE);
  await stage.until(59.9);
  clock.afterPendingInput = (callback) => clock.setTimer(50, callback);
  void stop(pool);
  await stage.until(60.8);
  return stage.calls.length;
}

const handOver = (pool) => pool.stepDown(shardElection('digest', 0));

test.each([
  ['its shard is being handed over', handOver],
  ['it has left the list', (pool) => pool.setSchedules('digest', [])],
])('a schedule that waits to be stopped, since %s, starts no run', async (_why, stop) => {
  expect(await startsWhileStopping(stop)).toBe(0);
});

test('mutant: if only its own signal stops a schedule, runs start during the handover', async () => {
  using _ = vi.spyOn(Scheduler.prototype, 'term', 'get').mockReturnValue(1);
  expect(await startsWhileStopping(handOver)).toBeGreaterThan(0);
});

test('a running job learns of a handover before the idle schedules do', async () => {
  const stage = new GroupStage();
  let stoppedMs: number | undefined;
  const job = ({ signal, sleep }) => {
    signal.addEventListener('abort', () => (stoppedMs ??= stage.clock.nowMs()));
    return sleep(60_000);
  };
  const { pool, clock } = await stage.join('a', LAST_IS_DUE, job);
  await stage.until(61);
  clock.afterPendingInput = (callback) => clock.setTimer(50, callback);
  void handOver(pool);
  await stage.until(67);
  // That is `drainTimeoutMs` and one turn. The last portion is 24 turns later.
  expect(stoppedMs).toBe(66_050);
});
