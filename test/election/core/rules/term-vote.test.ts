// Rule 1; diss. 3.3 (terms), 3.4 (elections), 3.8 (what is durable).
import { describe, expect, test } from 'vitest';
import type { Effect } from '../../../../src/election/core/effects.ts';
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

describe('rule 1: at most one vote per term', () => {
  test('a voter grants its vote to the first candidate that requests it', () => {
    const voter = started().at(500);
    expect(voter.hears(voteRequest({ term: 5, candidate: 'b', round: 7 }))).toEqual([
      persist(5, 'b'),
      send('b', voteGrant({ term: 5, voter: 'a', round: 7 })),
    ]);
  });

  test('a voter rejects a second candidate in the same term', () => {
    const voter = started({ term: 5, votedFor: 'b' }).at(500);
    expect(voter.hears(voteRequest({ term: 5, candidate: 'c', round: 9 }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a', round: 9 })),
    ]);
    expect(voter.elector.votedFor).toBe('b');
  });

  test('a voter grants a repeated request from the same candidate without another write', () => {
    const voter = started({ term: 5, votedFor: 'b' }).at(500);
    expect(voter.hears(voteRequest({ term: 5, candidate: 'b', round: 7 }))).toEqual([
      send('b', voteGrant({ term: 5, voter: 'a', round: 7 })),
    ]);
  });

  test('a voter grants no vote in a term with a known leader, even to that leader after it has lost its vote file', () => {
    const voter = follower({ leader: 'b' }).at(2000);
    expect(voter.hears(voteRequest({ term: 5, candidate: 'b', round: 7, incarnation: 99 }))).toEqual([
      send('b', voteRefusal({ term: 5, voter: 'a', round: 7 })),
    ]);
    expect(voter.hears(preVoteRequest({ term: 5, candidate: 'b', round: 8, incarnation: 99 }))).toEqual([
      send('b', preVoteRefusal({ term: 5, voter: 'a', round: 8 })),
    ]);
  });

  test('a candidate rejects a rival in its term, because it has voted for itself', () => {
    const node = candidate();
    expect(node.hears(voteRequest({ term: 5, candidate: 'b', round: 9 }))).toEqual([
      send('b', voteRefusal({ term: 5, voter: 'a', round: 9 })),
    ]);
  });

  test('an election winner without a lease rejects a rival in its term', () => {
    expect(elected().hears(voteRequest({ term: 5, candidate: 'c', round: 9 }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a', round: 9 })),
    ]);
  });

  test('a voter rejects a request of an old term, and responds with its own term', () => {
    const voter = started({ term: 5 }).at(500);
    expect(voter.hears(voteRequest({ term: 4, candidate: 'b', round: 9 }))).toEqual([
      send('b', voteRefusal({ term: 5, voter: 'a', round: 9 })),
    ]);
  });
});

describe('rule 1: a vote is durable before anyone can see it', () => {
  test('a voter persists its vote before it sends the response', () => {
    const kinds = started()
      .at(500)
      .hears(voteRequest({ term: 5 }))
      .map(({ kind }) => kind);
    expect(kinds).toEqual(['persist', 'send']);
  });

  test('a candidate persists its own vote before it sends its vote request', () => {
    const node = preCandidate();
    expect(node.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }))).toEqual([
      persist(5, 'a'),
      broadcast(voteRequest({ term: 5, candidate: 'a', round: 2 })),
      change('PRE_CANDIDATE', 'CANDIDATE', 5, 'won'),
    ]);
  });

  test('a sole voter sends its first heartbeat only after its own vote is durable', () => {
    const alone = started({ cluster: { name: 'test', voters: ['a'] } });
    const before = alone.wakesUntil(499.9);
    expect(before.filter(({ kind }) => kind === 'persist')).toEqual([]);
    expect(alone.at(500).wakes()).toEqual([
      persist(5, 'a'),
      broadcast(preVoteRequest({ term: 5, candidate: 'a', round: 1 })),
      broadcast(voteRequest({ term: 5, candidate: 'a', round: 2 })),
      send('a', wordToOwnId({ term: 5, speaker: 1001, heard: 0 })),
      change('PRE_CANDIDATE', 'CANDIDATE', 5, 'won'),
    ]);
    expect(alone.writes()).toEqual([
      broadcast(heartbeat({ term: 5, leader: 'a', round: 1 })),
      change('CANDIDATE', 'LEADER', 5, 'won'),
      leaderKnown('a', 5),
    ]);
  });

  test('a voter persists a newer term before it sends a response with that term', () => {
    const voter = started().at(500);
    expect(voter.hears(heartbeat({ term: 6, leader: 'b', round: 3 }))).toEqual([
      persist(6),
      send('b', heartbeatResponse({ term: 6, voter: 'a', round: 3 })),
      leaderKnown('b', 6),
    ]);
  });
});

