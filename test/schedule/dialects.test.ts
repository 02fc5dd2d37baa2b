import { Cron } from 'croner';
import { describe, expect, test } from 'vitest';
import { parseCron, timetableOf } from '../../src/schedule/cron.ts';
import { EPOCH_MS, Stage } from './stage.ts';

const NOW_MS = Date.parse('2027-02-23T12:00Z');

/** The message with which the pattern that `create` returns is refused. */
function refusalOf(create): string | undefined {
  try {
    timetableOf(create());
    return undefined;
  } catch (error) {
    expect(error.code).toBe('INVALID_OPTION');
    return error.message;
  }
}

function runsOf(cron, count: number): readonly Date[] {
  const { next } = timetableOf(cron);
  let atMs = NOW_MS;
  return Array.from({ length: count }, () => {
    atMs = next(atMs);
    return new Date(atMs);
  });
}

const asStringAndCron = (pattern, timezone) => [
  () => parseCron(pattern, timezone),
  () => new Cron(pattern, { timezone, sloppyRanges: true }),
];

test.each([
  ['0 10 * * ? *', 'UTC', "EventBridge, write '0 10 * * *'"],
  ['0 8 ? * 2-6 *', 'UTC', "EventBridge, write '0 8 * * MON-FRI'"],
  ['0 0 9 ? * 6#3', 'UTC', 'means FRI#3 in Quartz, but SAT#3 in'],
  ['0 0 9 ? * 2', 'Asia/Tokyo', 'Keep the time zone Asia/Tokyo'],
  ['0 3 */2 * MON', 'UTC', "'0 3 */2 * +MON'"],
  ['? 9 * * *', 'UTC', 'Write * or a number'],
  ['0 9 * * *', 'BST', "read as Asia/Dhaka. Give the name of a place, such as 'Europe/London'"],
  ['0 9 * * *', 'ist', 'read as Asia/'],
  ['0 9 * * *', 'PST', 'read as America/Los_Angeles'],
  ['0 9 * * *', 'Mars/Olympus', 'give an IANA time zone'],
])('%s in %s is refused, as a string and as a Cron', (pattern, timezone, advice) => {
  for (const create of asStringAndCron(pattern, timezone)) expect(refusalOf(create)).toContain(advice);
});

test.each([
  ...['0 3 * * *', '30 2 * * *', '*/30 2 * * *', '*/10 * * * * *', '@daily', '0 3 */2 * *', '0 3 1 * MON'],
  ...['0 9 ? * 1-5', '0 0 9 * * 1-5', '0 0 9 ? * MON#2', '0 0/15 * * * ?', '0 0 9 ? * *', '0 0 9 1 * ? *'],
  ...['0 0 9 ? * 0', '0 0 9 ? * */2', '0 0 9 ? * 1-7', '0 0 9 ? * 1,2,3,4,5,6,7', '0 3 */1 * */1'],
])('%s has one meaning, and passes', (pattern) => {
  expect(asStringAndCron(pattern, 'UTC').map(refusalOf)).toEqual([undefined, undefined]);
});

test('every IANA time zone passes, also under an older or a short name', () => {
  const short = ['UTC', 'utc', 'UCT', 'GMT', 'CET', 'EET', 'MET', 'WET', 'EST', 'MST', 'HST', 'PRC', 'ROC', 'ROK'];
  const others = ['Etc/GMT+5', 'Etc/GMT-14', 'Asia/Calcutta', 'Asia/Kolkata', 'EST5EDT', 'US/Eastern', 'GB', 'NZ'];
  const zones = [...short, ...others, ...Intl.supportedValuesOf('timeZone')];
  expect(zones.filter((zone) => refusalOf(() => parseCron('0 9 * * *', zone)) !== undefined)).toEqual([]);
});

test('a Cron whose options settle the meaning passes, and so does an object that is no Cron of croner', () => {
  const nextRun = (after) => new Date(+after + 1_000);
  const crons = [
    new Cron('0 0 9 ? * 2-6', { alternativeWeekdays: true }),
    new Cron('0 3 */2 * MON', { domAndDow: true }),
    { getPattern: () => '0 10 * * ? *', nextRun, options: { timezone: 'BST' } },
  ];
  expect(crons.map((cron) => refusalOf(() => cron))).toEqual([undefined, undefined, undefined]);
});

test('a Cron with maxRuns is refused, since a schedule would not stop', () => {
  expect(refusalOf(() => new Cron('0 3 * * *', { maxRuns: 1 }))).toMatch(/maxRuns is 1: .*stopAt/);
});

test('the error for an EventBridge pattern that does not parse gives its translation', () => {
  expect(() => parseCron('cron(15 10 ? * 6L 2030)')).toThrow("write '0 15 10 * * FRIL 2030'");
});

test.each(['2-6', '1', '7', '6#3', '6L', '2-7', '2,4/2'])(
  'the refusal of the weekday %s has a pattern for each meaning',
  (weekday) => {
    const pattern = `0 0 9 ? * ${weekday}`;
    const [, quartz, , cron] = refusalOf(() => parseCron(pattern)).split("'");
    const meant = (alternativeWeekdays) =>
      new Cron(pattern, { timezone: 'UTC', sloppyRanges: true, alternativeWeekdays }).nextRuns(8, new Date(NOW_MS));
    expect(runsOf(parseCron(quartz), 8)).toEqual(meant(true));
    expect(runsOf(parseCron(cron), 8)).toEqual(meant(false));
  },
);

