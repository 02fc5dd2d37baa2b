import { expect, onTestFinished, test, vi } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { removeHosts } from '../../../src/cli/commands/host-removal.ts';

/** Removes host d, whose request has timed out. `stateAt` gives its number of copies at each poll, or how the removal has ended. */
async function follow(stateAt, timeoutMs = undefined) {
  vi.useFakeTimers();
  onTestFinished(() => vi.useRealTimers());
  let polls = 0;
  const status = async () => {
    const state = stateAt(polls++);
    if (state === 'unreachable') throw new GraftError('DRIVER_FAILED', 'nobody answered');
    const groups = { retiring: typeof state === 'number' ? ['d'] : [], hosts: [{ id: 'd', copies: state }], moving: 1 };
    return { leader: 'a', nodes: [{ id: 'a', groups }], members: state === 'gone' ? [] : [{ id: 'd' }] };
  };
  const remove = vi.fn().mockRejectedValue(new GraftError('OUTCOME_UNKNOWN', 'too slow'));
  const notes = [];
  const call = {
    flags: { durationMs: () => timeoutMs },
    terminal: { note: (text) => notes.push(text) },
    signal: new AbortController().signal,
  };
  const outcome = removeHosts({ status, members: { remove } }, ['d'], call).then(
    () => 'removed',
    ({ message }) => message,
  );
  await vi.runAllTimersAsync();
  expect(remove).toHaveBeenCalledOnce();
  return { outcome: await outcome, notes };
}

test('a drain of minutes outlasts its request and a failed poll', async () => {
  const { outcome, notes } = await follow((poll) => (poll === 7 ? 'unreachable' : 5 - Math.floor(poll / 40) || 'gone'));
  expect(outcome).toBe('removed');
  expect(notes).toHaveLength(5);
  expect(notes.at(-1)).toBe('removing d: 1 copy left, 1 moving');
});

test.each([
  [/no progress for 60s \(removing d: 5 copies left.*answered: too slow/, () => 5, undefined],
  [/has not ended within 5s/, (poll) => 100 - poll, 5_000],
  [/has been cancelled/, (poll) => (poll < 2 ? 5 : 'stays'), undefined],
  [/too slow/, () => 'stays', undefined],
])('a removal fails with %s', async (expected, stateAt, timeoutMs) => {
  expect((await follow(stateAt, timeoutMs)).outcome).toMatch(expected);
});
