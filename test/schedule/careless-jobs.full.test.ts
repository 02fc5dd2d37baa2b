import { expect, test } from 'vitest';
import { MemoryLog, Node } from '../../src/index.ts';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { MemoryNetwork, MockRpcDriver, SimulatedClock } from '../../src/testing/index.ts';
import { seededRng } from '../../src/testing/random.ts';
import { PoolSim } from '../pool/pool-sim.ts';
import { variants } from '../support/rounds.ts';
import { FAULTS, playCarelessJob } from './careless-jobs.ts';
import { every, MemoryStore } from './stage.ts';

test.each(FAULTS)('a job that %s runs as often as documented, and the verdict follows the work', async (fault) => {
  // Seed 5 has the smallest cluster and the fewest retries.
  for (const seed of variants([1, 2, 5])) {
    expect(await playCarelessJob(fault, seed), `seed ${seed}`).toEqual([]);
  }
});

test.each([
  [
    'a former leader cannot record its success',
    'blocks',
    { rewrite: (record, stored, writer) => (writer.isLeader('report') ? record : stored) },
    /was done \d times, and the pool is degraded/,
  ],
  [
    'crashes are not counted',
    'crashes',
    { rewrite: (record) => ({ ...record, crashes: 0 }) },
    /three members were down/,
  ],
  [
    'a failing member keeps leading',
    'fails on one member',
    { prepare: (pool) => Object.assign(pool, { stepDown: () => Promise.reject(new Error('never')) }) },
    /reached no healthy member/,
  ],
])('mutant: %s', async (_what, fault, variation, harm) => {
  expect((await playCarelessJob(fault, 1, variation)).join()).toMatch(harm);
});

/** Runs nodes with a schedule that fails as `fails` says, beside a healthy one and other leader work. */
async function onNodes(voters, minutes, fails) {
  const clock = new SimulatedClock();
  const network = new MemoryNetwork({ clock });
  const stores = [new MemoryStore(), new MemoryStore()];
  const seen = { leaders: [], successes: 0, interruptions: 0 };
  const timings = { electionTimeoutMinMs: 30_000, electionTimeoutMaxMs: 60_000, heartbeatIntervalMs: 6_000 };
  const nodes = [];
  for (const [index, id] of voters.entries()) {
    const parts = { clock, log: new MemoryLog(), rpc: new MockRpcDriver(network), rng: seededRng(index) };
    const node = await Node.start({ id, cluster: { name: 'c', voters }, timings, ...parts });
    nodes.push(node.on('asyncError', () => undefined));
    const failing = () => (fails(id, seen.leaders) ? Promise.reject(new Error('no space left')) : seen.successes++);
    const healthy = async ({ signal }) => {
      await timePassed(clock, 20_000);
      if (signal.aborted) seen.interruptions++;
    };
    void node.lead(() => void seen.leaders.push(id));
    void node.schedule('healthy', every(60), healthy, { store: stores[0] });
    void node.schedule('failing', every(60), failing, { store: stores[1] });
  }
  await clock.advance(minutes * 60_000 + 40_000);
  await clock.settled(Promise.all(nodes.map((node) => node.close())), 300_000);
  return seen;
}

test('a node on which a job keeps failing keeps leading, so that its other work goes on', async () => {
  const { leaders, successes, interruptions } = await onNodes(['a', 'b', 'c'], 10, (id, [first]) => id === first);
  expect([leaders.length, successes, interruptions]).toEqual([1, 0, 0]);
});

/** Returns the members that a job has run on, which fails on the first `broken` of them. */
async function inPool(members, broken, options = {}) {
  const [sim, store, ranOn] = [new PoolSim(), new MemoryStore(), []];
  for (const id of ['v1', 'v2', 'v3']) await sim.startVoter(id, { promiseMs: 6_000 });
  for (const member of members) {
    const job = () => {
      ranOn.push(member);
      if ([...new Set(ranOn)].indexOf(member) < broken) throw new Error('no space left');
    };
    void (await sim.join(member)).pool.schedule('report', every(20), job, { store, ...options });
  }
  return { sim, ranOn };
}

test('broken members of a pool leave the job to the others, and take it back when those are gone', async () => {
  const { sim, ranOn } = await inPool(['a', 'b', 'c', 'd'], 3);
  await sim.clock.advanceUntil(() => ranOn.length === 7, 200_000);
  expect(new Set(ranOn).size).toBe(4);
  const leader = () => sim.members.find(({ pool }) => pool.isLeader('report'));
  leader().clock.pause();
  await sim.clock.advanceUntil(() => (leader()?.pool.member ?? ranOn[6]) !== ranOn[6], 12_000);
});

test('a member is an ordinary candidate again once the job has succeeded elsewhere', async () => {
  const { sim, ranOn } = await inPool(['a', 'b'], 1);
  await sim.clock.advanceUntil(() => ranOn.length === 4, 200_000);
  const { pool } = sim.members.find((each) => each.pool.member === ranOn[0]);
  expect(pool.status().elections).toMatchObject([{ election: 'report', role: 'waiting' }]);
});

test('the only member of a pool leads again in time for its retry', async () => {
  const { sim, ranOn } = await inPool(['a'], 1, { retries: 1, retryDelayMs: 100, catchUpMs: 3_000 });
  await sim.clock.advanceUntil(() => ranOn.length === 1, 60_000);
  await sim.clock.advance(3_000);
  expect(ranOn).toHaveLength(2);
});

test('a single node keeps leading while its job fails', async () => {
  expect((await onNodes(['a'], 10, () => true)).leaders).toEqual(['a']);
});
