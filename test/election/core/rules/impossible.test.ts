// Rule 14, impossible states.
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
  preVoteRequest,
  report,
  send,
  timeoutNow,
} from '../electors.ts';

const SECOND = report('SECOND_LEADER', '"c" and "a" both lead term 5');

describe('rule 14: two leaders in one term', () => {
  test('a leader that sees a second leader of its term steps down and reports it', () => {
    const leaderNode = leader();
    expect(leaderNode.hears(heartbeat({ term: 5, leader: 'c' }))).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'secondLeader'),
      SECOND,
      leaderKnown(undefined, 5),
    ]);
    expect(leaderNode.isLeader).toBe(false);
  });

  test('an election winner without a lease that sees a second leader of its term steps down and reports it', () => {
    expect(elected().hears(heartbeat({ term: 5, leader: 'c' }))).toEqual([
      SECOND,
      change('CANDIDATE', 'FOLLOWER', 5, 'secondLeader'),
    ]);
  });

  test('a follower that sees two leaders in one term follows neither, and grants neither a lease', () => {
    const node = follower();
    expect(node.hears(heartbeat({ term: 5, leader: 'c' }))).toEqual([
      report('SECOND_LEADER', '"c" and "b" both lead term 5'),
      leaderKnown(undefined, 5),
    ]);
    expect(node.hears(heartbeat({ term: 5, leader: 'c', round: 2 }))).toEqual([]);
    expect(node.hears(heartbeat({ term: 5, leader: 'b', round: 3 }))).toEqual([]);
    expect(node.hears(timeoutNow({ term: 5, leader: 'b' }))).toEqual([]);
  });

  test('a follower that has seen two leaders in one term follows the leader of the next term', () => {
    const node = follower();
    node.hears(heartbeat({ term: 5, leader: 'c' }));
    expect(node.hears(heartbeat({ term: 6, leader: 'c' }))).toEqual([
      persist(6),
      send('c', heartbeatResponse({ term: 6, voter: 'a' })),
      leaderKnown('c', 6),
    ]);
  });

  test('a follower that has seen two leaders in one term starts a pre-vote after its election timeout', () => {
    const node = follower();
    node.hears(heartbeat({ term: 5, leader: 'c' }));
    expect(node.wakesUntil(1100)).toEqual([
      broadcast(preVoteRequest({ term: 6, candidate: 'a', round: 1 })),
      change('FOLLOWER', 'PRE_CANDIDATE', 5, 'electionTimeout'),
    ]);
  });

  test('a leader that has stepped down does not report the leader of the next term as a second leader', () => {
    const former = leader();
    former.stepsDown();
    expect(former.hears(heartbeat({ term: 6, leader: 'c' })).filter(({ kind }) => kind === 'report')).toEqual([]);
  });
});
