// Rules 1, 2, 3, 4, 6: the protections of the vote. Each scenario runs with a mutant that lacks one of them, and with
// the real elector.
import { describe, expect, test } from 'vitest';
import type { Effect } from '../../../../src/election/core/effects.ts';
import { Elector, type ElectorOptions } from '../../../../src/election/core/elector.ts';
import { Cluster } from '../cluster.ts';
import {
  candidate,
  heartbeat,
  type MakeElector,
  preCandidate,
  preVoteGrant,
  Subject,
  started,
  voteGrant,
  voteRequest,
  wordToOwnId,
} from '../electors.ts';
import { firstViolation } from '../world/world.ts';
import {
  WithAnonymousVotes,
  WithOldAnswersCounted,
  WithoutNewLogWait,
  WithoutSeeingDuplicateIds,
  WithoutSeeingSurplusVoters,
  WithResponsesCounted,
  WithSecondLeaderIgnored,
  WithSendsBeforePersist,
  WithTermsComparedLoosely,
  WithVoteClearedByHeartbeat,
  WithVotesFromMemory,
} from './without.ts';

const FIVE = { cluster: { name: 'test', voters: ['a', 'b', 'c', 'd', 'e'] } };
const real: MakeElector = (start: ElectorOptions) => new Elector(start);

/** The votes that these effects make visible, by candidate and term. */
function votesIn(effects: readonly Effect[]): string[] {
  return effects.flatMap((effect) => {
    if (effect.kind === 'broadcast' && effect.message.kind === 'voteRequest') {
      return [`${effect.message.candidate} in ${effect.message.term}`];
    }
    if (effect.kind !== 'send' || effect.message.kind !== 'voteResponse') return [];
    return effect.message.granted && !effect.message.preVote ? [`${effect.to} in ${effect.message.term}`] : [];
  });
}

describe('the vote across a restart (rule 1)', () => {
  /** The voter votes for b in term 5, restarts from its vote file, and receives a request from c. */
  function votesAcrossRestart(log: 'kept' | 'deleted'): string[] {
    const before = started().at(500);
    const effects = before.hears(voteRequest({ term: 5, candidate: 'b' }));
    const { term, votedFor } = before.elector;
    const recovered = log === 'kept' && votedFor !== undefined ? { term, votedFor } : { term: 0 };
    const after = started(recovered).at(500);
    return [...votesIn(effects), ...votesIn(after.hears(voteRequest({ term: 5, candidate: 'c' })))];
  }

  test('mutant: a voter that forgets its vote on restart votes twice in one term', () => {
    expect(votesAcrossRestart('deleted')).toEqual(['b in 5', 'c in 5']);
  });

  test('a voter that keeps its vote across a restart votes once per term', () => {
    expect(votesAcrossRestart('kept')).toEqual(['b in 5']);
  });

  test('mutant: if restarts erase term and vote, a world violates safety within 20 seeds', () => {
    expect(firstViolation(20, { forgetsDisk: true, faults: ['restart', 'cut'] })?.violation).toMatch(
      /one vote a term|election safety|durable terms|SECOND_LEADER/,
    );
  });
});

describe('the vote after a heartbeat of the same term (rule 1; nats-io/graft, CCF 8094)', () => {
  /**
   * A candidate of term 5 receives a heartbeat from the winner c, which then falls silent. b has also lost, and still
   * requests votes.
   */
  function votesOfLoser(make: MakeElector): string[] {
    const loser = candidate({ make });
    loser.hears(heartbeat({ term: 5, leader: 'c' }));
    return votesIn(loser.at(1000).hears(voteRequest({ term: 5, candidate: 'b' })));
  }

  test('mutant: if a heartbeat clears the vote, a voter votes again in the same term', () => {
    expect(votesOfLoser((start) => new WithVoteClearedByHeartbeat(start))).toEqual(['b in 5']);
  });

  test('a voter does not vote again in a term after a heartbeat of that term', () => {
    expect(votesOfLoser(real)).toEqual([]);
  });
});

describe('the comparison of terms (rule 1)', () => {
  function votesOfTerm(make: MakeElector): string[] {
    const voter = started({ make }).at(500);
    const effects = ['b', 'c'].map((id) => voter.hears(voteRequest({ term: 5, candidate: id })));
    return effects.flatMap(votesIn);
  }

  test('mutant: if terms are compared with >=, a voter votes for every candidate of a term', () => {
    expect(votesOfTerm((start) => new WithTermsComparedLoosely(start))).toEqual(['b in 5', 'c in 5']);
  });

  test('a voter votes for only one candidate per term', () => {
    expect(votesOfTerm(real)).toEqual(['b in 5']);
  });
});

