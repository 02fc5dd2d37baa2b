import type { Pool } from '../../../../src/pool/member/pool.js';
import type { Clock } from '../../../../src/runtime/clock.js';
import { timePassed } from '../../../../src/testing/clock/simulated-clock.js';
import { drainingWork } from '../../../../src/testing/engine/machine.js';
import { judge, type RunReport } from '../../../../src/testing/engine/runner.js';
import {
  describeFailedRun,
  type FailureOptions,
  type ShrunkRun,
  shrinkRun,
} from '../../../../src/testing/nodes/scenario.js';
import type { PoolHearer, PoolInvariant } from '../../../../src/testing/pools/events.js';
import { LEASE_PROMISES, LOOK_EVERY_MS } from '../../../../src/testing/pools/invariants.js';
import type { PoolServiceFactory } from '../../../../src/testing/pools/machines.js';
import type { MemberPlan, PoolPlan } from '../../../../src/testing/pools/plan.js';
import { describePoolPlan, describePoolSchedule } from '../../../../src/testing/pools/plan.js';
import { PoolWorld } from '../../../../src/testing/pools/world.js';
import { drawPoolPlan } from './draw-plan.js';

/** Options of {@link runPoolWorld}. */
export interface PoolRunOptions {
  /** Changes the plan that the seed has drawn, or replaces it. */
  readonly plan?: (drawn: PoolPlan) => PoolPlan;
  /** The indices of the items of the schedule that take place. Default: all. */
  readonly keep?: readonly number[];
  /** The service of each member. Default: the one of the plan. */
  readonly service?: PoolServiceFactory;
  /** Further invariants, in addition to those of the library. */
  readonly invariants?: readonly PoolInvariant[];
  /** Receivers of events. */
  readonly hearers?: readonly PoolHearer[];
  /** Ends the run after this many steps, in whatever state. */
  readonly untilStep?: number;
}

/** A limit for the healing. It covers the longest time that a message of a storm can be on its way. */
const HEALING_MS = 60_000;
/** The time for which a world is watched once all is well, in promises. */
const STEADY_PROMISES = 0.5;
/** A tolerance for sums of fractions of milliseconds. */
const ROUNDING_MS = 1e-6;

/**
 * Runs the world of a pool of one seed: first the faults of its schedule, then the healing, then leaders that must
 * stay, with all voters behind them. Never rejects because of anything that happens in the world.
 */
export async function runPoolWorld(seed: number, options: PoolRunOptions = {}): Promise<RunReport<PoolPlan>> {
  const { keep, untilStep = Number.POSITIVE_INFINITY, invariants = [], hearers = [] } = options;
  const drawn = drawPoolPlan(seed);
  const whole = options.plan?.(drawn) ?? drawn;
  const schedule = keep === undefined ? whole.schedule : keep.flatMap((index) => whole.schedule[index] ?? []);
  const plan = { ...whole, schedule };
  const { service = plannedPoolService(plan, () => plan.quietAtMs - world.nowMs) } = options;
  const world: PoolWorld = new PoolWorld({ plan, service, invariants, hearers });
  const outcome = await judge(world, () => playThrough(world, () => world.steps >= untilStep));
  return { plan: whole, ...outcome };
}

/** @param isCut tells whether the run should end now. */
async function playThrough(world: PoolWorld, isCut: () => boolean): Promise<void> {
  const { schedule, quietAtMs, promiseMs } = world.plan;
  const until = async (atMs: number, condition = (): boolean => false): Promise<boolean> => {
    const isThere = (): boolean => world.nowMs >= atMs - ROUNDING_MS;
    await world.until(() => isCut() || condition() || isThere(), Math.max(0, atMs - world.nowMs));
    return !isCut();
  };
  world.startAll();
  for (const { atMs, ...fault } of schedule) {
    if (!(await until(atMs))) return;
    world.strike(fault);
  }
  if (!(await until(quietAtMs))) return;
  world.heal();
  if (!(await until(world.nowMs + HEALING_MS, () => world.isHealed))) return;
  world.beginQuiet();
  if (!(await until(world.nowMs + LEASE_PROMISES * promiseMs))) return;
  // The invariant of liveness ends this if it takes too long.
  do {
    while (!world.isWell) if (!(await until(world.nowMs + LOOK_EVERY_MS))) return;
    if (!(await until(world.nowMs + STEADY_PROMISES * promiseMs))) return;
    // A member that has stepped down may have come back meanwhile, and wants a leader again.
  } while (!world.isWell);
  world.end();
}

/**
 * Makes the service of a drawn world. Each member wants to lead the elections of its plan, and its work needs some time
 * to end (rule P8, handover). Some members take part for a while only, and come back later.
 *
 * @param faultsLeftMs returns the time until the faults end, in milliseconds. All members are back by then, and stay.
 */
export function plannedPoolService({ members, shards }: PoolPlan, faultsLeftMs: () => number): PoolServiceFactory {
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

/** Looks for the shortest schedule that fails in the same way, as `shrink` does for nodes. */
export function shrinkPoolWorld(seed: number, options: PoolRunOptions = {}): Promise<ShrunkRun<PoolPlan>> {
  return shrinkRun((keep) => runPoolWorld(seed, { ...options, ...(keep !== undefined && { keep }) }), options.keep);
}

/** Describes a failed world of a pool, as `describeFailure` does for nodes. */
export function describePoolFailure(report: RunReport<PoolPlan>, options: FailureOptions): string {
  const { plan } = report;
  return describeFailedRun(report, options, {
    world: describePoolPlan(plan),
    schedule: describePoolSchedule(plan, options.keep),
  });
}
