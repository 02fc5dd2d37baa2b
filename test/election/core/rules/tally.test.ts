// Rule 2; diss. 3.4 (a majority of votes wins).
import { describe, expect, test } from 'vitest';
import {
  broadcast,
  candidate,
  change,
  heartbeat,
  NOT_LISTENED_TO,
  preCandidate,
  preVoteGrant,
  preVoteRequest,
  report,
  type Subject,
  voteGrant,
  voteRefusal,
} from '../electors.ts';

const FIVE = { cluster: { name: 'test', voters: ['a', 'b', 'c', 'd', 'e'] } };

/** A candidate among five voters: in term 5 and round 2, at 500, with only its own vote. */
function candidateOfFive(): Subject {
  const subject = preCandidate(FIVE);
  for (const voter of ['b', 'c']) subject.hears(preVoteGrant({ term: 5, voter, round: 1 }));
  return subject;
}

const victory = [broadcast(heartbeat({ term: 5, leader: 'a', round: 1 }))];

describe('diss. 3.4: a candidate wins with the votes of a majority', () => {
  test('a candidate among three voters wins with its own vote and one more', () => {
    expect(candidate().hears(voteGrant({ term: 5, voter: 'c', round: 2 }))).toEqual(victory);
  });

  test('a candidate among five voters wins with its own vote and two more', () => {
    const node = candidateOfFive();
    expect(node.hears(voteGrant({ term: 5, voter: 'b', round: 2 }))).toEqual([]);
    expect(node.hears(voteGrant({ term: 5, voter: 'e', round: 2 }))).toEqual(victory);
  });

  test('a candidate among four voters needs its own vote and two more, because half is no majority', () => {
    const node = preCandidate({ cluster: { name: 'test', voters: ['a', 'b', 'c', 'd'] } });
    for (const voter of ['b', 'c']) node.hears(preVoteGrant({ term: 5, voter, round: 1 }));
    expect(node.hears(voteGrant({ term: 5, voter: 'b', round: 2 }))).toEqual([]);
    expect(node.hears(voteGrant({ term: 5, voter: 'c', round: 2 }))).toEqual(victory);
  });
});

describe('rule 2: votes are a set of voter ids', () => {
  test('a vote that arrives repeatedly counts once', () => {
    const node = candidateOfFive();
    for (let times = 0; times < 5; times++) {
      expect(node.hears(voteGrant({ term: 5, voter: 'b', round: 2 }))).toEqual([]);
    }
    expect(node.elector.state).toBe('CANDIDATE');
  });

  test('a pre-vote that arrives repeatedly counts once', () => {
    const node = preCandidate(FIVE);
    for (let times = 0; times < 5; times++) {
      expect(node.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }))).toEqual([]);
    }
    expect(node.elector.state).toBe('PRE_CANDIDATE');
  });

  test('a voter that votes again after a restart counts once', () => {
    const node = candidateOfFive();
    node.hears(voteGrant({ term: 5, voter: 'b', round: 2 }));
    expect(node.hears(voteGrant({ term: 5, voter: 'b', round: 2, incarnation: 77 }))).toEqual([]);
  });

  test('a vote from an unlisted voter is reported and does not count', () => {
    expect(candidate().hears(voteGrant({ term: 5, voter: 'x', round: 2 }))).toEqual([
      report(
        'UNLISTED_VOTER',
        `"x" takes part in cluster test and is not one of cluster.voters (a, b, c): ${NOT_LISTENED_TO}`,
      ),
    ]);
  });

  test('an anonymous vote, as Go graft sends, is reported and does not count', () => {
    const node = candidate();
    const grant = { ...voteGrant({ term: 5, round: 2 }), voter: undefined, incarnation: 0 };
    expect(node.hears(grant)).toEqual([
      report('PLAIN_GRAFT_PEER', 'an anonymous vote came in, as plain graft (Go) peers send: it does not count'),
    ]);
  });

  test('a later rejection does not revoke a vote from the same voter', () => {
    const node = candidateOfFive();
    node.hears(voteGrant({ term: 5, voter: 'b', round: 2 }));
    node.hears(voteRefusal({ term: 5, voter: 'b', round: 2 }));
    expect(node.hears(voteGrant({ term: 5, voter: 'c', round: 2 }))).toEqual(victory);
  });
});

describe('a candidate has lost as soon as a majority rejects it', () => {
  test('a candidate that has lost starts a pre-vote for the next term without waiting for the election timeout', () => {
    const node = candidate();
    expect(node.hears(voteRefusal({ term: 5, voter: 'b', round: 2 }))).toEqual([]);
    expect(node.hears(voteRefusal({ term: 5, voter: 'b', round: 2 }))).toEqual([]);
    expect(node.hears(voteRefusal({ term: 5, voter: 'c', round: 2 }))).toEqual([
      broadcast(preVoteRequest({ term: 6, candidate: 'a', round: 3 })),
      change('CANDIDATE', 'PRE_CANDIDATE', 5, 'lostElection'),
    ]);
  });

  test('a candidate that has lost backs off randomly for up to two request intervals, to avoid another split vote', () => {
    let draw = 0;
    const node = candidate({ draw: () => draw });
    node.hears(voteRefusal({ term: 5, voter: 'b', round: 2 }));
    draw = 0.5;
    expect(node.hears(voteRefusal({ term: 5, voter: 'c', round: 2 }))).toEqual([
      change('CANDIDATE', 'PRE_CANDIDATE', 5, 'lostElection'),
    ]);
    expect(node.nextDeadlineMs).toBe(530);
  });

  test('the backoff doubles with each consecutive lost election, up to electionTimeoutMin', () => {
    let draw = 0;
    const node = candidate({ draw: () => draw });
    const backoffs: number[] = [];
    for (let term = 5; term < 12; term++) {
      const round = 2 * (term - 4);
      draw = 0.5;
      for (const voter of ['b', 'c']) node.hears(voteRefusal({ term, voter, round }));
      backoffs.push(node.nextDeadlineMs - node.instant.nowMs);
      draw = 0;
      node.at(node.nextDeadlineMs).wakes();
      node.hears(preVoteGrant({ term: term + 1, voter: 'b', round: round + 1 }));
    }
    expect(backoffs).toEqual([30, 60, 120, 240, 250, 250, 250]);
  });

  test('a rejection with a retry hint does not count toward a lost election', () => {
    const node = candidate();
    node.hears(voteRefusal({ term: 5, voter: 'b', round: 2, retryAfterMs: 300 }));
    expect(node.hears(voteRefusal({ term: 5, voter: 'c', round: 2, retryAfterMs: 300 }))).toEqual([]);
    expect(node.elector.state).toBe('CANDIDATE');
  });
});
