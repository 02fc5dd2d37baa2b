// Rule 10: the transport can hint that a process is gone. The hint changes only when a follower starts its pre-vote.
import { describe, expect, test } from 'vitest';
import {
  broadcast,
  change,
  follower,
  heartbeat,
  leader,
  leaderKnown,
  persist,
  preCandidate,
  preVoteGrant,
  preVoteRefusal,
  preVoteRequest,
  send,
  voteRequest,
} from '../electors.ts';

// Each follower here has granted b a lease in term 5, until 1000: see follower().

describe('rule 10: the designated successor, after a hint that the leader is gone', () => {
  test('a hint that the leader is gone has no immediate effect on the designated successor', () => {
    const successor = follower({ heir: 'a' }).at(510);
    expect(successor.isToldGone('b')).toEqual([]);
    expect([successor.elector.state, successor.elector.leader, successor.elector.term]).toEqual(['FOLLOWER', 'b', 5]);
  });

  test('after a hint, the successor starts a pre-vote one heartbeat interval before its lease grant expires', () => {
    const successor = follower({ heir: 'a' }).at(510);
    successor.isToldGone('b');
    expect(successor.nextDeadlineMs).toBe(900);
    expect(successor.wakesUntil(900)).toEqual([
      broadcast(preVoteRequest({ term: 6, candidate: 'a', round: 1 })),
      change('FOLLOWER', 'PRE_CANDIDATE', 5, 'electionTimeout'),
      leaderKnown(undefined, 5),
    ]);
  });

  test('the successor starts a pre-vote at once if the hint comes in the last heartbeat interval of its grant', () => {
    const successor = follower({ heir: 'a' }).at(950);
    successor.isToldGone('b');
    expect(successor.wakesUntil(950)).toHaveLength(3);
  });

  test('the successor sends one early pre-vote request, and the next when its own lease grant expires', () => {
    const successor = follower({ heir: 'a' }).at(510);
    successor.isToldGone('b');
    successor.wakesUntil(900);
    expect(successor.nextDeadlineMs).toBe(1000);
    expect(successor.wakesUntil(999)).toEqual([]);
    expect(successor.wakesUntil(1000)).toHaveLength(1);
  });

  test("the successor times its retry from its last request, to arrive when the rejecting voter's grant expires", () => {
    const successor = follower({ heir: 'a' }).at(510);
    successor.isToldGone('b');
    successor.wakesUntil(900);
    // The request arrived at 920, when c's grant had 70 ms left. The response also took 20 ms.
    expect(successor.at(940).hears(preVoteRefusal({ term: 5, voter: 'c', round: 1, retryAfterMs: 70 }))).toEqual([]);
    expect(successor.nextDeadlineMs).toBe(970);
  });

  test('the successor does not campaign before its own lease grant expires, even if it has won the pre-vote', () => {
    const successor = follower({ heir: 'a' }).at(510);
    successor.isToldGone('b');
    successor.wakesUntil(900);
    successor.at(980);
    expect(successor.hears(preVoteGrant({ term: 6, voter: 'c', round: 1 }))).toEqual([]);
    expect(successor.wakesUntil(999)).toEqual([]);
    expect(successor.wakesUntil(1000)).toContainEqual(persist(6, 'a'));
  });

  test('despite a hint, the successor rejects other candidates until its lease grant expires', () => {
    const successor = follower({ heir: 'a' }).at(510);
    successor.isToldGone('b');
    successor.wakesUntil(999);
    expect(successor.hears(preVoteRequest({ term: 6, candidate: 'c' }))).toEqual([
      send('c', preVoteRefusal({ term: 5, voter: 'a', retryAfterMs: 1 })),
    ]);
    expect(successor.hears(voteRequest({ term: 6, candidate: 'c' }))).toContainEqual(
      send('c', expect.objectContaining({ granted: false, term: 5, retryAfterMs: 1 })),
    );
  });
});

