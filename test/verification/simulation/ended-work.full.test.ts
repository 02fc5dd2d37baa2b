// Worlds whose work fails and returns at random, and mutants that leave the signals of such work alone (rules 9 and P8).
import { once } from 'node:events';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { ChildSignal, timePassed } from '../../../src/runtime/timeouts.ts';
import type { Work } from '../../../src/runtime/work/leader-task.ts';
import { LeaderTasks } from '../../../src/runtime/work/leader-tasks.ts';
import { runScenario } from '../../../src/testing/engine/runner.ts';
import { WorkWatch } from '../../../src/testing/engine/work-watch.ts';
import { drawPlan } from '../../../src/testing/nodes/draw-plan.ts';
import { clocksKeepTime, quorumsOverlap } from '../../../src/testing/nodes/invariants/ground-rules.ts';
import { runWorld } from '../../../src/testing/nodes/scenario.ts';
import { derivedRng, PlanRandom } from '../../../src/testing/random.ts';
import { drawPoolPlan } from './pools/draw-plan.ts';
import { poolScenario, runPoolWorld } from './pools/scenario.ts';
import { MAP_SCENARIO } from './replicas/scenario.ts';

afterEach(() => void vi.restoreAllMocks());

const RETRY = { retry: { firstPauseMs: 50, longestPauseMs: 200 } };

/** Work that ends in a random way. It fails by itself only during the faults, so that the world can come to rest. */
function unreliable({ seed, quietAtMs }) {
  const random = new PlanRandom(derivedRng(seed, 'work'));
  let isQuiet = false;
  const hear = (_event, { nowMs }) => {
    isQuiet = nowMs >= quietAtMs;
  };
  const workOf = (clock): Work => {
    return async ({ signal, sleep }) => {
      const ending = random.pick(['returns', 'fails', 'fails', 'drains', 'fails while it drains']);
      await sleep(random.upTo(500));
      if (ending === 'returns') return;
      if (ending === 'fails' && !isQuiet) throw new Error('the work has failed');
      if (!signal.aborted) await once(signal, 'abort');
      await timePassed(clock, random.upTo(50));
      if (ending !== 'drains') throw new Error('the work has failed while it was stopping');
    };
  };
  return { workOf, hearers: [{ hears: ['step'], hear }] };
}

function runNodes(seed: number) {
  const watch = new WorkWatch();
  const { workOf, hearers } = unreliable(drawPlan(seed));
  const service = ({ id, clock }) => {
    const work = watch.forProcess(id)(workOf(clock));
    return { run: (node) => (node.status().observer ? undefined : node.lead(work, RETRY)) };
  };
  return runWorld(seed, { service, hearers, invariants: [watch] });
}

function runPool(seed: number) {
  const { workOf, hearers } = unreliable(drawPoolPlan(seed));
  return runScenario(poolScenario(undefined, { workOf, ...RETRY }), seed, { hearers });
}

function seedsWhere(count: number, fits: (seed: number) => boolean): number[] {
  const seeds: number[] = [];
  for (let seed = 1; seeds.length < count; seed++) if (fits(seed)) seeds.push(seed);
  return seeds;
}

const NODE_SEEDS = seedsWhere(40, (seed) => {
  const plan = drawPlan(seed);
  return quorumsOverlap(plan) && clocksKeepTime(plan);
});
const POOL_SEEDS = seedsWhere(20, () => true);
const REPLICA_SEEDS = seedsWhere(3, (seed) => MAP_SCENARIO.drawPlan(seed).worksAlone !== undefined);

test.each([
  ['nodes', runNodes, NODE_SEEDS],
  ['pools', runPool, POOL_SEEDS],
])(
  'in worlds of %s, work that fails or returns is told to stop before the next leader works',
  async (_, run, seeds) => {
    for (const seed of seeds) expect({ seed, breach: (await run(seed)).breach }).toEqual({ seed, breach: undefined });
  },
);

/** Cuts a signal off from its source once the work has ended in that way. */
function withoutAborts(ending: 'returned' | 'failed', name: string): void {
  const { run } = LeaderTasks.prototype;
  vi.spyOn(LeaderTasks.prototype, 'run').mockImplementation(function (this: LeaderTasks, work, ...rest) {
    const mutated: Work = async (leadership) => {
      const child = new ChildSignal(leadership[name]);
      try {
        await work({ ...leadership, [name]: child.signal });
        if (ending === 'returned') child.detach();
      } catch (error) {
        if (ending === 'failed') child.detach();
        throw error;
      }
    };
    return run.call(this, mutated, ...rest);
  });
}

describe.each(['signal', 'lost'])('mutant: `%s` never aborts', (name) => {
  const runReplicas = (seed: number) => runScenario(MAP_SCENARIO, seed);

  test.each([
    ['failed', 'nodes', runNodes, NODE_SEEDS],
    ['failed', 'pools', runPool, POOL_SEEDS],
    ['failed', 'replicas', runReplicas, REPLICA_SEEDS],
    ['returned', 'nodes', runWorld, NODE_SEEDS],
    ['returned', 'pools', runPoolWorld, POOL_SEEDS],
  ] as const)('once work has %s, which worlds of %s catch', async (ending, _, run, seeds) => {
    withoutAborts(ending, name);
    let breach: unknown;
    for (const seed of seeds) breach ??= (await run(seed)).breach;
    expect(breach).toMatchObject({
      invariant: 'work is told to stop',
      text: expect.stringContaining(`has ${ending}, and its ${name} has not aborted`),
    });
  });
});
