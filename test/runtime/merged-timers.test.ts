/** One timer of the event loop, and one turn, for all nodes of a process. */
import { describe, expect, test } from 'vitest';
import { MergedTimers, type NativeTimers } from '../../src/runtime/merged-timers.ts';
import { SimulatedClock } from '../../src/testing/clock/simulated-clock.ts';

/** Merged timers on simulated time, and the number of native timers that they have set. */
function merged(): { clock: SimulatedClock; timers: MergedTimers; native: { timers: number; turns: number } } {
  const clock = new SimulatedClock();
  const native = { timers: 0, turns: 0 };
  const counting: NativeTimers = {
    nowMs: () => clock.nowMs(),
    setTimer(delayMs, callback) {
      native.timers += 1;
      return clock.setTimer(delayMs, callback);
    },
    afterPendingInput(callback) {
      native.turns += 1;
      return clock.afterPendingInput(callback);
    },
  };
  return { clock, timers: new MergedTimers(counting), native };
}

describe('merged timers', () => {
  test('ring in order, never early, and at most a millisecond late', async () => {
    const { clock, timers } = merged();
    const rung: [number, number][] = [];
    for (const atMs of [7.2, 3, 0, 3.9, 50.5]) timers.setTimer(atMs, () => rung.push([atMs, clock.nowMs()]));
    await clock.advance(100);
    expect(rung.map(([atMs]) => atMs)).toEqual([0, 3, 3.9, 7.2, 50.5]);
    for (const [atMs, rungAtMs] of rung) expect(rungAtMs - atMs).toSatisfy((late: number) => late >= 0 && late < 1);
  });

  test('cost one native timer for all that are due in the same millisecond', async () => {
    const { clock, timers, native } = merged();
    let rung = 0;
    for (let count = 0; count < 1000; count++) timers.setTimer(10 + count / 2000, () => rung++);
    expect(clock.pendingTimers).toBe(1);
    await clock.advance(20);
    expect([rung, native.timers]).toEqual([1000, 2]);
  });

  test.each([
    { count: 99, wakeUps: 99, latestMs: 0 },
    { count: 1_100, wakeUps: 11, latestMs: 9 },
    { count: 5_000, wakeUps: 11, latestMs: 9 },
    { count: 5_000, limitsMs: [2, 50], wakeUps: 50, latestMs: 1 },
  ])('$count timers wake the process $wakeUps times in 99 ms, at most $latestMs ms late', async (expected) => {
    const { clock, timers } = merged();
    for (const ms of expected.limitsMs ?? []) timers.limitBatching(ms);
    const rung: { readonly atMs: number; readonly lateMs: number }[] = [];
    for (let dueMs = 1; dueMs <= expected.count; dueMs++) {
      const ring = () => rung.push({ atMs: clock.nowMs(), lateMs: clock.nowMs() - dueMs });
      timers.setTimer(dueMs <= 99 ? dueMs : 1_000, ring);
    }
    await clock.advance(200);
    expect(rung).toHaveLength(99);
    expect(new Set(rung.map(({ atMs }) => atMs)).size).toBe(expected.wakeUps);
    expect(Math.max(...rung.map(({ lateMs }) => lateMs))).toBe(expected.latestMs);
  });

  test('leave nothing behind when all are cancelled, so that the process can end', () => {
    const { clock, timers } = merged();
    const set = [30, 10, 20].map((delayMs) => timers.setTimer(delayMs, () => expect.unreachable()));
    for (const timer of set) timer.cancel();
    expect(clock.pendingTimers).toBe(0);
  });

  test('run what waits for pending input in one turn, but for what was cancelled; what is asked for meanwhile comes in the next', async () => {
    const { clock, timers, native } = merged();
    const run: string[] = [];
    timers.afterPendingInput(() => {
      run.push('a');
      second.cancel();
      timers.afterPendingInput(() => run.push('next turn'));
    });
    const second = timers.afterPendingInput(() => run.push('cancelled'));
    timers.afterPendingInput(() => run.push('c'));
    expect(native.turns).toBe(1);
    await clock.advance(1);
    expect([run, native.turns]).toEqual([['a', 'c', 'next turn'], 2]);
  });

  test('survive a callback that throws: the others still run', () => {
    const turns: (() => void)[] = [];
    const rings: (() => void)[] = [];
    const hold = (list: (() => void)[]) => (callback: () => void) => {
      list.push(callback);
      return { cancel: () => undefined };
    };
    const timers = new MergedTimers({
      nowMs: () => 5,
      setTimer: (_delayMs, callback) => hold(rings)(callback),
      afterPendingInput: hold(turns),
    });
    const run: string[] = [];
    const fail = (): void => {
      throw new Error('a bug');
    };
    timers.afterPendingInput(fail);
    timers.afterPendingInput(() => run.push('turn'));
    expect(() => turns.shift()?.()).toThrow('a bug');
    turns.shift()?.();
    timers.setTimer(0, fail);
    timers.setTimer(0, () => run.push('timer'));
    expect(() => rings.shift()?.()).toThrow('a bug');
    rings.shift()?.();
    expect(run).toEqual(['turn', 'timer']);
  });
});