describe('rule 10: other followers, after a hint that the leader is gone', () => {
  test.each([
    [0, 1000],
    [0.5, 1050],
  ])(
    'without a designated successor, a hint moves the pre-vote to just after the grant: draw %d starts it at %d',
    (draw, atMs) => {
      const node = follower({ draw }).at(510);
      expect(node.isToldGone('b')).toEqual([]);
      expect(node.nextDeadlineMs).toBe(atMs);
    },
  );

  test('after a hint that the leader is gone, a follower still lets the designated successor go first', () => {
    const node = follower({ heir: 'c' }).at(510);
    node.isToldGone('b');
    expect(node.nextDeadlineMs).toBe(1100);
  });

  test.each(['b then c', 'c then b'])(
    'a follower does not wait for a designated successor that is gone too: %s',
    (order) => {
      const node = follower({ heir: 'c' }).at(510);
      for (const id of order.split(' then ')) node.isToldGone(id);
      expect(node.nextDeadlineMs).toBe(1000);
    },
  );

  test('a successor that was gone counts as back once heartbeats have named it for another electionTimeoutMin', () => {
    const node = follower({ heir: 'c' });
    node.isToldGone('c');
    for (let round = 3; round <= 8; round++) {
      node.at(300 + 100 * round).hears(heartbeat({ term: 5, leader: 'b', round, heir: 'c' }));
    }
    node.at(1100).isToldGone('b');
    expect(node.nextDeadlineMs).toBe(1700);
  });

  test('a follower waits for the designated successor that replaces one that is gone', () => {
    const node = follower({ heir: 'c', cluster: { name: 'test', voters: ['a', 'b', 'c', 'd'] } });
    node.isToldGone('c');
    node.hears(heartbeat({ term: 5, leader: 'b', round: 3, heir: 'd' }));
    node.isToldGone('b');
    expect(node.nextDeadlineMs).toBe(1100);
  });

  test('repeated hints do not redraw the random delay, or all followers would start at the same instant', () => {
    const draws = [0.9, 0.8, 0.1, 0];
    let next = 0.9;
    const node = follower({ draw: () => next }).at(510);
    for (const draw of draws) {
      next = draw;
      node.isToldGone('b');
    }
    expect(node.nextDeadlineMs).toBe(1090);
  });
});

describe('rule 10: a wrong hint that the leader is gone', () => {
  test('the next heartbeat cancels a hint that the leader is gone', () => {
    const successor = follower({ heir: 'a' }).at(510);
    successor.isToldGone('b');
    successor.at(600).hears(heartbeat({ term: 5, leader: 'b', round: 3, heir: 'a' }));
    expect(successor.nextDeadlineMs).toBe(1100);
    const other = follower().at(510);
    other.isToldGone('b');
    other.at(600).hears(heartbeat({ term: 5, leader: 'b', round: 3 }));
    expect(other.nextDeadlineMs).toBe(1200);
  });

  test('a designated successor that has started an early pre-vote follows again on the next heartbeat', () => {
    const successor = follower({ heir: 'a' }).at(510);
    successor.isToldGone('b');
    successor.wakesUntil(900);
    successor.at(950).hears(heartbeat({ term: 5, leader: 'b', round: 3, heir: 'a' }));
    expect([
      successor.elector.state,
      successor.elector.leader,
      successor.elector.term,
      successor.nextDeadlineMs,
    ]).toEqual(['FOLLOWER', 'b', 5, 1450]);
  });
});

describe('rule 10: hints that are ignored', () => {
  const expectIgnored = (subject: ReturnType<typeof follower>, id: string) => {
    const { nextDeadlineMs } = subject;
    expect(subject.isToldGone(id)).toEqual([]);
    expect(subject.nextDeadlineMs).toBe(nextDeadlineMs);
  };

  test('a leader or pre-candidate ignores a hint that a peer is gone', () => {
    expectIgnored(leader(), 'b');
    expectIgnored(preCandidate(), 'b');
  });

  test('a follower ignores a hint about a peer that is neither the leader nor the designated successor', () =>
    expectIgnored(follower({ heir: 'a' }), 'c'));

  test('a follower ignores a hint about its former leader once it has voted for another node', () => {
    const node = follower().at(1000);
    node.hears(voteRequest({ term: 6, candidate: 'c' }));
    expectIgnored(node, 'b');
  });

  test('an observer or witness ignores a hint that the leader is gone', () => {
    expectIgnored(follower({ observer: true, id: 'o' }), 'b');
    expectIgnored(follower({ priority: 0 }), 'b');
  });

  test('without pre-vote, a follower ignores the hint, because a campaign could depose a healthy leader', () => {
    expectIgnored(follower({ preVote: false, heir: 'a' }), 'b');
  });
});
