// Rules 6 to 9, 11: the protections that keep a single leader. Each scenario runs with a mutant that lacks one of them,
// and with the real elector.
import { describe, expect, test } from 'vitest';
import { Elector, type ElectorOptions } from '../../../../src/election/core/elector.ts';
import { Cluster, type NodeOptions } from '../cluster.ts';
import {
  follower,
  heartbeat,
  heartbeatResponse,
  leader,
  type MakeElector,
  preVoteRefusal,
  send,
  started,
  voteGrant,
  voteRefusal,
  voteRequest,
} from '../electors.ts';
import { firstViolation } from '../world/world.ts';
import {
  WithGrantEndedByAnyRejection,
  WithLeaseDuringTransfer,
  WithLeaseFromReceipt,
  WithLeaseResumed,
  WithoutLearningFromRefusals,
  WithoutLease,
  WithoutStartWait,
  WithoutStickiness,
  WithoutTellingStaleLeaders,
  WithoutVotesThatPromise,
  WithoutWallClock,
  WithRoundInNews,
  WithStaleRoundsCounted,
  WithStickinessOfOneTerm,
  WithStickinessThatTakesTerms,
  WithTransferFlagKept,
  WithVotesForAnyProcess,
  WithVotesNotStoodBy,
  WithVotesTakenForPromises,
} from './without.ts';

const real: MakeElector = (start: ElectorOptions) => new Elector(start);

/** A cluster of a, b and c at 600, in which a leads term 2. */
function ledByA(all: NodeOptions, own: Readonly<Record<string, NodeOptions>> = {}): Cluster {
  const nodes = { a: { ...own['a'] }, b: { ...own['b'] }, c: { ...own['c'] } };
  const cluster = new Cluster({ nodes, all }).startAll().runTo(600);
  expect(cluster.leaders).toEqual(['a']);
  return cluster;
}

describe('the lease (rule 8; nats-io/graft)', () => {
  /** a is cut off, and the others stay connected. */
  function cutOffLeader(make: MakeElector): readonly string[] {
    return ledByA({ make }).isolate('a').runTo(20_000).leaders;
  }

  test('mutant: without a lease, an isolated leader keeps leading alongside its successor', () => {
    expect(cutOffLeader((start) => new WithoutLease(start))).toEqual(['a', 'b']);
  });

  test('with a lease, an isolated leader steps down and only its successor leads', () => {
    expect(cutOffLeader(real)).toEqual(['b']);
  });
});

describe('votes that grant a lease (rule 8)', () => {
  /**
   * c has long been cut off, and keeps sending pre-votes. a steps down, and b leads on a's vote. b is cut off before
   * anybody receives its heartbeat, and c reconnects.
   */
  function isolatedSuccessor({ a = real, b = real }: Readonly<Record<string, MakeElector>>): Cluster {
    const cluster = ledByA({}, { a: { make: a }, b: { make: b } })
      .isolate('c')
      .runTo(3000);
    cluster.command('a', { kind: 'stepDown' }).runTo(3002).cutOneWay('b', 'a').runTo(3003);
    return cluster.heal().isolate('b').runTo(3400);
  }

  test("mutant: a voter that does not honor its vote's lease grant elects a second leader within that lease", () => {
    const cluster = isolatedSuccessor({ a: (start) => new WithVotesNotStoodBy(start) });
    expect(cluster.overlaps).toContainEqual(expect.stringContaining('b and c'));
  });

  test('mutant: if a vote without a lease grant counts as one, its voter elects a second leader', () => {
    const cluster = isolatedSuccessor({
      a: (start) => new WithoutVotesThatPromise(start),
      b: (start) => new WithVotesTakenForPromises(start),
    });
    expect(cluster.overlaps).toContainEqual(expect.stringContaining('b and c'));
  });

  test('a vote is granted to one incarnation only; the mutant lets a second one win the same term', () => {
    const responseToSecondIncarnation = (make: MakeElector) => {
      const voter = started({ make }).at(500);
      const request = { term: 5, candidate: 'b', standBy: true };
      voter.hears(voteRequest(request));
      return voter.at(1000).hears(voteRequest({ ...request, incarnation: 2002 }));
    };
    expect(responseToSecondIncarnation((start) => new WithVotesForAnyProcess(start))).toEqual([
      send('b', voteGrant({ term: 5, voter: 'a', standsBy: true })),
    ]);
    expect(responseToSecondIncarnation(real)).toEqual([send('b', voteRefusal({ term: 5, voter: 'a' }))]);
  });

  test("a vote's lease grant blocks other candidates, and a vote without a grant starts no lease", () => {
    expect(isolatedSuccessor({}).overlaps).toEqual([]);
    expect(isolatedSuccessor({}).leaders).toEqual(['b']);
    const plain = isolatedSuccessor({ a: (start) => new WithoutVotesThatPromise(start) });
    expect([plain.overlaps, plain.leaders]).toEqual([[], ['c']]);
  });
});

