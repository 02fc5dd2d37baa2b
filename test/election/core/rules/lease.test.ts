// Rule 8; diss. 6.2 (check-quorum), 6.4.1 (leases).
import { describe, expect, test } from 'vitest';
import {
  broadcast,
  change,
  elected,
  follower,
  heartbeat,
  heartbeatResponse,
  LEASE_MS,
  leader,
  leaderKnown,
  preCandidate,
  preVoteGrant,
  preVoteRefusal,
  preVoteRequest,
  Subject,
  type SubjectOptions,
  send,
  started,
  timeoutNow,
  voteGrant,
  voteRefusal,
  voteRequest,
} from '../electors.ts';

const FIVE = { cluster: { name: 'test', voters: ['a', 'b', 'c', 'd', 'e'] } };

/** One of five voters. It has won term 5 at 500, and has no heartbeat response yet. */
function electedOfFive(): Subject {
  const subject = preCandidate(FIVE);
  for (const voter of ['b', 'c']) subject.hears(preVoteGrant({ term: 5, voter, round: 1 }));
  for (const voter of ['b', 'c']) subject.hears(voteGrant({ term: 5, voter, round: 2 }));
  return subject;
}

const response = (voter: string, round: number) => heartbeatResponse({ term: 5, voter, round });

describe('rule 8: heartbeats carry a round number, which responses echo', () => {
  test('a leader numbers its heartbeats consecutively from 1', () => {
    const winner = elected();
    expect(winner.wakesUntil(700)).toEqual([
      broadcast(heartbeat({ term: 5, leader: 'a', round: 2 })),
      broadcast(heartbeat({ term: 5, leader: 'a', round: 3 })),
    ]);
  });

  test('a heartbeat response echoes the round of the heartbeat', () => {
    expect(follower().hears(heartbeat({ term: 5, leader: 'b', round: 17 }))).toEqual([
      send('b', heartbeatResponse({ term: 5, voter: 'a', round: 17 })),
    ]);
  });
});

describe('rule 8: a node shows LEADER only when it has both the votes and a lease', () => {
  test('an election winner without a lease is still a candidate', () => {
    const winner = elected();
    expect([winner.elector.state, winner.elector.leader, winner.isLeader]).toEqual(['CANDIDATE', undefined, false]);
  });

  test('an election winner becomes leader when a quorum acknowledges its first heartbeat', () => {
    const winner = elected();
    expect(winner.at(503).hears(response('b', 1))).toEqual([
      change('CANDIDATE', 'LEADER', 5, 'won'),
      leaderKnown('a', 5),
    ]);
    expect(winner.isLeader).toBe(true);
  });

  test('an election winner among five voters becomes leader once two distinct peers have responded', () => {
    const winner = electedOfFive();
    expect(winner.hears(response('e', 1))).toEqual([]);
    expect(winner.hears(response('e', 1))).toEqual([]);
    expect(winner.hears(response('d', 1))).toEqual([change('CANDIDATE', 'LEADER', 5, 'won'), leaderKnown('a', 5)]);
  });

  test('a response that arrives after its lease would have expired does not make the winner a leader', () => {
    const winner = elected();
    expect(winner.at(953).hears(response('b', 1))).toEqual([]);
    expect(winner.isLeader).toBe(false);
  });
});

/** Node a, designated by b in term 5. It starts pre-vote round 1 at 1000, without a random delay. */
function successor(options: SubjectOptions = {}): Subject {
  const subject = follower({ heir: 'a', ...options });
  subject.wakesUntil(1000);
  return subject;
}

/** The designated successor after its pre-vote: at 1000 it requests votes for term 6, in round 2. */
function campaigningSuccessor(options: SubjectOptions = {}): Subject {
  const subject = successor(options);
  subject.hears(preVoteGrant({ term: 6, voter: 'c', round: 1 }));
  return subject;
}

const voteWithGrant = (voter: string) => voteGrant({ term: 6, voter, round: 2, standsBy: true });

