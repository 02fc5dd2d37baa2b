// Rule 10: a node acts as a witness while its application cannot do a leader's work.
import { describe, expect, test } from 'vitest';
import type { Outcome } from '../../../../src/election/core/effects.ts';
import { Elector, type ElectorOptions } from '../../../../src/election/core/elector.ts';
import type { Input } from '../../../../src/election/core/inputs.ts';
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
  preVoteRequest,
  type Subject,
  send,
  started,
  timeoutNow,
  voteGrant,
  voteRequest,
} from '../electors.ts';

/** A mutant that ignores `canLead: false`. */
class WithCanLeadIgnored extends Elector {
  override handle(input: Input): Outcome {
    return super.handle(input.kind === 'canLead' ? { ...input, canLead: true } : input);
  }
}
const make = (start: ElectorOptions) => new WithCanLeadIgnored(start);

function unfit(subject: Subject): Subject {
  subject.becomes({ canLead: false });
  return subject;
}

describe('rule 10: a node that cannot lead', () => {
  test('a leader that can no longer lead steps down at once, then sends TimeoutNow to the designated successor', () => {
    const leaderNode = leader();
    expect(leaderNode.becomes({ canLead: false })).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'unfit'),
      send('b', timeoutNow({ term: 5, leader: 'a' })),
      leaderKnown(undefined, 5),
    ]);
    expect(leaderNode.isLeader).toBe(false);
  });

  test('mutant: with canLead ignored, a leader that cannot do the work keeps leading', () => {
    const leaderNode = leader({ make });
    expect(leaderNode.becomes({ canLead: false })).toEqual([]);
    expect(leaderNode.isLeader).toBe(true);
  });

  test('an election winner without a lease steps down when it can no longer lead', () => {
    expect(elected().becomes({ canLead: false })).toEqual([change('CANDIDATE', 'FOLLOWER', 5, 'unfit')]);
  });

  test('a pre-candidate or candidate becomes a follower when it can no longer lead', () => {
    expect(preCandidate().becomes({ canLead: false })).toEqual([change('PRE_CANDIDATE', 'FOLLOWER', 4, 'unfit')]);
    expect(candidate().becomes({ canLead: false })).toEqual([change('CANDIDATE', 'FOLLOWER', 5, 'unfit')]);
  });

  test('a node that cannot lead does not campaign on a timeout, on request or on TimeoutNow', () => {
    expect(unfit(follower()).wakesUntil(60_000)).toEqual([leaderKnown(undefined, 5)]);
    expect(unfit(follower()).campaigns()).toEqual([leaderKnown(undefined, 5)]);
    expect(unfit(follower({ heir: 'a' })).hears(timeoutNow({ term: 5, leader: 'b' }))).toEqual([]);
  });

  test('mutant: with canLead ignored, a node that cannot do the work campaigns on TimeoutNow', () => {
    const successor = unfit(follower({ heir: 'a', make }));
    expect(successor.hears(timeoutNow({ term: 5, leader: 'b' })).map(({ kind }) => kind)).toContain('persist');
  });

  test('a node that cannot lead still votes', () => {
    expect(unfit(started().at(500)).hears(voteRequest({ term: 5, candidate: 'c' }))).toEqual([
      persist(5, 'c'),
      send('c', voteGrant({ term: 5, voter: 'a' })),
    ]);
  });

  test('a follower reports priority 0 while it cannot lead, and its own priority as soon as it can', () => {
    const node = unfit(follower({ priority: 7 }));
    const expectResponse = (round: number, priority: number) =>
      expect(node.hears(heartbeat({ term: 5, leader: 'b', round }))).toEqual([
        send('b', heartbeatResponse({ term: 5, voter: 'a', round, priority })),
      ]);
    expectResponse(3, 0);
    node.becomes({ canLead: true });
    expectResponse(4, 7);
  });

  test('a sole voter steps down when it cannot lead, and leads the next term when it can again', () => {
    const alone = leader({ cluster: { name: 'test', voters: ['a'] } });
    const { term } = alone.elector;
    expect(alone.becomes({ canLead: false })).toContainEqual(change('LEADER', 'FOLLOWER', term, 'unfit'));
    alone.wakesUntil(60_000);
    expect(alone.isLeader).toBe(false);
    alone.becomes({ canLead: true });
    alone.wakesUntil(alone.instant.nowMs + 3000);
    expect(alone.isLeader).toBe(true);
    expect(alone.elector.term).toBe(term + 1);
  });

  test('a designated successor that can lead again starts a pre-vote after the usual timeout', () => {
    const node = unfit(follower({ heir: 'a' }));
    node.becomes({ canLead: true });
    expect(node.wakesUntil(1000)).toEqual([
      broadcast(preVoteRequest({ term: 6, candidate: 'a', round: 1 })),
      change('FOLLOWER', 'PRE_CANDIDATE', 5, 'electionTimeout'),
      leaderKnown(undefined, 5),
    ]);
  });
});
