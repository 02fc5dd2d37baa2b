import type { Pool } from '../../../../src/pool/member/pool.ts';
import type { Clock } from '../../../../src/runtime/clock.ts';
import { timePassed } from '../../../../src/runtime/timeouts.ts';
import type { LeadOptions } from '../../../../src/runtime/work/lead-options.ts';
import type { Work } from '../../../../src/runtime/work/leader-task.ts';
import { drainingWork } from '../../../../src/testing/engine/machine.ts';
import {
  Playback,
  type RunReport,
  runScenario,
  type Scenario,
  type ScenarioOptions,
} from '../../../../src/testing/engine/runner.ts';
import { type WatchWork, WorkWatch } from '../../../../src/testing/engine/work-watch.ts';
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

/** The work that the members run under `lead()`. */
interface Workload extends Pick<LeadOptions, 'retry'> {
  readonly workOf: (clock: Clock, drainMs: number) => Work;
}

/** Pools of real members and real voters. */
export const poolScenario = (
  beforeHealing?: Phase,
  workload: Workload = { workOf: drainingWork },
): Scenario<PoolPlan, PoolWorldEvent, PoolWorldView> => ({
  coverage: POOL_COVERAGE,
  drawPlan: drawPoolPlan,
  describePlan: describePoolPlan,
  describeFault: describePoolFault,
  describeEvent: describePoolEvent,
  start(plan, { invariants = [], hearers = [] }, untilStep) {
    const watch = new WorkWatch();
    const service = plannedPoolService(plan, workload, watch, () => plan.quietAtMs - world.nowMs);
    const world: PoolWorld = new PoolWorld({ plan, service, invariants: [...invariants, watch], hearers });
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
 * to end (rule P8, handover), while other work returns at once. Some members take part for a while only, and come back later.
 *
 * @param faultsLeftMs returns the time until the faults end, in milliseconds. All members are back by then, and stay.
 */
function plannedPoolService(
  { members, shards }: PoolPlan,
  { workOf, retry }: Workload,
  watch: WorkWatch,
  faultsLeftMs: () => number,
): PoolServiceFactory {
  return ({ id, clock }) => ({
    async run(pool) {
      const plan = members.find((member) => member.id === id);
      if (plan === undefined) return;
      const watched = watch.forProcess(id);
      const work = workOf(clock, plan.drainMs);
      const sharing = shards === undefined ? [] : [pool.lead({ shards }, watched(work), { retry })];
      const leading = plan.elections.map((election) =>
        takePart({ pool, plan, clock, work, retry, watched, faultsLeftMs }, election),
      );
      await Promise.all([...sharing, ...leading]);
    },
  });
}

interface Participant extends Pick<LeadOptions, 'retry'> {
  readonly pool: Pool;
  readonly plan: MemberPlan;
  readonly clock: Clock;
  readonly work: Work;
  readonly watched: WatchWork;
  readonly faultsLeftMs: () => number;
}

async function takePart(participant: Participant, election: string): Promise<void> {
  const { pool, plan, clock, work, retry, watched, faultsLeftMs } = participant;
  const { comesAndGoesMs } = plan;
  const lead = (signal?: AbortSignal): Promise<void> => {
    const returning = watched(() => undefined, election);
    // It ends when the other call does, and for the same reason.
    pool.lead(election, returning, { signal }).catch(() => undefined);
    return pool.lead(election, watched(work, election), { signal, retry });
  };
  while (comesAndGoesMs !== undefined && faultsLeftMs() > 0) {
    const leaving = new AbortController();
    clock.setTimer(comesAndGoesMs, () => {
      if (faultsLeftMs() > 0) leaving.abort(leaving);
    });
    const reason = await lead(leaving.signal).catch((cause: unknown) => cause);
    // Otherwise the pool has closed.
    if (reason !== leaving) return;
    await timePassed(clock, Math.min(comesAndGoesMs, Math.max(0, faultsLeftMs())));
  }
  await lead();
}
