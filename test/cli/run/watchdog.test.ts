// A program does not outlive its lease: the decision, and its timing (docs/reference/cli.md, what it promises).
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { leaseLeftMs } from '../../../src/base/lease.ts';
import {
  type BothClocks,
  dueActionOf,
  leaseEndFrom,
  type ProgramLeaseEnd,
  Watchdog,
} from '../../../src/cli/run/guard/watchdog.ts';
import { machineClocks, SteplessWallTime } from '../../../src/runtime/machine-clocks.ts';

const margins = { warnMs: 180, killMs: 90 };
/** Clocks that nobody has set. */
const comparison = { stepsMs: 0, wallAheadMs: 1e12, sleptMs: 0 };
const at = (ms: number): ProgramLeaseEnd => ({ monotonicMs: ms, wallMs: 1e12 + ms, comparison });

/** A watchdog for a lease that ends at 450, with clocks that the test moves. */
function watched(graceMs = 1_000) {
  const done: string[] = [];
  let now: BothClocks = at(0);
  const watchdog = new Watchdog({
    ...{ margins, graceMs, leaseEnd: at(450), now: () => now },
    terminate: () => void done.push(`terminated at ${now.monotonicMs}`),
    kill: () => void done.push(`killed at ${now.monotonicMs}`),
  });
  // The test calls look() itself.
  watchdog.stop();
  const go = (instant: BothClocks): void => {
    now = instant;
    watchdog.check();
  };
  return { watchdog, done, go };
}

describe('a program under a lease', () => {
  test('without a prolonged lease is asked to end, once, and killed before the lease ends', () => {
    const { done, go } = watched();
    for (const ms of [0, 100, 269, 270, 300, 359, 360]) go(at(ms));
    expect(done).toEqual(['terminated at 270', 'killed at 360']);
  });

  test('with a prolonged lease runs on', () => {
    const { watchdog, done, go } = watched();
    for (let ms = 0; ms < 5_000; ms += 100) {
      watchdog.renew(at(ms + 450));
      go(at(ms));
    }
    expect(done).toEqual([]);
  });

  test('is not saved by an older lease end that arrives late', () => {
    const { watchdog, done, go } = watched();
    watchdog.renew(at(200));
    go(at(100));
    expect(done).toEqual([]);
    go(at(360));
    expect(done).toContain('killed at 360');
  });

  test('that was asked to end must end within its grace and within the lease, even if that is prolonged', () => {
    const { watchdog, done, go } = watched(500);
    watchdog.terminate();
    for (let ms = 0; ms <= 600; ms += 50) {
      watchdog.renew(at(ms + 450));
      go(at(ms));
      if (done.length > 1) break;
    }
    expect(done).toEqual(['terminated at 0', 'killed at 500']);
  });

  test('on a machine that was suspended is killed at the first look, since wall time went on and the monotonic clock did not', () => {
    const { done, go } = watched();
    go({ monotonicMs: 20, wallMs: 1e12 + 3_600_000 });
    expect(done).toContain('killed at 20');
  });

  test('twin: by the monotonic clock alone it would run on', () => {
    const leaseEnd = at(450);
    const now = { monotonicMs: 20, wallMs: 1e12 + 3_600_000 };
    expect(dueActionOf({ leaseEnd, margins, endByMs: Number.POSITIVE_INFINITY }, now)).toBe('kill');
    expect(dueActionOf({ leaseEnd, margins, endByMs: Number.POSITIVE_INFINITY }, { ...now, wallMs: 1e12 + 20 })).toBe(
      'live',
    );
  });

  test('never runs within killMs of the end of its lease, by either clock', async () => {
    const clock = fc.integer({ min: 0, max: 2_000 });
    await fc.assert(
      fc.property(clock, clock, clock, clock, (endMs, endWallMs, nowMs, nowWallMs) => {
        const deadline = {
          leaseEnd: { monotonicMs: endMs, wallMs: endWallMs },
          margins,
          endByMs: Number.POSITIVE_INFINITY,
        };
        const action = dueActionOf(deadline, { monotonicMs: nowMs, wallMs: nowWallMs });
        const leftMs = Math.min(endMs - nowMs, endWallMs - nowWallMs);
        expect(action === 'kill').toBe(leftMs <= 90);
        expect(action === 'live').toBe(leftMs > 180);
      }),
    );
  });
});

describe('a machine was suspended for less than its lease, and then the guard hears of the rest', () => {
  const lease = { endMs: 450, endWallMs: 1e12 + 450 };
  /** The clocks after a suspension: the monotonic clock stood still at 50 for 300 ms. */
  const awake: BothClocks = { monotonicMs: 50, wallMs: 1e12 + 350 };
  /** The same calculation as in `leaseEndFrom`. A lease end that is a moment later counts as a new one. */
  const fed = (leftMs: number): ProgramLeaseEnd => ({
    ...{ monotonicMs: 50.01 + leftMs, wallMs: awake.wallMs + leftMs },
    comparison,
  });

  test('the program is killed before the lease ends by wall time', () => {
    const { watchdog, done, go } = watched();
    watchdog.renew(fed(leaseLeftMs(lease, { nowMs: awake.monotonicMs, wallMs: awake.wallMs })));
    go({ monotonicMs: 60, wallMs: awake.wallMs + 10 });
    expect(done).toEqual(['killed at 60']);
  });

  test('twin: with the rest by the monotonic clock alone it would outlive the lease by 200 ms and more', () => {
    const { watchdog, done, go } = watched();
    watchdog.renew(fed(lease.endMs - awake.monotonicMs));
    go({ monotonicMs: 260, wallMs: awake.wallMs + 210 });
    expect(done).toEqual([]);
  });
});

test('the end of a lease is early, and never late, if the process stands still while it reads the clocks', () => {
  const before = Number(process.hrtime.bigint()) / 1e6;
  let readAtMs = 0;
  const end = leaseEndFrom(new SteplessWallTime(machineClocks), () => {
    const until = performance.now() + 30;
    while (performance.now() < until);
    readAtMs = Number(process.hrtime.bigint()) / 1e6;
    return 450;
  });
  expect(end.monotonicMs).toBeGreaterThanOrEqual(before + 450);
  expect(end.monotonicMs).toBeLessThanOrEqual(readAtMs + 450 - 29);
});
