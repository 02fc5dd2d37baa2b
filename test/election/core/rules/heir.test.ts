// Rule 10, designated successor (the `heir` field of a heartbeat).
import { describe, expect, test } from 'vitest';
import {
  broadcast,
  change,
  elected,
  follower,
  heartbeat,
  heartbeatResponse,
  leader,
  leaderKnown,
  persist,
  preVoteGrant,
  preVoteRequest,
  type Subject,
  send,
  started,
  timeoutNow,
  voteGrant,
  voteRequest,
} from '../electors.ts';

const heartbeatOf = (round: number, heir?: string) => broadcast(heartbeat({ term: 5, leader: 'a', round, heir }));
const response = (voter: string, round: number, priority = 1) => heartbeatResponse({ term: 5, voter, round, priority });

/** The designated successor that the next heartbeat names. */
function nextSuccessor(leaderNode: Subject): string | undefined {
  const [effect] = leaderNode.wakesUntil(leaderNode.nextDeadlineMs);
  if (effect?.kind !== 'broadcast' || effect.message.kind !== 'heartbeat') throw new Error('no heartbeat is due');
  return effect.message.heir;
}

describe('rule 10: heartbeats name one voter as the designated successor', () => {
  test('heartbeats name no designated successor before any voter has responded', () => {
    expect(elected().wakesUntil(600)).toEqual([heartbeatOf(2)]);
  });

  test('a voter that responds becomes the designated successor', () => {
    expect(leader().wakesUntil(600)).toEqual([heartbeatOf(2, 'b')]);
  });

  test('the leader designates the highest priority among the most responsive voters', () => {
    const leaderNode = elected();
    leaderNode.hears(response('b', 1, 3));
    leaderNode.hears(response('c', 1, 7));
    expect(leaderNode.wakesUntil(600)).toEqual([heartbeatOf(2, 'c')]);
  });

  test('a voter that falls behind is no longer the designated successor, whatever its priority', () => {
    const leaderNode = elected();
    leaderNode.hears(response('b', 1, 3));
    leaderNode.hears(response('c', 1, 7));
    leaderNode.wakesUntil(600);
    leaderNode.hears(response('b', 2, 3));
    // One round of grace: c's response to round 2 may still be in flight.
    expect(nextSuccessor(leaderNode)).toBe('c');
    leaderNode.hears(response('b', 3, 3));
    expect(nextSuccessor(leaderNode)).toBe('b');
  });

  test('a delayed response does not bring back an earlier priority', () => {
    const leaderNode = elected();
    leaderNode.wakesUntil(600);
    leaderNode.hears(response('b', 2, 3));
    leaderNode.hears(response('c', 2, 7));
    leaderNode.hears(response('c', 1, 1));
    expect(nextSuccessor(leaderNode)).toBe('c');
  });

  test('the leader keeps its designated successor when another voter is equally good', () => {
    const leaderNode = elected();
    leaderNode.hears(response('c', 1));
    leaderNode.wakesUntil(600);
    leaderNode.hears(response('b', 2));
    leaderNode.hears(response('c', 2));
    expect(nextSuccessor(leaderNode)).toBe('c');
  });

  test('a leader lists all possible successors, best first, and a follower lists none', () => {
    const leaderNode = elected();
    leaderNode.hears(response('c', 1, 7));
    leaderNode.hears(response('b', 1, 9));
    expect(leaderNode.elector.heirs()).toEqual(['b', 'c']);
    expect(follower().elector.heirs()).toEqual([]);
  });

  test("a heartbeat response carries the voter's priority", () => {
    expect(follower({ priority: 42 }).hears(heartbeat({ term: 5, leader: 'b', round: 3 }))).toEqual([
      send('b', heartbeatResponse({ term: 5, voter: 'a', round: 3, priority: 42 })),
    ]);
  });
});

