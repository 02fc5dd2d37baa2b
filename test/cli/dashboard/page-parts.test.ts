// The parts of the dashboard's page that turn a snapshot into text and numbers, before anything is drawn.
import { describe, expect, test } from 'vitest';
import { Observation } from '../../../src/cli/dashboard/observation.ts';
import { leadingNode, linkText, listed, membersOf, roleText } from '../../../src/cli/dashboard/page/members.ts';
import { between, frameOf, isNamedAbove, nodeRadius, placesOnRing } from '../../../src/cli/dashboard/page/ring.ts';
import { sinceNobodyLeads } from '../../../src/cli/dashboard/page/summary.ts';
import { lanesOf, spansWithin } from '../../../src/cli/dashboard/page/timeline.ts';
import type { LeaderPeriod } from '../../../src/cli/dashboard/page-protocol.ts';
import { following, leading, type Report, statusOf } from './reports.ts';

function snapshotOf(...reports: readonly Report[]) {
  const observation = new Observation(0);
  observation.take(statusOf(1_000, ...reports));
  return observation.snapshot(1_000, 5);
}

describe('members', () => {
  test('are all voters, whether they answer or not, sorted by id, whoever leads', () => {
    const before = membersOf(snapshotOf(leading('c', 1), following('a', 'c', 1), following('b', 'c', 1)));
    const after = membersOf(snapshotOf(leading('a', 2), following('b', 'a', 2)));
    expect(before.map(({ id, role }) => [id, role])).toEqual([
      ['a', 'follower'],
      ['b', 'follower'],
      ['c', 'leader'],
    ]);
    expect(after.map(({ id, role }) => [id, role])).toEqual([
      ['a', 'leader'],
      ['b', 'follower'],
      ['c', 'missing'],
    ]);
    expect(after.map(({ key }) => key)).toEqual(before.map(({ key }) => key));
  });

  test('with numbers in their names are sorted by these numbers', () => {
    const ids = ['n10', 'n9', 'n1'].map((id) => following(id, 'a', 1, { observer: true }));
    expect(membersOf(snapshotOf(leading('a', 1), ...ids)).map(({ id }) => id)).toEqual([
      'a',
      'b',
      'c',
      'n1',
      'n9',
      'n10',
    ]);
  });

  test('two processes with one id are two', () => {
    const members = membersOf(snapshotOf(following('b', 'a', 1), following('b', 'a', 1, { incarnation: 2 })));
    expect(members.filter(({ id }) => id === 'b').map(({ key }) => key)).toEqual(['b', 'b 2']);
  });

  test('in a handover with two leaders, the one with the newer term counts', () => {
    expect(leadingNode(snapshotOf(leading('a', 1), leading('b', 2)))?.id).toBe('b');
  });
});

test('a node in a later term that does not lead does not replace the leader', () => {
  const snapshot = snapshotOf(leading('a', 2), following('b', 'a', 2), { id: 'c', term: 3 });
  expect([snapshot.leader, leadingNode(snapshot)?.id, snapshot.longestLeaseMs]).toEqual(['a', 'a', 400]);
  expect(membersOf(snapshot).map(({ link }) => link)).toEqual(['none', 'heard', 'silent']);
});

test('the headline, which is read aloud at each change, stays the same without a leader; the duration is below it', () => {
  const observation = new Observation(0);
  const texts = [1_000, 3_000, 4_000].map((atMs) => {
    observation.take(statusOf(atMs, { id: 'a' }, { id: 'b' }));
    const snapshot = observation.snapshot(atMs, 5);
    return [snapshot.headline.text, ...sinceNobodyLeads(snapshot)];
  });
  expect(texts).toEqual([
    ['Nobody leads'],
    ['Nobody leads', 'nobody leads for 2s'],
    ['Nobody leads', 'nobody leads for 3s'],
  ]);
});

describe('a link', () => {
  const linksOf = (...reports: readonly Report[]) => {
    const snapshot = snapshotOf(...reports);
    return Object.fromEntries(
      membersOf(snapshot).map((member) => [member.id, [member.link, linkText(member, snapshot.leader)]]),
    );
  };

  test('is heard by the followers of this leader in this term, and silent to all others', () => {
    expect(linksOf(leading('a', 3), following('b', 'a', 3), { id: 'c', term: 3 })).toEqual({
      a: ['none', ''],
      b: ['heard', ''],
      c: ['silent', 'no heartbeats from a'],
    });
    expect(linksOf(leading('a', 3), following('b', 'c', 2))).toEqual({
      a: ['none', ''],
      b: ['silent', 'follows c'],
      c: ['silent', ''],
    });
  });

  test('does not exist without a leader', () => {
    expect(Object.values(linksOf({ id: 'a' }, { id: 'b' })).map(([link]) => link)).toEqual(['none', 'none', 'none']);
  });
});

