/** A voter whose disk was replaced has lost its term and vote, and knows that its vote file is new (rules 7, 8). */
import { describe, expect, test } from 'vitest';
import type { Message, MessageKind } from '../../../../src/base/messages.ts';
import { CandidateRole } from '../../../../src/election/core/candidate-role.ts';
import type { Effect } from '../../../../src/election/core/effects.ts';
import { Elector } from '../../../../src/election/core/elector.ts';
import { VoterState } from '../../../../src/election/core/voter-state.ts';
import {
  elected,
  heartbeat,
  heartbeatResponse,
  leader,
  type MakeElector,
  preCandidate,
  preVoteGrant,
  preVoteRefusal,
  Subject,
  started,
  voteGrant,
  voteRequest,
} from '../electors.ts';
import { electorWith, WithLeaseBegunByNewLogs, WithVotesForALedTerm } from './without.ts';

const real: MakeElector = (start) => new Elector(start);

/** Acknowledges heartbeats from the start, as if its vote file were not new. */
const GrantingTooSoon = electorWith({
  voterState: (settings, recovered) =>
    new (class extends VoterState {
      override mayGrantLease(): boolean {
        return true;
      }
    })(settings, recovered),
});

/** Campaigns for as long as the Raft paper allows: a whole election timeout by its own clock. */
const CampaigningTooLong = electorWith({
  candidate: (state, leader) =>
    new (class extends CandidateRole {
      override candidacyMs(): number {
        return this.state.settings.timings.electionTimeoutMaxMs;
      }
    })(state, leader),
});

function sent<Kind extends MessageKind>(effects: readonly Effect[], kind: Kind): Extract<Message, { kind: Kind }>[] {
  return effects
    .flatMap((effect) => (effect.kind === 'broadcast' || effect.kind === 'send' ? [effect.message] : []))
    .filter((message): message is Extract<Message, { kind: Kind }> => message.kind === kind);
}

function only<T>(all: readonly T[]): T {
  const [first] = all;
  if (first === undefined) throw new Error('nothing was said');
  return first;
}

describe('heartbeat responses while the vote file is new (rules 7, 8)', () => {
  /**
   * a and c cannot reach each other. a has won term 5 with b's vote, and waits for its first lease. c wins term 6 with
   * b's vote, and gets a lease from b. Then b's disk is replaced, and a's next heartbeat reaches it.
   */
  function leadersAtOneInstant(make: MakeElector): string[] {
    const a = elected();
    const b = started({ id: 'b' }).at(500);
    b.hears(voteRequest({ term: 5, candidate: 'a', round: 2 }));
    const c = started({ id: 'c' });
    c.wakesUntil(510);
    c.hears(preVoteRefusal({ term: 5, voter: 'b', round: 1 }));
    const preVote = sent(c.wakesUntil(560), 'preVoteRequest').at(-1);
    if (preVote === undefined) throw new Error('c asks nothing');
    b.at(560);
    const request = only(sent(c.hears(only(sent(b.hears(preVote), 'voteResponse'))), 'voteRequest'));
    const heartbeat = only(sent(c.hears(only(sent(b.hears(request), 'voteResponse'))), 'heartbeat'));
    c.hears(only(sent(b.hears(heartbeat), 'heartbeatResponse')));

    const replaced = new Subject({ id: 'b', term: 0, isNew: true, incarnation: 77, make });
    replaced.at(580).start();
    const older = sent(a.wakesUntil(600), 'heartbeat').at(-1);
    if (older === undefined) throw new Error('a is silent');
    for (const response of sent(replaced.at(601).hears(older), 'heartbeatResponse')) a.at(602).hears(response);
    return [a.at(602).isLeader ? 'a' : '', c.at(602).isLeader ? 'c' : ''].filter((name) => name !== '');
  }

  test('mutant: a voter that responds despite a new vote file lets an older leader overlap with a newer one', () => {
    expect(leadersAtOneInstant((start) => new GrantingTooSoon(start))).toEqual(['a', 'c']);
  });

  test('a voter with a new vote file grants no lease to an older leader, so only the newer one leads', () => {
    expect(leadersAtOneInstant(real)).toEqual(['c']);
  });
});

describe('a leader that has lost its vote file, and a voter that followed it (rule 7)', () => {
  /**
   * a follows b in term 5. b's disk is replaced. After its startup wait, b requests a vote in term 5, in which a has
   * already voted for it.
   */
  function votesAgain(make: MakeElector): boolean {
    const a = started({ term: 5, votedFor: 'b', make });
    a.at(600).hears(heartbeat({ term: 5, leader: 'b', round: 40 }));
    const responses = sent(a.at(2000).hears(voteRequest({ term: 5, candidate: 'b', incarnation: 77 })), 'voteResponse');
    const granted = only(responses).granted;
    // b would number its rounds from 1 again, so a ignores its heartbeats as stale.
    if (granted) expect(sent(a.hears(heartbeat({ term: 5, leader: 'b', round: 1 })), 'heartbeatResponse')).toEqual([]);
    return granted;
  }

  test('mutant: if a term with a known leader allows votes, that leader gets a vote again but no lease', () => {
    expect(votesAgain((start) => new WithVotesForALedTerm(start))).toBe(true);
  });

  test('a leader that has lost its vote file gets no vote in the term that it led', () => {
    expect(votesAgain(real)).toBe(false);
  });
});

