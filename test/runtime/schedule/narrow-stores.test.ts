// A store that was written for release 0.3 may have a column of 255 characters. One written for 0.4 keeps whole errors.
import { describe, expect, test } from 'vitest';
import { parseScheduleRecord } from '../../../src/base/schedule.js';
import { every, Stage } from './stage.js';

const ERROR = `no "mail" für ${'x'.repeat(180)}`;
const fail = () => Promise.reject(new Error(ERROR));

function tooLong(): never {
  throw new Error('too long');
}

/** What each kind of column stores of a text. */
const COLUMNS = {
  'cuts at 255 characters': (text) => text.slice(0, 255),
  'cuts at 300 characters': (text) => text.slice(0, 300),
  'cuts at 255 bytes': (text) => Buffer.from(text).subarray(0, 255).toString(),
  'cuts at 255 characters and trims, like CHAR in MySQL': (text) => text.slice(0, 255).trimEnd(),
  'rejects more than 255 characters': (text) => (text.length > 255 ? tooLong() : text),
  'cuts only blanks, as in standard SQL': (text) => (text.trimEnd().length > 255 ? tooLong() : text.slice(0, 255)),
};

function stageWith(column: (text: string) => string): Stage {
  const stage = new Stage();
  const replace = stage.store.replace.bind(stage.store);
  stage.store.replace = async (name, expected, text) => replace(name, expected, column(text));
  return stage;
}

describe.each(Object.entries(COLUMNS))('with a column that %s', (_what, column) => {
  test('failed runs never block the schedule, and a successor reports the beginning of the error', async () => {
    const stage = stageWith(column);
    const one = stage.start({ pattern: every(10), job: fail }).elect();
    await stage.until(35);
    expect(one.status.error).toBe(ERROR);
    one.kill();
    const two = stage.start({ pattern: every(10) }).elect();
    await stage.until(36);
    expect(two.status.error).toMatch(/^no "mail" für x+…$/);
    await stage.until(45);
    expect(stage.started).toEqual([10, 20, 30, 40]);
    expect([...one.codes, ...two.codes]).not.toContain('SCHEDULE_BLOCKED');
    // A leader may crash after any write.
    expect(stage.store.history.map(parseScheduleRecord)).not.toContain(undefined);
  });

  test('runs continue after outages that add gaps and skips to the record', async () => {
    const stage = stageWith(column);
    for (const second of [0, 10_000, 20_000, 30_000, 40_000]) {
      await stage.until(second + 6);
      const one = stage.start({ pattern: every(10), catchUpMs: 5_000 }).elect();
      await stage.until(second + 15);
      expect(one.codes).not.toContain('SCHEDULE_BLOCKED');
      one.kill();
    }
    expect(stage.started).toEqual([10, 10_010, 20_010, 30_010, 40_010]);
  });
});

test('a request for a manual run does not corrupt the record in a column that cuts silently', async () => {
  const stage = stageWith(COLUMNS['cuts at 255 characters']);
  const one = stage.start({ pattern: every(100) }).elect();
  await stage.until(5);
  void one.trigger();
  await stage.until(50);
  expect(one.errors[0].message).toContain('widen it to 2,048');
  one.kill();
  stage.start({ pattern: every(100) }).elect();
  await stage.until(101);
  expect(stage.started).toEqual([100]);
});

const reparsed = (text) => text && JSON.stringify(JSON.parse(text));

function stageWithJsonb(): Stage {
  const stage = new Stage();
  const replace = stage.store.replace.bind(stage.store);
  stage.store.replace = async (name, expected, text) => replace(name, reparsed(expected), reparsed(text));
  return stage;
}

test('a failed run does not block the schedule if the store compares blanks but hides them, like json', async () => {
  const stage = new Stage();
  stage.store.read = async () => reparsed(stage.store.text);
  stage.start({ pattern: every(10), job: fail }).elect();
  await stage.until(35);
  expect(stage.started).toEqual([10, 20, 30]);
});

test.each([
  ['keeps blanks', () => new Stage()],
  ['ignores blanks, like jsonb,', stageWithJsonb],
])('a wide column that %s passes the whole error to a successor', async (_what, createStage) => {
  const stage = createStage();
  const one = stage.start({ pattern: every(10), job: fail }).elect();
  await stage.until(15);
  one.kill();
  const two = stage.start({ pattern: every(10) }).elect();
  await stage.until(16);
  expect(two.status.error).toBe(ERROR);
});

test("a deposed leader that probes the column does not overwrite its successor's record", async () => {
  const stage = new Stage();
  stage.start({ pattern: every(10), job: (_run, self) => self.work(5_000).then(fail) }).elect();
  await stage.until(11);
  stage.start({ pattern: every(10) }).elect();
  await stage.until(19);
  expect(stage.store.record).toMatchObject({ token: 2, last: { state: 'finished' } });
});
