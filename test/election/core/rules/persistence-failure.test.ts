// A write of term and vote fails (docs/internals/election.md, section 5).
import { describe, expect, test } from 'vitest';
import {
  candidate,
  change,
  follower,
  heartbeat,
  heartbeatResponse,
  leader,
  leaderKnown,
  persist,
  Subject,
  send,
  started,
  voteGrant,
  voteRefusal,
  voteRequest,
} from '../electors.ts';

describe('a failed write', () => {
  test('a voter remembers a vote whose write failed, because the vote may have reached the disk', () => {
    const voter = started().at(500);
    voter.hears(voteRequest({ term: 5, candidate: 'b' }));
    expect(voter.persistFails()).toEqual([]);
    // No other candidate gets the vote. The rejection reveals the term, so it also waits for a successful write.
    expect(voter.hears(voteRequest({ term: 5, candidate: 'c' }))).toEqual([
      persist(5, 'b'),
      send('c', voteRefusal({ term: 5, voter: 'a' })),
    ]);
  });

  test('a voter retries the failed write of its vote when the candidate repeats the request', () => {
    const voter = started().at(500);
    voter.hears(voteRequest({ term: 5, candidate: 'b' }));
    voter.persistFails();
    expect(voter.hears(voteRequest({ term: 5, candidate: 'b' }))).toEqual([
      persist(5, 'b'),
      send('b', voteGrant({ term: 5, voter: 'a' })),
    ]);
  });

  test('a candidate becomes a follower if its own vote cannot be persisted', () => {
    const node = candidate();
    expect(node.persistFails()).toEqual([change('CANDIDATE', 'FOLLOWER', 5, 'persistFailed')]);
    expect(node.hears(voteGrant({ term: 5, voter: 'b', round: 2 }))).toEqual([persist(5, 'a')]);
    expect(node.elector.state).toBe('FOLLOWER');
  });

  test('a sole voter does not become leader if its own vote cannot be persisted', () => {
    const alone = started({ cluster: { name: 'test', voters: ['a'] } });
    alone.wakesUntil(499);
    alone.at(500).wakes();
    expect(alone.persistFails()).toEqual([change('CANDIDATE', 'FOLLOWER', 5, 'persistFailed')]);
  });

  test('a leader steps down when a write fails', () => {
    expect(leader().persistFails()).toEqual([
      change('LEADER', 'FOLLOWER', 5, 'persistFailed'),
      leaderKnown(undefined, 5),
    ]);
  });

  test('a follower whose write failed keeps following, and retries on each input until the term is durable', () => {
    const node = started();
    node.hears(heartbeat({ term: 5, leader: 'b', round: 1 }));
    expect(node.persistFails()).toEqual([]);
    expect(node.at(100).hears(heartbeat({ term: 5, leader: 'b', round: 2 }))).toEqual([
      persist(5),
      send('b', heartbeatResponse({ term: 5, voter: 'a', round: 2 })),
    ]);
    expect(node.at(200).hears(heartbeat({ term: 5, leader: 'b', round: 3 }))).toEqual([
      send('b', heartbeatResponse({ term: 5, voter: 'a', round: 3 })),
    ]);
  });

  test('a node keeps a newer term even if that term cannot be persisted', () => {
    const node = follower();
    node.hears(heartbeat({ term: 9, leader: 'c' }));
    node.persistFails();
    expect([node.elector.term, node.elector.leader]).toEqual([9, 'c']);
  });
});

describe('no outcome has both a gain of leadership and a write, so a failed write has nothing to roll back', () => {
  test('a sole voter with a new vote file, asked to campaign as its wait ends, gains leadership separately from any write', () => {
    const alone = new Subject({ cluster: { name: 'test', voters: ['a'] }, term: 0, isNew: true });
    alone.start();
    alone.wakesUntil(999);
    // The timer is late, and the user's call comes first.
    const outcomes = [alone.at(1001).campaigns()];
    while (!alone.isLeader) outcomes.push(alone.writes(), alone.at(Math.max(1001, alone.nextDeadlineMs)).wakes());
    const gains = outcomes.filter((effects) =>
      effects.some((effect) => effect.kind === 'stateChange' && effect.to === 'LEADER'),
    );
    expect(gains).toHaveLength(1);
    expect(gains[0]?.map(({ kind }) => kind)).toEqual(['broadcast', 'stateChange', 'leaderChange']);
  });

  test('a sole voter that started with a new vote file has no write left to do once it leads', () => {
    const alone = new Subject({ cluster: { name: 'test', voters: ['a'] }, term: 0, isNew: true });
    alone.start();
    alone.wakesUntil(999);
    alone.at(1001).campaigns();
    while (!alone.isLeader) alone.at(Math.max(1001, alone.nextDeadlineMs)).wakes();
    expect(alone.wakesUntil(3000).filter(({ kind }) => kind === 'persist')).toEqual([]);
  });
});