describe('stickiness (rule 7)', () => {
  /** The link between a and c is cut, and b reaches both. */
  function partialPartition(make: MakeElector): Cluster {
    return ledByA({ make }).cutOneWay('a', 'c').cutOneWay('c', 'a').runTo(3000);
  }

  test('mutant: without stickiness, a voter that reaches both sides elects a second leader within the lease', () => {
    expect(partialPartition((start) => new WithoutStickiness(start)).overlaps).toContainEqual(
      expect.stringContaining('a and c'),
    );
  });

  test('with stickiness, a follower that is cut off from the leader cannot depose it', () => {
    const cluster = partialPartition(real);
    expect([cluster.overlaps, cluster.leaders, cluster.elector('a').term]).toEqual([[], ['a'], 2]);
  });

  test('mutant: without stickiness, a world has two leaders within 10 seeds; real electors do not', () => {
    expect(firstViolation(10, { makeElector: (start) => new WithoutStickiness(start) }, 10)?.violation).toMatch(
      /one leader at any instant/,
    );
    expect(firstViolation(10, {}, 10)).toBeUndefined();
  });
});

describe('the term of a rejected candidate (rule 7)', () => {
  /** Pre-vote is off. The link between a and c is cut, and b reaches both. Returns a's losses of leadership. */
  function leadershipLosses(make: MakeElector): readonly string[] {
    const cluster = ledByA({ make, preVote: false }).cut('a', 'c');
    cluster.transcript.take();
    cluster.runTo(10_000);
    return cluster.transcript
      .take()
      .split('\n')
      .filter((line) => / a: LEADER -> /.test(line));
  }

  test('mutant: a voter that adopts the term of a rejected candidate deposes the leader', () => {
    expect(leadershipLosses((start) => new WithStickinessThatTakesTerms(start))[0]).toContain('newerTerm');
  });

  test('a voter that rejects a candidate without adopting its term does not depose the leader', () => {
    expect(leadershipLosses(real)).toEqual([]);
  });
});

describe('stickiness across terms (rule 7)', () => {
  /**
   * The voter has granted its leader a lease until 1000. It learns of term 8, and receives a vote request for term 9.
   */
  function votesDuringGrant(make: MakeElector): boolean {
    const voter = follower({ make });
    voter.at(600).hears(preVoteRefusal({ term: 8, voter: 'c' }));
    const effects = voter.hears(voteRequest({ term: 9, candidate: 'c' }));
    return effects.some((effect) => effect.kind === 'persist' && effect.votedFor === 'c');
  }

  test('mutant: if a newer term ends the lease grant, a voter votes while the lease still holds', () => {
    expect(votesDuringGrant((start) => new WithStickinessOfOneTerm(start))).toBe(true);
  });

  test('a voter honors its lease grant after it enters a newer term', () => {
    expect(votesDuringGrant(real)).toBe(false);
  });
});

describe('the wait after a restart (rule 7; TiKV 15035)', () => {
  /**
   * b acknowledges a's heartbeat, crashes and restarts at once. c has long been cut off from a, and requests b's vote.
   */
  function restartedVoter(make: MakeElector): Cluster {
    let starts = 0;
    const restarted: MakeElector = (start) => (starts++ === 0 ? real(start) : make(start));
    const cluster = ledByA({}, { b: { make: restarted } })
      .cut('a', 'c')
      .runTo(1215);
    expect(cluster.leaders).toEqual(['a']);
    return cluster.kill('b').cut('a', 'b').start('b').runTo(4000);
  }

  test('mutant: without the startup wait, a restarted voter elects a second leader within the lease', () => {
    expect(restartedVoter((start) => new WithoutStartWait(start)).overlaps).toContainEqual(
      expect.stringContaining('a and c'),
    );
  });

  test('with the startup wait, a restarted voter causes no overlap of leaders', () => {
    const cluster = restartedVoter(real);
    expect([cluster.overlaps, cluster.leaders.length]).toEqual([[], 1]);
  });
});

/** a receives responses only from b, and their latency grows to 340 ms. Then a's heartbeats stop reaching b. */
function slowResponses(make: MakeElector): Cluster {
  const cluster = ledByA({}, { a: { make } }).cut('a', 'c');
  for (const [index, delayMs] of [100, 200, 300, 340].entries())
    cluster.delay('b', 'a', delayMs).runTo(800 + 200 * index);
  expect(cluster.runTo(2000).leaders).toEqual(['a']);
  return cluster.cutOneWay('a', 'b').runTo(4000);
}