test.each([
  ['0 3 1-7 * */7', (day) => day <= 7, (weekday) => weekday === 0],
  ['0 3 */2 * MON', (day) => day % 2 === 1, (weekday) => weekday === 1],
  ['0 3 */1 * 1-5', () => true, (weekday) => weekday >= 1 && weekday <= 5],
  ['0 0 3 */10 * */2', (day) => day % 10 === 1, (weekday) => weekday % 2 === 0],
])('the refusal of %s has a pattern for each meaning', (pattern, isDay, isWeekday) => {
  const dates = Array.from({ length: 45 }, (_, index) => new Date(Date.UTC(2027, 1, 24 + index, 3)));
  const expectRuns = (text, fields) => {
    const due = dates.filter((date) => isDay(date.getUTCDate()) + isWeekday(date.getUTCDay()) >= fields);
    expect(runsOf(parseCron(text), due.length)).toEqual(due);
  };
  const [, both, , either] = refusalOf(() => parseCron(pattern)).split("'");
  expectRuns(either, 1);
  expectRuns(both, 2);
});

describe('a Cron of an outdated croner', () => {
  class Outdated {
    options = { legacyMode: true, timezone: 'UTC' };
    _states = { kill: false };
    getPattern = () => '0 3 */10 * *';
    nextRun() {
      return new Date('2027-03-11T03:00Z');
    }
  }
  class WithHolidays extends Outdated {}
  const outdated = (fields) => Object.assign(new Outdated(), fields);

  test('gets the right times', () => {
    expect(timetableOf(new Outdated()).next(NOW_MS)).toBe(Date.parse('2027-03-01T03:00Z'));
  });

  test.each([
    ['a subclass', new WithHolidays(), 'Install croner 11.2'],
    ['a pattern that only it accepts', outdated({ getPattern: () => '0 3 * * 1-' }), 'Install croner 11.2'],
    ['a single date', outdated({ getPattern: () => '* * * * *', _states: { once: {} } }), 'single date'],
  ])('is refused with %s', (_what, cron, advice) => {
    expect(refusalOf(() => cron)).toContain(advice);
  });
});

test('a pattern whose times have passed is accepted with a warning, and other right input without one', async () => {
  const stage = new Stage();
  const passed = stage.start({ pattern: '0 0 9 * * ? 2020' });
  const right = ['Etc/GMT+5', 'EST'].map((timezone) => stage.start({ pattern: '0 9 * * *', timezone }));
  await stage.until(1);
  expect(passed.warnings).toEqual([expect.stringContaining('all its times have passed')]);
  expect(passed.status).toMatchObject({ pattern: '0 0 9 * * ? 2020' });
  expect(right.flatMap(({ warnings }) => warnings)).toEqual([]);
});

test('a leader takes over a stored record whose pattern and time zone are refused as input', async () => {
  const stage = new Stage();
  const old = { pattern: '0 10 * * ? *', timezone: 'BST', afterMs: EPOCH_MS - 1, nextMs: EPOCH_MS + 600_000 };
  const last = { atMs: EPOCH_MS - 3_000_000, attempt: 1, state: 'finished' };
  stage.store.text = JSON.stringify({ version: 7, token: 1, ...old, last });
  stage.lastTerm = 1;
  const leader = stage.start({ pattern: '10 * * * *', timezone: 'Europe/London' }).elect();
  await stage.until(1);
  expect(leader.status).toMatchObject({ last, pattern: '10 * * * *', timezone: 'Europe/London' });
  await stage.until(601);
  expect([stage.started, leader.codes]).toEqual([[600], []]);
});

test.each([
  ['CRON_TZ=Asia/Tokyo 0 3 * * *', undefined],
  ['TZ=Asia/Tokyo  0 3 * * *', 'Asia/Tokyo'],
  ['CRON_TZ="Asia/Tokyo"\n0 3 * * *', undefined],
])('%j has the same record and times as with the option timezone', (text, timezone) => {
  const { next, ...recorded } = timetableOf(parseCron(text, timezone));
  expect(recorded).toEqual({ pattern: '0 3 * * *', timezone: 'Asia/Tokyo' });
  expect(next(NOW_MS)).toBe(Date.parse('2027-02-23T18:00Z'));
});

test.each([
  ['CRON_TZ=Asia/Tokyo 0 3 * * *', 'UTC', /^timezone is "UTC": the pattern has the time zone Asia/],
  ['CRON_TZ=Mars 0 3 * * *', undefined, /^pattern is .*IANA/],
  ['CRON_TZ=BST 0 3 * * *', undefined, /^pattern is .*Asia\/Dhaka/],
  ['CRON_TZ= 0 3 * * *', undefined, /^pattern is .*IANA/],
  ['CRON_TZ=UTC', undefined, /give a cron pattern/],
])('%j with the timezone %s is rejected', (text, timezone, message) => {
  expect(() => parseCron(text, timezone)).toThrow(message);
});