describe('a vote that was lost with its file, and a candidate that was cut off (rule 7)', () => {
  /**
   * b leads term 5 on c's vote. Then c's disk is replaced, and a, which was cut off meanwhile, requests c's vote.
   * @returns the term in which a is elected.
   */
  function termOfSecondLeader(firstTerm: number): number {
    const a = preCandidate();
    const c = started({ id: 'c', term: 0, isNew: true, incarnation: 77, firstTerm });
    c.wakesUntil(1000);
    let effects: readonly Effect[] = a.wakesUntil(1000);
    for (let messages = 0; messages < 20; messages++) {
      const elected = sent(effects, 'heartbeat').at(0);
      if (elected !== undefined) return elected.term;
      const request = sent(effects, 'voteRequest').at(-1) ?? sent(effects, 'preVoteRequest').at(-1);
      if (request === undefined) effects = a.wakesUntil(a.instant.nowMs + 30);
      else effects = a.hears(only(sent(c.at(a.instant.nowMs).hears(request), 'voteResponse')));
    }
    throw new Error('a is not elected');
  }

  test('mutant: if a voter with a new vote file votes in any term, term 5 gets a second leader', () => {
    expect(termOfSecondLeader(1)).toBe(5);
  });

  test('a voter with a new vote file makes the candidate skip to firstTerm, above all lost terms', () => {
    expect(termOfSecondLeader(900)).toBe(900);
  });
});

describe('the length of a candidacy, and the wait of a voter that has lost its vote (rule 7)', () => {
  /**
   * a has voted for b, which leads term 5, and loses its disk at once. c is cut off from b, and has campaigned for term
   * 5 since that instant. c's clock is 5% slow and a's is 5% fast. c requests a's vote as late as it can.
   */
  function stateOfSecondCandidate(make: MakeElector): string {
    let draw = 0;
    const c = preCandidate({ id: 'c', draw: () => draw, make });
    draw = 0.999;
    c.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }));
    const beganMs = c.instant.nowMs;
    const a = started({ term: 0, isNew: true });
    const trueMs = 960;
    c.wakesUntil(beganMs + trueMs * 0.95);
    const response = only(
      sent(a.at(trueMs * 1.05).hears(voteRequest({ term: 5, candidate: 'c', round: 2 })), 'voteResponse'),
    );
    c.at(beganMs + (trueMs + 1) * 0.95).hears(response);
    c.hears(heartbeatResponse({ term: 5, voter: 'a', round: 1 }));
    return c.elector.state;
  }

  test("mutant: a candidacy that ignores clock drift outlasts the voter's wait, and the term gets two leaders", () => {
    expect(stateOfSecondCandidate((start) => new CampaigningTooLong(start))).toBe('LEADER');
  });

  test('a candidacy that is shortened for clock drift ends before a voter that lost its vote can vote again', () => {
    expect(stateOfSecondCandidate(real)).toBe('PRE_CANDIDATE');
  });

  test('a vote that arrives after the candidacy has expired does not count, even if no timer has fired yet', () => {
    const candidate = preCandidate();
    candidate.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }));
    expect(candidate.at(9000).hears(voteGrant({ term: 5, voter: 'b', round: 2 }))).toEqual([]);
    expect(candidate.elector.state).toBe('CANDIDATE');
  });

  test('a vote does not count if the candidacy expired by wall time while the machine slept', () => {
    const candidate = preCandidate();
    candidate.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }));
    expect(candidate.suspended(60_000).hears(voteGrant({ term: 5, voter: 'b', round: 2 }))).toEqual([]);
  });
});

describe('heartbeat responses in a term below firstTerm, after the startup wait (rule 7)', () => {
  /** b's response to a's heartbeat in term 5. b has lost a vote file, which may have held any term below 90. */
  function responseTo(round: number): Message {
    const b = started({ id: 'b', isNew: true, term: 0, firstTerm: 90 });
    b.wakesUntil(1000);
    return only(sent(b.hears(heartbeat({ term: 5, leader: 'a', round })), 'heartbeatResponse'));
  }

  /** a wins term 5, and its machine sleeps before it has a lease. Meanwhile b and c can lead any number of terms. */
  function leadsAfterSleep(make: MakeElector): boolean {
    const a = elected({ make }).suspended(60_000);
    a.hears(responseTo(only(sent(a.wakesUntil(600), 'heartbeat')).round));
    return a.isLeader;
  }

  test('mutant: if a voter with a new vote file can start a lease, a node leads with a minute-old token', () => {
    expect(leadsAfterSleep((start) => new WithLeaseBegunByNewLogs(start))).toBe(true);
  });

  test('a response from a voter with a new vote file does not start a first lease', () => {
    expect(leadsAfterSleep(real)).toBe(false);
  });

  test('a response from a voter with a new vote file renews an existing lease', () => {
    const a = leader();
    a.wakesUntil(600);
    a.hears(responseTo(2));
    a.wakesUntil(1050);
    expect(a.isLeader).toBe(true);
  });
});
