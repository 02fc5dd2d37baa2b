// Rule 7; diss. 4.2.3.
import { describe, expect, test } from 'vitest';
import {
  broadcast,
  candidate,
  change,
  elected,
  follower,
  heartbeat,
  heartbeatResponse,
  leader,
  leaderKnown,
  persist,
  preCandidate,
  preVoteGrant,
  preVoteRefusal,
  preVoteRequest,
  send,
  started,
  voteGrant,
  voteRefusal,
  voteRequest,
  wordToOwnId,
} from '../electors.ts';

describe('rule 7: a voter rejects candidates for electionTimeoutMin after a heartbeat', () => {
  test('a voter rejects votes during its lease grant, without adopting their term', () => {
    const voter = follower();
    expect(voter.at(999).hears(voteRequest({ term: 9, candidate: 'c' }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 1 })),
    ]);
    expect(voter.elector.term).toBe(5);
  });

  test('a voter rejects pre-votes during its lease grant', () => {
    expect(
      follower()
        .at(999)
        .hears(preVoteRequest({ term: 6, candidate: 'c' })),
    ).toEqual([send('c', preVoteRefusal({ term: 5, voter: 'a', retryAfterMs: 1 }))]);
  });

  test('a voter grants votes and pre-votes as soon as its lease grant expires', () => {
    expect(
      follower()
        .at(1000)
        .hears(preVoteRequest({ term: 6, candidate: 'c' })),
    ).toEqual([send('c', preVoteGrant({ term: 6, voter: 'a' }))]);
    expect(
      follower()
        .at(1000)
        .hears(voteRequest({ term: 6, candidate: 'c' })),
    ).toEqual([persist(6, 'c'), send('c', voteGrant({ term: 6, voter: 'a' })), leaderKnown(undefined, 6)]);
  });

  test('each heartbeat renews the lease grant', () => {
    const voter = follower();
    voter.at(900).hears(heartbeat({ term: 5, leader: 'b', round: 3 }));
    expect(voter.at(1399).hears(preVoteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', preVoteRefusal({ term: 5, voter: 'a', retryAfterMs: 1 })),
    ]);
  });

  test('a duplicate or reordered heartbeat gets no response, and does not renew the lease grant', () => {
    const voter = follower();
    expect(voter.at(900).hears(heartbeat({ term: 5, leader: 'b', round: 2 }))).toEqual([]);
    expect(voter.at(900).hears(heartbeat({ term: 5, leader: 'b', round: 1 }))).toEqual([]);
    expect(voter.at(1000).hears(preVoteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', preVoteGrant({ term: 6, voter: 'a' })),
    ]);
  });

  test('a voter grants no lease for a heartbeat of an old term', () => {
    const voter = preCandidate();
    voter.hears(heartbeat({ term: 3, leader: 'b', round: 99 }));
    expect(voter.hears(preVoteRequest({ term: 5, candidate: 'c' }))).toEqual([
      send('c', preVoteGrant({ term: 5, voter: 'a' })),
    ]);
  });

  test('a lease grant still holds after the voter adopts a newer term', () => {
    const voter = follower();
    voter.hears(preVoteRefusal({ term: 8, voter: 'c' }));
    expect(voter.elector.term).toBe(8);
    expect(voter.at(600).hears(voteRequest({ term: 9, candidate: 'c' }))).toEqual([
      send('c', voteRefusal({ term: 8, voter: 'a', retryAfterMs: 400 })),
    ]);
  });

  test('a voter rejects a vote request even from the leader that holds its lease grant', () => {
    expect(follower().hears(voteRequest({ term: 6, candidate: 'b' }))).toEqual([
      send('b', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 500 })),
    ]);
  });
});

describe('rule 7: a voter rejects candidates for electionTimeoutMin after it starts', () => {
  test('a voter rejects votes during its startup wait, without adopting their term', () => {
    const voter = started();
    expect(voter.at(499).hears(voteRequest({ term: 9, candidate: 'c' }))).toEqual([
      send('c', voteRefusal({ term: 4, voter: 'a', retryAfterMs: 1 })),
    ]);
    expect(voter.elector.term).toBe(4);
  });

  test('a voter rejects pre-votes during its startup wait, and grants them as soon as it ends', () => {
    const voter = started();
    expect(voter.at(499).hears(preVoteRequest({ term: 5, candidate: 'c' }))).toEqual([
      send('c', preVoteRefusal({ term: 4, voter: 'a', retryAfterMs: 1 })),
    ]);
    expect(voter.at(500).hears(preVoteRequest({ term: 5, candidate: 'c' }))).toEqual([
      send('c', preVoteGrant({ term: 5, voter: 'a' })),
    ]);
  });

  test('a node does not campaign during its startup wait, even if all peers grant its pre-vote', () => {
    const node = started();
    node.wakesUntil(400);
    node.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }));
    node.hears(preVoteGrant({ term: 5, voter: 'c', round: 1 }));
    node.wakesUntil(499);
    expect(node.elector.state).toBe('PRE_CANDIDATE');
    node.wakesUntil(500);
    expect(node.elector.state).toBe('CANDIDATE');
  });
});

