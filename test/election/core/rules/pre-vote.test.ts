// Rule 6; diss. 9.6.
import { describe, expect, test } from 'vitest';
import {
  broadcast,
  candidate,
  change,
  follower,
  heartbeat,
  heartbeatResponse,
  leaderKnown,
  persist,
  preCandidate,
  preVoteGrant,
  preVoteRefusal,
  preVoteRequest,
  Subject,
  send,
  started,
  voteGrant,
  voteRefusal,
  voteRequest,
  wordToOwnId,
} from '../electors.ts';

const preVoteBroadcast = (term: number, round: number) => broadcast(preVoteRequest({ term, candidate: 'a', round }));

describe('rule 6: a pre-candidate requests pre-votes for term + 1', () => {
  test('starting a pre-vote changes neither the term nor the vote of the pre-candidate', () => {
    const node = follower();
    expect(node.wakesUntil(1100)).toEqual([
      preVoteBroadcast(6, 1),
      change('FOLLOWER', 'PRE_CANDIDATE', 5, 'electionTimeout'),
      leaderKnown(undefined, 5),
    ]);
    expect([node.elector.term, node.elector.votedFor]).toEqual([5, undefined]);
  });

  test('granting a pre-vote changes neither the term nor the vote of the voter', () => {
    const voter = started().at(500);
    expect(voter.hears(preVoteRequest({ term: 5, candidate: 'b' }))).toEqual([
      send('b', preVoteGrant({ term: 5, voter: 'a' })),
    ]);
    expect([voter.elector.term, voter.elector.votedFor]).toEqual([4, undefined]);
  });

  test('a voter can grant pre-votes to two candidates for the same term', () => {
    const voter = started().at(500);
    voter.hears(preVoteRequest({ term: 5, candidate: 'b' }));
    expect(voter.hears(preVoteRequest({ term: 5, candidate: 'c' }))).toEqual([
      send('c', preVoteGrant({ term: 5, voter: 'a' })),
    ]);
  });

  test("a pre-candidate grants a rival's pre-vote, and remains a pre-candidate", () => {
    const node = preCandidate();
    expect(node.hears(preVoteRequest({ term: 5, candidate: 'b' }))).toEqual([
      send('b', preVoteGrant({ term: 5, voter: 'a' })),
    ]);
    expect(node.elector.state).toBe('PRE_CANDIDATE');
  });

  test('a voter rejects a pre-vote for a term in which it has voted for another candidate', () => {
    const voter = started({ term: 5, votedFor: 'c' }).at(500);
    expect(voter.hears(preVoteRequest({ term: 5, candidate: 'b' }))).toEqual([
      send('b', preVoteRefusal({ term: 5, voter: 'a' })),
    ]);
  });

  test('a pre-candidate campaigns as soon as a quorum grants its pre-vote', () => {
    expect(preCandidate().hears(preVoteGrant({ term: 5, voter: 'c', round: 1 }))).toEqual([
      persist(5, 'a'),
      broadcast(voteRequest({ term: 5, candidate: 'a', round: 2 })),
      change('PRE_CANDIDATE', 'CANDIDATE', 5, 'won'),
    ]);
  });

  test('a pre-candidate with a quorum does not campaign until its own lease grant expires', () => {
    const node = follower();
    node.at(600).campaigns();
    expect(node.hears(preVoteGrant({ term: 6, voter: 'c', round: 1 }))).toEqual([]);
    node.wakesUntil(999);
    expect(node.elector.state).toBe('PRE_CANDIDATE');
    node.wakesUntil(1000);
    expect(node.elector.state).toBe('CANDIDATE');
  });

  test('a pre-candidate that receives a heartbeat of its term becomes a follower', () => {
    const node = preCandidate({ term: 5 });
    expect(node.hears(heartbeat({ term: 5, leader: 'b', round: 4 }))).toEqual([
      send('b', heartbeatResponse({ term: 5, voter: 'a', round: 4 })),
      change('PRE_CANDIDATE', 'FOLLOWER', 5, 'heardLeader'),
      leaderKnown('b', 5),
    ]);
  });

  test('pre-vote is on by default, and a node without it campaigns directly at its timeout', () => {
    expect(new Subject().elector.settings.preVote).toBe(true);
    const node = started({ preVote: false });
    node.wakesUntil(499);
    expect(node.at(500).wakes()).toEqual([
      persist(5, 'a'),
      broadcast(voteRequest({ term: 5, candidate: 'a', round: 1 })),
      send('a', wordToOwnId({ term: 5, speaker: 1001, heard: 0 })),
      change('FOLLOWER', 'CANDIDATE', 5, 'electionTimeout'),
    ]);
  });
});