describe('rule 8: a vote can grant a lease, like a heartbeat response', () => {
  test('the designated successor, which expects no rival, requests lease grants with its votes', () => {
    expect(successor().hears(preVoteGrant({ term: 6, voter: 'c', round: 1 }))).toContainEqual(
      broadcast(voteRequest({ term: 6, candidate: 'a', round: 2, standBy: true })),
    );
  });

  test('an ordinary candidate requests no lease grants, which would delay the next election if it lost', () => {
    expect(preCandidate().hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }))).toContainEqual(
      broadcast(voteRequest({ term: 5, candidate: 'a', round: 2, standBy: false })),
    );
  });

  test('a candidate in interop mode requests no lease grants', () => {
    const plain = started({ interop: true, cluster: { name: 'test', size: 3 } });
    expect(plain.wakesUntil(1000)).toContainEqual(
      broadcast(voteRequest({ term: 5, candidate: 'a', round: 1, standBy: false })),
    );
  });

  test('a candidate with a quorum of lease grants leads at once, with a lease counted from its request', () => {
    const winner = campaigningSuccessor();
    expect(winner.at(1004).hears(voteWithGrant('c'))).toEqual([
      broadcast(heartbeat({ term: 6, leader: 'a', round: 1 })),
      change('CANDIDATE', 'LEADER', 6, 'won'),
      leaderKnown('a', 6),
    ]);
    expect(winner.at(999 + LEASE_MS).isLeader).toBe(true);
    expect(winner.at(1000 + LEASE_MS).isLeader).toBe(false);
  });

  test('a lease from votes also expires by wall time', () => {
    const winner = campaigningSuccessor();
    winner.at(1004).hears(voteWithGrant('c'));
    expect(winner.suspended(LEASE_MS).isLeader).toBe(false);
  });

  test('a heartbeat response extends a lease from votes, which expires without further responses', () => {
    const winner = campaigningSuccessor();
    winner.at(1004).hears(voteWithGrant('c'));
    winner.at(1006).hears(heartbeatResponse({ term: 6, voter: 'c', round: 1 }));
    expect(winner.at(1003 + LEASE_MS).isLeader).toBe(true);
    expect(winner.wakesUntil(1005 + LEASE_MS)).toContainEqual(change('LEADER', 'FOLLOWER', 6, 'leaseExpired'));
  });

  test('a winner whose votes grant no lease waits for heartbeat responses', () => {
    const winner = campaigningSuccessor();
    expect(winner.at(1004).hears(voteGrant({ term: 6, voter: 'c', round: 2 }))).toEqual([
      broadcast(heartbeat({ term: 6, leader: 'a', round: 1 })),
    ]);
    expect(winner.isLeader).toBe(false);
    expect(winner.at(1006).hears(heartbeatResponse({ term: 6, voter: 'c', round: 1 }))).toContainEqual(
      change('CANDIDATE', 'LEADER', 6, 'won'),
    );
  });

  test('a lease from votes needs grants from two peers among five voters: a plain vote does not count', () => {
    const winner = successor(FIVE);
    for (const voter of ['c', 'd']) winner.hears(preVoteGrant({ term: 6, voter, round: 1 }));
    winner.at(1003).hears(voteWithGrant('c'));
    winner.hears(voteWithGrant('c'));
    winner.hears(voteGrant({ term: 6, voter: 'd', round: 2 }));
    expect([winner.elector.state, winner.isLeader]).toEqual(['CANDIDATE', false]);
    const other = successor(FIVE);
    for (const voter of ['c', 'd']) other.hears(preVoteGrant({ term: 6, voter, round: 1 }));
    for (const voter of ['c', 'd']) other.hears(voteWithGrant(voter));
    expect(other.isLeader).toBe(true);
  });

  test('a winner does not use a lease from votes that could expire before heartbeats renew it', () => {
    // The rest of the lease has to outlast a response that takes as long as the votes did, and one lost heartbeat.
    const limitMs = (LEASE_MS - 100) / 2;
    const slow = campaigningSuccessor();
    slow.at(1001 + limitMs).hears(voteWithGrant('c'));
    expect(slow.isLeader).toBe(false);
    const quick = campaigningSuccessor();
    quick.at(999 + limitMs).hears(voteWithGrant('c'));
    expect(quick.isLeader).toBe(true);
  });

  test('a leader with only a lease from votes can transfer leadership only to voters that granted it', () => {
    const winner = campaigningSuccessor();
    winner.at(1004).hears(voteWithGrant('c'));
    expect([winner.mayHandOver(), winner.mayHandOver('c'), winner.mayHandOver('b')]).toEqual([true, true, false]);
    expect(winner.stepsDown()).toContainEqual(send('c', timeoutNow({ term: 6, leader: 'a' })));
  });

  test('a voter that grants a lease with its vote rejects votes and pre-votes for electionTimeoutMin', () => {
    const voter = started().at(500);
    expect(voter.hears(voteRequest({ term: 5, candidate: 'b', standBy: true }))).toContainEqual(
      send('b', voteGrant({ term: 5, voter: 'a', standsBy: true })),
    );
    expect(voter.at(999).hears(preVoteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', preVoteRefusal({ term: 5, voter: 'a', retryAfterMs: 1 })),
    ]);
    expect(voter.hears(voteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 1 })),
    ]);
    expect(voter.at(1000).hears(preVoteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', preVoteGrant({ term: 6, voter: 'a' })),
    ]);
  });

  test('a voter confirms its lease grant again in case the response was lost, without extending the grant', () => {
    const voter = started().at(500);
    const request = voteRequest({ term: 5, candidate: 'b', standBy: true });
    voter.hears(request);
    expect(voter.at(530).hears(request)).toEqual([send('b', voteGrant({ term: 5, voter: 'a', standsBy: true }))]);
    expect(voter.at(1000).hears(preVoteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', preVoteGrant({ term: 6, voter: 'a' })),
    ]);
  });

  test('a vote that granted no lease grants none when the request is repeated', () => {
    const voter = new Subject({ isNew: true, term: 0 });
    voter.start();
    const request = voteRequest({ term: 1, candidate: 'b', standBy: true });
    voter.at(1000).hears(request);
    // The startup wait ends here and the vote file is no longer new, but the vote was granted before that.
    voter.wakes();
    expect(voter.at(1015).hears(request)).toEqual([send('b', voteGrant({ term: 1, voter: 'a' }))]);
  });

  test('a voter that granted a lease with its vote rejects another incarnation of the candidate, as the first may lead', () => {
    const voter = started().at(500);
    voter.hears(voteRequest({ term: 5, candidate: 'b', standBy: true }));
    const other = voteRequest({ term: 5, candidate: 'b', standBy: true, incarnation: 2002 });
    expect(voter.at(501).hears(other)).toEqual([send('b', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 499 }))]);
    expect(voter.at(1000).hears(other)).toEqual([send('b', voteRefusal({ term: 5, voter: 'a' }))]);
  });

  test('a witness grants no lease with its vote, because it cannot be the target of a transfer', () => {
    const voter = started({ priority: 0 }).at(500);
    expect(voter.hears(voteRequest({ term: 5, candidate: 'b', standBy: true }))).toContainEqual(
      send('b', voteGrant({ term: 5, voter: 'a' })),
    );
  });

  test('a vote grants no lease unless the candidate requests one', () => {
    const voter = started().at(500);
    expect(voter.hears(voteRequest({ term: 5, candidate: 'b' }))).toContainEqual(
      send('b', voteGrant({ term: 5, voter: 'a' })),
    );
    expect(voter.at(501).hears(preVoteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', preVoteGrant({ term: 6, voter: 'a' })),
    ]);
  });

  test('a voter with a new vote file grants no lease with its vote', () => {
    const voter = new Subject({ isNew: true, term: 0 });
    voter.start();
    expect(voter.at(1000).hears(voteRequest({ term: 1, candidate: 'b', standBy: true }))).toContainEqual(
      send('b', voteGrant({ term: 1, voter: 'a' })),
    );
  });

  test('a leadership transfer waives a lease grant that came with a vote', () => {
    const voter = started().at(500);
    voter.hears(voteRequest({ term: 5, candidate: 'b', standBy: true }));
    expect(
      voter.at(501).hears(voteRequest({ term: 6, candidate: 'c', transferTerm: 5, standBy: true })),
    ).toContainEqual(send('c', voteGrant({ term: 6, voter: 'a', standsBy: true })));
  });
});

