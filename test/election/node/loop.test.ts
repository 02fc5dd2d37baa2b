import { expect, test, vi } from 'vitest';
import type { Persist } from '../../../src/election/core/effects.js';
import { LogWriter, type WriteEnd } from '../../../src/election/node/log-writer.js';
import { StepLoop } from '../../../src/runtime/step-loop.js';
import { SimulatedClock } from '../../../src/testing/index.js';

test('an alarm fires although the write that a deadline started never ends', async () => {
  const clock = new SimulatedClock();
  const write: Persist = { kind: 'persist', write: 1, term: 1, votedFor: undefined, isNew: false };
  const loop = new StepLoop<{ readonly kind: 'start' } | WriteEnd, Persist>(clock, {
    handle: ({ kind }) =>
      kind === 'deadline'
        ? { effects: [write], nextDeadlineMs: Number.POSITIVE_INFINITY }
        : { effects: [], nextDeadlineMs: clock.nowMs() + 50 },
    perform: (effect) => writer.write(effect),
  });
  const persist = vi.fn(() => new Promise<void>(() => undefined));
  const nothing = (): void => undefined;
  const writer: LogWriter = new LogWriter({
    ...{ persist, send: nothing, held: nothing, report: nothing },
    ended: (end) => loop.post(end),
    timers: loop.timer,
  });
  const alarm = vi.fn();
  loop.post({ kind: 'start' });
  loop.timer.setTimer(200, alarm);
  await clock.advance(100);
  expect(persist).toHaveBeenCalledOnce();
  await clock.advance(100);
  expect(alarm).toHaveBeenCalledOnce();
  loop.stop();
  expect(clock.pendingTimers).toBe(0);
});