describe('the start of a lease (rule 8; hashicorp/raft)', () => {
  test("mutant: a lease counted from the response's arrival outlasts its grant, and two leaders overlap", () => {
    expect(slowResponses((start) => new WithLeaseFromReceipt(start)).overlaps).not.toEqual([]);
  });

  test('a lease counted from the sending of the heartbeat causes no overlap when responses are slow', () => {
    expect(slowResponses(real).overlaps).toEqual([]);
  });
});

describe('responses to old heartbeat rounds (rule 8)', () => {
  test('mutant: if responses to old rounds count as new, the lease outlasts its grant, and two leaders overlap', () => {
    expect(slowResponses((start) => new WithStaleRoundsCounted(start)).overlaps).not.toEqual([]);
  });

  test('a slow response counts only for its own round, so leaders do not overlap', () => {
    expect(slowResponses(real).overlaps).toEqual([]);
  });
});

describe('wall time and the lease (rule 8; golang 24595, TiKV 964)', () => {
  /** The machine sleeps for a minute, during which its monotonic clock stops. */
  function afterSleep(make: MakeElector): boolean {
    return leader({ make }).at(600).suspended(60_000).isLeader;
  }

  test('mutant: if wall time is ignored, a leader still leads after sleeping for a minute', () => {
    expect(afterSleep((start) => new WithoutWallClock(start))).toBe(true);
  });

  test('wall time ends the lease of a leader that has slept for a minute', () => {
    expect(afterSleep(real)).toBe(false);
  });

  test('mutant: if wall time is ignored, a world has two leaders within 20 seeds; real electors do not', () => {
    expect(firstViolation(20, { makeElector: (start) => new WithoutWallClock(start) })?.violation).toMatch(
      /one leader at any instant/,
    );
    expect(firstViolation(20, {})).toBeUndefined();
  });
});

describe('the lease during a transfer (rule 9)', () => {
  function handedOver(make: MakeElector): Cluster {
    return ledByA({ make }).command('a', { kind: 'stepDown' }).runTo(2000);
  }

  test('mutant: if the lease is kept during a transfer, the successor leads alongside the old leader', () => {
    expect(handedOver((start) => new WithLeaseDuringTransfer(start)).overlaps).toContainEqual(
      expect.stringContaining('a and b'),
    );
  });

  test('a leader drops its lease before a transfer, so it never overlaps with its successor', () => {
    const cluster = handedOver(real);
    expect([cluster.overlaps, cluster.leaders]).toEqual([[], ['b']]);
  });
});

describe('the lease after TimeoutNow (rule 9; etcd 12704)', () => {
  /** A response to the leader's last heartbeat arrives after it has stepped down. */
  function leadsAfterLateResponse(make: MakeElector): boolean {
    const former = leader({ make });
    former.hears(heartbeatResponse({ term: 5, voter: 'c', round: 1 }));
    former.wakesUntil(600);
    former.stepsDown();
    former.hears(heartbeatResponse({ term: 5, voter: 'b', round: 2 }));
    return former.isLeader;
  }

  test('mutant: if a late response resumes the lease, the old leader leads again after TimeoutNow', () => {
    expect(leadsAfterLateResponse((start) => new WithLeaseResumed(start))).toBe(true);
  });

  test('a late heartbeat response does not restore leadership after TimeoutNow', () => {
    expect(leadsAfterLateResponse(real)).toBe(false);
  });
});

describe('the transfer flag (rule 9)', () => {
  /**
   * a transfers leadership to b, which is cut off just then, so its campaign fails and c leads. b reconnects to a but
   * not to c, and campaigns again. a has granted c a lease.
   */
  function failedSuccessor(make: MakeElector): Cluster {
    const cluster = ledByA({ preVote: false, make }).command('a', { kind: 'transfer', to: undefined });
    return cluster.isolate('b').runTo(2500).heal().cut('b', 'c').runTo(6000);
  }

  test('mutant: if the transfer flag outlives its campaign, a later one bypasses a lease grant, and two lead', () => {
    expect(failedSuccessor((start) => new WithTransferFlagKept(start)).overlaps).toContainEqual(
      expect.stringContaining('b and c'),
    );
  });

  test('the transfer flag ends with its campaign, so a failed successor cannot depose the next leader', () => {
    const cluster = failedSuccessor(real);
    expect([cluster.overlaps, cluster.leaders]).toEqual([[], ['c']]);
  });
});

