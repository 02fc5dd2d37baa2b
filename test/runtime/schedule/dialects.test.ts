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

test.each(['0 9 ? * 1-5', '0 0 9 * * 1-5', '0 0 9 ? * MON#2', '0 0/15 * * * ?', '@daily'])(
  '%s causes none',
  async (pattern) => {
    expect(warningsOf(await parseCron(pattern, 'CET'))).toEqual([]);
  },
);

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
