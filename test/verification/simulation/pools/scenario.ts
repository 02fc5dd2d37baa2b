import type { Pool } from '../../../../src/pool/member/pool.ts';
import type { Clock } from '../../../../src/runtime/clock.ts';
import { timePassed } from '../../../../src/runtime/timeouts.ts';
import { drainingWork } from '../../../../src/testing/engine/machine.ts';
import {
  Playback,
  type RunReport,
  runScenario,
  type Scenario,
  type ScenarioOptions,
} from '../../../../src/testing/engine/runner.ts';
import type { PoolWorldEvent, PoolWorldView } from '../../../../src/testing/pools/events.ts';
import { LEASE_PROMISES, POLL_INTERVAL_MS } from '../../../../src/testing/pools/invariants.ts';
import type { PoolServiceFactory } from '../../../../src/testing/pools/machines.ts';
import {
  describePoolFault,
  describePoolPlan,
  type MemberPlan,
  type PoolFault,
  type PoolPlan,
} from '../../../../src/testing/pools/plan.ts';
import { PoolWorld } from '../../../../src/testing/pools/world.ts';
import { POOL_COVERAGE } from './coverage.ts';
import { drawPoolPlan } from './draw-plan.ts';
import { describePoolEvent } from './trace.ts';

/** How long a world is watched once all is well, in multiples of `promiseMs`. */
const STEADY_PROMISES = 0.5;

type Phase = (world: PoolWorld, playback: Playback<PoolFault>) => Promise<void>;

/** Pools of real members and real voters. */
export const poolScenario = (beforeHealing?: Phase): Scenario<PoolPlan, PoolWorldEvent, PoolWorldView> => ({
  coverage: POOL_COVERAGE,
  drawPlan: drawPoolPlan,
  describePlan: describePoolPlan,
  describeFault: describePoolFault,
  describeEvent: describePoolEvent,
  start(plan, { invariants = [], hearers = [] }, untilStep) {
    const service = plannedPoolService(plan, () => plan.quietAtMs - world.nowMs);
    const world: PoolWorld = new PoolWorld({ plan, service, invariants, hearers });
    return { world, done: play(world, new Playback<PoolFault>(world, untilStep), beforeHealing) };
  },
});

export const POOL_SCENARIO = poolScenario();

export function runPoolWorld(
  seed: number,
  options?: ScenarioOptions<PoolPlan, PoolWorldEvent, PoolWorldView>,
): Promise<RunReport<PoolPlan>> {
  return runScenario(POOL_SCENARIO, seed, options);
}

async function play(world: PoolWorld, playback: Playback<PoolFault>, beforeHealing?: Phase): Promise<void> {
  const { promiseMs } = world.plan;
  await playback.injectFaults(beforeHealing && (() => beforeHealing(world, playback)));
  await playback.wait(LEASE_PROMISES * promiseMs);
  // The liveness invariant ends this loop if it takes too long.
  do {
    while (!world.isWell) await playback.wait(POLL_INTERVAL_MS);
    await playback.wait(STEADY_PROMISES * promiseMs);
    // A member that stepped down may have rejoined meanwhile, so its election needs a leader again.
  } while (!world.isWell);
  world.end();
}

/**
 * Makes the service of a drawn world. Each member wants to lead the elections of its plan, and its work needs some time
 * to end (rule P8, handover). Some members take part for a while only, and come back later.
 *
 * @param faultsLeftMs returns the time until the faults end, in milliseconds. All members are back by then, and stay.
 */
function plannedPoolService({ members, shards }: PoolPlan, faultsLeftMs: () => number): PoolServiceFactory {
  return ({ id, clock }) => ({
    async run(pool) {
      const plan = members.find((member) => member.id === id);
      if (plan === undefined) return;
      const sharing = shards === undefined ? [] : [pool.lead({ shards }, drainingWork(clock, plan.drainMs))];
      const leading = plan.elections.map((election) => takePart({ pool, plan, clock, faultsLeftMs }, election));
      await Promise.all([...sharing, ...leading]);
    },
  });
}

interface Participant {
  readonly pool: Pool;
  readonly plan: MemberPlan;
  readonly clock: Clock;
  readonly faultsLeftMs: () => number;
}

async function takePart({ pool, plan, clock, faultsLeftMs }: Participant, election: string): Promise<void> {
  const { comesAndGoesMs, drainMs } = plan;
  const work = drainingWork(clock, drainMs);
  while (comesAndGoesMs !== undefined && faultsLeftMs() > 0) {
    const leaving = new AbortController();
    clock.setTimer(comesAndGoesMs, () => {
      if (faultsLeftMs() > 0) leaving.abort(leaving);
    });
    const reason = await pool.lead(election, work, { signal: leaving.signal }).catch((cause: unknown) => cause);
    // Otherwise the pool has closed.
    if (reason !== leaving) return;
    await timePassed(clock, Math.min(comesAndGoesMs, Math.max(0, faultsLeftMs())));
  }
  await pool.lead(election, work);
}
