// Rules 7 and 8: a lease grant states its duration, and the voter persists that duration.
import { describe, expect, test } from 'vitest';
import { Cluster } from '../cluster.ts';
import {
  elected,
  heartbeat,
  heartbeatResponse,
  LEASE_MS,
  leader,
  leaderKnown,
  persist,
  preVoteGrant,
  preVoteRefusal,
  preVoteRequest,
  send,
  started,
  voteGrant,
} from '../electors.ts';

const leftMs = ({ elector, instant }) => elector.leaseLeftMs(instant);

describe('a leader with the default timings', () => {
  test.each([
    ['a shorter grant', 250, LEASE_MS / 2],
    ['a longer grant', 3_000, LEASE_MS],
    ['a grant of unknown duration', undefined, LEASE_MS],
  ])('a leader that receives %s limits its lease to what is safe', (_what, grantMs, leaseMs) => {
    const subject = elected();
    subject.hears({ ...heartbeatResponse({ term: 5, voter: 'b' }), grantMs });
    expect(leftMs(subject)).toBeCloseTo(leaseMs);
  });

  test('a leader keeps its current lease when a voter restarts with a shorter grant, which does not back that lease', () => {
    const subject = leader();
    subject.wakesUntil(600);
    subject.hears(heartbeatResponse({ term: 5, voter: 'b', round: 2, incarnation: 7, grantMs: 100 }));
    expect(leftMs(subject)).toBeCloseTo(LEASE_MS - 100);
    expect(subject.elector.heartbeats.isBackedBy('b')).toBe(false);
    expect(subject.nextDeadlineMs).toBeCloseTo(620);
  });
});

describe('a leader whose heartbeat interval exceeds the timeout of its voters', () => {
  const SLOW = { timings: { electionTimeoutMinMs: 10_000, electionTimeoutMaxMs: 20_000, heartbeatIntervalMs: 2_000 } };

  function ledBySlowNode() {
    const cluster = new Cluster({ nodes: { a: SLOW, b: {}, c: {} } }).startAll().runTo(2_000);
    return cluster.command(cluster.leaders[0], { kind: 'transfer', to: 'a' }).runTo(2_100);
  }

  test('a leader with long timings sends heartbeats often enough for voters with short ones, and keeps its term', () => {
    const cluster = ledBySlowNode();
    const { term } = cluster.elector('a');
    expect([cluster.runTo(30_000).leaders, cluster.elector('a').term]).toEqual([['a'], term]);
  });

  test.each([
    ['restarts with the same timings as the leader', (cluster) => cluster.start('c', SLOW)],
    ['stays down', (cluster) => cluster],
  ])('a leader returns to its own timings when the last voter with shorter ones %s', (_what, change) => {
    const cluster = change(ledBySlowNode().kill('b').start('b', SLOW).runTo(3_000).kill('c')).runTo(6_000);
    const { leaseMs, intervalMs } = cluster.elector('a').heartbeats;
    expect([leaseMs, intervalMs]).toEqual([expect.closeTo(20 * LEASE_MS), 2_000]);
  });
});

test.each([
  ['far from the leader', 250],
  ['nearer than the others', 200],
])('a voter whose timings are too short for the network, %s, does not depose the leader', (_where, delayMs) => {
  const cluster = new Cluster({ nodes: { a: {}, b: {}, c: {} }, all: { timings: 'relaxed' } }).startAll().runTo(4_000);
  const { term } = cluster.elector('a');
  cluster.delay('a', 'b', 250).delay('b', 'a', 250).delay('a', 'c', delayMs).delay('c', 'a', delayMs);
  cluster.kill('c').start('c', { timings: 'default' }).runTo(30_000);
  expect([cluster.leaders, cluster.elector('a').term]).toEqual([['a'], term]);
});

test('on a slow network, a longer grant counts only if a quorum has given it', () => {
  const subject = elected({ cluster: { name: 'test', voters: ['a', 'b', 'c', 'd'] } });
  subject.hears(preVoteGrant({ term: 5, voter: 'c', round: 1 }));
  for (const voter of 'bc') subject.hears(voteGrant({ term: 5, voter, round: 2 }));
  subject.at(650).hears(heartbeatResponse({ term: 5, voter: 'b' }));
  subject.hears(heartbeatResponse({ term: 5, voter: 'c', grantMs: 250 }));
  expect(leftMs(subject)).toBeCloseTo(LEASE_MS / 2 - 150);
});

test('equal timings with fractional milliseconds give the full lease', () => {
  const all = { timings: { electionTimeoutMinMs: 500.5 } };
  const { heartbeats, settings } = new Cluster({ nodes: { a: {}, b: {} }, all }).startAll().runTo(2_000).elector('a');
  expect(heartbeats.leaseMs).toBe(settings.leaseMs);
});

describe('a restarted voter', () => {
  test('a restarted voter raises a shorter stored grant duration to its own at startup', () => {
    expect(started({ storedGrantMs: 100 }).elector.storedGrantMs).toBe(500);
  });

  test('a restarted voter persists its grant duration once, before its first grant, if the stored one is unknown', () => {
    const subject = started({ storedGrantMs: Number.NaN });
    const response = (round, after) => ({ ...send('b', heartbeatResponse({ term: 4, round })), after });
    expect(subject.hears(heartbeat({ term: 4 }))).toEqual([persist(4), response(1, 1), leaderKnown('b', 4)]);
    expect(subject.hears(heartbeat({ term: 4, round: 2 }))).toEqual([response(2, 0)]);
  });

  test('a restarted voter persists a shorter grant duration only after the previous one has elapsed', () => {
    const subject = started({ storedGrantMs: 3_000 });
    const writesIn = (effects) => effects.filter(({ kind }) => kind === 'persist');
    expect(writesIn(subject.hears(heartbeat({ term: 5 })))).toEqual([persist(5, undefined, { grantMs: 3_000 })]);
    expect(writesIn(subject.wakesUntil(2_999))).toEqual([]);
    expect(writesIn(subject.wakesUntil(3_000))).toEqual([persist(5)]);
  });

  test.each([
    [3_000, 3_000],
    ['3000', 3_000],
    [3_000n, 3_000],
    [Number.NaN, 500],
  ])('a restarted voter whose storage returns the grant duration %o waits %i ms', (storedGrantMs, retryAfterMs) => {
    expect(started({ storedGrantMs }).hears(preVoteRequest({ term: 5 }))).toEqual([
      send('b', preVoteRefusal({ term: 4, retryAfterMs })),
    ]);
  });
});