describe('rule 1: a message waits for pending writes, whichever input started them', () => {
  /** The numbers of the writes that the messages among these effects wait for. */
  const waits = (effects: readonly Effect[]) => effects.flatMap((effect) => ('after' in effect ? [effect.after] : []));

  test('responses to votes, pre-votes and heartbeats wait for a pending write, and not after it completes', () => {
    const voter = started();
    voter.isSlow = true;
    voter.at(500);
    const request = voteRequest({ term: 5, candidate: 'b' });
    expect(waits(voter.hears(request))).toEqual([1]);
    expect(waits(voter.hears(request))).toEqual([1]);
    expect(waits(voter.hears(preVoteRequest({ term: 6, candidate: 'c' })))).toEqual([1]);
    expect(waits(voter.hears(heartbeat({ term: 5, leader: 'b' })))).toEqual([1]);
    voter.writes();
    expect(waits(voter.hears(heartbeat({ term: 5, leader: 'b', round: 2 })))).toEqual([0]);
  });

  test('a response waits for the newest write if several are pending', () => {
    const voter = started();
    voter.isSlow = true;
    voter.at(500).hears(heartbeat({ term: 5, leader: 'b' }));
    expect(waits(voter.hears(heartbeat({ term: 6, leader: 'c' })))).toEqual([2]);
  });

  test('after a failed write, the next input starts another, and its response waits for that write', () => {
    const voter = started().at(500);
    voter.hears(heartbeat({ term: 5, leader: 'b' }));
    voter.persistFails();
    const effects = voter.hears(heartbeat({ term: 5, leader: 'b', round: 2 }));
    expect(effects).toContainEqual(persist(5));
    expect(waits(effects)).toEqual([2]);
  });

  test('a node with a stalled disk still tracks the leader, and does not raise its term', () => {
    for (const preVote of [true, false]) {
      const node = started({ preVote });
      node.isSlow = true;
      node.hears(heartbeat({ term: 5, leader: 'b' }));
      expect(node.elector.leader).toBe('b');
      const effects = node.wakesUntil(60_000);
      expect(effects.filter(({ kind }) => kind === 'persist')).toEqual([]);
      expect(node.elector.term).toBe(5);
      node.hears(heartbeat({ term: 5, leader: 'b', round: 2 }));
      expect(node.elector.leader).toBe('b');
    }
  });

  test('a node that wins a pre-vote during a write campaigns as soon as the write completes', () => {
    const node = preCandidate({ isNew: true, term: 4 });
    node.isSlow = true;
    node.at(1000).wakes();
    expect(node.hears(preVoteGrant({ term: 5, voter: 'b', round: 2 }))).toEqual([]);
    expect(node.writes()).toContainEqual(persist(5, 'a'));
  });
});

