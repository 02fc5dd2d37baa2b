// Rule 12, observers.
import { describe, expect, test } from 'vitest';
import {
  change,
  heartbeat,
  heartbeatResponse,
  leaderKnown,
  preVoteGrant,
  preVoteRequest,
  report,
  Subject,
  timeoutNow,
  voteGrant,
  voteRequest,
  wordToOwnId,
} from '../electors.ts';

function observer(): Subject {
  const subject = new Subject({ id: 'o', observer: true, cluster: { name: 'test', voters: ['a', 'b', 'c'] }, term: 0 });
  subject.start();
  return subject;
}

describe('rule 12: an observer', () => {
  test('an observer starts without sending a message or setting a deadline', () => {
    const node = new Subject({ id: 'o', observer: true });
    expect(node.start()).toEqual([]);
    expect(node.nextDeadlineMs).toBe(Number.POSITIVE_INFINITY);
  });

  test('an observer learns the leader and term from a heartbeat, without responding or persisting', () => {
    const node = observer();
    expect(node.hears(heartbeat({ term: 5, leader: 'b', round: 3 }))).toEqual([leaderKnown('b', 5)]);
    expect([node.elector.term, node.elector.leader, node.elector.state]).toEqual([5, 'b', 'FOLLOWER']);
  });

  test('an observer forgets the leader when heartbeats stop', () => {
    const node = observer();
    node.hears(heartbeat({ term: 5, leader: 'b', round: 3 }));
    expect(node.wakesUntil(599)).toEqual([]);
    expect(node.wakesUntil(600)).toEqual([leaderKnown(undefined, 5)]);
  });

  test('an observer ignores a heartbeat of an old term', () => {
    const node = observer();
    node.hears(heartbeat({ term: 5, leader: 'b', round: 3 }));
    expect(node.hears(heartbeat({ term: 4, leader: 'c', round: 9 }))).toEqual([]);
  });

  test.each([
    ['a vote request', voteRequest({ term: 6 })],
    ['the vote request of a transfer', voteRequest({ term: 6, transferTerm: 5 })],
    ['a pre-vote request', preVoteRequest({ term: 6 })],
    ['TimeoutNow', timeoutNow({ term: 5, leader: 'b' })],
    ['a heartbeat response', heartbeatResponse({ term: 6, voter: 'b' })],
    ['a granted vote', voteGrant({ term: 6, voter: 'b' })],
    ['a granted pre-vote', preVoteGrant({ term: 6, voter: 'b' })],
    ['a probe to its own id', wordToOwnId({ id: 'o', term: 5, speaker: 7, heard: incarnation() })],
  ])('an observer ignores %s', (_name, message) => {
    const node = observer();
    node.hears(heartbeat({ term: 5, leader: 'b', round: 3 }));
    expect(node.hears(message)).toEqual([]);
    expect(node.elector.term).toBe(5);
  });

  test('an observer does not campaign on request or on a timeout', () => {
    const node = observer();
    node.hears(heartbeat({ term: 5, leader: 'b', round: 3 }));
    expect(node.campaigns()).toEqual([leaderKnown(undefined, 5)]);
    expect(node.wakesUntil(60_000)).toEqual([]);
  });

  test('an observer reports a second leader in one term', () => {
    const node = observer();
    node.hears(heartbeat({ term: 5, leader: 'b', round: 3 }));
    expect(node.hears(heartbeat({ term: 5, leader: 'c', round: 1 }))).toEqual([
      report('SECOND_LEADER', '"c" and "b" both lead term 5'),
      leaderKnown(undefined, 5),
    ]);
  });

  test('closing an observer only changes its state to CLOSED', () => {
    expect(observer().closes()).toEqual([change('FOLLOWER', 'CLOSED', 0, 'closed')]);
  });
});

function incarnation(): number {
  return observer().elector.incarnation;
}
