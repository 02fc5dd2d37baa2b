import { createHash } from 'node:crypto';
import { drainingWork } from '../engine/machine.js';
import { judge, type RunReport } from '../engine/runner.js';
import { drawPlan } from './draw-plan.js';
import type { Hearer, Invariant } from './events.js';
import { Trace } from './events.js';
import { healingMs } from './invariants/liveness.js';
import type { ServiceFactory } from './machine.js';
import { describePlan, describeSchedule, expectsSurplusVoters, type Plan } from './plan.js';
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

/**
 * Makes the service of a drawn plan: nothing, or work under `lead()` that takes some time to end (rule 9, leadership
 * transfer).
 */
export function plannedService({ drainMs }: Plan): ServiceFactory {
  if (drainMs === undefined) return () => ({});
  return ({ clock }) => ({
    async run(node) {
      if (!node.status().observer) await node.lead(drainingWork(clock, drainMs));
    },
  });
}

/** The shortest schedule of such a plan that still fails. */
export interface ShrunkRun<AnyPlan> {
  /** The indices of its items in the schedule of the seed, for `RunOptions.keep`. */
  readonly keep: readonly number[];
  readonly report: RunReport<AnyPlan>;
  /** The number of worlds that were run to find it. */
  readonly runs: number;
}

/** The shortest schedule of a world of nodes that still fails. */
export type Shrunk = ShrunkRun<Plan>;

/**
 * Looks for the shortest schedule of a seed that fails in the same way. It leaves out halves, quarters and so on, until
 * no item can be left out (delta debugging: Zeller and Hildebrandt, "Simplifying and isolating failure-inducing input",
 * 2002). The result is always the same for the same seed. A world that passes is returned as it is.
 */
export function shrink(seed: number, options: RunOptions = {}): Promise<Shrunk> {
  return shrinkRun((keep) => runWorld(seed, { ...options, ...(keep !== undefined && { keep }) }), options.keep);
}

/** Does the same for a world of any kind. @param run runs the world with these faults, or with all. */
export async function shrinkRun<AnyPlan extends { readonly schedule: readonly { readonly atMs: number }[] }>(
  run: (keep: readonly number[] | undefined) => Promise<RunReport<AnyPlan>>,
  given: readonly number[] | undefined,
): Promise<ShrunkRun<AnyPlan>> {
  const whole = await run(given);
  const first = given ?? whole.plan.schedule.map((_, index) => index);
  let best: ShrunkRun<AnyPlan> = { keep: first, report: whole, runs: 1 };
  if (whole.verdict === 'passed') return best;
  let runs = 1;
  const attempt = async (keep: readonly number[]): Promise<boolean> => {
    runs += 1;
    const report = await run(keep);
    if (report.verdict !== whole.verdict || report.breach?.invariant !== whole.breach?.invariant) return false;
    best = { keep, report, runs };
    return true;
  };
  // Faults after the failure cannot have caused it.
  const failedAtMs = whole.breach?.atMs ?? Number.POSITIVE_INFINITY;
  const before = first.filter((index) => (whole.plan.schedule[index]?.atMs ?? 0) <= failedAtMs);
  if (before.length < first.length) await attempt(before);
  let chunk = Math.ceil(best.keep.length / 2);
  while (chunk >= 1) {
    let shorter = false;
    for (let from = 0; from < best.keep.length; ) {
      const kept = best.keep.filter((_, index) => index < from || index >= from + chunk);
      if (await attempt(kept)) shorter = true;
      else from += chunk;
    }
    if (chunk === 1 && !shorter) break;
    chunk = chunk === 1 ? 1 : Math.ceil(chunk / 2);
  }
  return { ...best, runs };
}

/** Options of {@link describeFailure}. */
export interface FailureOptions {
  /** The command that repeats the run, without the seed: `npm run simulate --`. */
  readonly command: string;
  /** The version of the code, such as a commit. */
  readonly build?: string | undefined;
  /** The items of the schedule that were kept; undefined if all were. */
  readonly keep?: readonly number[] | undefined;
}

/** Describes a failed world: the broken invariant, the time, the world, and the command that repeats it. */
export function describeFailure(report: WorldReport, options: FailureOptions): string {
  const { plan } = report;
  return describeFailedRun(report, options, {
    world: describePlan(plan),
    schedule: describeSchedule(plan, options.keep),
  });
}

/** A plan in words. */
export interface PlanInWords {
  readonly world: string;
  /** The faults that were kept, one line for each. */
  readonly schedule: readonly string[];
}

/** Does the same for a world of any kind. */
export function describeFailedRun(
  { plan, breach, verdict }: RunReport<{ readonly seed: number; readonly schedule: readonly unknown[] }>,
  { command, build = 'unknown', keep }: FailureOptions,
  { world, schedule }: PlanInWords,
): string {
  if (breach === undefined) return `passed  seed ${plan.seed}`;
  const { invariant, source, text, step, atMs } = breach;
  const kept = keep === undefined ? '' : ` --keep ${keep.join(',') || 'none'}`;
  const overrides = keep === undefined ? 'none' : `keep ${keep.length} of ${plan.schedule.length} faults`;
  return [
    `FAILED  ${invariant} (${source})   step ${step}, t = ${atMs.toFixed(3)} ms`,
    `        ${text}`,
    `kind    ${verdict}`,
    `seed    ${plan.seed}    build ${build}    prng sfc32    overrides ${overrides}`,
    `world   ${world}`,
    'faults',
    ...schedule.map((line) => `        ${line}`),
    `replay  ${command} --seed ${plan.seed}${kept} --until ${step} --trace`,
  ].join('\n');
}

/** Runs a world and hashes its whole trace. Two runs that differ in one byte have different digests. */
export async function digestOf(
  seed: number,
  options: RunOptions = {},
): Promise<{ readonly digest: string; readonly report: WorldReport }> {
  return await digestOfTrace((write) => {
    return runWorld(seed, { ...options, hearers: [...(options.hearers ?? []), new Trace(write)] });
  });
}

/** Does the same for a world of any kind. @param run passes on each line of the trace. */
export async function digestOfTrace<Report>(
  run: (write: (line: string) => void) => Promise<Report>,
): Promise<{ readonly digest: string; readonly report: Report }> {
  const hash = createHash('sha256');
  const report = await run((line) => void hash.update(`${line}\n`));
  return { digest: hash.digest('hex').slice(0, 16), report };
}