describe('rule 10: when the leader falls silent', () => {
  test('the designated successor starts a pre-vote after electionTimeoutMin', () => {
    const successor = follower({ heir: 'a', draw: 0.99 });
    expect(successor.nextDeadlineMs).toBe(1000);
    expect(successor.wakesUntil(1000).map(({ kind }) => kind)).toEqual(['broadcast', 'stateChange', 'leaderChange']);
  });

  test('the designated successor can campaign as soon as it times out, because its own lease grant expires then', () => {
    const successor = follower({ heir: 'a' });
    successor.wakesUntil(1000);
    expect(successor.hears(preVoteGrant({ term: 6, voter: 'c', round: 1 })).map(({ kind }) => kind)).toContain(
      'persist',
    );
  });

  test.each([
    [0, 1100],
    [0.5, 1350],
  ])(
    'other voters wait electionTimeoutMin, a heartbeat interval and a random time: draw %d times out at %d',
    (drawn, atMs) => {
      let draw = 0;
      const node = follower({ heir: 'c', draw: () => draw });
      draw = drawn;
      node.hears(heartbeat({ term: 5, leader: 'b', round: 3, heir: 'c' }));
      expect(node.nextDeadlineMs).toBe(atMs);
    },
  );

  test('a voter that is no longer the designated successor has the ordinary election timeout', () => {
    const node = follower({ heir: 'a' });
    node.hears(heartbeat({ term: 5, leader: 'b', round: 3, heir: 'c' }));
    expect(node.nextDeadlineMs).toBe(1100);
  });

  test('a voter that has led since its designation is no longer the designated successor', () => {
    const successor = follower({ heir: 'a' });
    successor.hears(timeoutNow({ term: 5, leader: 'b' }));
    successor.hears(voteGrant({ term: 6, voter: 'b', round: 1 }));
    successor.hears(heartbeatResponse({ term: 6, voter: 'b', round: 1 }));
    expect(successor.isLeader).toBe(true);
    successor.wakesUntil(952);
    successor.wakesUntil(successor.nextDeadlineMs);
    expect(successor.elector.state).toBe('FOLLOWER');
    expect(successor.nextDeadlineMs).toBe(successor.instant.nowMs + 600);
  });

  test('a voter that has voted for another node since its designation is no longer the designated successor', () => {
    const node = follower({ heir: 'a' }).at(1000);
    node.hears(voteRequest({ term: 6, candidate: 'c' }));
    expect(node.nextDeadlineMs).toBe(1600);
  });
});

describe('rule 10: priority decides the order, not eligibility', () => {
  test('a voter with priority 1 can campaign and lead', () => {
    expect(leader({ priority: 1 }).isLeader).toBe(true);
  });

  test('a voter with the highest priority still votes for another candidate', () => {
    const voter = started({ priority: 255 }).at(500);
    expect(voter.hears(voteRequest({ term: 5, candidate: 'c' })).map(({ kind }) => kind)).toEqual(['persist', 'send']);
  });
});

describe('rule 10: a voter with priority 0 is a witness', () => {
  test('a witness votes', () => {
    const witness = started({ priority: 0 }).at(500);
    expect(witness.hears(voteRequest({ term: 5, candidate: 'c' }))).toEqual([
      persist(5, 'c'),
      send('c', voteGrant({ term: 5, voter: 'a' })),
    ]);
  });

  test('a witness forgets a silent leader, but does not campaign', () => {
    const witness = follower({ priority: 0 });
    expect(witness.wakesUntil(60_000)).toEqual([leaderKnown(undefined, 5)]);
  });

  test('a witness does not campaign on request or on TimeoutNow', () => {
    expect(follower({ priority: 0 }).campaigns()).toEqual([leaderKnown(undefined, 5)]);
    expect(follower({ priority: 0 }).hears(timeoutNow({ term: 5, leader: 'b' }))).toEqual([]);
  });

  test('a witness counts toward the lease, but is never the designated successor', () => {
    const leaderNode = elected();
    leaderNode.hears(response('b', 1, 0));
    expect(leaderNode.isLeader).toBe(true);
    expect(leaderNode.wakesUntil(600)).toEqual([heartbeatOf(2)]);
    expect(leaderNode.mayHandOver()).toBe(false);
  });

  test('a more responsive witness does not affect the choice of the designated successor', () => {
    const leaderNode = elected();
    leaderNode.hears(response('c', 1, 1));
    leaderNode.wakesUntil(800);
    leaderNode.hears(response('b', 4, 0));
    expect(nextSuccessor(leaderNode)).toBe('c');
  });
});

describe('a campaign on request', () => {
  test('a follower that is asked to campaign starts a pre-vote at once', () => {
    expect(follower().at(600).campaigns()).toEqual([
      broadcast(preVoteRequest({ term: 6, candidate: 'a', round: 1 })),
      change('FOLLOWER', 'PRE_CANDIDATE', 5, 'asked'),
      leaderKnown(undefined, 5),
    ]);
  });

  test('a leader ignores a request to campaign', () => {
    expect(leader().campaigns()).toEqual([]);
  });
});
