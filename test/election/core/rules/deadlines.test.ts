// `handle` returns the next deadline. Waking early or late is harmless (docs/internals/election.md, section 2).
import { describe, expect, test } from 'vitest';
import {
  broadcast,
  candidate,
  change,
  elected,
  follower,
  heartbeat,
  heartbeatResponse,
  LEASE_MS,
  leader,
  leaderKnown,
  preCandidate,
  preVoteRequest,
  type Subject,
  started,
} from '../electors.ts';

const states: readonly [string, () => Subject, number][] = [
  ['a follower', () => follower(), 1100],
  ['a designated successor', () => follower({ heir: 'a' }), 1000],
  ['a pre-candidate', () => preCandidate(), 505],
  ['a candidate', () => candidate(), 515],
  ['a winner without a lease', () => elected(), 600],
  ['a leader', () => leader(), 600],
];

describe.each(states)('%s', (_name, make, nextDeadlineMs) => {
  test(`the next deadline is at ${nextDeadlineMs}`, () => {
    expect(make().nextDeadlineMs).toBe(nextDeadlineMs);
  });

  test('waking a node early has no effects and leaves its deadline unchanged', () => {
    const node = make().at(501);
    expect(node.wakes()).toEqual([]);
    expect(node.nextDeadlineMs).toBe(nextDeadlineMs);
  });

  test('waking a node on time moves its deadline forward', () => {
    const node = make();
    node.at(nextDeadlineMs).wakes();
    expect(node.nextDeadlineMs).toBeGreaterThan(nextDeadlineMs);
  });

  test('waking a node a minute late causes no burst of effects, and sets a deadline in the future', () => {
    const node = make().at(60_500);
    expect(node.wakes().length).toBeLessThanOrEqual(4);
    expect(node.nextDeadlineMs).toBeGreaterThan(60_500);
  });

  test('a closed node has no deadline, and ignores heartbeats and a second close', () => {
    const node = make();
    node.closes();
    expect(node.nextDeadlineMs).toBe(Number.POSITIVE_INFINITY);
    expect(node.elector.state).toBe('CLOSED');
    expect(node.hears(heartbeat({ term: 9, leader: 'c' }))).toEqual([]);
    expect(node.closes()).toEqual([]);
    expect(node.elector.term).toBeLessThan(9);
  });
});

describe('deadlines', () => {
  test("a leader's next deadline is the end of its lease if that precedes the next heartbeat", () => {
    const leaderNode = leader();
    leaderNode.wakesUntil(900);
    expect(leaderNode.nextDeadlineMs).toBe(500 + LEASE_MS);
  });

  test('the deadlines of a former role are cancelled', () => {
    const former = leader();
    former.hears(heartbeat({ term: 6, leader: 'c' }));
    expect(former.wakesUntil(1099)).toEqual([]);
  });

  test('deadlines that are due together are handled in one input', () => {
    const node = started({ isNew: true, term: 0 });
    node.wakesUntil(99);
    expect(
      node
        .at(1200)
        .wakes()
        .map(({ kind }) => kind),
    ).toEqual(['persist', 'broadcast', 'send', 'stateChange']);
  });
});

describe('an event loop that was blocked for longer than the lease', () => {
  test('a leader whose lease has expired steps down even if its next input is a heartbeat response', () => {
    const leaderNode = leader();
    leaderNode.wakesUntil(600);
    const response = heartbeatResponse({ term: 5, voter: 'b', round: 2 });
    expect(leaderNode.at(1200).hears(response)).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'leaseExpired'),
      leaderKnown(undefined, 5),
    ]);
  });

  test('the loss of leadership has the reason leaseExpired even if the same input starts a pre-vote', () => {
    const leaderNode = leader();
    expect(leaderNode.at(1200).campaigns()).toEqual([
      change('LEADER', 'PRE_CANDIDATE', 5, 'leaseExpired'),
      broadcast(preVoteRequest({ term: 6, candidate: 'a', round: 3 })),
      leaderKnown(undefined, 5),
    ]);
  });

  test('a follower that receives a pending heartbeat before its overdue timer starts no election', () => {
    const node = follower();
    node.at(1600).hears(heartbeat({ term: 5, leader: 'b', round: 9 }));
    expect(node.wakes()).toEqual([]);
    expect(node.elector.state).toBe('FOLLOWER');
  });
});