describe('rule 1: term and vote are never forgotten', () => {
  test('a node keeps its term and vote when it closes', () => {
    const voter = started({ term: 5, votedFor: 'b' }).at(500);
    expect(voter.closes()).toEqual([change('FOLLOWER', 'CLOSED', 5, 'closed')]);
    expect([voter.elector.term, voter.elector.votedFor]).toEqual([5, 'b']);
  });

  test('a leader keeps its vote when it steps down', () => {
    const former = leader();
    former.stepsDown();
    expect(former.hears(voteRequest({ term: 5, candidate: 'c', round: 9 }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a', round: 9 })),
    ]);
    expect(former.elector.votedFor).toBe('a');
  });

  test("a candidate keeps its own vote when it receives the winner's heartbeat in the same term", () => {
    const node = candidate();
    expect(node.hears(heartbeat({ term: 5, leader: 'c', round: 1 }))).toEqual([
      send('c', heartbeatResponse({ term: 5, voter: 'a', round: 1 })),
      change('CANDIDATE', 'FOLLOWER', 5, 'heardLeader'),
      leaderKnown('c', 5),
    ]);
    expect(node.elector.votedFor).toBe('a');
    // The vote still holds after the lease grant to that leader expires.
    expect(node.at(1000).hears(voteRequest({ term: 5, candidate: 'b', round: 9 }))).toEqual([
      send('b', voteRefusal({ term: 5, voter: 'a', round: 9 })),
    ]);
  });

  test('a restarted voter honors the vote in its vote file', () => {
    const voter = started({ term: 5, votedFor: 'c' }).at(500);
    expect(voter.hears(voteRequest({ term: 5, candidate: 'b' }))).toEqual([
      send('b', voteRefusal({ term: 5, voter: 'a' })),
    ]);
  });

  test('a vote in a Go vote file still counts even if it names an invalid id', () => {
    const voter = started({ term: 5, votedFor: 'x.y z' }).at(500);
    expect(voter.hears(voteRequest({ term: 5, candidate: 'b' }))).toEqual([
      send('b', voteRefusal({ term: 5, voter: 'a' })),
    ]);
  });
});

describe('diss. 3.3: terms', () => {
  test('a voter adopts a newer term with no vote in it', () => {
    const voter = started({ votedFor: 'c' }).at(500);
    voter.hears(heartbeat({ term: 9, leader: 'b' }));
    expect([voter.elector.term, voter.elector.votedFor]).toEqual([9, undefined]);
  });

  test('a follower emits a leader change when the same leader leads a newer term', () => {
    expect(follower().hears(heartbeat({ term: 6, leader: 'b' }))).toEqual([
      persist(6),
      send('b', heartbeatResponse({ term: 6, voter: 'a' })),
      leaderKnown('b', 6),
    ]);
  });

  test('a candidate that receives a newer term becomes a follower', () => {
    const node = candidate();
    expect(node.hears(voteRequest({ term: 6, candidate: 'c' }))).toEqual([
      persist(6, 'c'),
      send('c', voteGrant({ term: 6, voter: 'a' })),
      change('CANDIDATE', 'FOLLOWER', 6, 'newerTerm'),
    ]);
  });

  test('a leader that receives a newer term steps down before it persists the term', () => {
    const leaderNode = leader();
    expect(leaderNode.hears(heartbeatResponse({ term: 7, voter: 'c' }))).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'newerTerm'),
      persist(7),
      leaderKnown(undefined, 7),
    ]);
    expect(leaderNode.isLeader).toBe(false);
  });

  test('a candidate increments its term and votes for itself', () => {
    const node = candidate();
    expect([node.elector.term, node.elector.votedFor, node.elector.state]).toEqual([5, 'a', 'CANDIDATE']);
  });

  test('a follower that votes in a newer term has no known leader in that term', () => {
    const voter = follower().at(1000);
    expect(voter.hears(voteRequest({ term: 6, candidate: 'c' }))).toEqual([
      persist(6, 'c'),
      send('c', voteGrant({ term: 6, voter: 'a' })),
      leaderKnown(undefined, 6),
    ]);
  });
});