describe('rule 7: a node with a new vote file waits electionTimeoutMax', () => {
  test('a node with a new vote file waits electionTimeoutMax before it votes', () => {
    const voter = started({ isNew: true, term: 0 });
    expect(voter.at(999).hears(voteRequest({ term: 1, candidate: 'c' }))).toEqual([
      send('c', voteRefusal({ term: 0, voter: 'a', retryAfterMs: 1 })),
    ]);
    expect(voter.at(1000).hears(voteRequest({ term: 1, candidate: 'c' }))).toEqual([
      persist(1, 'c', { isNew: true }),
      send('c', voteGrant({ term: 1, voter: 'a' })),
    ]);
  });

  test('a node with a new vote file does not campaign before electionTimeoutMax', () => {
    const node = started({ isNew: true, term: 0, preVote: false });
    node.wakesUntil(999);
    expect(node.elector.state).toBe('FOLLOWER');
  });

  test('a vote file stays marked as new when a term is persisted during the wait, so a crash cannot shorten the wait', () => {
    const voter = started({ isNew: true, term: 0 });
    expect(voter.at(300).hears(heartbeat({ term: 5, leader: 'b', round: 3 }))).toEqual([
      persist(5, undefined, { isNew: true }),
      leaderKnown('b', 5),
    ]);
  });

  test('a node with a new vote file grants no lease until its wait ends, because it may have lost a newer term', () => {
    const voter = started({ isNew: true, term: 0 });
    voter.at(300).hears(heartbeat({ term: 5, leader: 'b', round: 3 }));
    expect(voter.at(800).hears(heartbeat({ term: 5, leader: 'b', round: 4 }))).toEqual([]);
    voter.wakesUntil(1000);
    expect(voter.at(1001).hears(heartbeat({ term: 5, leader: 'b', round: 5 }))).toEqual([
      send('b', heartbeatResponse({ term: 5, voter: 'a', round: 5 })),
    ]);
  });

  test('a vote file is persisted as no longer new when the wait ends', () => {
    const voter = started({ isNew: true, term: 0 });
    voter.at(900).hears(heartbeat({ term: 5, leader: 'b', round: 3 }));
    voter.wakesUntil(999);
    expect(voter.at(1000).wakes()).toEqual([persist(5), send('a', wordToOwnId({ term: 5, speaker: 1001, heard: 0 }))]);
  });

  test('a node that restarts with an existing vote file votes after only electionTimeoutMin', () => {
    const voter = started({ isNew: false, term: 5 });
    expect(
      voter
        .at(500)
        .hears(voteRequest({ term: 6, candidate: 'c' }))
        .map(({ kind }) => kind),
    ).toContain('persist');
  });
});

describe('rule 7: a node with a new vote file votes in no term in which a lost file may have voted', () => {
  const fresh = { isNew: true, term: 0, firstTerm: 900 };

  test('a node with a new vote file rejects terms below firstTerm, names firstTerm, and keeps the file marked as new', () => {
    const voter = started(fresh).at(1000);
    expect(voter.hears(voteRequest({ term: 5, candidate: 'c' }))).toEqual([
      persist(5, undefined, { isNew: true }),
      send('c', voteRefusal({ term: 5, voter: 'a', leastTerm: 900 })),
    ]);
    expect(voter.hears(preVoteRequest({ term: 899, candidate: 'c' }))).toEqual([
      send('c', preVoteRefusal({ term: 5, voter: 'a', leastTerm: 900 })),
    ]);
  });

  test('a node with a new vote file votes in firstTerm, and the file is then no longer new', () => {
    const voter = started(fresh);
    voter.wakesUntil(1000);
    expect(voter.hears(voteRequest({ term: 900, candidate: 'c' }))).toContainEqual(persist(900, 'c'));
    expect(voter.hears(preVoteRequest({ term: 901, candidate: 'b' }))).toEqual([
      send('b', preVoteGrant({ term: 901, voter: 'a' })),
    ]);
  });

  test('a node with a new vote file follows a leader below firstTerm, and marks its responses with newLog', () => {
    const voter = started(fresh);
    voter.wakesUntil(1000);
    expect(voter.hears(heartbeat({ term: 5, leader: 'b' }))).toEqual([
      persist(5, undefined, { isNew: true }),
      send('b', heartbeatResponse({ term: 5, voter: 'a', newLog: true })),
      change('PRE_CANDIDATE', 'FOLLOWER', 5, 'newerTerm'),
      leaderKnown('b', 5),
    ]);
  });

  test('a node with a new vote file campaigns in firstTerm', () => {
    const node = started(fresh);
    expect(node.wakesUntil(1000)).toContainEqual(broadcast(preVoteRequest({ term: 900, candidate: 'a', round: 1 })));
    node.wakesUntil(1020);
    expect(node.hears(preVoteGrant({ term: 900, voter: 'b', round: 2 }))).toContainEqual(persist(900, 'a'));
  });

  test('a pre-candidate skips to the leastTerm of a rejection, even if that voter is still in its startup wait', () => {
    const node = preCandidate();
    expect(node.hears(preVoteRefusal({ term: 4, voter: 'b', round: 1, retryAfterMs: 300, leastTerm: 900 }))).toEqual(
      [],
    );
    expect(node.wakesUntil(515)).toEqual([broadcast(preVoteRequest({ term: 900, candidate: 'a', round: 2 }))]);
    expect(node.hears(preVoteGrant({ term: 5, voter: 'c', round: 1 }))).toEqual([]);
    expect(node.hears(preVoteGrant({ term: 900, voter: 'c', round: 2 }))).toContainEqual(persist(900, 'a'));
  });

  test('a rejection with leastTerm does not stop a candidate from winning with other votes and leading', () => {
    const node = candidate();
    const refusal = voteRefusal({ term: 5, voter: 'c', round: 2, leastTerm: 900 });
    expect(node.hears(refusal)).toEqual([]);
    node.hears(voteGrant({ term: 5, voter: 'b', round: 2 }));
    expect(node.hears(refusal)).toEqual([]);
    node.hears(heartbeatResponse({ term: 5, voter: 'b' }));
    expect(node.isLeader).toBe(true);
  });

  test('a node with a new vote file and a firstTerm of 1 votes in term 1', () => {
    const voter = started({ ...fresh, firstTerm: 1 });
    expect(voter.at(1000).hears(voteRequest({ term: 1, candidate: 'c' }))).toContainEqual(
      send('c', voteGrant({ term: 1, voter: 'a' })),
    );
  });
});