describe('rule 8: the lease counts from when the newest heartbeat that a quorum acknowledged was sent', () => {
  test('the lease counts from when the heartbeat was sent, not from when the response arrived', () => {
    const winner = elected();
    winner.at(900).hears(response('b', 1));
    expect(winner.elector.leaseLeftMs(winner.instant)).toBeCloseTo(500 + LEASE_MS - 900, 3);
  });

  test('the lease lasts electionTimeoutMin * (1 - drift) / (1 + drift)', () => {
    expect(LEASE_MS).toBe((500 * 0.95) / 1.05);
    const leaderNode = leader();
    expect(leaderNode.elector.leaseLeftMs(leaderNode.instant)).toBeCloseTo(LEASE_MS, 3);
  });

  test('a response to a newer round extends the lease, and a response to an older round does not change it', () => {
    const leaderNode = leader();
    leaderNode.wakesUntil(700);
    leaderNode.hears(response('b', 3));
    expect(leaderNode.elector.leaseLeftMs(leaderNode.instant)).toBeCloseTo(LEASE_MS, 3);
    leaderNode.hears(response('c', 2));
    expect(leaderNode.elector.leaseLeftMs(leaderNode.instant)).toBeCloseTo(LEASE_MS, 3);
  });

  test('with five voters, the lease counts from the newest round that two peers have acknowledged', () => {
    const winner = electedOfFive();
    winner.wakesUntil(800);
    winner.hears(response('b', 4));
    winner.hears(response('c', 2));
    expect(winner.elector.leaseLeftMs(winner.instant)).toBeCloseTo(600 + LEASE_MS - 800, 3);
    winner.hears(response('d', 3));
    expect(winner.elector.leaseLeftMs(winner.instant)).toBeCloseTo(700 + LEASE_MS - 800, 3);
  });

  test.each([
    ['a round that was never sent', heartbeatResponse({ term: 5, voter: 'b', round: 2 })],
    ['a round below the first', heartbeatResponse({ term: 5, voter: 'b', round: 0 })],
    ['another term', heartbeatResponse({ term: 4, voter: 'b', round: 1 })],
  ])('a response to %s grants no lease', (_name, message) => {
    const winner = elected();
    expect(winner.hears(message)).toEqual([]);
    expect(winner.isLeader).toBe(false);
  });

  test('a response from an unlisted voter grants no lease', () => {
    const winner = elected();
    expect(winner.hears(response('x', 1)).map(({ kind }) => kind)).toEqual(['report']);
    expect(winner.isLeader).toBe(false);
  });

  test('a sole voter renews its lease with its own heartbeats', () => {
    const alone = leader({ cluster: { name: 'test', voters: ['a'] } });
    alone.wakesUntil(500);
    expect(alone.isLeader).toBe(true);
    alone.wakesUntil(60_000);
    expect(alone.isLeader).toBe(true);
    expect(alone.elector.term).toBe(5);
  });
});

