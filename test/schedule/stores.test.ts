// What a schedule asks of its store, and what it may find there.
import { expect, test } from 'vitest';
import { encodeScheduleRecord, parseScheduleRecord } from '../../src/schedule/core/record-json.ts';
import { EPOCH_MS, every, range, Stage } from './stage.ts';

const ERROR = 'no mail is sent, '.repeat(12).slice(0, 200);
const fail = () => Promise.reject(new Error(ERROR));

const reparsed = (text) => text && JSON.stringify(JSON.parse(text));

function stageWithJsonb(): Stage {
  const stage = new Stage();
  const replace = stage.store.replace.bind(stage.store);
  stage.store.replace = async (name, expected, text) => replace(name, reparsed(expected), reparsed(text));
  return stage;
}

function stageWithJson(): Stage {
  const stage = new Stage();
  stage.store.read = async () => reparsed(stage.store.text);
  return stage;
}

test.each([
  ['keeps the text', () => new Stage()],
  ['ignores blanks, like jsonb,', stageWithJsonb],
  ['compares blanks but hides them, like json,', stageWithJson],
])('a column that %s passes the whole error and a manual run to a successor', async (_what, createStage) => {
  const stage = createStage();
  const one = stage.start({ pattern: every(10), job: fail }).elect();
  await stage.until(5);
  void one.trigger();
  await stage.until(15);
  one.kill();
  const two = stage.start({ pattern: every(10) }).elect();
  await stage.until(16);
  expect(two.status.error).toBe(ERROR);
  await stage.until(25);
  expect(stage.started).toEqual([5, 10, 20]);
  expect([...one.codes, ...two.codes]).not.toContain('SCHEDULE_BLOCKED');
});

test('every write is a new version of the record, without padding', async () => {
  const stage = new Stage();
  const one = stage.start({ pattern: every(10), job: fail }).elect();
  await stage.until(5);
  void one.trigger();
  await stage.until(25);
  const { history } = stage.store;
  expect(history.map((text) => JSON.parse(text).version)).toEqual(range(1, history.length));
  expect(history).toEqual(history.map(reparsed));
});

test.each([
  ['leading', (text) => text.padStart(256)],
  ['trailing', (text) => text.padEnd(400)],
])('a leader takes over a record with %s blanks, as release 1.2 stored it', async (_where, pad) => {
  const stage = new Stage();
  const one = stage.start({ pattern: every(10) }).elect();
  await stage.until(15);
  one.kill();
  stage.store.text = pad(stage.store.text);
  await stage.until(25);
  const two = stage.start({ pattern: every(10) }).elect();
  await stage.until(35);
  expect([stage.started, two.codes]).toEqual([[10, 20, 30], []]);
});

test('the longest record has at most 2,048 characters', () => {
  const [count, atMs] = [Number.MAX_SAFE_INTEGER, EPOCH_MS];
  const record = {
    ...{ version: count, token: count, pattern: 'p'.repeat(256), timezone: 'America/Argentina/ComodRivadavia' },
    ...{ afterMs: atMs, nextMs: atMs, retryAtMs: atMs, requestedMs: atMs, resumeAtMs: atMs, activeMs: atMs },
    ...{ lastSuccessMs: atMs, lastSkipMs: atMs, failures: 1_000, crashes: 1_000_000, error: '"'.repeat(200) },
    last: { atMs, attempt: 2_000, state: 'failed', isManual: true },
    requests: range(1, 8).map(() => ['i'.repeat(64), atMs]),
    gaps: range(1, 4).map(() => [atMs, atMs]),
  };
  const text = encodeScheduleRecord(record);
  expect(parseScheduleRecord(text)).toEqual(record);
  expect(text.length).toBeLessThanOrEqual(2_048);

  const operated = {
    ...{ ...record, earlierAttempts: 1_000, pausedMs: atMs },
    ...{ queue: range(1, 11).map(() => atMs), pauses: range(1, 4).map(() => [atMs, atMs]) },
    ...{ held: range(1, 12).map(() => atMs), claimed: range(1, 10).map(() => atMs) },
  };
  const longest = encodeScheduleRecord({ ...operated, runs: range(1, 20).map(() => record.last) });
  expect(parseScheduleRecord(longest)).toEqual({
    ...operated,
    requests: record.requests.slice(4),
    error: expect.stringMatching(/^"+…$/),
  });
  expect(longest.length).toBeLessThanOrEqual(2_048);
});

test('a record that a narrow column has cut blocks the schedule, with the width that it needs', async () => {
  const stage = new Stage();
  const replace = stage.store.replace.bind(stage.store);
  stage.store.replace = async (name, expected, text) => replace(name, expected, text.slice(0, 255));
  const one = stage.start({ pattern: every(10), job: fail }).elect();
  await stage.until(25);
  expect(stage.started).toEqual([10]);
  expect(one.status.problem).toMatch(/unreadable.*2,048 characters/);
});