describe('rule 7: a leader with a valid lease rejects candidates too', () => {
  test('a leader with a valid lease rejects votes, without adopting their term', () => {
    const leaderNode = leader();
    expect(leaderNode.at(952).hears(voteRequest({ term: 9, candidate: 'c' }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a' })),
    ]);
    expect(leaderNode.isLeader).toBe(true);
  });

  test("a leader with a valid lease rejects the vote request of another leader's transfer", () => {
    expect(leader().hears(voteRequest({ term: 9, candidate: 'c', transferTerm: 8 }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a' })),
    ]);
  });

  test('a leader with a valid lease rejects pre-votes', () => {
    expect(leader().hears(preVoteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', preVoteRefusal({ term: 5, voter: 'a' })),
    ]);
  });

  test('a leader whose lease has expired steps down, and then grants a vote in a newer term', () => {
    expect(
      leader()
        .at(953)
        .hears(voteRequest({ term: 9, candidate: 'c' })),
    ).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'leaseExpired'),
      persist(9, 'c'),
      send('c', voteGrant({ term: 9, voter: 'a' })),
      leaderKnown(undefined, 9),
    ]);
  });

  test('an election winner without a lease grants a vote in a newer term', () => {
    expect(elected().hears(voteRequest({ term: 9, candidate: 'c' }))).toEqual([
      persist(9, 'c'),
      send('c', voteGrant({ term: 9, voter: 'a' })),
      change('CANDIDATE', 'FOLLOWER', 9, 'newerTerm'),
    ]);
  });
});

describe('rule 7: a rejection can say how much of the grant is left, so that the candidate retries then', () => {
  test('an ordinary pre-candidate keeps its next retry if the hint plus jitter would be later', () => {
    const node = preCandidate();
    node.wakesUntil(505);
    expect(node.nextDeadlineMs).toBe(520);
    // A hint is followed only if it brings the retry forward. Here, 1 ms plus the minimum jitter would be later.
    node.at(506).hears(preVoteRefusal({ term: 4, voter: 'b', round: 1, retryAfterMs: 1 }));
    expect(node.nextDeadlineMs).toBe(520);
  });

  test("the designated successor times its retry to arrive exactly when the voter's lease grant expires", () => {
    const successor = follower({ heir: 'a' });
    successor.wakesUntil(1000);
    expect(successor.elector.state).toBe('PRE_CANDIDATE');
    expect(successor.nextDeadlineMs).toBe(1015);
    expect(successor.at(1002).hears(preVoteRefusal({ term: 5, voter: 'c', round: 1, retryAfterMs: 3 }))).toEqual([]);
    expect(successor.nextDeadlineMs).toBe(1003);
  });

  test('a pre-candidate follows at most 16 retry hints per round', () => {
    const successor = follower({ heir: 'a' });
    successor.wakesUntil(1000);
    let requestCount = 0;
    for (let nowMs = 1000; nowMs < 1200; nowMs++) {
      successor.at(nowMs).hears(preVoteRefusal({ term: 5, voter: 'c', round: 1, retryAfterMs: 1 }));
      requestCount += successor.at(nowMs + 1).wakes().length;
    }
    expect(requestCount).toBe(16 + Math.floor((1200 - 1016) / 15));
  });

  test.each([0, 1e15, Number.MAX_SAFE_INTEGER])(
    'a retry hint of %d ms does not delay the next request',
    (retryAfterMs) => {
      const node = preCandidate();
      const before = node.nextDeadlineMs;
      node.hears(preVoteRefusal({ term: 4, voter: 'b', round: 1, retryAfterMs }));
      expect(node.nextDeadlineMs).toBe(before);
    },
  );
});