describe('pre-vote (rule 6, diss. 9.6; nats-io/graft)', () => {
  /** c is cut off for five seconds and comes back. */
  function returningNode(preVote: boolean): { readonly term: number; readonly leaders: readonly string[] } {
    const cluster = ledByA({ preVote }).isolate('c').runTo(5600);
    const term = cluster.elector('c').term;
    cluster.heal().runTo(5750);
    return { term, leaders: cluster.leaders };
  }

  test('without pre-vote, an isolated node returns several terms ahead and deposes the leader', () => {
    const { term, leaders } = returningNode(false);
    expect(term).toBeGreaterThan(6);
    expect(leaders).toEqual(['c']);
  });

  test('with pre-vote, an isolated node keeps its term and does not depose the leader', () => {
    expect(returningNode(true)).toEqual({ term: 2, leaders: ['a'] });
  });
});

describe('the term in a pre-vote rejection (rule 6; etcd 8243, 8501, openraft 1796)', () => {
  /** The only node that may lead has a lower term than its voters. */
  function behind(make: MakeElector): readonly string[] {
    const nodes = { a: { term: 5 }, b: { term: 9, priority: 0 }, c: { term: 9, priority: 0 } };
    return new Cluster({ nodes, all: { make } }).startAll().runTo(30_000).leaders;
  }

  test('mutant: if a pre-candidate ignores the term of a rejection, the cluster never elects a leader', () => {
    expect(behind((start) => new WithoutLearningFromRefusals(start))).toEqual([]);
  });

  test('a pre-candidate that is behind adopts the term of a rejection, and is elected', () => {
    expect(behind(real)).toEqual(['a']);
  });
});

describe('responses to a stale leader (rule 11)', () => {
  /**
   * a has no lease that could expire. After a long partition, only a response to its heartbeat can tell it of b's term.
   */
  function returningLeader(make: MakeElector): readonly string[] {
    const nodes = { a: {}, b: {}, c: {} };
    const cluster = new Cluster({ nodes, all: { make: (start) => withoutLease(start, make) } }).startAll().runTo(600);
    return cluster.isolate('a').runTo(3000).heal().cutOneWay('b', 'a').runTo(5000).leaders;
  }

  test('mutant: if stale heartbeats get no response, a stale leader keeps leading its old term', () => {
    expect(returningLeader((start) => new WithoutTellingStaleLeaders(start))).toEqual(['a', 'b']);
  });

  test('a stale leader steps down when a heartbeat response carries a newer term', () => {
    expect(returningLeader(real)).toEqual(['b']);
  });
});

describe('the round in a response to a stale heartbeat (rules 8, 11)', () => {
  /**
   * a led term 3, and leads term 5. Its round 5 of term 3 reaches b seconds late, and its round 5 of term 5 never does.
   * Returns whether a keeps leading on a lease that b did not grant.
   */
  function leadsByOldHeartbeat(make: MakeElector): boolean {
    const a = leader();
    a.wakesUntil(900);
    const voter = follower({ id: 'b', leader: 'a', make });
    for (const effect of voter.hears(heartbeat({ term: 3, leader: 'a', round: 5 }))) {
      if (effect.kind === 'send') a.hears(effect.message);
    }
    a.wakesUntil(1000);
    return a.isLeader;
  }

  test("mutant: if the response to a stale heartbeat carries its round, it extends the newer term's lease", () => {
    expect(leadsByOldHeartbeat((start) => new WithRoundInNews(start))).toBe(true);
  });

  test('the response to a stale heartbeat carries no round, so it extends no lease', () => {
    expect(leadsByOldHeartbeat(real)).toBe(false);
  });
});

/** Uses `make` for the followers b and c. a gets an endless lease, so that only a newer term can depose it. */
function withoutLease(start: ElectorOptions, make: MakeElector): Elector {
  return start.settings.id === 'a' ? new WithoutLease(start) : make(start);
}

describe("a rejected transfer ends only the grants up to the outgoing leader's term (rule 9)", () => {
  /**
   * a steps down and votes for b. The vote is slow, so b repeats its request, which a's application now rejects. b
   * then leads on the first response, and is cut off just as c returns from a long partition.
   */
  function rejectedAfterTheVote(make: MakeElector): Cluster {
    let requestsOfB = 0;
    const grantVote = (message) => !message.transferTerm || ++requestsOfB === 1;
    const cluster = ledByA({}, { a: { make, grantVote } }).isolate('c').runTo(3000);
    cluster.command('a', { kind: 'stepDown' }).delay('a', 'b', 40).runTo(3030);
    expect(requestsOfB).toBe(2);
    return cluster.heal().isolate('b').runTo(3400);
  }

  test('mutant: if a rejection ends the grant to the transfer target, a second node leads within its lease', () => {
    expect(rejectedAfterTheVote((start) => new WithGrantEndedByAnyRejection(start)).leaders).toHaveLength(2);
  });

  test('a voter keeps its grant to the transfer target when it rejects a repeated request, so one node leads', () => {
    expect(rejectedAfterTheVote(real)).toMatchObject({ leaders: ['b'], overlaps: [] });
  });
});
