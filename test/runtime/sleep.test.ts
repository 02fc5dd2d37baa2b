// sleep() of leader work and scheduled jobs, on each product.
import { describe, expect, test } from 'vitest';
import { polling } from '../../examples/recipes/polling.ts';
import type { Leadership, Work } from '../../src/index.ts';
import { PoolWorld } from '../../src/testing/index.ts';
import { Sim } from '../election/node/sim.ts';
import { Hosts } from '../host/hosts.ts';
import { SimulatedMaps } from '../map/simulated-maps.ts';
import { PoolSim } from '../pool/pool-sim.ts';
import { every, MemoryStore } from '../schedule/stage.ts';

const HOUR_MS = 3_600_000;

async function startNode() {
  const sim = new Sim(['a']);
  const { node } = await sim.start('a');
  return { clock: sim.clock, owner: node, lead: (work: Work) => node.lead(work), close: () => node.close() };
}

async function startPool(election) {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool } = await sim.join('a');
  const close = () => pool.close().then(() => Promise.all([...sim.voters.values()].map((voter) => voter.close())));
  return { clock: sim.clock, owner: pool, lead: (work: Work) => pool.lead(election, work), close };
}

const PRODUCTS = {
  'a node': startNode,
  'a pool': () => startPool('report'),
  'a numbered shard': () => startPool({ shards: 1 }),
  'a named shard': () => startPool({ name: 'tenant', shards: ['acme'] }),
  'a replica': async () => {
    const world = new SimulatedMaps();
    const maps = await world.start();
    const lead = (work: Work) => Promise.all(maps.map(({ replica }) => replica.lead(work)));
    return { clock: world.clock, lead, close: () => Promise.all(maps.map((map) => map.close())) };
  },
  'an idle group of a host': async () => {
    const hosts = await Hosts.start();
    const maps = await hosts.settle(Promise.all(hosts.ids.map((id) => hosts.host(id).open('acme'))));
    const lead = (work: Work) => Promise.all(maps.map(({ replica }) => replica.lead(work)));
    return { clock: hosts.clock, lead, close: () => Promise.all(hosts.ids.map((id) => hosts.host(id).close())) };
  },
};

test.each(Object.entries(PRODUCTS))('on %s, a loop sleeps in simulated time, and close() ends it', async (_, start) => {
  const { clock, lead, close } = await start();
  const timesMs: number[] = [];
  let isEndedByAbort = false;
  const leading = lead(async ({ signal, sleep }) => {
    try {
      for (;;) {
        timesMs.push(clock.nowMs());
        await sleep(3_000);
      }
    } catch (error) {
      isEndedByAbort = signal.aborted && error === signal.reason;
      throw error;
    }
  });
  await clock.advanceUntil(() => timesMs.length === 4, 30_000);
  expect(timesMs.map((ms) => Math.round(ms - timesMs[0]))).toEqual([0, 3_000, 6_000, 9_000]);
  const closing = close();
  await clock.advanceUntil(() => isEndedByAbort, 100);
  await clock.settled(Promise.all([closing, leading]));
});

test('after the abort, sleep() rejects at once', async () => {
  const { clock, lead, close } = await startNode();
  const { signal, sleep } = await clock.settled(
    new Promise<Leadership>((resolve) => {
      void lead((leadership) => {
        resolve(leadership);
        return leadership.sleep(HOUR_MS);
      });
    }),
  );
  await clock.settled(close());
  await expect(sleep(0)).rejects.toBe(signal.reason);
});

describe.each([
  ['a node', startNode],
  ['a pool', () => startPool('work')],
])('on %s', (_, start) => {
  test('a sleep that work or a job has left behind holds no timer after close()', async () => {
    const { clock, owner, lead, close } = await start();
    let returned = 0;
    const race = async ({ sleep }) => {
      await Promise.race([sleep(HOUR_MS), sleep(1)]);
      returned += 1;
    };
    const calls = [lead(race), owner.schedule('job', every(10), race, { store: new MemoryStore() })];
    await clock.advanceUntil(() => returned === 2, 20_000);
    await clock.settled(Promise.all([close(), ...calls]));
    await clock.advance(100);
    expect(clock.pendingTimers).toBe(0);
  });
});

test.each([undefined, -1, Number.NaN, Number.POSITIVE_INFINITY, 2 ** 31, '5', new Date(0)])(
  'sleep(%o) is rejected',
  async (ms) => {
    const { clock, lead, close } = await startNode();
    await expect(clock.settled(lead(({ sleep }) => sleep(ms as number)))).rejects.toMatchObject({
      code: 'WORK_FAILED',
      cause: { code: 'INVALID_OPTION', message: expect.stringMatching(/^the argument of sleep\(\) is .*: .+/) },
    });
    await clock.settled(close());
  },
);

test('the polling recipe keeps polling in simulated time, also on the next leader', async () => {
  const tokens: number[] = [];
  const work = polling(1_000, async ({ token }) => void tokens.push(token));
  const world = await PoolWorld.start({ service: () => ({ run: (pool) => pool.lead('poll', work) }) });
  await world.until(() => tokens.length === 3);
  world.strike({ kind: 'crash', whom: 'LEADER', how: 'kill', forMs: Number.POSITIVE_INFINITY });
  await world.until(() => tokens.length === 6);
  expect(tokens.map((token) => token > tokens[0])).toEqual([false, false, false, true, true, true]);
  await world.close();
});
