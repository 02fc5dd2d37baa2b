// Rule 9; diss. 3.10.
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
  preVoteRequest,
  type Subject,
  send,
  started,
  timeoutNow,
  voteGrant,
  voteRefusal,
  voteRequest,
} from '../electors.ts';

const STEPPED_DOWN = [change('LEADER', 'FOLLOWER', 5, 'steppedDown')];
const NO_LEADER = [leaderKnown(undefined, 5)];
const timeoutNowTo = (successor: string) => send(successor, timeoutNow({ term: 5, leader: 'a' }));

/** Leads term 5 at 500, with heartbeat responses from both b and c. */
function leaderOfTwo(): Subject {
  const subject = leader();
  subject.hears(heartbeatResponse({ term: 5, voter: 'c', round: 1 }));
  return subject;
}

describe('rule 9: a leader drops its lease before it sends TimeoutNow', () => {
  test('a leader that steps down gives up leadership first, then sends TimeoutNow to the designated successor', () => {
    const leaderNode = leader();
    expect(leaderNode.stepsDown()).toEqual([...STEPPED_DOWN, timeoutNowTo('b'), ...NO_LEADER]);
    expect(leaderNode.isLeader).toBe(false);
  });

  test('a transfer gives up leadership first, then sends TimeoutNow to the designated successor', () => {
    expect(leader().transfers()).toEqual([...STEPPED_DOWN, timeoutNowTo('b'), ...NO_LEADER]);
  });

  test('a transfer to a named voter sends TimeoutNow to that voter', () => {
    expect(leaderOfTwo().transfers('c')).toEqual([...STEPPED_DOWN, timeoutNowTo('c'), ...NO_LEADER]);
  });

  test('a leader keeps leading if the target of a transfer has not responded to heartbeats', () => {
    const leaderNode = leader();
    expect(leaderNode.mayHandOver('c')).toBe(false);
    expect(leaderNode.transfers('c')).toEqual([]);
    expect(leaderNode.isLeader).toBe(true);
  });

  test('a node that does not lead ignores a request to transfer leadership', () => {
    for (const node of [follower(), preCandidate(), candidate(), elected()]) expect(node.transfers()).toEqual([]);
  });

  test('a leader without a successor steps down without sending TimeoutNow', () => {
    const alone = leader({ cluster: { name: 'test', voters: ['a'] } });
    alone.wakesUntil(500);
    expect(alone.stepsDown()).toEqual([...STEPPED_DOWN, ...NO_LEADER]);
  });

  test('an election winner without a lease steps down on request', () => {
    expect(elected().stepsDown()).toEqual([change('CANDIDATE', 'FOLLOWER', 5, 'steppedDown')]);
  });

  test('a follower, pre-candidate or candidate ignores a request to step down', () => {
    for (const node of [follower(), preCandidate(), candidate()]) expect(node.stepsDown()).toEqual([]);
  });
});

describe('rule 9: TimeoutNow is repeated, because it may be lost', () => {
  test('TimeoutNow is repeated for electionTimeoutMin, first to the successor and then to each voter in turn', () => {
    const former = leaderOfTwo();
    former.stepsDown();
    const repeated = former.wakesUntil(5000).filter(({ kind }) => kind === 'send');
    // Including the one at 500: four to b, then alternately to c and b, every 15 ms, until 995.
    expect(repeated).toEqual([
      ...Array.from({ length: 3 }, () => timeoutNowTo('b')),
      ...Array.from({ length: 30 }, (_, index) => timeoutNowTo(index % 2 === 0 ? 'c' : 'b')),
    ]);
  });

  test('a former leader stops repeating TimeoutNow when it sees a newer term', () => {
    const former = leader();
    former.stepsDown();
    former.at(505).hears(voteRequest({ term: 6, candidate: 'b', transferTerm: 5 }));
    expect(former.wakesUntil(900)).toEqual([]);
  });
});

