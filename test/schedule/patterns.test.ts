import { Cron } from 'croner';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Timetable } from '../../src/schedule/core/schedule.ts';
import { nextScheduleStep } from '../../src/schedule/core/schedule-rules.ts';
import { parseCron, timetableOf } from '../../src/schedule/cron.ts';

function runsOf({ next }: Timetable, from: string, count: number): readonly string[] {
  let atMs = Date.parse(from);
  return Array.from({ length: count }, () => {
    atMs = next(atMs) ?? Number.NaN;
    return new Date(atMs).toISOString().slice(5, 16);
  });
}

describe('daylight saving time in Nuuk, which skips from 23:00 to midnight', () => {
  test.each([
    ['a skipped 23:30 runs at midnight', '30 23 * * *', '2024-03-30T01:30Z', ['03-31T01:00', '04-01T00:30']],
    ['so does 23:00', '0 23 * * *', '2024-03-31T00:59:59.999Z', ['03-31T01:00', '04-01T00:00']],
    ['so does a weekly run', '30 23 * * SAT', '2024-03-25T00:00Z', ['03-31T01:00', '04-07T00:30']],
    ['so does a yearly run', '30 23 30 3 *', '2023-07-01T00:00Z', ['03-31T01:00', '03-31T00:30']],
    ['22:59 keeps its time', '59 22 * * *', '2024-03-30T12:00Z', ['03-31T00:59', '03-31T23:59']],
    ['a step follows the clock', '*/30 23 * * *', '2024-03-30T12:00Z', ['04-01T00:00', '04-01T00:30']],
  ])('%s', (_what, pattern, from, runs) => {
    for (const cron of [parseCron(pattern, 'America/Nuuk'), new Cron(pattern, { timezone: 'America/Nuuk' })]) {
      expect(runsOf(timetableOf(cron), from, 2)).toEqual(runs);
    }
  });

  test.each([
    ['Europe/Berlin', '2024-03-28'],
    ['America/Santiago', '2024-09-05'],
    ['America/Santiago', '2024-04-04'],
    ['Australia/Lord_Howe', '2024-10-03'],
    ['America/Nuuk', '2024-10-24'],
  ])("23:30 keeps croner's times in %s after %s", (timezone, from) => {
    const cron = new Cron('30 23 * * *', { timezone });
    const expected = cron.nextRuns(6, new Date(from)).map((run) => run.toISOString().slice(5, 16));
    expect(runsOf(timetableOf(cron), from, 6)).toEqual(expected);
  });
});

describe('daylight saving time in Berlin', () => {
  test.each([
    ['a skipped 02:30 runs at 03:00', '30 2 * * *', '2026-03-28T02:00Z', ['03-29T01:00', '03-30T00:30']],
    ['a repeated 02:30 runs once', '30 2 * * *', '2026-10-24T02:00Z', ['10-25T00:30', '10-26T01:30']],
    ['an hourly job runs in both hours', '0 * * * *', '2026-10-24T23:30Z', ['10-25T00:00', '10-25T01:00']],
  ])('%s', (_what, pattern, from, runs) => {
    expect(runsOf(timetableOf(parseCron(pattern, 'Europe/Berlin')), from, 2)).toEqual(runs);
  });

  test('a time that has passed, which croner 9 and 10 return in the repeated hour, is not run again', () => {
    const [first, end, second] = ['2026-10-25T00:30Z', '2026-10-25T01:30Z', '2026-10-26T01:30Z'].map(Date.parse);
    const nextRun = (after: Date) => new Date(Number(+after < Number(end) ? first : second));
    const timetable = timetableOf({ getPattern: () => '30 2 * * *', nextRun });
    expect(runsOf(timetable, '2026-10-25T01:10Z', 1)).toEqual(['10-26T01:30']);
  });
});

test('the time zone is UTC unless one is given', () => {
  expect(timetableOf(parseCron('0 3 * * *')).timezone).toBe('UTC');
  expect(timetableOf(new Cron('0 3 * * *', { timezone: 'Asia/Tokyo' })).timezone).toBe('Asia/Tokyo');
});

describe('the latest due run', () => {
  function latestOf(next: Timetable['next'], wallMs: number): number | undefined {
    const timetable = { pattern: 'p', timezone: 'UTC', next };
    const record = {
      version: 1,
      token: 1,
      pattern: 'p',
      timezone: 'UTC',
      afterMs: 0,
      nextMs: next(0),
      last: undefined,
    };
    const policy = { isLatestOnly: true, catchUpMs: Number.POSITIVE_INFINITY, maxAttempts: 1 };
    const step = nextScheduleStep(record, { token: 1, timetable, policy }, wallMs);
    return step.kind === 'write' ? step.run?.atMs : undefined;
  }

  test('is the one that listing all runs finds', async () => {
    const time = fc.integer({ min: 1, max: 300 });
    await fc.assert(
      fc.property(fc.uniqueArray(time), time, (times, wallMs) => {
        times.sort((one, other) => one - other);
        const next = (afterMs: number) => times.find((atMs) => atMs > afterMs);
        expect(latestOf(next, wallMs)).toBe(times.findLast((atMs) => atMs <= wallMs));
      }),
    );
  });

  test('is found among a year of seconds with fewer than 50 calls of the cron library', () => {
    let calls = 0;
    const next = (afterMs: number) => {
      calls += 1;
      return (Math.floor(afterMs / 1_000) + 1) * 1_000;
    };
    expect(latestOf(next, 31_536_000_500)).toBe(31_536_000_000);
    expect(calls).toBeLessThan(50);
  });
});

test('a leader whose croner finds more runs than that of its predecessor does not make them up', () => {
  const timetable = timetableOf(parseCron('*/5 * * * ?'));
  const [afterMs, wallMs, nextMs] = ['2027-02-23T23:55Z', '2027-02-26T12:01Z', '2027-03-02T00:00Z'].map(Date.parse);
  const record = { version: 1, token: 1, pattern: timetable.pattern, timezone: 'UTC', afterMs, nextMs };
  const step = nextScheduleStep(record, { token: 2, timetable, policy: {} }, wallMs);
  expect(step.record.nextMs).toBe(Date.parse('2027-02-26T12:05Z'));
});