describe('rule 6: a node without a leader repeats its request every few tens of milliseconds', () => {
  test.each([
    [0, 15],
    [1 - 2 ** -32, 30],
  ])('pre-vote requests are repeated with jitter: draw %d gives an interval of %d ms', (drawn, everyMs) => {
    let draw = 0;
    const node = follower({ draw: () => draw });
    draw = drawn;
    node.wakesUntil(1100);
    const requests = node.wakesUntil(1100 + 10 * everyMs);
    expect(requests).toEqual(Array.from({ length: 10 }, () => preVoteBroadcast(6, 1)));
  });

  test('pre-votes continue indefinitely, with a new round every electionTimeoutMin so that old responses expire', () => {
    const node = follower();
    node.wakesUntil(1100);
    const rounds = node.wakesUntil(61_100).flatMap((effect) => {
      if (effect.kind !== 'broadcast' || effect.message.kind !== 'preVoteRequest') return [];
      return [effect.message.round];
    });
    expect(rounds).toHaveLength(4000);
    expect(new Set(rounds).size).toBe(118);
    expect(node.elector.term).toBe(5);
  });

  test('a candidate repeats the same vote request in the same round', () => {
    const node = candidate();
    const request = broadcast(voteRequest({ term: 5, candidate: 'a', round: 2 }));
    expect(node.wakesUntil(545)).toEqual([request, request, request]);
  });

  test('a node starts a pre-vote one heartbeat interval after startup, long before it may vote', () => {
    const node = started();
    expect(node.wakesUntil(99)).toEqual([]);
    expect(node.wakesUntil(100)).toEqual([
      preVoteBroadcast(5, 1),
      send('a', wordToOwnId({ term: 4, speaker: 1001, heard: 0 })),
      change('FOLLOWER', 'PRE_CANDIDATE', 4, 'electionTimeout'),
    ]);
  });
});

describe("rule 6: a grant carries the requested term, and a rejection the voter's term", () => {
  test('a granted pre-vote carries the requested term', () => {
    const voter = started({ term: 4 }).at(500);
    expect(voter.hears(preVoteRequest({ term: 9, candidate: 'b' }))).toEqual([
      send('b', preVoteGrant({ term: 9, voter: 'a' })),
    ]);
  });

  test("a rejected pre-vote carries the voter's term", () => {
    const voter = started({ term: 12 }).at(500);
    expect(voter.hears(preVoteRequest({ term: 9, candidate: 'b' }))).toEqual([
      send('b', preVoteRefusal({ term: 12, voter: 'a' })),
    ]);
  });

  test('a pre-candidate adopts the newer term of a rejection, and requests pre-votes for the next term', () => {
    const node = preCandidate();
    expect(node.hears(preVoteRefusal({ term: 12, voter: 'b', round: 1 }))).toEqual([persist(12)]);
    expect(node.elector.state).toBe('PRE_CANDIDATE');
    expect(node.wakesUntil(515)).toEqual([preVoteBroadcast(13, 2)]);
  });

  test('a candidate adopts the newer term of a rejection, and requests pre-votes for the next term', () => {
    const node = candidate();
    expect(node.hears(voteRefusal({ term: 12, voter: 'b', round: 2 }))).toEqual([
      persist(12),
      change('CANDIDATE', 'PRE_CANDIDATE', 12, 'newerTerm'),
    ]);
    expect(node.wakesUntil(515)).toEqual([preVoteBroadcast(13, 3)]);
  });

  test('a pre-candidate adopts a newer term even from a rejection of another round', () => {
    const node = preCandidate();
    expect(node.hears(preVoteRefusal({ term: 12, voter: 'b', round: 777 }))).toEqual([persist(12)]);
  });
});

describe('rule 6: a response counts only for the round of its request', () => {
  test.each([
    ['a pre-vote of another round', preVoteGrant({ term: 5, voter: 'b', round: 0 })],
    ['a pre-vote for another term', preVoteGrant({ term: 6, voter: 'b', round: 1 })],
    ['a vote that it did not request', voteGrant({ term: 5, voter: 'b', round: 1 })],
  ])('a pre-candidate does not count %s', (_name, grant) => {
    const node = preCandidate();
    expect(node.hears(grant)).toEqual([]);
    expect(node.elector.state).toBe('PRE_CANDIDATE');
  });

  test.each([
    ['a vote of another round', voteGrant({ term: 5, voter: 'b', round: 1 })],
    ['a vote of another term', voteGrant({ term: 4, voter: 'b', round: 2 })],
    ['a pre-vote', preVoteGrant({ term: 5, voter: 'b', round: 2 })],
  ])('a candidate does not count %s', (_name, grant) => {
    const node = candidate();
    expect(node.hears(grant)).toEqual([]);
    expect(node.elector.state).toBe('CANDIDATE');
  });

  test('a follower ignores granted votes and pre-votes', () => {
    const node = follower();
    expect(node.hears(voteGrant({ term: 5, voter: 'c', round: 1 }))).toEqual([]);
    expect(node.hears(preVoteGrant({ term: 6, voter: 'c', round: 1 }))).toEqual([]);
  });

  test('rounds start at a random number, so responses to a previous incarnation do not match', () => {
    const node = new Subject({ draw: 0.75 });
    node.start();
    node.wakesUntil(200);
    expect(node.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }))).toEqual([]);
    const [request] = node.at(node.nextDeadlineMs).wakes();
    expect(request).toEqual(preVoteBroadcast(5, 0.75 * 2 ** 32 + 1));
  });

  test('pre-votes that are granted in different rounds do not add up to a quorum', () => {
    const five = { cluster: { name: 'test', voters: ['a', 'b', 'c', 'd', 'e'] } };
    const node = preCandidate(five);
    node.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }));
    node.wakesUntil(615);
    expect(node.hears(preVoteGrant({ term: 5, voter: 'c', round: 2 }))).toEqual([]);
    expect(node.elector.state).toBe('PRE_CANDIDATE');
  });
});