describe('rule 9: the successor', () => {
  test('on TimeoutNow, the successor campaigns without a pre-vote, despite its lease grant, and sets transferTerm', () => {
    expect(follower({ heir: 'a' }).hears(timeoutNow({ term: 5, leader: 'b' }))).toEqual([
      persist(6, 'a'),
      broadcast(voteRequest({ term: 6, candidate: 'a', round: 1, transferTerm: 5, standBy: true })),
      change('FOLLOWER', 'CANDIDATE', 6, 'asked'),
      leaderKnown(undefined, 6),
    ]);
  });

  test('the successor repeats its vote request with the same transferTerm', () => {
    const successor = follower({ heir: 'a' });
    successor.hears(timeoutNow({ term: 5, leader: 'b' }));
    expect(successor.wakesUntil(515)).toEqual([
      broadcast(voteRequest({ term: 6, candidate: 'a', round: 1, transferTerm: 5, standBy: true })),
    ]);
  });

  test('the successor sets transferTerm only in the campaign that TimeoutNow started', () => {
    const successor = follower({ heir: 'a' });
    successor.hears(timeoutNow({ term: 5, leader: 'b' }));
    successor.wakesUntil(952);
    expect(successor.wakesUntil(953)).toEqual([
      broadcast(preVoteRequest({ term: 7, candidate: 'a', round: 2 })),
      change('CANDIDATE', 'PRE_CANDIDATE', 6, 'electionTimeout'),
    ]);
    // The successor's own lease grant to the outgoing leader lasts until 1000.
    successor.wakesUntil(999);
    expect(successor.at(1000).hears(preVoteGrant({ term: 7, voter: 'c', round: 2 }))).toEqual([
      persist(7, 'a'),
      broadcast(voteRequest({ term: 7, candidate: 'a', round: 3, transferTerm: 0, standBy: true })),
      change('PRE_CANDIDATE', 'CANDIDATE', 7, 'won'),
    ]);
  });

  test('a repeated TimeoutNow does not start another campaign', () => {
    const successor = follower({ heir: 'a' });
    successor.hears(timeoutNow({ term: 5, leader: 'b' }));
    expect(successor.hears(timeoutNow({ term: 5, leader: 'b' }))).toEqual([]);
    expect(successor.elector.term).toBe(6);
  });

  test.each([
    ['an older term', timeoutNow({ term: 4, leader: 'b' })],
    ['a newer term', timeoutNow({ term: 6, leader: 'b' })],
    ['a node that does not lead the term', timeoutNow({ term: 5, leader: 'c' })],
    ['itself', timeoutNow({ term: 5, leader: 'a' })],
  ])('the successor ignores TimeoutNow from %s', (_name, message) => {
    expect(follower({ heir: 'a' }).hears(message)).toEqual([]);
  });

  test('a restarted node ignores TimeoutNow until it has received a heartbeat of that term', () => {
    const node = started({ term: 5 }).at(500);
    expect(node.hears(timeoutNow({ term: 5, leader: 'b' }))).toEqual([]);
  });

  test('a voter campaigns on TimeoutNow even if it is not the designated successor', () => {
    const node = follower({ heir: 'c' });
    expect(node.hears(timeoutNow({ term: 5, leader: 'b' })).map(({ kind }) => kind)).toContain('persist');
  });

  test('a node with an existing vote file campaigns on TimeoutNow during its startup wait', () => {
    const node = started({ term: 5 });
    node.at(10).hears(heartbeat({ term: 5, leader: 'b' }));
    expect(
      node
        .at(20)
        .hears(timeoutNow({ term: 5, leader: 'b' }))
        .map(({ kind }) => kind),
    ).toContain('persist');
  });

  test('a node with a new vote file ignores TimeoutNow until its longer startup wait ends', () => {
    const node = started({ isNew: true, term: 0 });
    node.at(10).hears(heartbeat({ term: 5, leader: 'b' }));
    expect(node.at(999).hears(timeoutNow({ term: 5, leader: 'b' }))).toEqual([]);
    expect(
      node
        .at(1000)
        .hears(timeoutNow({ term: 5, leader: 'b' }))
        .map(({ kind }) => kind),
    ).toContain('persist');
  });
});

