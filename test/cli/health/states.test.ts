// expected.md, row by row: the exit code of `graft status` and the colour of the dashboard.
import { describe, expect, test } from 'vitest';
import { Observation } from '../../../src/cli/dashboard/observation.ts';
import { hasAnswers } from '../../../src/cli/dashboard/page/summary.ts';
import { mayBeStalled, STALL_MS, StallWatch } from '../../../src/client/problems.ts';
import { following, leading, statusOf } from '../dashboard/reports.ts';
import { ROWS, STATES } from './table.ts';

const TONES = { green: 'good', orange: 'warn', red: 'bad', grey: 'unseen', 'not seen': 'good' };

test('the table lists every state, and no other', () => {
  const states = Object.entries(STATES).flatMap(([product, all]) => Object.keys(all).map((state) => [product, state]));
  expect(ROWS.map(({ product, state }) => [product, state])).toEqual(states);
});

test.each(ROWS)('$product, $state: $status, $colour', ({ product, state, status, colour }) => {
  expect(STATES[product][state].look()).toEqual({
    code: status === 'not seen' ? 0 : Number(status),
    tone: TONES[colour],
  });
});

test('the page of a cluster is live only while somebody answers', () => {
  const observation = new Observation(0);
  observation.take(statusOf(1, following('b', 'a', 1)));
  expect(hasAnswers(observation.snapshot(1, 0))).toBe(true);
  observation.recordOutage('NATS is down', 2);
  expect(hasAnswers(observation.snapshot(2, 0))).toBe(false);
  observation.take(statusOf(3));
  expect(hasAnswers(observation.snapshot(3, 0))).toBe(false);
});

describe('a replica that is behind', () => {
  const log = (index: number) => ({
    replica: { counts: true, lastIndex: index, commitIndex: index, appliedIndex: index },
  });
  const round = (leader: number, follower: number, incarnation = 1) =>
    statusOf(0, leading('a', 1, log(leader)), following('b', 'a', 1, { ...log(follower), incarnation }));

  test('is no trouble while it makes progress, however long it stays behind', () => {
    const watch = new StallWatch();
    for (let step = 0; step < 5; step++)
      expect(watch.take(round(100 + step, step), step * STALL_MS).troubles).toEqual([]);
    expect(mayBeStalled(round(100, 1), round(101, 2))).toBe(false);
  });

  test('is stalled after 2 s at one index, counted from when it fell behind or restarted', () => {
    const watch = new StallWatch();
    expect(watch.take(round(4, 4), 0).troubles).toEqual([]);
    expect(watch.take(round(5, 4), 60_000).troubles).toEqual([]);
    expect(watch.take(round(6, 4), 60_000 + STALL_MS - 1).troubles).toEqual([]);
    expect(watch.take(round(7, 4), 60_000 + STALL_MS).troubles).toEqual([expect.stringMatching(/^b is behind/)]);
    expect(watch.take(round(7, 4, 2), 70_000).troubles).toEqual([]);
    expect(mayBeStalled(round(5, 4), round(7, 4))).toBe(true);
  });
});

test('a node that misses one leader after another for a moment is no trouble; one that stays cut off is', () => {
  const watch = new StallWatch();
  const troubles = (term: number, nowMs: number) =>
    watch.take(statusOf(0, leading('a', term), { id: 'b' }), nowMs).troubles;
  expect([troubles(1, 0), troubles(2, STALL_MS)]).toEqual([[], []]);
  expect(troubles(2, 2 * STALL_MS)).toEqual([expect.stringMatching(/^b gets no heartbeats from the leader a/)]);
});

describe('two nodes that lead different terms', () => {
  const round = statusOf(0, leading('a', 1), leading('b', 2), following('c', 'a', 1));

  test('are no trouble in one round, which may have caught a transfer halfway', () => {
    expect(new StallWatch().take(round, 0).troubles).toEqual([]);
    expect(mayBeStalled(round, round)).toBe(true);
  });

  test('are both named after 2 s, and no connection is blamed', () => {
    const watch = new StallWatch();
    watch.take(round, 0);
    expect(watch.take(round, STALL_MS).troubles).toEqual([
      "a and b both lead: check for differing voters, or for another service with the cluster's name",
    ]);
  });
});
