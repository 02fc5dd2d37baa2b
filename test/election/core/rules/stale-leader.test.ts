// Rule 11, stale leader.
import { describe, expect, test } from 'vitest';
import {
  change,
  follower,
  heartbeat,
  heartbeatResponse,
  leader,
  leaderKnown,
  persist,
  preCandidate,
  preVoteRequest,
  Subject,
  send,
} from '../electors.ts';

describe('rule 11: a stale leader learns the newer term', () => {
  test.each([
    ['a follower', () => follower()],
    ['a leader', () => leader()],
    ['a pre-candidate', () => preCandidate({ term: 5 })],
  ])('%s responds to a heartbeat of an old term with its own term, and otherwise ignores it', (_name, make) => {
    const node = make();
    const before = [node.elector.state, node.elector.leader, node.nextDeadlineMs];
    expect(node.hears(heartbeat({ term: 3, leader: 'c', round: 80 }))).toEqual([
      send('c', heartbeatResponse({ term: 5, voter: 'a', round: 0 })),
    ]);
    expect([node.elector.state, node.elector.leader, node.nextDeadlineMs]).toEqual(before);
  });

  test('a leader steps down on a heartbeat response with a newer term', () => {
    expect(leader().hears(heartbeatResponse({ term: 9, voter: 'c', round: 1 }))).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'newerTerm'),
      persist(9),
      leaderKnown(undefined, 9),
    ]);
  });

  test('a response from an unlisted node deposes a leader only with a term that an unlisted leader has reached', () => {
    const leaderNode = leader();
    const receive = (message) => leaderNode.hears(message).filter(({ kind }) => kind !== 'report');
    const response = (term: number) => heartbeatResponse({ term, voter: 'y', round: 0 });
    expect(receive(response(9))).toEqual([]);
    expect(receive(heartbeat({ term: 9, leader: 'x', round: 1 }))).toEqual([]);
    expect(receive(response(10))).toEqual([]);
    expect(receive(response(9))).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'newerTerm'),
      persist(9),
      leaderKnown(undefined, 9),
    ]);
  });

  test('a response to a heartbeat of an old term does not extend the lease, because rounds restart in each term', () => {
    const leaderNode = leader();
    leaderNode.wakesUntil(900);
    const leaseLeftMs = leaderNode.elector.leaseLeftMs(leaderNode.instant);
    // Node a also led term 3, and its heartbeat of round 5 from that term reaches b late. Node b has not received
    // round 5 of the current term.
    const voter = follower({ id: 'b', leader: 'a' });
    const effects = voter.hears(heartbeat({ term: 3, leader: 'a', round: 5 }));
    for (const effect of effects) if (effect.kind === 'send') leaderNode.hears(effect.message);
    expect(effects).toHaveLength(1);
    expect(leaderNode.elector.leaseLeftMs(leaderNode.instant)).toBe(leaseLeftMs);
  });

  test('a stale leader that receives a heartbeat of a newer term follows its sender', () => {
    expect(leader().hears(heartbeat({ term: 6, leader: 'c', round: 40 }))).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'newerTerm'),
      persist(6),
      send('c', heartbeatResponse({ term: 6, voter: 'a', round: 40 })),
      leaderKnown('c', 6),
    ]);
  });

  test('a heartbeat of an old term does not change the known leader', () => {
    const node = follower();
    node.hears(heartbeat({ term: 4, leader: 'c', round: 9 }));
    expect(node.elector.leader).toBe('b');
  });
});

describe('rule 11: a partitioned node does not raise the term', () => {
  test('a partitioned node keeps its term, however long the partition lasts', () => {
    const node = new Subject({ term: 5 });
    node.start();
    node.wakesUntil(100_000);
    expect([node.elector.term, node.elector.state]).toEqual([5, 'PRE_CANDIDATE']);
  });

  test('a pre-vote request from a returning node disrupts neither the leader nor its followers', () => {
    const leaderNode = leader();
    leaderNode.hears(preVoteRequest({ term: 6, candidate: 'c' }));
    expect(leaderNode.isLeader).toBe(true);
    const voter = follower();
    voter.hears(preVoteRequest({ term: 6, candidate: 'c' }));
    expect([voter.elector.term, voter.elector.leader]).toEqual([5, 'b']);
  });
});