describe('the durability of a vote (rule 1)', () => {
  /**
   * b sends its request `times` times. The voter crashes during the write, and restarts with what was on the disk. Then
   * c requests its vote.
   */
  function votesAcrossCrash(make: MakeElector, times = 1): string[] {
    const before = started({ make }).at(500);
    before.isSlow = true;
    const effects = Array.from({ length: times }, () => before.hears(voteRequest({ term: 5, candidate: 'b' }))).flat();
    const seen = effects.filter((effect) => 'after' in effect && effect.after === 0);
    const after = started({ make }).at(500);
    return [...votesIn(seen), ...votesIn(after.hears(voteRequest({ term: 5, candidate: 'c' })))];
  }

  test('mutant: if a vote is sent before it is durable, a crash lets the voter vote twice in one term', () => {
    expect(votesAcrossCrash((start) => new WithSendsBeforePersist(start))).toEqual(['b in 5', 'c in 5']);
  });

  test('mutant: if a repeated request is granted during the write, a crash lets the voter vote twice', () => {
    const make: MakeElector = (start) => new WithVotesFromMemory(start);
    expect([votesAcrossCrash(make, 1), votesAcrossCrash(make, 2)]).toEqual([['c in 5'], ['b in 5', 'c in 5']]);
  });

  test('a vote waits for every pending write, so a crash during the write causes no double vote', () => {
    expect([votesAcrossCrash(real, 1), votesAcrossCrash(real, 2)]).toEqual([['c in 5'], ['c in 5']]);
  });
});

describe('the startup wait with a new vote file (rule 7)', () => {
  /** a votes for b in term 5, and loses its disk at once. c, another candidate of term 5, keeps requesting its vote. */
  function votesAcrossDiskLoss(make: MakeElector): string[] {
    const before = started().at(500);
    const effects = [...before.hears(voteRequest({ term: 5, candidate: 'b' }))];
    const after = started({ make, term: 0, isNew: true });
    // No candidacy lasts longer than electionTimeoutMax.
    for (let nowMs = 0; nowMs < 1000; nowMs += 15) {
      effects.push(...after.at(nowMs).hears(voteRequest({ term: 5, candidate: 'c' })));
    }
    return votesIn(effects);
  }

  test('mutant: if a voter with a new vote file waits only electionTimeoutMinMs, it votes twice in one term', () => {
    expect(new Set(votesAcrossDiskLoss((start) => new WithoutNewLogWait(start)))).toEqual(
      new Set(['b in 5', 'c in 5']),
    );
  });

  test('a voter with a new vote file waits electionTimeoutMaxMs, so it does not vote twice in an open term', () => {
    expect(votesAcrossDiskLoss(real)).toEqual(['b in 5']);
  });
});

describe('duplicate vote responses (rule 2; nats-io/graft)', () => {
  function stateAfterOneGrantTwice(make: MakeElector): string {
    const node = preCandidate({ ...FIVE, make });
    for (const voter of ['b', 'c']) node.hears(preVoteGrant({ term: 5, voter, round: 1 }));
    for (let times = 0; times < 2; times++) node.hears(voteGrant({ term: 5, voter: 'b', round: 2 }));
    return node.elector.leader === undefined && node.nextDeadlineMs === 600 ? 'has won' : node.elector.state;
  }

  test('mutant: if responses are counted instead of voters, a duplicate elects with two votes of five', () => {
    expect(stateAfterOneGrantTwice((start) => new WithResponsesCounted(start))).toBe('has won');
  });

  test('a duplicate vote response counts once, so two votes of five do not win', () => {
    expect(stateAfterOneGrantTwice(real)).toBe('CANDIDATE');
  });
});

describe('anonymous votes (rule 2)', () => {
  function heartbeatsAfterAnonymousGrant(make: MakeElector): number {
    const node = candidate({ make });
    const grant = { ...voteGrant({ term: 5, round: 2 }), voter: undefined, incarnation: 0 };
    return node.hears(grant).filter(({ kind }) => kind === 'broadcast').length;
  }

  test('mutant: if anonymous votes count, one of them elects a candidate', () => {
    expect(heartbeatsAfterAnonymousGrant((start) => new WithAnonymousVotes(start))).toBe(1);
  });

  test('an anonymous vote does not elect a candidate', () => {
    expect(heartbeatsAfterAnonymousGrant(real)).toBe(0);
  });
});

describe("a non-member's vote (rule 2; liferaft)", () => {
  function heartbeatsAfterVoteOfUnknownPeer(
    cluster: { name: string; size: number } | { name: string; voters: string[] },
  ): number {
    const node = candidate({ cluster });
    return node.hears(voteGrant({ term: 5, voter: 'x', round: 2 })).filter(({ kind }) => kind === 'broadcast').length;
  }

  test("without a voter list, an unknown peer's vote elects a candidate", () => {
    expect(heartbeatsAfterVoteOfUnknownPeer({ name: 'test', size: 3 })).toBe(1);
  });

  test("with a voter list, an unlisted peer's vote does not elect a candidate", () => {
    expect(heartbeatsAfterVoteOfUnknownPeer({ name: 'test', voters: ['a', 'b', 'c'] })).toBe(0);
  });
});

