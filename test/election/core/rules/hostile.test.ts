// No input can crash a node, stop its timers or grow its memory (rule 15, interop mode). The decoder rejects malformed
// messages, so these tests use well-formed ones.
import { describe, expect, test } from 'vitest';
import {
  broadcast,
  candidate,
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
  report,
  started,
  timeoutNow,
  voteGrant,
  voteRequest,
} from '../electors.ts';

const LAST = Number.MAX_SAFE_INTEGER;

describe('the last term, Number.MAX_SAFE_INTEGER', () => {
  test('a node follows a leader of the last term', () => {
    const node = follower();
    node.hears(heartbeat({ term: LAST, leader: 'c' }));
    expect([node.elector.term, node.elector.leader]).toEqual([LAST, 'c']);
  });

  test('a candidate can win the last term', () => {
    const node = preCandidate({ term: LAST - 1 });
    expect(node.hears(preVoteGrant({ term: LAST, voter: 'b', round: 1 }))).toContainEqual(persist(LAST, 'a'));
    expect(node.hears(voteGrant({ term: LAST, voter: 'b', round: 2 }))).toEqual([
      broadcast(heartbeat({ term: LAST, leader: 'a' })),
    ]);
  });

  test('a node in the last term reports TERM_EXHAUSTED, and its term neither wraps nor grows', () => {
    const node = follower();
    node.hears(heartbeat({ term: LAST, leader: 'c', round: 1 }));
    expect(node.wakesUntil(1100)).toEqual([
      report('TERM_EXHAUSTED', `term ${LAST} is the last one: this cluster can never elect another leader`),
      leaderKnown(undefined, LAST),
    ]);
    expect(node.hears(timeoutNow({ term: LAST, leader: 'c' }))).toEqual([]);
    expect(node.elector.term).toBe(LAST);
  });
});

describe('no message stops the timers', () => {
  const messages = [
    heartbeat({ term: 5, leader: 'b', round: LAST }),
    heartbeat({ term: 0, leader: 'b', round: 1 }),
    heartbeatResponse({ term: 5, voter: 'b', round: LAST }),
    voteRequest({ term: 0, candidate: 'b', round: LAST }),
    preVoteRequest({ term: LAST, candidate: 'b' }),
    voteGrant({ term: LAST, voter: 'b', round: LAST }),
    timeoutNow({ term: 0, leader: 'b' }),
  ];
  test.each([
    ['a follower', follower],
    ['a pre-candidate', preCandidate],
    ['a candidate', candidate],
    ['a winner without a lease', elected],
    ['a leader', leader],
    ['a node that has just started', started],
  ])('extreme terms and rounds do not stop the timers of %s', (_name, make) => {
    for (const message of messages) {
      const node = make();
      node.hears(message);
      expect(node.nextDeadlineMs).toBeLessThanOrEqual(1100);
      node.wakesUntil(5000);
      expect(node.nextDeadlineMs).toBeGreaterThan(5000);
      expect(node.nextDeadlineMs).toBeLessThan(6600);
    }
  });
});
