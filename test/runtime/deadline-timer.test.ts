/** The event loop blocks between a timer and its look at the clock (docs/internals/election.md, section 2). */
import { expect, test } from 'vitest';
import type { Clock } from '../../src/runtime/clock.ts';
import { DeadlineTimer } from '../../src/runtime/deadline-timer.ts';
import { SimulatedClock } from '../../src/testing/clock/simulated-clock.ts';

/**
 * Has a deadline at 100 ms and a timeout at 500 ms. The timer fires for the first, and then a block of 600 ms begins.
 * @returns the number of the look at the clock in which both are taken.
 */
async function lookThatTakesThem({ knowsTimeout }: { readonly knowsTimeout: boolean }): Promise<number> {
  const base = new SimulatedClock();
  const startMs = base.nowMs();
  let looks = 0;
  let takenIn = 0;
  const clock: Clock = {
    isSimulated: true,
    nowMs: () => base.nowMs(),
    wallMs: () => base.wallMs(),
    setTimer: (delayMs, callback) => base.setTimer(delayMs, callback),
    afterPendingInput: (look) => base.setTimer(++looks === 1 ? 600 : 0, look),
  };
  const timer = new DeadlineTimer(clock, {
    nextDeadlineMs: () => (takenIn === 0 ? startMs + 100 : Number.POSITIVE_INFINITY),
    ...(knowsTimeout && { timeoutAtMs: () => startMs + 500 }),
    due: () => {
      takenIn = looks;
    },
    delayed: () => undefined,
  });
  timer.arm();
  await base.advance(1000);
  return takenIn;
}

test('a timeout that ends in the block waits for the next look, though an earlier deadline is due', async () => {
  expect(await lookThatTakesThem({ knowsTimeout: true })).toBe(2);
});

test('mutant: a timer that does not know the timeout takes it at once', async () => {
  expect(await lookThatTakesThem({ knowsTimeout: false })).toBe(1);
});
