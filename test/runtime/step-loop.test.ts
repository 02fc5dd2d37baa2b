import { expect, test, vi } from 'vitest';
import { GraftError } from '../../src/base/errors.ts';
import { type StepHandler, StepLoop } from '../../src/runtime/step-loop.ts';
import { SimulatedClock } from '../../src/testing/index.ts';

/** A loop whose core returns two effects for each input and wants a deadline at 50 ms. `onEffect` may interfere. */
function loopWith(onEffect: (effect: string, loop: StepLoop<string, string>) => void = () => undefined) {
  const clock = new SimulatedClock();
  const deadlineMs = clock.nowMs() + 50;
  const log: string[] = [];
  const failures: GraftError[] = [];
  const handler: StepHandler<string, string> = {
    handle: (input) =>
      typeof input === 'string'
        ? { effects: [`${input}1`, `${input}2`], nextDeadlineMs: deadlineMs }
        : { effects: ['deadline'], nextDeadlineMs: Number.POSITIVE_INFINITY },
    perform: (effect) => {
      log.push(effect);
      onEffect(effect, loop);
    },
    afterStep: () => log.push('|'),
    failureText: 'the test core has failed',
    failed: (error) => failures.push(error),
  };
  const loop = new StepLoop(clock, handler);
  return { clock, loop, log, failures };
}

test('inputs that are posted during a step wait until its effects are performed, and keep their order', () => {
  const { loop, log } = loopWith((effect, loop) => {
    if (effect === 'a1') for (const input of ['b', 'c']) loop.post(input);
    if (effect === 'b2') loop.post('d');
  });
  loop.post('a');
  expect(log.join(' ')).toBe('a1 a2 | b1 b2 | c1 c2 | d1 d2 |');
});

test('an exception fails the loop once: no input or deadline is handled afterwards, but alarms fire', async () => {
  const { clock, loop, log, failures } = loopWith((_effect, loop) => {
    loop.post('queued');
    throw new Error('boom');
  });
  const alarm = vi.fn();
  loop.post('a');
  loop.post('b');
  loop.timer.setTimer(100, alarm);
  await clock.advance(100);
  expect(log).toEqual(['a1']);
  expect(failures).toMatchObject([{ code: 'INTERNAL', message: 'the test core has failed: boom' }]);
  expect(alarm).toHaveBeenCalledOnce();
});

test('fail() during a step lets that step finish, and drops the queued inputs', () => {
  const error = new GraftError('STATE_MACHINE_FAILED', 'apply() threw');
  const { loop, log, failures } = loopWith((_effect, loop) => {
    loop.post('queued');
    loop.fail(error);
  });
  loop.post('a');
  expect([log.join(' '), failures]).toEqual(['a1 a2 |', [error]]);
});

test('reset() drops the queued inputs, and accepts later ones', () => {
  const { loop, log } = loopWith((effect, loop) => {
    if (effect === 'a1') for (const input of ['b', 'dropped']) loop.post(input);
    if (effect !== 'b1') return;
    loop.reset();
    loop.post('c');
  });
  loop.post('a');
  expect(log.join(' ')).toBe('a1 a2 | b1 b2 | c1 c2 |');
});