test('every role has its words', () => {
  const words = (...reports: readonly Report[]) => membersOf(snapshotOf(...reports)).map(roleText);
  expect(
    words(leading('a', 1, { heir: 'b' }), following('b', 'a', 1), following('c', 'a', 1, { priority: 0 })),
  ).toEqual(['leads', 'follows, heir', 'witness']);
  expect(words({ id: 'a', state: 'PRE_CANDIDATE' }, { id: 'b', state: 'CANDIDATE' })).toEqual([
    'pre-candidate',
    'campaigns',
    'no answer',
  ]);
  expect(words({ id: 'a', state: 'CLOSED' }, { id: 'b', observer: true }).slice(0, 2)).toEqual(['closed', 'observes']);
  // It has won the vote, and has no lease yet.
  expect(words({ id: 'a', state: 'LEADER' })[0]).toBe('campaigns');
  expect([listed([]), listed(['a']), listed(['a', 'b']), listed(['a', 'b', 'c'])]).toEqual([
    '',
    'a',
    'a and b',
    'a, b and c',
  ]);
});

describe('the ring', () => {
  test.each([1, 2, 3, 4, 5, 7, 9, 33, 255])('of %i nodes: none overlap, and all are inside the frame', (count) => {
    const places = placesOnRing(count);
    const radius = nodeRadius(count);
    const [left, top, width, height] = frameOf(places, radius);
    for (const { x, y } of places) {
      expect(x - radius).toBeGreaterThan(left);
      expect(x + radius).toBeLessThan(left + width);
      expect(y - radius).toBeGreaterThan(top);
      expect(y + radius).toBeLessThan(top + height);
    }
    const [first, second] = places;
    if (first === undefined || second === undefined) return;
    const apart = Math.hypot(first.x - second.x, first.y - second.y);
    // About 120 nodes fit beside each other.
    if (count < 120) expect(apart).toBeGreaterThan(2 * radius);
  });

  test('begins at the top, with names outside', () => {
    const [top, right, bottom] = placesOnRing(4);
    expect(top?.x).toBeCloseTo(0);
    expect([top, right, bottom].map((place) => place !== undefined && isNamedAbove(place))).toEqual([
      true,
      false,
      false,
    ]);
  });

  test('a link goes from edge to edge, and never from a node to itself', () => {
    expect(between({ x: 0, y: 0 }, { x: 100, y: 0 }, 10)).toEqual([
      { x: 10, y: 0 },
      { x: 90, y: 0 },
    ]);
    expect(between({ x: 5, y: 5 }, { x: 5, y: 5 }, 10)).toEqual([
      { x: 5, y: 5 },
      { x: 5, y: 5 },
    ]);
  });
});

describe('the timeline', () => {
  const PERIODS: readonly LeaderPeriod[] = [
    { kind: 'leader', leader: 'b', term: 1, sinceMs: 0, untilMs: 500 },
    { kind: 'nobody', leader: null, term: 1, sinceMs: 500, untilMs: 600 },
    { kind: 'leader', leader: 'a', term: 2, sinceMs: 600, untilMs: null },
  ];

  test('has the periods in its window, cut at the edges, up to now', () => {
    expect(spansWithin(PERIODS, 1_000, 800).map(({ from, to }) => [from, to])).toEqual([
      [0, 0.375],
      [0.375, 0.5],
      [0.5, 1],
    ]);
    expect(spansWithin(PERIODS, 1_000, 400).map(({ period }) => period.leader)).toEqual(['a']);
  });

  test('has a period that begins in the millisecond of the snapshot', () => {
    expect(lanesOf(spansWithin(PERIODS, 600, 800))).toContain('a');
  });

  test('has a lane for each leader, by name, and one for times without a leader', () => {
    expect(lanesOf(spansWithin(PERIODS, 1_000, 800))).toEqual(['a', 'b', 'nobody leads']);
  });
});

test('the time without a leader includes an outage of the connection, as an upper bound', () => {
  const observation = new Observation(0);
  observation.take(statusOf(0, leading('a', 1)));
  observation.take(statusOf(1_000, { id: 'a' }));
  observation.recordOutage('the server is away', 5_000);
  observation.take(statusOf(9_000, { id: 'a' }));
  expect(sinceNobodyLeads(observation.snapshot(9_000, 5))).toEqual(['nobody leads for up to 8s']);
});