describe('rule 8: leadership ends at the instant the lease expires', () => {
  test('isLeader() checks the clock, and turns false as soon as the lease expires', () => {
    const leaderNode = leader();
    expect(leaderNode.at(952.38).isLeader).toBe(true);
    expect(leaderNode.at(500 + LEASE_MS).isLeader).toBe(false);
    expect(leaderNode.elector.leaseLeftMs(leaderNode.instant)).toBe(0);
  });

  test('a leader has a deadline at the end of its lease, and steps down then', () => {
    const leaderNode = leader();
    expect(leaderNode.wakesUntil(952).map(({ kind }) => kind)).toEqual([
      'broadcast',
      'broadcast',
      'broadcast',
      'broadcast',
    ]);
    expect(leaderNode.nextDeadlineMs).toBe(500 + LEASE_MS);
    expect(leaderNode.at(leaderNode.nextDeadlineMs).wakes()).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'leaseExpired'),
      leaderKnown(undefined, 5),
    ]);
  });

  test('a late response does not revive an expired lease: the leader steps down', () => {
    const leaderNode = leader();
    leaderNode.wakesUntil(900);
    expect(leaderNode.at(1100).hears(response('b', 5))).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'leaseExpired'),
      leaderKnown(undefined, 5),
    ]);
    expect(leaderNode.isLeader).toBe(false);
  });

  test('the lease provides check-quorum (diss. 6.2): a leader without responses from a quorum steps down', () => {
    const leaderNode = leader();
    leaderNode.wakesUntil(2000);
    expect(leaderNode.elector.state).toBe('PRE_CANDIDATE');
  });
});

describe('rule 8: a lease also expires by wall time', () => {
  test('a lease expires during a suspension that stops the monotonic clock', () => {
    const leaderNode = leader().at(510);
    expect(leaderNode.suspended(442).isLeader).toBe(true);
    expect(leaderNode.suspended(1).isLeader).toBe(false);
    expect(leaderNode.wakes()).toEqual([change('LEADER', 'FOLLOWER', 5, 'leaseExpired'), leaderKnown(undefined, 5)]);
  });

  test('the remaining lease is measured by whichever clock is further ahead', () => {
    const leaderNode = leader().at(510).suspended(300);
    expect(leaderNode.isLeader).toBe(true);
    expect(leaderNode.elector.leaseLeftMs(leaderNode.instant)).toBeCloseTo(LEASE_MS - 310, 3);
    // A wall clock that was set back does not extend the lease.
    expect(leaderNode.suspended(-300).elector.leaseLeftMs(leaderNode.instant)).toBeCloseTo(LEASE_MS - 10, 3);
  });

  test('a response that was in flight during a long suspension grants no lease', () => {
    const winner = elected().suspended(1000);
    expect(winner.hears(response('b', 1))).toEqual([]);
    expect(winner.isLeader).toBe(false);
  });

  test('a winner that was suspended gets a lease from its next heartbeat, in the same term', () => {
    const winner = elected().suspended(1000);
    winner.wakesUntil(600);
    winner.hears(response('b', 2));
    expect(winner.isLeader).toBe(true);
  });

  test("a suspension does not shorten a voter's lease grant, which uses only the monotonic clock", () => {
    const voter = follower().suspended(100_000).at(999);
    expect(voter.hears(preVoteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', preVoteRefusal({ term: 5, voter: 'a', retryAfterMs: 1 })),
    ]);
  });
});
