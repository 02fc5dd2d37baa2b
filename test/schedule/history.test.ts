// The past runs in the record, the event `run`, and the name of the schedule in errors.
import { expect, test } from 'vitest';
import { encodeScheduleRecord, parseScheduleRecord } from '../../src/schedule/core/record-json.ts';
import { historyOf } from '../../src/schedule/core/run-history.ts';
import { parseScheduleStatus } from '../../src/schedule/core/schedule-json.ts';
import { MAX_BYTES } from '../../src/schedule/options.ts';
import { EPOCH_MS, every, range, Stage, secondOf } from './stage.ts';

const LONG_ERROR = 'no mail is sent, '.repeat(20);

test('a successor has the start, duration, instance and error of each run', async () => {
  const stage = new Stage();
  const job = (run, it) => it.work(2_000).then(() => secondOf(run) === 10 && Promise.reject(new Error(LONG_ERROR)));
  const one = stage.start({ pattern: every(10), job }).elect();
  await stage.until(25);
  one.kill();
  const two = stage.start({ pattern: every(10) }).elect();
  await stage.until(26);
  const run = (second) => ({ atMs: EPOCH_MS + second * 1_000, startMs: EPOCH_MS + second * 1_000, durationMs: 2_000 });
  const common = { attempt: 1, instance: 'after-term-0' };
  expect(two.status.runs).toEqual([
    { ...run(20), ...common, state: 'finished' },
    { ...run(10), ...common, state: 'failed', error: `${LONG_ERROR.slice(0, 79)}…` },
  ]);
  const event = { ...common, schedule: 'report', term: 1, isManual: false };
  expect(one.attempts).toEqual([
    { ...run(10), ...event, state: 'failed', error: LONG_ERROR },
    { ...run(20), ...event, state: 'finished' },
  ]);
});

test('a failure outlasts any number of successes, of which the last ten are kept', async () => {
  const stage = new Stage();
  const one = stage.start({ job: (run) => secondOf(run) === 3 && Promise.reject(new Error('down')) }).elect();
  await stage.until(100.5);
  expect(one.history).toEqual([
    ...range(91, 100)
      .map((second) => `${second} finished 1`)
      .reverse(),
    '3 failed 1',
  ]);
});

test.each([2_048, 900])('in %d bytes, successes make room first, and then the oldest failures', async (bytes) => {
  const stage = new Stage();
  if (bytes < 2_048) stage.store[MAX_BYTES] = bytes;
  const one = stage.start({ job: (run) => secondOf(run) % 2 === 1 && Promise.reject(new Error(LONG_ERROR)) }).elect();
  await stage.until(100.5);
  one.kill();
  const two = stage.start().elect();
  await stage.until(100.6);
  const failed = two.history.filter((line) => line.includes('failed'));
  expect(failed).toEqual(failed.map((_, back) => `${99 - 2 * back} failed 1`));
  expect(failed.length).toBeGreaterThanOrEqual(bytes < 2_048 ? 2 : 10);
  expect(two.history.length - failed.length).toBeLessThanOrEqual(2);
  expect(two.history[0]).toBe('100 finished 1');
  expect(Math.max(...stage.store.history.map((text) => Buffer.byteLength(text)))).toBeLessThanOrEqual(bytes);
});

test('an interrupted attempt is reported as an event, and has no duration in the history', async () => {
  const stage = new Stage();
  const one = stage.start({ pattern: every(10), job: ({ sleep }) => sleep(5_000), interrupted: 'skip' }).elect();
  await stage.until(11);
  one.loseLease();
  await stage.until(12);
  one.elect();
  await stage.until(13);
  expect(one.attempts).toMatchObject([{ state: 'interrupted', durationMs: 1_000 }]);
  expect(one.status.runs).toMatchObject([{ state: 'abandoned', durationMs: undefined }]);
});

test('failures, skips, a hung job and a failing store all name their schedule', async () => {
  const stage = new Stage();
  const job = (run) => (secondOf(run) === 10 ? Promise.reject(new Error('down')) : new Promise(() => undefined));
  const one = stage.start({ pattern: every(10), job, timeoutMs: 1_000, catchUpMs: 1_000 }).elect();
  await stage.until(27);
  one.loseLease();
  await stage.until(45);
  one.elect();
  await stage.until(46);
  stage.store.replace = () => Promise.reject(new Error('down'));
  await stage.until(100);
  expect(new Set(one.codes)).toEqual(new Set(['WORK_FAILED', 'RUN_SKIPPED', 'SCHEDULE_BLOCKED']));
  expect(one.errors.filter(({ schedule }) => schedule !== 'report')).toEqual([]);
});

test('the last five skips are kept between the runs, and a successor has them', async () => {
  const stage = new Stage();
  const one = stage.start({ missed: 'latest', job: (_run, it) => it.work(2_500) }).elect();
  await stage.until(30.2);
  const { history } = one;
  expect(history.slice(0, 4)).toEqual([
    '28 running 1',
    '27 skipped superseded',
    '26 finished 1',
    '24 skipped superseded',
  ]);
  expect(history.filter((line) => line.includes('skipped'))).toHaveLength(5);
  expect(parseScheduleStatus(JSON.stringify(one.status)).runs).toEqual(one.status.runs);
  expect(historyOf(parseScheduleRecord(stage.store.text))).toEqual(one.status.runs);
});

test('a record that is full of failures stores the latest skips, which displace none of them', () => {
  const failure = { attempt: 1, state: 'failed', error: LONG_ERROR.slice(0, 80), instance: 'web-7c9f8d6b5-x2x9k' };
  const runs = Array.from({ length: 20 }, (_, at) => ({ ...failure, atMs: EPOCH_MS - at, startMs: EPOCH_MS }));
  const full = { version: 1, token: 1, pattern: '* * * * *', timezone: 'UTC', afterMs: EPOCH_MS, runs };
  const skips = [1, 2, 3, 4, 5].map((at) => ({ firstMs: EPOCH_MS - at, beforeMs: EPOCH_MS, reason: 'beforeSince' }));
  for (let bytes = 1_900; bytes <= 2_048; bytes++) {
    const [without, text] = [full, { ...full, skips }].map((record) => encodeScheduleRecord(record, bytes));
    const stored = parseScheduleRecord(text);
    expect([stored.runs, stored.skips?.slice(0, 2)]).toEqual([parseScheduleRecord(without).runs, skips.slice(0, 2)]);
    expect(text.length).toBeLessThanOrEqual(bytes);
  }
});
