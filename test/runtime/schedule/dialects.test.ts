import { Cron } from 'croner';
import { expect, test } from 'vitest';
import { cronWarnings, parseCron, timetableOf } from '../../../src/runtime/schedule/cron.js';

const NOW_MS = Date.parse('2027-02-23T12:00Z');
const warningsOf = (cron) => cronWarnings('report', cron, NOW_MS).map(({ message }) => message);

test.each([
  ['0 10 * * ? *', 'UTC', "EventBridge, write '0 10 * * *'"],
  ['0 8 ? * 2-6 *', 'UTC', "EventBridge, write '0 8 * * MON-FRI'"],
  ['0 0 9 ? * 6#3', 'UTC', 'read as SAT#3, but means FRI#3 in Quartz'],
  ['? 9 * * *', 'UTC', 'start time of the process'],
  ['0 0 9 * * ? 2025', 'UTC', 'all its times have passed'],
  ['0 9 * * *', 'BST', 'read as Asia/Dhaka'],
  ['0 9 * * *', 'EST', 'without daylight saving time'],
  ['0 9 * * *', 'Etc/GMT+5', 'means UTC-5'],
])('%s in %s causes a warning, as a string and as a Cron', async (pattern, timezone, text) => {
  for (const cron of [await parseCron(pattern, timezone), new Cron(pattern, { timezone })]) {
    expect(warningsOf(cron)).toEqual([expect.stringContaining(text)]);
  }
});

test.each([
  '0 9 ? * 1-5',
  '0 0 9 * * 1-5',
  '0 0 9 ? * MON#2',
  '0 0/15 * * * ?',
  '@daily',
  '0 3 */2 * *',
  '0 3 1 * MON',
])('%s causes none', async (pattern) => {
  expect(warningsOf(await parseCron(pattern, 'CET'))).toEqual([]);
});

test('the error for an EventBridge pattern that does not parse gives its translation', async () => {
  await expect(parseCron('cron(15 10 ? * 6L 2030)')).rejects.toThrow("write '0 15 10 * * FRIL 2030'");
});

test('an outdated Cron gets the right times, and its subclass keeps its own with a warning', () => {
  class Outdated {
    options = { legacyMode: true, timezone: 'UTC' };
    _states = { kill: false };
    getPattern = () => '0 3 */10 * *';
    nextRun() {
      return new Date('2027-03-11T03:00Z');
    }
  }
  class WithHolidays extends Outdated {}
  expect(timetableOf(new Outdated()).next(NOW_MS)).toBe(Date.parse('2027-03-01T03:00Z'));
  expect(timetableOf(new WithHolidays()).next(NOW_MS)).toBe(Date.parse('2027-03-11T03:00Z'));
  expect(warningsOf(new WithHolidays())).toEqual([expect.stringContaining('outdated')]);
});

test.each([
  ['0 3 1-7 * */7', (day) => day <= 7, (weekday) => weekday === 0],
  ['0 3 */2 * MON', (day) => day % 2 === 1, (weekday) => weekday === 1],
  ['0 3 */1 * 1-5', () => true, (weekday) => weekday >= 1 && weekday <= 5],
  ['0 0 3 */10 * */2', (day) => day % 10 === 1, (weekday) => weekday % 2 === 0],
])('%s keeps its days, and its warning has a pattern for each meaning', async (pattern, isDay, isWeekday) => {
  const dates = Array.from({ length: 45 }, (_, index) => new Date(Date.UTC(2027, 1, 24 + index, 3)));
  const expectRuns = async (text, fields) => {
    const due = dates.filter((date) => isDay(date.getUTCDate()) + isWeekday(date.getUTCDay()) >= fields);
    expect((await parseCron(text)).nextRuns(due.length, new Date(NOW_MS))).toEqual(due);
  };
  const [, both, , either] = warningsOf(await parseCron(pattern))[0].split("'");
  await expectRuns(pattern, 1);
  await expectRuns(either, 1);
  await expectRuns(both, 2);
  const clear = [await parseCron(both), await parseCron(either), new Cron(pattern, { domAndDow: true })];
  expect(clear.flatMap(warningsOf)).toEqual([]);
});

test.each([
  ['CRON_TZ=Asia/Tokyo 0 3 * * *', undefined],
  ['TZ=Asia/Tokyo  0 3 * * *', 'Asia/Tokyo'],
  ['CRON_TZ="Asia/Tokyo"\n0 3 * * *', undefined],
])('%j has the same record and times as with the option timezone', async (text, timezone) => {
  const { next, ...recorded } = timetableOf(await parseCron(text, timezone));
  expect(recorded).toEqual({ pattern: '0 3 * * *', timezone: 'Asia/Tokyo' });
  expect(next(NOW_MS)).toBe(Date.parse('2027-02-23T18:00Z'));
});

test.each([
  ['CRON_TZ=Asia/Tokyo 0 3 * * *', 'UTC', /^timezone is "UTC": the pattern has the time zone Asia/],
  ['CRON_TZ=Mars 0 3 * * *', undefined, /^pattern is .*IANA/],
  ['CRON_TZ= 0 3 * * *', undefined, /^pattern is .*IANA/],
  ['CRON_TZ=UTC', undefined, /give a cron pattern/],
])('%j with the timezone %s is rejected', async (text, timezone, message) => {
  await expect(parseCron(text, timezone)).rejects.toThrow(message);
});
