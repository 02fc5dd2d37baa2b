// Rule 5, slow writes: each part of it, and the harm without that part.
import { describe, expect, test } from 'vitest';
import { Elector } from '../../../../src/election/core/elector.ts';
import { Cluster } from '../cluster.ts';
import {
  follower,
  LEASE_MS,
  persist,
  preCandidate,
  preVoteGrant,
  preVoteRequest,
  timeoutNow,
  voteGrant,
} from '../electors.ts';
import {
  WithEndlessVoteWait,
  WithNewerTermInHeldRejections,
  WithOldRoundKept,
  WithOldTally,
  WithoutVoteWait,
} from './without-rounds.ts';

const making = (Kind) => (start) => new Kind(start);

/** When the first of `ids` leads; `Infinity` if none does within a minute. */
function ledAtMs(cluster, ids, fromMs = 0) {
  for (let nowMs = fromMs; nowMs < 60_000; nowMs += 10) {
    if (cluster.runTo(nowMs).leaders.some((id) => ids.includes(id))) return nowMs;
  }
  return Number.POSITIVE_INFINITY;
}

/** Two of three voters run. a campaigns at about 500, when its startup wait ends. */
function firstLeaderAtMs(Kind, writeMs, ofCandidate = writeMs) {
  const nodes = { a: { writeMs: ofCandidate }, b: { writeMs, priority: 0 }, c: {} };
  const cluster = new Cluster({ nodes, all: { make: making(Kind) } }).start('a').start('b');
  return ledAtMs(cluster, ['a']);
}

describe('an election with slow writes', () => {
  test.each([500, 800, 2_000, 7_500])(
    'with writes of %i ms, a majority elects a leader within two writes and a second',
    (writeMs) => {
      expect(firstLeaderAtMs(Elector, writeMs)).toBeLessThan(1_000 + 2 * writeMs);
    },
  );

  test("if only the voter's writes are slow, a leader is still elected within two writes and a second", () => {
    expect(firstLeaderAtMs(Elector, 2_000, 1)).toBeLessThan(1_000 + 2 * 2_000);
  });

  test("mutant: if candidates do not wait for the voters' writes, nobody is elected", () => {
    expect(firstLeaderAtMs(WithoutVoteWait, 800)).toBe(Number.POSITIVE_INFINITY);
  });
});

describe("a pre-candidate that gets a candidate's rejection just before its vote request", () => {
  /** Both messages have waited for the candidate's slow write. */
  function writesOfVoter(Kind) {
    const a = preCandidate({ make: making(Kind) });
    a.isSlow = true;
    const { message: request } = a
      .hears(preVoteGrant({ term: 5, round: 1, voter: 'c' }))
      .find(({ message }) => message);
    const [{ message: rejection }] = a.at(1_200).hears(preVoteRequest({ term: 5, round: 1 }));
    const b = preCandidate({ id: 'b' });
    return [rejection, request].flatMap((message) => b.hears(message)).filter(({ kind }) => kind === 'persist');
  }

  test("a voter writes once if a candidate's delayed rejection arrives just before its vote request", () => {
    expect(writesOfVoter(Elector)).toEqual([persist(5, 'a')]);
  });

  test('mutant: if a delayed rejection names the newer term, the voter writes twice', () => {
    expect(writesOfVoter(WithNewerTermInHeldRejections)).toEqual([persist(5), persist(5, 'a')]);
  });
});

describe('a candidate that stops receiving when its campaign begins', () => {
  function leaderAtMs(Kind) {
    const cluster = new Cluster({ nodes: { a: {}, b: {}, c: {} }, all: { make: making(Kind) } }).startAll();
    let nowMs = 0;
    while (cluster.runTo(nowMs).elector('a').state !== 'CANDIDATE' && nowMs < 1_000) nowMs += 0.5;
    expect(cluster.elector('a').state).toBe('CANDIDATE');
    return ledAtMs(cluster.cutOneWay('b', 'a').cutOneWay('c', 'a'), ['b', 'c'], nowMs);
  }

  test('a candidate that receives nothing delays the next election by only one round', () => {
    expect(leaderAtMs(Elector)).toBeLessThan(500 + LEASE_MS + 1_100);
  });

  test('mutant: if the wait for votes is unbounded, a candidate that receives nothing blocks all elections', () => {
    expect(leaderAtMs(WithEndlessVoteWait)).toBe(Number.POSITIVE_INFINITY);
  });
});

describe('a vote of an earlier round', () => {
  /** Completes the candidate's own write at 900, so that it retries until 1,700, and advances into its second round. */
  function afterSlowWrite(subject, inFirstRound = () => {}) {
    subject.wakesUntil(900);
    subject.writes();
    inFirstRound();
    const requests = subject.wakesUntil(1_410).filter(({ message }) => message?.kind === 'voteRequest');
    return requests.at(-1).message;
  }

  /** By now, b may have lost its vote file and voted for another candidate of the term (rule 7). */
  function winsWithOldVote(Kind) {
    const subject = preCandidate({ cluster: { name: 'test', voters: [...'abcde'] }, make: making(Kind) });
    subject.isSlow = true;
    for (const voter of ['b', 'c']) subject.hears(preVoteGrant({ term: 5, voter, round: 1 }));
    const { round } = afterSlowWrite(subject, () => subject.hears(voteGrant({ term: 5, voter: 'b', round: 2 })));
    return subject
      .hears(voteGrant({ term: 5, voter: 'c', round }))
      .some(({ message }) => message?.kind === 'heartbeat');
  }

  test('a vote from an earlier round does not count toward a quorum', () => {
    expect(winsWithOldVote(Elector)).toBe(false);
  });

  test('mutant: if the old tally is kept, a vote from an earlier round wins the term', () => {
    expect(winsWithOldVote(WithOldTally)).toBe(true);
  });

  /** c granted a lease with its vote at 900, and is free to elect another leader from 1,400 on. */
  function leadsOnExpiredGrant(Kind) {
    const subject = follower({ heir: 'a', make: making(Kind) });
    subject.isSlow = true;
    const { round } = subject.hears(timeoutNow({ term: 5 })).find(({ kind }) => kind === 'broadcast').message;
    afterSlowWrite(subject);
    subject.hears(voteGrant({ term: 6, voter: 'c', round, standsBy: true }));
    return subject.isLeader;
  }

  test('a vote from an earlier round starts no lease', () => {
    expect(leadsOnExpiredGrant(Elector)).toBe(false);
  });

  test('mutant: if the old round and tally are kept, a vote starts a lease after its grant has expired', () => {
    expect(leadsOnExpiredGrant(WithOldRoundKept)).toBe(true);
  });
});
