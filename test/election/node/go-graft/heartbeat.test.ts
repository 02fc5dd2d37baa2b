/** How followers, candidates and leaders handle a heartbeat. Counterparts of the heartbeat tests of nats-io/graft. */
import { describe, expect, test } from 'vitest';
import { LoneNode, OTHER, PEER } from './lone-node.ts';

describe('a heartbeat to a follower', () => {
  test('a follower adopts the leader of a newer term and persists that term, but ignores an older term', async () => {
    const lone = await LoneNode.start();
    expect(lone.node.state).toBe('FOLLOWER');
    expect(lone.node.leader).toBeUndefined();

    await lone.hearsHeartbeat({ term: 2, leader: PEER });
    expect(lone.node).toMatchObject({ state: 'FOLLOWER', leader: PEER, term: 2, vote: undefined });
    expect(lone.durable).toEqual({ term: 2, vote: undefined });

    await lone.hearsHeartbeat({ term: 1, leader: OTHER });
    expect(lone.node).toMatchObject({ state: 'FOLLOWER', leader: PEER, term: 2 });
    expect(lone.durable).toEqual({ term: 2, vote: undefined });

    await lone.hearsHeartbeat({ term: 10, leader: OTHER });
    expect(lone.node).toMatchObject({ state: 'FOLLOWER', leader: OTHER, term: 10 });
    expect(lone.durable).toEqual({ term: 10, vote: undefined });
    expect(lone.errors).toEqual([]);
  });
});

describe('a heartbeat to a candidate', () => {
  async function candidate(): Promise<LoneNode> {
    const lone = await LoneNode.start({ logged: { term: 8 }, preVote: false });
    await lone.clock.advanceUntil(() => lone.node.state === 'CANDIDATE', 1_001);
    expect(lone.shown).toEqual({ term: 9, vote: lone.node.id });
    expect(lone.durable).toEqual(lone.shown);
    return lone;
  }

  test('a candidate keeps campaigning on a heartbeat of an older term, and responds with its own term', async () => {
    const lone = await candidate();
    await lone.hearsHeartbeat({ term: 2, leader: PEER });
    expect(lone.node).toMatchObject({ state: 'CANDIDATE', leader: undefined, term: 9, vote: lone.node.id });
    expect(lone.said.at(-1)).toMatchObject({ kind: 'heartbeatResponse', term: 9 });
  });

  test('a candidate that receives a heartbeat of a newer term becomes a follower with no vote in that term', async () => {
    const lone = await candidate();
    await lone.hearsHeartbeat({ term: 10, leader: PEER });
    expect(lone.node).toMatchObject({ state: 'FOLLOWER', leader: PEER, term: 10, vote: undefined });
    expect(lone.durable).toEqual({ term: 10, vote: undefined });
  });

  test('a candidate that receives a heartbeat of its own term becomes a follower but keeps its vote, unlike in Go graft', async () => {
    const lone = await candidate();
    await lone.hearsHeartbeat({ term: 9, leader: PEER });
    expect(lone.node).toMatchObject({ state: 'FOLLOWER', leader: PEER, term: 9, vote: lone.node.id });
    await lone.clock.advance(501);
    expect(await lone.asksForVote(9, { candidate: PEER })).toMatchObject({ granted: false });
  });
});

describe('a heartbeat to a leader', () => {
  test('a leader ignores a heartbeat of an older term, and on a newer term becomes a follower with no vote', async () => {
    const lone = await LoneNode.start({ logged: { term: 8 } });
    await lone.elect();
    expect(lone.node).toMatchObject({ state: 'LEADER', leader: lone.node.id, term: 9 });
    expect(lone.durable).toEqual({ term: 9, vote: lone.node.id });

    await lone.hearsHeartbeat({ term: 2, leader: OTHER });
    expect(lone.node).toMatchObject({ state: 'LEADER', leader: lone.node.id, term: 9 });
    expect(lone.durable).toEqual({ term: 9, vote: lone.node.id });

    await lone.hearsHeartbeat({ term: 20, leader: OTHER });
    expect(lone.node).toMatchObject({ state: 'FOLLOWER', leader: OTHER, term: 20, vote: undefined });
    expect(lone.durable).toEqual({ term: 20, vote: undefined });
  });

  test('a leader that cannot save a newer term steps down, reports the error, and responds only once the disk works', async () => {
    const lone = await LoneNode.start({ logged: { term: 8 } });
    await lone.elect();
    lone.disk.faults = { latencyMs: 0, failure: 1 };
    lone.peerAgrees = false;
    const sentBefore = lone.said.length;

    await lone.hearsHeartbeat({ term: 20, leader: PEER, round: 1 });
    expect(lone.node).toMatchObject({ state: 'FOLLOWER', leader: PEER });
    expect(lone.changes.at(-1)).toMatchObject({ from: 'LEADER', to: 'FOLLOWER', term: 9 });
    expect(lone.errors).toMatchObject([{ code: 'LOG_WRITE_FAILED' }]);
    expect(lone.said.slice(sentBefore)).toEqual([]);

    lone.disk.faults = { latencyMs: 0, failure: 0 };
    await lone.hearsHeartbeat({ term: 20, leader: PEER, round: 2 });
    expect(lone.durable).toEqual({ term: 20, vote: undefined });
    expect(lone.said.at(-1)).toMatchObject({ kind: 'heartbeatResponse', term: 20, round: 2 });
  });
});
