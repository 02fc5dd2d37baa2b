// What this release added to nodes, on a simulated clock: retries, the state of work and first terms; and pools.
import assert from 'node:assert/strict';
import { MemoryLog, Node, RELAXED_TIMINGS } from 'graft-election';
import { decodeFrame, encodeFrame } from 'graft-election/driver';
import { PoolMetrics } from 'graft-election/metrics';
import {
  checkRegisters,
  MemoryNetwork,
  MockRpcDriver,
  PoolWorld,
  SimulatedClock,
  seededRng,
} from 'graft-election/testing';
import * as prom from 'prom-client';

async function startCluster(voters, options = {}) {
  const clock = new SimulatedClock();
  const rng = seededRng(7);
  const network = new MemoryNetwork({ clock, rng, delayMs: [1, 5] });
  // No handler is needed.
  const start = (id, own) =>
    Node.start({ cluster: { name: 'reports', voters }, id, rpc: new MockRpcDriver(network), clock, rng, ...own });
  const nodes = await Promise.all(voters.map((id) => start(id, { log: new MemoryLog(), ...options })));
  const until = (condition) => clock.advanceUntil(condition, 600_000);
  return { clock, network, nodes, until, leader: () => nodes.find((node) => node.isLeader()) };
}

const aborted = (signal) => new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));

// The vote request of a transfer names the term that is handed over.
{
  const { clock, network, nodes, until, leader } = await startCluster(['a', 'b', 'c']);
  const messages = [];
  network.tap(({ kind, message }) => kind === 'sent' && messages.push(message));
  await until(() => leader() !== undefined);
  const first = leader();
  const { term } = first;
  await clock.advance(1_000);

  const heir = nodes.find((node) => node !== first);
  const transferred = first.transfer({ to: heir.id });
  await until(() => heir.isLeader() && first.leader === heir.id);
  assert.equal(await transferred, heir.id);
  const request = messages.findLast(({ kind }) => kind === 'voteRequest');
  assert.equal(decodeFrame(encodeFrame(request)).transferTerm, term);
}

// `firstTerm` sets the first term, and timings have names.
{
  const { nodes, until } = await startCluster(['a'], { firstTerm: 500, timings: 'relaxed' });
  await until(() => nodes[0].isLeader());
  const { term, timings } = nodes[0].status();
  assert.deepEqual([term, timings.electionTimeoutMinMs], [500, RELAXED_TIMINGS.electionTimeoutMinMs]);
}

// With `retry`, work that has thrown runs again. Work can say that it is failing.
{
  const { nodes, until } = await startCluster(['a'], { handler: { asyncError() {} } });
  const [node] = nodes;
  let runs = 0;
  let leadership;
  const work = async (given) => {
    if (++runs < 3) throw new Error('not yet');
    leadership = given;
    await aborted(given.signal);
  };
  void node.lead(work, { retry: { firstPauseMs: 100, longestPauseMs: 1_000 } });
  await until(() => leadership !== undefined);
  assert.equal(runs, 3);
  leadership.setFailing(true);
  assert.equal(node.status().work, 'failing');
}

// Work that has thrown on the leader moves to a node on which it has not.
{
  const { nodes, until, leader } = await startCluster(['a', 'b', 'c']);
  const ran = [];
  const rejected = [];
  for (const node of nodes) {
    const work = async ({ signal }) => {
      if (ran.push(node.id) === 1) throw new Error('the disk is full');
      await aborted(signal);
    };
    node.lead(work).catch(({ code }) => rejected.push([node.id, code, node.status().work]));
  }
  await until(() => ran.length === 2 && rejected.length > 0);
  assert.deepEqual(rejected, [[ran[0], 'WORK_FAILED', 'failed']]);
  assert.equal(leader().id, ran[1]);
  assert.notEqual(ran[1], ran[0]);
}

// A pool survives the loss of a voter and of its leader, and spreads shards fairly.
{
  const tokens = [];
  const shards = new Map();
  const world = await PoolWorld.start({
    seed: 42,
    members: ['a', 'b', 'c'],
    service: () => ({
      run: async (pool) => {
        const report = pool.lead('report', ({ term }) => void tokens.push(term));
        const sharded = pool.lead({ shards: 6 }, async ({ shard, signal }) => {
          shards.set(shard, pool.member);
          await aborted(signal);
          if (shards.get(shard) === pool.member) shards.delete(shard);
        });
        await Promise.all([report, sharded]);
      },
    }),
  });
  const first = await world.untilLeader('report');
  const sharesOf = () =>
    [...new Set(shards.values())].map((member) => [...shards.values()].filter((m) => m === member).length);
  await world.until(() => String(sharesOf()) === '2,2,2', 120_000);

  const registry = new prom.Registry();
  new PoolMetrics({ prom, registry }).watchMember(first).watchVoter(world.voter('v1'));
  const scraped = await registry.metrics();
  assert.match(scraped, /^graft_pool_is_leader\{.*election="report".*\} 1$/m);
  assert.match(scraped, /^graft_voter_votes\{voter="v1"\} 1$/m);

  const token = first.fencingToken('report');
  world.strike({ kind: 'crash', whom: 'v1', how: 'powerCut', forMs: 5_000 });
  world.strike({
    kind: 'crash',
    whom: [...world.members.keys()].find((id) => world.pool(id) === first),
    how: 'kill',
    forMs: 5_000,
  });
  await world.until(() => tokens.at(-1) > token);
  assert.notEqual(world.leaderOf('report').member, first.member);
  await world.close();
}

// A read that misses an acknowledged write is not linearizable.
{
  const write = { key: 'x', kind: 'write', value: 1, calledAt: 0, returnedAt: 1 };
  const read = { key: 'x', kind: 'read', calledAt: 2, returnedAt: 3 };
  assert.equal(checkRegisters([write, { ...read, value: 1 }]), undefined);
  assert.notEqual(checkRegisters([write, { ...read, value: 2 }]), undefined);
}
