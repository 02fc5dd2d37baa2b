import type { Hearer, Invariant } from './invariant.js';
import { healingMs } from './invariants/a-leader-after-healing.js';
import { plannedService } from './machine/planned-service.js';
import type { ServiceFactory } from './machine/service.js';
import { drawPlan } from './plan/draw-plan.js';
import type { Plan } from './plan/plan.js';
import { expectsSurplusVoters } from './plan/plan.js';
import { judge, type RunReport } from './watch/verdict.js';
import { World } from './world.js';

/** Options of {@link runWorld}. */
export interface RunOptions {
  /** Changes the plan that the seed has drawn, or replaces it. */
  readonly plan?: (drawn: Plan) => Plan;
  /** The indices of the items of the schedule that take place. Default: all. */
  readonly keep?: readonly number[];
  /** The service beside each node. Default: the one of the plan. */
  readonly service?: ServiceFactory;
  /** Further invariants, in addition to those of the library. */
  readonly invariants?: readonly Invariant[];
  /** Receivers of events. */
  readonly hearers?: readonly Hearer[];
  /** Ends the run after this many steps, in whatever state. */
  readonly untilStep?: number;
}

/** The report of a run of a world of nodes. */
export type WorldReport = RunReport<Plan>;

/** The time for which a healed world is watched once all nodes agree on a leader, in longest election timeouts. */
const STABLE_TIMEOUTS = 0.3;
/** The same for a world with too many voters. It takes longer until they are noticed (rule 3, cluster). */
const SURPLUS_TIMEOUTS = 5;
/** A limit for the healing. It covers the longest time that a message of a storm can be on its way. */
const HEALING_MS = 60_000;
/** A tolerance for sums of fractions of milliseconds. */
const ROUNDING_MS = 1e-6;
/**
 * A healed world gets this many times longer than the invariant of liveness allows. So the invariant reports a missing
 * leader first.
 */
const PATIENCE = 1.2;

/**
 * Runs the world of one seed: first the faults of its schedule, then the healing, then a leader that must stay. Never
 * rejects because of anything that happens in the world.
 */
export async function runWorld(seed: number, options: RunOptions = {}): Promise<WorldReport> {
  const { keep, untilStep = Number.POSITIVE_INFINITY } = options;
  const drawn = drawPlan(seed);
  const whole = options.plan?.(drawn) ?? drawn;
  const schedule = keep === undefined ? whole.schedule : keep.flatMap((index) => whole.schedule[index] ?? []);
  const plan = { ...whole, schedule };
  const { invariants = [], hearers = [], service = plannedService(plan) } = options;
  const world = new World({ plan, service, invariants, hearers });
  const outcome = await judge(world, () => playThrough(world, () => world.steps >= untilStep));
  return { plan: whole, ...outcome };
}

/** @param isCut tells whether the run should end now. */
async function playThrough(world: World, isCut: () => boolean): Promise<void> {
  const { schedule, quietAtMs, timings } = world.plan;
  const until = async (atMs: number, condition = (): boolean => false): Promise<boolean> => {
    await world.until(
      () => isCut() || condition() || world.nowMs >= atMs - ROUNDING_MS,
      Math.max(0, atMs - world.nowMs),
    );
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
  const { electionTimeoutMaxMs } = timings;
  const untilAgreed = (): Promise<boolean> =>
    until(world.nowMs + PATIENCE * healingMs(world.plan), () => world.agreedLeader !== undefined);
  if (!(await untilAgreed())) return;
  const watchedTimeouts = expectsSurplusVoters(world.plan) ? SURPLUS_TIMEOUTS : STABLE_TIMEOUTS;
  if (!(await until(world.nowMs + watchedTimeouts * electionTimeoutMaxMs))) return;
  // A call from before the healing may be handing leadership over at this very instant. It gets the time to end.
  if (!(await untilAgreed())) return;
  world.end();
}
