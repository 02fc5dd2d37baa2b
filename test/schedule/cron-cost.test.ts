// An `Intl.DateTimeFormat` costs more than all the rest of a schedule.
import { Cron } from 'croner';
import { expect, test, vi } from 'vitest';
import { parseCron, timetableOf } from '../../src/schedule/cron.ts';

const NOW_MS = Date.UTC(2027, 2, 27, 12);

test('patterns in UTC do not use Intl', () => {
  using formats = vi.spyOn(Intl.DateTimeFormat.prototype, 'formatToParts');
  using formatters = vi.spyOn(Intl, 'DateTimeFormat');
  expect(timetableOf(parseCron('30 2 * * *')).next(NOW_MS)).toBe(Date.UTC(2027, 2, 28, 2, 30));
  expect([formatters.mock.calls, formats.mock.calls]).toEqual([[], []]);
});

test('patterns in one time zone share a formatter', () => {
  timetableOf(parseCron('0 1 * * *', 'Europe/Berlin'));
  using formatters = vi.spyOn(Intl, 'DateTimeFormat');
  expect(timetableOf(parseCron('30 4 * * *', 'Europe/Berlin')).next(NOW_MS)).toBe(Date.UTC(2027, 2, 28, 2, 30));
  expect(formatters).not.toHaveBeenCalled();
});

test.each(['* * * * * *', '*/7 * * * *', '0 0 L * *', '0 9 * * FRI#2', '0 0 29 2 *', '15 3 15W * *', '@weekly'])(
  'in UTC, %s has the times that croner computes with Intl',
  (pattern) => {
    const [timetable, zoned] = [timetableOf(parseCron(pattern)), new Cron(pattern, { timezone: 'UTC' })];
    for (let afterMs = NOW_MS; afterMs < NOW_MS + 4e10; afterMs += 987_654_321) {
      expect(timetable.next(afterMs)).toBe(zoned.nextRun(new Date(afterMs)).getTime());
    }
  },
);
