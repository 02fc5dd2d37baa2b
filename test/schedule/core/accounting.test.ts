// Random histories of the pure rules: every due time starts once, or is recorded as skipped. operator-world.ts adds the
// stores and the faults; these add every policy, and `since`. `SCHEDULE_SEEDS=1-20000` plays more.
import { expect, test } from 'vitest';
import { encodeScheduleRecord, parseScheduleRecord } from '../../../src/schedule/core/record-json.ts';
import { withRequests } from '../../../src/schedule/core/request-rules.ts';
import { withOutcome } from '../../../src/schedule/core/run-rules.ts';
import { isRolledBack, nextScheduleStep } from '../../../src/schedule/core/schedule-rules.ts';
import { seededRng } from '../../../src/testing/random.ts';
import { range } from '../stage.ts';

const [first, last] = process.env['SCHEDULE_SEEDS']?.split('-').map(Number) ?? [1, 300];
const SECOND = 1_000;
const timesOf = (pattern: string) => ({
  ...{ pattern, timezone: 'UTC' },
  next: (afterMs: number) => (Math.floor(afterMs / (pattern * SECOND)) + 1) * pattern * SECOND,
});

function play(seed: number, mutate = (record) => record): string[] {
  const rng = seededRng(seed);
  const upTo = (max: number) => Math.floor(rng.next() * max);
  const policy = { isLatestOnly: seed % 2 === 0, catchUpMs: seed % 3 === 0 ? 20_000 : 1e9, maxAttempts: 3, retries: 0 };
  const leader = { token: 1, timetable: timesOf('5'), policy, parseStored: ({ pattern }) => timesOf(pattern) };
  const [due, started, skips, harms] = [[], new Set<number>(), [], []];
  let [wallMs, record] = [1_000 * SECOND + 1, undefined];
  const store = (changed) => {
    record = parseScheduleRecord(encodeScheduleRecord(mutate(changed)));
    skips.push(...(record.skips ?? []));
  };
  const request = (command) => {
    if (record.token !== leader.token || record.pattern !== leader.timetable.pattern) return;
    const changed = withRequests(record, { command, ids: [`${record.version}`] }, leader, wallMs);
    if (!('code' in changed)) store(changed);
  };
  const advance = (steps: number) => {
    for (let left = steps; left > 0; left--) {
      const step = nextScheduleStep(record, leader, wallMs);
      if (step.kind !== 'write') return true;
      const { run } = step;
      if (run && !run.isManual && started.has(run.atMs)) harms.push(`${run.atMs} was repeated`);
      // A later pattern may have a time that was requested when no pattern had it.
      if (run && (!run.isManual || due.includes(run.atMs))) started.add(run.atMs);
      store(run ? withOutcome(step.record, { state: 'finished' }, policy, wallMs) : step.record);
    }
  };
  const pass = (ms: number) => {
    const { next } = timesOf(record.pattern);
    for (let atMs = next(wallMs); atMs <= wallMs + ms; atMs = next(atMs)) due.push(atMs);
    wallMs += ms;
  };
  const actions = [
    () => pass(upTo(30) * SECOND),
    () => pass(upTo(4) * SECOND),
    () => advance(upTo(3)),
    () => advance(100),
    () => (leader.token += 1),
    () => (leader.timetable = timesOf(['2', '5', '7', '30'][upTo(4)])),
    () => (policy.sinceMs = Math.max(policy.sinceMs ?? 0, wallMs + (upTo(30) - 20) * SECOND)),
    () => request(['pause', 'continue', 'resume'][upTo(3)]),
    () => request(due.findLast((atMs) => atMs % (record.pattern * SECOND) === 0 && upTo(2) === 0) ?? 'trigger'),
  ];
  advance(1);
  for (const _ of range(1, 60)) actions[upTo(actions.length)]();
  advance(1_000);
  request('continue');
  pass(60 * SECOND);
  if (!advance(1_000)) harms.push('the leader never rests');
  const isSkipped = (atMs: number) => skips.some(({ firstMs, beforeMs }) => firstMs <= atMs && atMs < beforeMs);
  return [...harms, ...due.filter((atMs) => !started.has(atMs) && !isSkipped(atMs)).map((atMs) => `${atMs} was lost`)];
}

test('under edits, pauses, requests and outages, every due time starts once or is recorded as skipped', {
  timeout: 0,
}, () => {
  for (const seed of range(first, last)) expect(play(seed), `seed ${seed}`).toEqual([]);
});

test.each(['tooLate', 'superseded', 'dropped', 'beforeSince', 'edited'])(
  'mutant: without skips that are %s, a time is lost',
  (reason) => {
    const mutate = (record) => ({ ...record, skips: record.skips?.filter((skip) => skip.reason !== reason) });
    expect(range(1, 300).some((seed) => /was lost/.test(play(seed, mutate)))).toBe(true);
  },
);

test('mutant: if a request claims no due time, it is repeated', () => {
  const mutate = (record) => ({ ...record, claimed: undefined });
  expect(range(1, 300).some((seed) => /was repeated/.test(play(seed, mutate)))).toBe(true);
});

test('a record from before an undone start counts as rolled back, although it has the later cursor', () => {
  const newest = { version: 9, token: 2, afterMs: 100, lastSuccessMs: 101 };
  const stored = { version: 7, token: 1, afterMs: 200, lastSuccessMs: 101 };
  expect([stored, { ...stored, lastSuccessMs: undefined }].map((each) => isRolledBack(each, newest, 300))).toEqual([
    true,
    false,
  ]);
});
