/** The lifecycle of a node, and its elections. Counterparts of the node tests of nats-io/graft. */
import { describe, expect, test } from 'vitest';
import type { NodeOptions, RpcDriver } from '../../../../src/index.ts';
import { MemoryLog, Node } from '../../../../src/index.ts';
import { MemoryNetwork, MockRpcDriver } from '../../../../src/testing/index.ts';
import { BEAT, ELECTION, MAX, MIN, ONE_WAY } from '../../../verification/simulation/cluster.ts';
import { simulated } from '../../../verification/simulation/simulated.ts';
import { LoneNode, OTHER } from './lone-node.ts';

describe('a new node', () => {
  const cluster = { name: 'foo', size: 3 };
  const rpc = (): RpcDriver => new MockRpcDriver(new MemoryNetwork());

  test.each<[what: string, wrong: object, code: string]>([
    ['an empty cluster name', { cluster: { name: '', size: 5 } }, 'INVALID_CLUSTER'],
    ['a cluster of size 0', { cluster: { name: 'foo', size: 0 } }, 'INVALID_CLUSTER'],
    ['no driver', { rpc: undefined }, 'MISSING_DRIVER'],
    ['no log', { log: undefined }, 'MISSING_LOG'],
    ['an empty log path', { log: '' }, 'MISSING_LOG'],
  ])('a node with %s does not start', async (_what, wrong, code) => {
    const options: NodeOptions = { cluster, rpc: rpc(), log: new MemoryLog(), ...wrong };
    await expect(Node.start(options)).rejects.toMatchObject({ code });
  });

  test('a node whose driver fails to initialize does not start, and releases its log', async () => {
    const log = new MemoryLog();
    const broken: RpcDriver = {
      init: () => Promise.reject(new Error('no network')),
      broadcast: () => undefined,
      send: () => undefined,
      close: () => Promise.resolve(),
    };
    await expect(Node.start({ cluster, rpc: broken, log })).rejects.toThrow('no network');
    await expect(log.open()).resolves.toMatchObject({ term: 0 });
  });

  test('a new node is a follower in term 0, with no leader and no vote', async () => {
    const { node } = await LoneNode.start();
    expect(node).toMatchObject({ state: 'FOLLOWER', leader: undefined, term: 0, vote: undefined });
  });
});

test('a closed node reports CLOSED, has closed its driver and leaves no timer', async () => {
  const lone = await LoneNode.start();
  await lone.clock.advance(300);
  await lone.node.close();
  expect(lone.node.state).toBe('CLOSED');
  expect(lone.node.isLeader()).toBe(false);
  await lone.clock.advance(2);
  const dropped: string[] = [];
  lone.network.tap((event) => event.kind === 'dropped' && dropped.push(event.reason));
  await lone.hearsHeartbeat({ term: 5, leader: OTHER });
  expect(dropped).toEqual(['noReceiver']);
  expect(lone.clock.pendingTimers).toBe(0);
});

test('over 500 seeds, election timeouts span the configured range, after the designated successor’s head start', async () => {
  const waits: number[] = [];
  for (let seed = 1; seed <= 500; seed++) {
    const lone = await LoneNode.start({ seed });
    await lone.hearsHeartbeat({ term: 1, leader: OTHER });
    const receivedMs = lone.clock.nowMs() - 2;
    // This node is not the designated successor, which has a head start of one heartbeat interval (rule 10).
    await lone.clock.advanceUntil(() => lone.node.state === 'PRE_CANDIDATE', 2_000);
    waits.push(lone.clock.nowMs() - receivedMs - BEAT);
  }
  expect(Math.min(...waits)).toBeGreaterThanOrEqual(MIN);
  expect(Math.max(...waits)).toBeLessThan(MAX + 1);
  // The timeouts are random, so they come close to both ends of the range.
  expect(Math.min(...waits)).toBeLessThan(MIN + 20);
  expect(Math.max(...waits)).toBeGreaterThan(MAX - 20);
});