describe('responses to an earlier request (rule 6; little-raft 44)', () => {
  function stateAfterOldGrant(make: MakeElector): boolean {
    const node = candidate({ make });
    // b's response to the pre-vote arrives a second time.
    const effects = node.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }));
    return effects.some((effect) => effect.kind === 'broadcast' && effect.message.kind === 'heartbeat');
  }

  test('mutant: if responses are not matched to requests, a duplicate pre-vote grant elects a candidate', () => {
    expect(stateAfterOldGrant((start) => new WithOldAnswersCounted(start))).toBe(true);
  });

  test('a duplicate pre-vote grant does not count as a vote', () => {
    expect(stateAfterOldGrant(real)).toBe(false);
  });
});

describe('two processes with one id (rule 4)', () => {
  /**
   * Each process has its own vote file, and receives the other's presence message. Then b requests a vote from one, and
   * c from the other.
   */
  function votesOfTwoProcesses(make: MakeElector): string[] {
    const one = started({ make, incarnation: 11 }).at(500);
    const two = started({ make, incarnation: 22 }).at(500);
    two.hears(wordToOwnId({ term: 4, speaker: 11, heard: 22 }));
    one.hears(wordToOwnId({ term: 4, speaker: 22, heard: 11 }));
    return [
      ...votesIn(one.hears(voteRequest({ term: 5, candidate: 'b' }))),
      ...votesIn(two.hears(voteRequest({ term: 5, candidate: 'c' }))),
    ];
  }

  test('mutant: if duplicate ids are not detected, one id votes twice in one term', () => {
    expect(votesOfTwoProcesses((start) => new WithoutSeeingDuplicateIds(start))).toEqual(['b in 5', 'c in 5']);
  });

  test('two processes that have detected their duplicate id grant no votes', () => {
    expect(votesOfTwoProcesses(real)).toEqual([]);
  });

  test('two processes with one id detect each other at startup, and both report DUPLICATE_ID', () => {
    const processes = [11, 22].map((incarnation) => new Subject({ incarnation }));
    const reports: string[] = [];
    const inTransit = processes.flatMap((process) => [...process.start(), ...process.wakes()]);
    for (let effect = inTransit.shift(); effect !== undefined; effect = inTransit.shift()) {
      if (effect.kind === 'report') reports.push(effect.code);
      if (effect.kind !== 'send') continue;
      for (const process of processes) inTransit.push(...process.hears(effect.message));
    }
    expect(reports).toEqual(['DUPLICATE_ID', 'DUPLICATE_ID']);
  });
});

describe('more voters than the cluster size (rule 3; nats-io/graft)', () => {
  /** Size 3, and six voters: two of them win the same pre-votes at once, each with three votes out of six. */
  function surplus(make: MakeElector): Cluster {
    const witness = { priority: 0 };
    const nodes = { a: {}, b: {}, c: witness, d: witness, e: witness, f: witness };
    const cluster = new Cluster({ nodes, cluster: { name: 'story', size: 3 }, all: { draw: 0, make } });
    for (const far of ['e', 'f']) cluster.delay('a', far, 5);
    for (const far of ['c', 'd']) cluster.delay('b', far, 5);
    for (const [from, to] of [
      ['a', 'b'],
      ['b', 'a'],
    ] as const)
      cluster.delay(from, to, 50);
    return cluster.startAll().runTo(3000);
  }

  test('mutant: if surplus voters are not detected, two nodes lead at once', () => {
    expect(surplus((start) => new WithoutSeeingSurplusVoters(start)).overlaps).toContainEqual(
      expect.stringContaining('a and b'),
    );
  });

  test('a cluster with surplus voters has no leader, and reports TOO_MANY_VOTERS', () => {
    const cluster = surplus(real);
    expect([cluster.overlaps, cluster.leaders]).toEqual([[], []]);
    expect(cluster.transcript.take()).toContain('reports TOO_MANY_VOTERS');
  });
});

describe('a second leader of a term (rule 14)', () => {
  /** Through some other fault, a and b both lead term 5. Returns the leaders whose heartbeats c acknowledges. */
  function acknowledgedLeaders(make: MakeElector): string[] {
    const node = started({ id: 'c', make }).at(500);
    const effects = ['a', 'b'].flatMap((leader, index) => [
      ...node.hears(heartbeat({ term: 5, leader, round: index + 1 })),
    ]);
    return effects.flatMap((effect) =>
      effect.kind === 'send' && effect.message.kind === 'heartbeatResponse' ? [effect.to] : [],
    );
  }

  test('mutant: if a second leader of a term is not detected, a voter grants a lease to both', () => {
    expect(acknowledgedLeaders((start) => new WithSecondLeaderIgnored(start))).toEqual(['a', 'b']);
  });

  test('a voter does not acknowledge the heartbeat of a second leader of the same term', () => {
    expect(acknowledgedLeaders(real)).toEqual(['a']);
  });
});
