// Rule 49, expiry: the conditions of `LeaderDate`, each with a mutant. map/clock-steps.full.test.ts has whole clusters.
import { expect, test } from 'vitest';
import { LeaderDate } from '../../src/replica/requests/leader-date.ts';
import { encodeMachineVersion } from '../../src/replica/wire/codec.ts';
import { SimulatedClock } from '../../src/testing/index.ts';
import { clockWithWrongDate } from '../support/settable-clock.ts';

const HOUR_MS = 3_600_000;

function leaderWith(log, errorMs = 0) {
  const base = new SimulatedClock();
  const { clock, setError } = clockWithWrongDate(base, errorMs);
  const date = new LeaderDate(clock, { timeMs: base.wallMs(), hasFoundingVersion: false, ...log });
  date.leaderChanged();
  /** Appends a command while the clock is wrong by `hours`. Returns the error of its date and its step, in hours. */
  async function append(hours: number, afterMs = 2_000) {
    setError(hours * HOUR_MS);
    await base.advance(afterMs);
    const stamp = date.next();
    date.appended(stamp);
    return {
      error: Math.round((stamp.dateMs - base.wallMs()) / HOUR_MS) + 0,
      step: Math.round(stamp.stepMs / HOUR_MS),
    };
  }
  return { base, date, append };
}

test.each([
  ['a step forward is withheld from a machine that cannot move its deadlines', {}, 0],
  ['mutant: treated like a new map, it loses an hour of every lifetime', { hasFoundingVersion: true }, 1],
])('%s', async (_claim, log, error) => {
  expect(await leaderWith(log).append(1)).toMatchObject({ error });
});

test.each([
  ["the correction of a date that was behind the log's time counts at once", {}, 0],
  ["mutant: without the log's time, the date stays wrong", { timeMs: Number.NEGATIVE_INFINITY }, -1],
])('%s', async (_claim, log, error) => {
  expect(await leaderWith(log, -HOUR_MS).append(0)).toMatchObject({ error });
});

test('a step counts once it has lasted a minute, and an earlier step that was taken back does not shorten that', async () => {
  const { append } = leaderWith({});
  const stamps = [await append(1), await append(0), await append(1), await append(1, 59_999), await append(1, 1)];
  expect(stamps.map(({ error }) => error)).toEqual([0, 0, 0, 0, 1]);
});

test.each([
  ['a step is reported once', {}, [1, 0]],
  ['mutant: unless it is recorded, every command moves the deadlines again', { appended() {} }, [1, 1]],
])('%s', async (_claim, mutation, steps) => {
  const { date, append } = leaderWith({ hasFoundingVersion: true });
  Object.assign(date, mutation);
  expect([(await append(1)).step, (await append(1)).step]).toEqual(steps);
});

test.each([
  ['a new leader begins with the date of its system', {}, 0],
  ['mutant: otherwise it withholds a correction from before its election', { leaderChanged() {} }, -1],
])('%s', async (_claim, mutation, error) => {
  const { date, append } = leaderWith({ timeMs: Number.NEGATIVE_INFINITY }, -HOUR_MS);
  await append(0);
  Object.assign(date, mutation).leaderChanged();
  expect(await append(0)).toEqual({ error, step: 0 });
});

test.each([
  ['the first entry of a term', new Uint8Array(), 0],
  ['an entry that raises the machine version', encodeMachineVersion(4), 0],
  ['commands with an old timestamp', Uint8Array.of(1), 30_000],
])('a new leader of a quiet map that has just stored %s', async (_entry, payload, stepMs) => {
  const { base, date } = leaderWith({ isMap: true, hasFoundingVersion: true });
  await base.advance(30_000);
  date.storing([{ kind: 'entry', term: 1, index: 1, payload }]);
  expect(date.next().stepMs).toBe(stepMs);
});

test('the whole age of a snapshot counts as a step', async () => {
  const { base, date } = leaderWith({ isMap: true, hasFoundingVersion: true });
  await base.advance(HOUR_MS);
  date.storing([{ kind: 'restart', next: 2 }]);
  expect(date.next().stepMs).toBe(HOUR_MS);
});

test("a new leader of a map continues the log's time if its date is behind", async () => {
  const { append } = leaderWith({ isMap: true, hasFoundingVersion: true }, -HOUR_MS);
  expect(await append(-1, 2 * HOUR_MS)).toEqual({ error: 0, step: 0 });
});

test('any other state machine gets the date of a new leader, so its time includes an outage', async () => {
  const { append } = leaderWith({ timeMs: -HOUR_MS });
  expect(await append(0)).toEqual({ error: 0, step: 0 });
});
