import { expect, test, vi } from 'vitest';
import type { Persist } from '../../../src/election/core/effects.ts';
import { LogWriter, type WriteEnd } from '../../../src/election/node/log-writer.ts';
import { StepLoop } from '../../../src/runtime/step-loop.ts';
import { SimulatedClock } from '../../../src/testing/index.ts';

test('a timer still fires while a write that a deadline started hangs', async () => {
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