describe('rule 9: the vote request of a transfer', () => {
  test('a voter waives its lease grant for the vote request of a transfer', () => {
    expect(follower().hears(voteRequest({ term: 6, candidate: 'c', transferTerm: 5 }))).toEqual([
      persist(6, 'c'),
      send('c', voteGrant({ term: 6, voter: 'a' })),
      leaderKnown(undefined, 6),
    ]);
  });

  test("a voter grants a transfer's vote request again, in case the response was lost, but rejects a rival", () => {
    const voter = follower();
    const request = voteRequest({ term: 6, candidate: 'c', transferTerm: 5 });
    voter.hears(request);
    expect(voter.at(530).hears(request)).toEqual([send('c', voteGrant({ term: 6, voter: 'a' }))]);
    expect(voter.hears(voteRequest({ term: 6, candidate: 'b', transferTerm: 5 }))).toEqual([
      send('b', voteRefusal({ term: 6, voter: 'a', retryAfterMs: 470 })),
    ]);
  });

  test('a transfer waives the startup wait of a voter with an existing vote file', () => {
    expect(
      started()
        .at(1)
        .hears(voteRequest({ term: 5, candidate: 'c', transferTerm: 4 })),
    ).toEqual([persist(5, 'c'), send('c', voteGrant({ term: 5, voter: 'a' }))]);
  });

  test('a transfer does not waive the longer startup wait of a new vote file', () => {
    const voter = started({ isNew: true, term: 0 });
    expect(voter.at(999).hears(voteRequest({ term: 5, candidate: 'c', transferTerm: 4 }))).toEqual([
      send('c', voteRefusal({ term: 0, voter: 'a', retryAfterMs: 1 })),
    ]);
  });

  test('a transfer does not waive a lease grant from the requested term, which went to another leader', () => {
    expect(follower().hears(voteRequest({ term: 5, candidate: 'c', transferTerm: 4 }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 500 })),
    ]);
  });

  test('a transfer waives a lease grant even if the successor skips terms', () => {
    expect(follower().hears(voteRequest({ term: 90, candidate: 'c', transferTerm: 5 }))).toContainEqual(
      send('c', voteGrant({ term: 90, voter: 'a' })),
    );
  });

  test('a transfer does not waive a lease grant to a later leader, however many terms the successor skips', () => {
    expect(follower().hears(voteRequest({ term: 90, candidate: 'c', transferTerm: 4 }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 500 })),
    ]);
  });

  test('a transfer does not waive the startup wait of a voter in a later term, which may have granted a lease in it', () => {
    const voter = started({ term: 5 }).at(1);
    expect(voter.hears(voteRequest({ term: 90, candidate: 'c', transferTerm: 4 }))).toEqual([
      send('c', voteRefusal({ term: 5, voter: 'a', retryAfterMs: 499 })),
    ]);
  });

  test('a transfer does not override a vote for another candidate in the same term', () => {
    const voter = started({ term: 6, votedFor: 'b' }).at(500);
    expect(voter.hears(voteRequest({ term: 6, candidate: 'c', transferTerm: 5 }))).toEqual([
      send('c', voteRefusal({ term: 6, voter: 'a' })),
    ]);
  });

  test('the outgoing leader votes for its successor', () => {
    const former = leader();
    former.stepsDown();
    expect(former.at(502).hears(voteRequest({ term: 6, candidate: 'b', transferTerm: 5 }))).toEqual([
      persist(6, 'b'),
      send('b', voteGrant({ term: 6, voter: 'a' })),
    ]);
  });
});

describe('rule 9: a former leader that has sent TimeoutNow', () => {
  test('a former leader never leads its term again: late heartbeat responses grant no lease', () => {
    const former = leader();
    former.stepsDown();
    expect(former.hears(heartbeatResponse({ term: 5, voter: 'b', round: 1 }))).toEqual([]);
    expect(former.hears(heartbeatResponse({ term: 5, voter: 'c', round: 1 }))).toEqual([]);
    expect([former.isLeader, former.elector.state]).toEqual([false, 'FOLLOWER']);
  });

  test('a former leader does not campaign until every follower has had time to time out', () => {
    const former = leader();
    former.stepsDown();
    const broadcasts = former.wakesUntil(500 + 1000 + 100 + 499).filter(({ kind }) => kind === 'broadcast');
    expect(broadcasts).toEqual([]);
  });

  test('a former leader starts a pre-vote if no other node has taken over in time', () => {
    const former = leader();
    former.stepsDown();
    former.wakesUntil(2100);
    expect(former.elector.state).toBe('PRE_CANDIDATE');
  });

  test('a former leader follows the leader of the next term', () => {
    const former = leader();
    former.stepsDown();
    expect(former.at(510).hears(heartbeat({ term: 6, leader: 'b' }))).toEqual([
      persist(6),
      send('b', heartbeatResponse({ term: 6, voter: 'a' })),
      leaderKnown('b', 6),
    ]);
  });
});
