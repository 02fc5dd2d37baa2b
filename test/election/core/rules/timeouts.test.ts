// Rule 5; diss. 3.4 (election timeouts, heartbeats), 3.9 (timing).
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
  Subject,
  send,
  voteGrant,
  voteRequest,
} from '../electors.ts';

/** The factor that shortens a duration for the default clock drift, if other nodes measure it too (rules 7 and 8). */
const DRIFT_CUT = 0.95 / 1.05;

describe('rule 5: the election timeout is drawn from [electionTimeoutMin, electionTimeoutMax)', () => {
  test.each([
    [0, 500 * DRIFT_CUT],
    [0.5, 750 * DRIFT_CUT],
    [1 - 2 ** -32, 1000 * DRIFT_CUT],
  ])('with draw %d, a candidacy lasts %d ms: the timeout is shortened for drift, like a lease', (drawn, lastsMs) => {
    let draw = 0;
    const node = preCandidate({ draw: () => draw });
    draw = drawn;
    node.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }));
    node.wakesUntil(500 + lastsMs - 1);
    expect(node.elector.state).toBe('CANDIDATE');
    node.wakesUntil(500 + lastsMs);
    expect(node.elector.state).toBe('PRE_CANDIDATE');
  });

  test.each([
    [0, 1100],
    [0.5, 1350],
    [1 - 2 ** -32, 1600],
  ])(
    'with draw %d, a follower waits for its leader until %d: the timeout plus a heartbeat interval',
    (drawn, endsAtMs) => {
      let draw = 0;
      const node = follower({ draw: () => draw });
      draw = drawn;
      node.hears(heartbeat({ term: 5, leader: 'b', round: 3 }));
      node.wakesUntil(endsAtMs - 1);
      expect(node.elector.state).toBe('FOLLOWER');
      node.wakesUntil(endsAtMs);
      expect(node.elector.state).toBe('PRE_CANDIDATE');
    },
  );
});

describe('rule 5: heartbeats', () => {
  test('an election winner sends its first heartbeat at once', () => {
    expect(candidate().hears(voteGrant({ term: 5, voter: 'c', round: 2 }))).toEqual([
      broadcast(heartbeat({ term: 5, leader: 'a', round: 1 })),
    ]);
  });

  test('a leader sends a numbered heartbeat at every heartbeat interval', () => {
    const leaderNode = leader();
    expect(leaderNode.nextDeadlineMs).toBe(600);
    expect(leaderNode.wakesUntil(700)).toEqual([
      broadcast(heartbeat({ term: 5, leader: 'a', round: 2, heir: 'b' })),
      broadcast(heartbeat({ term: 5, leader: 'a', round: 3, heir: 'b' })),
    ]);
    expect(leaderNode.nextDeadlineMs).toBe(800);
  });

  test('a leader sends one heartbeat after a blocked event loop, and does not make up for missed ones', () => {
    const leaderNode = leader();
    expect(leaderNode.at(880).wakes()).toEqual([broadcast(heartbeat({ term: 5, leader: 'a', round: 2, heir: 'b' }))]);
    expect(leaderNode.nextDeadlineMs).toBe(500 + 452.38095238095235);
    leaderNode.hears(heartbeatResponse({ term: 5, voter: 'b', round: 2 }));
    expect(leaderNode.nextDeadlineMs).toBe(980);
  });

  test('an election winner keeps sending heartbeats while it waits for its first lease', () => {
    const winner = elected();
    expect(winner.wakesUntil(600)).toEqual([broadcast(heartbeat({ term: 5, leader: 'a', round: 2 }))]);
  });
});

describe('diss. 3.4: a follower', () => {
  test('a follower that receives heartbeats remains a follower', () => {
    const node = follower();
    for (let round = 3; round < 50; round++) {
      node.wakesUntil(400 + round * 100);
      expect(node.hears(heartbeat({ term: 5, leader: 'b', round }))).toEqual([
        send('b', heartbeatResponse({ term: 5, voter: 'a', round })),
      ]);
    }
    expect(node.elector.state).toBe('FOLLOWER');
  });

  test('a follower that receives nothing for its election timeout starts a pre-vote', () => {
    const node = follower();
    expect(node.wakesUntil(1099)).toEqual([]);
    expect(node.wakesUntil(1100)).toEqual([
      broadcast(preVoteRequest({ term: 6, candidate: 'a', round: 1 })),
      change('FOLLOWER', 'PRE_CANDIDATE', 5, 'electionTimeout'),
      leaderKnown(undefined, 5),
    ]);
  });

  test('a follower restarts its election timeout when it grants a vote', () => {
    const node = follower().at(1050);
    node.hears(voteRequest({ term: 6, candidate: 'c' }));
    expect(node.nextDeadlineMs).toBe(1050 + 600);
  });
});

describe('diss. 3.4: a candidate that neither wins nor loses', () => {
  test('an undecided candidate starts a pre-vote for the next term at its election timeout', () => {
    const node = candidate();
    node.wakesUntil(952);
    expect(node.at(953).wakes()).toEqual([
      broadcast(preVoteRequest({ term: 6, candidate: 'a', round: 3 })),
      change('CANDIDATE', 'PRE_CANDIDATE', 5, 'electionTimeout'),
    ]);
  });

  test('with pre-vote off, an undecided candidate campaigns in the next term at its election timeout', () => {
    const node = new Subject({ preVote: false });
    node.start();
    node.wakesUntil(500);
    expect(node.elector.state).toBe('CANDIDATE');
    const effects = node.wakesUntil(953);
    expect(effects.slice(-2)).toEqual([persist(6, 'a'), broadcast(voteRequest({ term: 6, candidate: 'a', round: 2 }))]);
  });

  test('an election winner without heartbeat responses steps down at its election timeout', () => {
    const winner = elected();
    winner.wakesUntil(952);
    expect(winner.at(953).wakes()).toEqual([change('CANDIDATE', 'FOLLOWER', 5, 'electionTimeout')]);
  });
});
