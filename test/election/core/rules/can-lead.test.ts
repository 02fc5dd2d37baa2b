// Rule 10, its last sentence: a node whose application cannot do a leader's work is a witness for as long.
import { describe, expect, test } from 'vitest';
import type { Outcome } from '../../../../src/election/core/effects.js';
import { Elector, type ElectorOptions } from '../../../../src/election/core/elector.js';
import type { Input } from '../../../../src/election/core/inputs.js';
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
} from '../electors.js';

/** The mutant: an elector that is told and does not care. */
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

describe('rule 10: a node that is not fit to lead', () => {
  test('hands over at once if it leads: the loss first, then TimeoutNow to the heir', () => {
    const chief = leader();
    expect(chief.becomes({ canLead: false })).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'unfit'),
      send('b', timeoutNow({ term: 5, leader: 'a' })),
      leaderKnown(undefined, 5),
    ]);
    expect(chief.isLeader).toBe(false);
  });

  test('mutant: one that does not care leads on', () => {
    const chief = leader({ make });
    expect(chief.becomes({ canLead: false })).toEqual([]);
    expect(chief.isLeader).toBe(true);
  });

  test('gives up a vote that it has won and has no lease for', () => {
    expect(elected().becomes({ canLead: false })).toEqual([change('CANDIDATE', 'FOLLOWER', 5, 'unfit')]);
  });

  test('gives up asking, before the vote and in it', () => {
    expect(preCandidate().becomes({ canLead: false })).toEqual([change('PRE_CANDIDATE', 'FOLLOWER', 4, 'unfit')]);
    expect(candidate().becomes({ canLead: false })).toEqual([change('CANDIDATE', 'FOLLOWER', 5, 'unfit')]);
  });

  test('never campaigns: not on silence, not when asked to, not at TimeoutNow', () => {
    expect(unfit(follower()).wakesUntil(60_000)).toEqual([leaderKnown(undefined, 5)]);
    expect(unfit(follower()).campaigns()).toEqual([leaderKnown(undefined, 5)]);
    expect(unfit(follower({ heir: 'a' })).hears(timeoutNow({ term: 5, leader: 'b' }))).toEqual([]);
  });

  test('mutant: one that does not care campaigns at TimeoutNow', () => {
    const heir = unfit(follower({ heir: 'a', make }));
    expect(heir.hears(timeoutNow({ term: 5, leader: 'b' })).map(({ kind }) => kind)).toContain('persist');
  });

  test('votes', () => {
    expect(unfit(started().at(500)).hears(voteRequest({ term: 5, candidate: 'c' }))).toEqual([
      persist(5, 'c'),
      send('c', voteGrant({ term: 5, voter: 'a' })),
    ]);
  });

  test('tells its leader that it cannot take over, and as soon as it can that it can', () => {
    const node = unfit(follower({ priority: 7 }));
    const answers = (round: number, priority: number) =>
      expect(node.hears(heartbeat({ term: 5, leader: 'b', round }))).toEqual([
        send('b', heartbeatResponse({ term: 5, voter: 'a', round, priority })),
      ]);
    answers(3, 0);
    node.becomes({ canLead: true });
    answers(4, 7);
  });

  test('that leads alone stops, and leads again when it is fit', () => {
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

  test('stands again once it is fit, after the silence that everyone waits for', () => {
    const node = unfit(follower({ heir: 'a' }));
    node.becomes({ canLead: true });
    expect(node.wakesUntil(1000)).toEqual([
      broadcast(preVoteRequest({ term: 6, candidate: 'a', round: 1 })),
      change('FOLLOWER', 'PRE_CANDIDATE', 5, 'electionTimeout'),
      leaderKnown(undefined, 5),
    ]);
  });
});
