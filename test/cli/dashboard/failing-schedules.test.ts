// A failing schedule on both pages, from its failure over a handover to its next success.
import { describe, expect, test } from 'vitest';
import { Observation } from '../../../src/cli/dashboard/observation.ts';
import { PoolObservation } from '../../../src/cli/dashboard/pool-observation.ts';
import { withoutRuns } from '../../../src/schedule/core/schedule-json.ts';
import { nightly, poolOf, RUN_MS, replicasOf } from '../health/deployments.ts';

const FAILED = nightly({ state: 'failed' }, { error: 'SMTP 451' });
const SUCCEEDED = nightly({}, { lastSuccessMs: RUN_MS });
const UNKNOWN = withoutRuns(FAILED);

/** Each returns the snapshot after these polls, which are three seconds apart. */
const PAGES = {
  pool(...polls) {
    const seen = new PoolObservation(poolOf([nightly()]), 0);
    for (const [index, schedules] of polls.entries()) seen.take(poolOf(schedules), 3_000 * index);
    return seen.snapshot;
  },
  cluster(...polls) {
    const seen = new Observation(0);
    for (const [index, schedules] of polls.entries()) {
      seen.take({ ...replicasOf([...'abc'], { more: () => ({ schedules }) }), atMs: 3_000 * index });
    }
    return seen.snapshot(0, 0);
  },
};

const history = ({ changes }) => changes.map(({ text }) => text).filter((text) => /fail|succe/.test(text));

describe.each(Object.entries(PAGES))('on the page of a %s', (_, snapshotAfter) => {
  test.each([
    ['has not read its record', [[UNKNOWN], [UNKNOWN], [UNKNOWN], [UNKNOWN]]],
    ['has not listed it yet', [[], []]],
  ])('a failure stays while the next leader %s', (_, polls) => {
    const [before, snapshot] = [snapshotAfter([FAILED]), snapshotAfter([FAILED], ...polls)];
    expect(snapshot).toMatchObject({ headline: { tone: 'warn' }, schedules: before.schedules });
    expect([snapshot.troubles, history(snapshot)]).toEqual([before.troubles, history(before)]);
  });

  test('a success ends the failure, and is the last line of the history', () => {
    const snapshot = snapshotAfter([FAILED], [UNKNOWN], [SUCCEEDED], [UNKNOWN], [SUCCEEDED]);
    expect(snapshot.headline.tone).toBe('good');
    expect(history(snapshot).at(0)).toMatch(/report has failed/);
    expect(history(snapshot).filter((text) => text.includes('succeeded'))).toEqual([history(snapshot).at(-1)]);
  });

  test('a failure ends if only followers go on listing its schedule', () => {
    expect(snapshotAfter([FAILED], ...Array(5).fill([UNKNOWN])).headline.tone).toBe('good');
  });

  test('a failing schedule that was removed goes, and is not said to have succeeded', () => {
    const snapshot = snapshotAfter([FAILED], [], [], [], [], []);
    expect([snapshot.schedules, history(snapshot).at(-1)]).toEqual([[], expect.stringMatching(/has ended$/)]);
  });
});

test('a group keeps its failures while one of its shards is handed over', () => {
  const shard = (index: number, failing: number) => ({
    ...{ name: `digest-schedules.${index}`, pattern: '', timezone: '', group: 'digest' },
    counts: { schedules: 300, failing, paused: 0, waiting: 0 },
  });
  const before = [shard(0, 0), shard(1, 1)];
  expect(PAGES.pool(before, [shard(0, 0), withoutRuns(shard(1, 1))]).headline.tone).toBe('warn');
  expect(PAGES.pool(before, [shard(0, 0), shard(1, 0)]).headline.tone).toBe('good');
});

test("a member's report of an earlier failure does not follow the success in the history", () => {
  const seen = new PoolObservation(poolOf([FAILED]), 0);
  for (const atMs of [1, 2]) seen.take(poolOf([SUCCEEDED], { report: 'SMTP 451' }), atMs);
  seen.take(poolOf([SUCCEEDED]), 3);
  expect(history(seen.snapshot)).toEqual(['schedule report has succeeded']);
});

test('the history of a pool also has the end of a failure of other work', () => {
  const seen = new PoolObservation(poolOf([]), 0);
  seen.take(poolOf([], { backup: 'disk full' }), 1);
  seen.take(poolOf([]), 2);
  expect(history(seen.snapshot)).toEqual(['backup has failed', 'the warning "backup has failed" has ended']);
});

test('the history has the failure of a group, not of each of its schedules, and they recover together', () => {
  const shard = (named: readonly object[]) => ({
    ...{ name: 'digest-schedules.0', pattern: '', timezone: '', group: 'digest', named },
    counts: { schedules: 80, failing: named.length, paused: 0, waiting: 0 },
  });
  const tenants = ['digest.t1', 'digest.t2'].map((name) => ({ ...FAILED, name, group: 'digest' }));
  const snapshot = PAGES.pool([shard(tenants)], [shard([])]);
  expect(snapshot.schedules).toMatchObject([{ name: 'digest', state: { text: 'ok' } }]);
  expect(history(snapshot)).toEqual([
    'schedule digest has failed',
    'the warning "schedule digest has failed" has ended',
  ]);
});

test.each([
  ['SMTP 451', 'web-1'],
  ['an earlier error', 'the instance that ran it'],
])('without a history of runs, a member that reports %j points to the log of %s', (report, failedOn) => {
  expect(new PoolObservation(poolOf([FAILED], { report }), 0).snapshot.schedules).toMatchObject([{ failedOn }]);
});