describe('one voter of three that receives no responses', () => {
  test('an isolated voter starts a pre-vote within two heartbeat intervals, and never raises its term', async () => {
    const lone = await LoneNode.start();
    await lone.clock.advanceUntil(() => lone.node.state === 'PRE_CANDIDATE', 2 * BEAT);
    await lone.clock.advance(60_000);
    expect(lone.node).toMatchObject({ state: 'PRE_CANDIDATE', term: 0 });
  });

  test('without pre-vote, an isolated voter campaigns within electionTimeoutMaxMs and keeps raising its term', async () => {
    const lone = await LoneNode.start({ preVote: false });
    await lone.clock.advanceUntil(() => lone.node.state === 'CANDIDATE', MAX);
    await lone.clock.advance(60_000);
    expect(lone.node.term).toBeGreaterThan(50);
  });
});

test('a single voter with a new log leads within electionTimeoutMaxMs', async () => {
  const lone = await LoneNode.start({ cluster: { name: 'lone', voters: ['n'] } });
  await lone.clock.advanceUntil(() => lone.node.state === 'LEADER', MAX);
  expect(lone.node).toMatchObject({ leader: 'n', term: 1, vote: 'n' });
});

test('five nodes elect one leader, and the other four follow', async () => {
  await simulated({ voters: 5 }, async (cluster) => {
    await cluster.untilAgreed({ withinMs: MAX + BEAT });
    expect(cluster.nodes.map(({ state }) => state).sort()).toEqual([...Array(4).fill('FOLLOWER'), 'LEADER']);
  })();
});

test('three nodes that start electionTimeoutMaxMs apart end up with one leader and two followers', async () => {
  await simulated({ voters: 3, started: [] }, async (cluster) => {
    for (const id of ['a', 'b', 'c']) {
      await cluster.restart(id);
      await cluster.run(MAX);
    }
    await cluster.untilAgreed({ withinMs: BEAT });
    expect(cluster.nodes.map(({ state }) => state).sort()).toEqual(['FOLLOWER', 'FOLLOWER', 'LEADER']);
  })();
});

test('the last of three nodes cannot lead alone, and shares the term of the new leader once the others return', async () => {
  await simulated({ voters: 3 }, async (cluster) => {
    const first = await cluster.untilAgreed({ withinMs: 2 * MAX });
    await cluster.run(3 * BEAT);
    await cluster.close(first.id);
    await cluster.untilAgreed({ withinMs: MIN + BEAT });
    await cluster.restart(first.id);
    const second = await cluster.untilAgreed({ withinMs: BEAT + ONE_WAY });
    await cluster.run(MIN);
    const closed: string[] = [];
    for (const leader of [second.id, undefined]) {
      const id = leader ?? String(cluster.leaders()[0]?.id);
      closed.push(id);
      await cluster.close(id);
      if (leader !== undefined) await cluster.untilAgreed({ withinMs: MIN + BEAT });
    }
    const [survivor] = cluster.nodes;
    // The last node to close transferred leadership to the survivor and voted for it, so it leads for one lease.
    await cluster.run(BEAT);
    await cluster.until(() => survivor?.isLeader() === false, MIN);
    await cluster.runLeaderless(3 * MAX);
    expect(survivor?.state).toBe('PRE_CANDIDATE');
    for (const id of closed) await cluster.restart(id);
    const leader = await cluster.untilAgreed({ withinMs: MAX + BEAT });
    expect(leader.term).toBe(survivor?.term);
  })();
});

test('when the leader of five nodes closes, another node leads within three round trips', async () => {
  await simulated({ voters: 5 }, async (cluster) => {
    const leader = await cluster.untilAgreed({ withinMs: 2 * MAX });
    await cluster.run(3 * BEAT);
    await cluster.close(leader.id);
    await cluster.untilAgreed({ withinMs: ELECTION });
    expect(cluster.nodes.map(({ state }) => state).sort()).toEqual(['FOLLOWER', 'FOLLOWER', 'FOLLOWER', 'LEADER']);
  })();
});

test('when a leader and one follower of five are partitioned off, only the majority has a leader, unlike in Go graft', async () => {
  await simulated({ voters: 5 }, async (cluster) => {
    const old = await cluster.lead('a');
    cluster.split(['a', 'b'], ['c', 'd', 'e']);
    const next = await cluster.untilAgreed({ among: ['c', 'd', 'e'], withinMs: 2 * MAX + 3 * BEAT });
    expect(cluster.leaders()).toEqual([next]);
    expect(old.state).not.toBe('LEADER');
    cluster.reconnect();
    await cluster.untilAgreed({ withinMs: BEAT + ONE_WAY });
    expect(cluster.nodes.filter(({ state }) => state === 'FOLLOWER')).toHaveLength(4);
  })();
});
