// Wrong dates, and what a schedule says about its times.
import { describe, expect, test } from 'vitest';
import { withOutcome } from '../../src/schedule/core/run-rules.ts';
import { nextScheduleStep } from '../../src/schedule/core/schedule-rules.ts';
import { EPOCH_MS, every, range, Stage } from './stage.ts';

const DAY_MS = 86_400_000;

test.each([90, 1, -90])('a date that is off by %d days for 14 seconds changes no run', async (days) => {
  const stage = new Stage();
  const one = stage.start({ missed: 'latest' }).elect();
  await stage.until(5.5);
  one.clock.stepWall(days * DAY_MS);
  await stage.until(19.5);
  one.clock.stepWall(-days * DAY_MS);
  await stage.until(100.5);
  expect([stage.started, one.codes]).toEqual([range(1, 100), []]);
  expect(one.warnings).toEqual([expect.stringMatching(/the date has jumped/)]);
});

test('a step that lasts is followed after 15 seconds, and so is its correction', async () => {
  const stage = new Stage();
  const one = stage.start({ pattern: every(100), missed: 'latest' }).elect();
  await stage.until(110);
  one.clock.stepWall(90 * DAY_MS);
  await stage.until(190);
  one.clock.stepWall(-90 * DAY_MS);
  await stage.until(450);
  expect(stage.started).toEqual([100, 7_776_100, 7_776_200, 200, 300, 400]);
});

test.each(['all', 'latest', 'skip'])(
  '%s: the schedule goes on after a leader that was 90 days ahead',
  async (missed) => {
    const stage = new Stage();
    const options = { pattern: every(3_600), missed };
    for (const [second, wallOffsetMs] of [
      [20, 0],
      [30, 90 * DAY_MS],
    ]) {
      const leader = stage.start({ ...options, wallOffsetMs }).elect();
      await stage.until(second);
      leader.kill();
    }
    stage.started.length = 0;
    const last = stage.start(options).elect();
    await stage.until(40);
    expect(last.status).toMatchObject({
      nextMs: EPOCH_MS + 3_600_000,
      lastSkipMs: undefined,
      lastSuccessMs: undefined,
    });
    await stage.until(7_201);
    expect([stage.started, last.codes]).toEqual([[3_600, 7_200], []]);
    expect(last.warnings).toEqual([expect.stringMatching(/ahead of this machine's clock. It continues until 2024-03/)]);
  },
);

test('a leader whose date returns to runs that it has already made reports that it is blocked', async () => {
  const stage = new Stage();
  const one = stage.start({ pattern: every(600) }).elect();
  await stage.until(1);
  one.clock.stepWall(1_800_000);
  await stage.until(10);
  one.clock.stepWall(-1_800_000);
  await stage.until(20);
  expect([one.codes, one.tasks.state]).toEqual([['SCHEDULE_BLOCKED'], 'failing']);
});

test('a retry that was dated by a wrong clock does not wait for that date', async () => {
  const stage = new Stage();
  const options = { retries: 1, job: () => Promise.reject(new Error('down')) };
  const first = stage.start({ ...options, wallOffsetMs: DAY_MS }).elect();
  await stage.until(2);
  first.kill();
  stage.start(options).elect();
  await stage.until(3);
  expect(stage.started).toEqual([86_401, 86_401]);
});

describe('every sequence of five leaders with any of eight dates', () => {
  const timetable = { pattern: 'daily', timezone: 'UTC', next: (ms) => (Math.floor(ms / DAY_MS) + 1) * DAY_MS };
  const dates = [0.5, 1, 2.5, 4, 5 - 1e-4, 5, 8.5, 12].map((days) => Math.round(days * DAY_MS));
  const policies = {
    all: { isLatestOnly: false, catchUpMs: 2 * DAY_MS },
    latest: { isLatestOnly: true, catchUpMs: 7 * DAY_MS },
    skip: { isLatestOnly: true, catchUpMs: 10_000 },
  };

  function repeatsARun(decide, policy, before = undefined, done = [], token = 1) {
    return (
      token <= 5 &&
      dates.some((wallMs) => {
        let record = before;
        const runs = [...done];
        for (;;) {
          const step = decide(record, { token, timetable, policy }, wallMs);
          if (step.kind !== 'write') return repeatsARun(decide, policy, record, runs, token + 1);
          if (runs.includes(step.run?.atMs)) return true;
          if (step.run) runs.push(step.run.atMs);
          record = step.run ? withOutcome(step.record, { state: 'finished' }, policy, wallMs) : step.record;
        }
      })
    );
  }

  test.each(Object.entries(policies))('repeats no run with missed: %s', (_name, policy) => {
    expect(repeatsARun(nextScheduleStep, policy)).toBe(false);
  });

  test.each([
    ['a record that is ahead is set back', (record, wallMs) => ({ afterMs: Math.min(record.afterMs, wallMs) })],
    ['a gap has no end', ({ gaps }) => ({ gaps: gaps?.map(([afterMs]) => [afterMs, Number.POSITIVE_INFINITY]) })],
  ])('mutant: if %s, a run is repeated', (_name, change) => {
    const decide = (record, leader, wallMs) =>
      nextScheduleStep(record && { ...record, ...change(record, wallMs) }, leader, wallMs);
    expect(repeatsARun(decide, policies.all)).toBe(true);
  });
});

test('every instance logs the next three runs at its start', async () => {
  const stage = new Stage();
  const one = stage.start({ pattern: every(3_600) });
  await stage.until(1);
  expect(one.infos).toEqual([
    expect.stringMatching(/runs next at \S+T01:00:00.000Z, \S+T02:00:00.000Z, \S+T03:00:00.000Z$/),
  ]);
});

test.each([
  [46, []],
  [61, [/make up 12 runs since \S+00:00:05.000Z/]],
  [1_081, [/make up about 216 runs/]],
])('after a break of %d s, the warnings before the first run are %s, and none follows', async (upAt, patterns) => {
  const stage = new Stage();
  const first = stage.start({ pattern: every(5) }).elect();
  await stage.until(1);
  first.kill();
  await stage.until(upAt);
  const seen = [];
  stage.start({ pattern: every(5), job: (_run, it) => seen.push([...it.warnings]) }).elect();
  await stage.until(upAt + 20);
  const warnings = patterns.map((pattern) => expect.stringMatching(pattern));
  expect([seen[0], seen.at(-1)]).toEqual([warnings, warnings]);
});

test.each([
  [45, [50, 100], []],
  [55, [100], [/skips its runs from \S+00:00:50.000Z until before \S+00:01:40.000Z: .* other times/]],
])('a leader that reads the pattern differently from second %d on runs %j, and reports %s', async (at, runs, texts) => {
  const stage = new Stage();
  const first = stage.start({ pattern: { ...every(60), getPattern: every(50).getPattern } }).elect();
  await stage.until(at);
  first.kill();
  const second = stage.start({ pattern: every(50) }).elect();
  await stage.until(101);
  expect(stage.started).toEqual(runs);
  expect(second.errors).toMatchObject(
    texts.map((text) => ({ code: 'RUN_SKIPPED', message: expect.stringMatching(text) })),
  );
  expect(second.status.lastSkipMs).toBe(texts.length > 0 ? EPOCH_MS + at * 1_000 : undefined);
});
