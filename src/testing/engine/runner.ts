import { createHash } from 'node:crypto';
import { causeText, isError } from '../../base/errors.ts';
import type { CoverageCondition } from './coverage.ts';
import {
  type Breach,
  type HearerOf,
  type InvariantOf,
  InvariantViolation,
  type Observers,
  type Occurrence,
} from './monitor.ts';
import type { PlanOf } from './plan.ts';
import { type PlanFormat, TraceOf } from './report.ts';

/** The part of a plan that the runner needs. */
export interface ScheduledPlan {
  readonly seed: number;
  readonly schedule: readonly { readonly kind: string; readonly atMs: number }[];
}

/** Everything that the runner needs to know about one product. */
export interface Scenario<Plan extends ScheduledPlan, Event extends Occurrence, View extends { readonly nowMs: number }>
  extends PlanFormat<Plan> {
  readonly coverage: readonly CoverageCondition<Event, View>[];
  drawPlan(seed: number): Plan;
  describeEvent(event: Event): string;
  /** Creates the world of a plan, and starts to play it. */
  start(plan: Plan, observers: Observers<Event, View>, untilStep: number): Run;
}

/** A world that is being played. */
export interface Run {
  readonly world: {
    readonly nowMs: number;
    readonly steps: number;
    readonly harms: readonly string[];
    abandon(): void;
  };
  /** Rejects with an `InvariantViolation`, or with whatever a process threw. */
  readonly done: Promise<void>;
}

export interface ScenarioOptions<Plan, Event extends Occurrence, View> {
  /** Modifies or replaces the plan that the seed has drawn. */
  readonly plan?: (drawn: Plan) => Plan;
  /** The indices of the schedule items to inject. Default: all. */
  readonly keep?: readonly number[] | undefined;
  /** Invariants to check in addition to the library's. */
  readonly invariants?: readonly InvariantOf<Event, View>[];
  readonly hearers?: readonly HearerOf<Event, View>[];
  /** Stops the run after this many steps, in whatever state. */
  readonly untilStep?: number | undefined;
  /** Receives one line for each event. */
  readonly trace?: ((line: string) => void) | undefined;
}

/** `crash` means that a process threw an error that no fault explains: a bug in the library or in a service. */
export type Verdict = 'passed' | 'safety' | 'liveness' | 'crash';

/** The result of one seed. */
export interface RunReport<Plan> {
  readonly plan: Plan;
  readonly verdict: Verdict;
  /** Undefined if the run passed. */
  readonly breach: Breach | undefined;
  /** The names of the violated invariants that the plan breaks on purpose. */
  readonly harms: readonly string[];
  readonly steps: number;
  readonly simulatedMs: number;
}

/** Runs one seed. Nothing that happens inside the world makes it reject. */
export async function runScenario<Plan extends ScheduledPlan, Event extends Occurrence, View extends { nowMs: number }>(
  scenario: Scenario<Plan, Event, View>,
  seed: number,
  options: ScenarioOptions<Plan, Event, View> = {},
): Promise<RunReport<Plan>> {
  const { keep, invariants = [], hearers = [], trace, untilStep = Number.POSITIVE_INFINITY } = options;
  const drawn = scenario.drawPlan(seed);
  const plan = options.plan?.(drawn) ?? drawn;
  const schedule = keep === undefined ? plan.schedule : keep.flatMap((index) => plan.schedule[index] ?? []);
  const tracing = trace === undefined ? [] : [new TraceOf<Event>(trace, scenario.describeEvent)];
  const observers = { invariants, hearers: [...hearers, ...tracing] };
  const { world, done } = scenario.start({ ...plan, schedule }, observers, untilStep);
  let verdict: Verdict = 'passed';
  let breach: Breach | undefined;
  try {
    await done;
  } catch (cause) {
    if (cause instanceof InvariantViolation) {
      breach = cause.breach;
      verdict = breach.kind;
    } else if (!(cause instanceof StepLimitReached)) {
      const text = isError(cause) ? (cause.stack ?? cause.message) : causeText(cause);
      const label = { kind: 'safety', invariant: 'nothing is thrown', source: 'docs/internals/election.md' } as const;
      breach = { ...label, text, step: world.steps, atMs: world.nowMs };
      verdict = 'crash';
    }
  }
  world.abandon();
  return { plan, verdict, breach, harms: world.harms, steps: world.steps, simulatedMs: world.nowMs };
}

/** Hashes the whole trace of a run. Two runs that differ in one byte have different digests. */
export async function digestOf<Report>(
  run: (trace: (line: string) => void) => Promise<Report>,
): Promise<{ readonly digest: string; readonly report: Report }> {
  const hash = createHash('sha256');
  const report = await run((line) => void hash.update(`${line}\n`));
  return { digest: hash.digest('hex').slice(0, 16), report };
}

// ---------------------------------------------------------------- playing a schedule

/** Unwinds a scenario's script when the run reaches `untilStep`. */
export class StepLimitReached extends Error {}

/** Covers the longest time that a message of a storm can be in flight. */
const MAX_HEALING_MS = 60_000;
/** A tolerance for sums of fractional milliseconds. */
const EPSILON_MS = 1e-6;

/** The part of a `Simulation` that a {@link Playback} drives. */
interface PlayedWorld<Fault> {
  readonly plan: PlanOf<Fault>;
  readonly nowMs: number;
  readonly steps: number;
  readonly isHealed: boolean;
  until(condition: () => boolean, limitMs: number): Promise<number>;
  startAll(): void;
  strike(fault: Omit<PlanOf<Fault>['schedule'][number], 'atMs'> | Fault): void;
  heal(): void;
  beginQuiet(): void;
}

/** Drives a world through its plan, and stops at `untilStep`. */
export class Playback<Fault> {
  readonly #world: PlayedWorld<Fault>;
  readonly #untilStep: number;

  constructor(world: PlayedWorld<Fault>, untilStep: number) {
    this.#world = world;
    this.#untilStep = untilStep;
  }

  /** Starts all processes, injects the scheduled faults, heals the world, and begins the quiet phase. */
  async injectFaults(beforeHealing?: () => Promise<void>): Promise<void> {
    const world = this.#world;
    world.startAll();
    for (const { atMs, ...fault } of world.plan.schedule) {
      await this.#advanceTo(atMs);
      world.strike(fault);
    }
    await this.#advanceTo(world.plan.quietAtMs);
    if (beforeHealing !== undefined) await beforeHealing();
    world.heal();
    await this.wait(MAX_HEALING_MS, () => world.isHealed);
    world.beginQuiet();
  }

  /** Advances time by `ms`, or until `condition` is true. Running out of time is not an error here. */
  wait(ms: number, condition?: () => boolean): Promise<void> {
    return this.#advanceTo(this.#world.nowMs + ms, condition);
  }

  async #advanceTo(atMs: number, condition = (): boolean => false): Promise<void> {
    const world = this.#world;
    const isOver = (): boolean => world.steps >= this.#untilStep || condition() || world.nowMs >= atMs - EPSILON_MS;
    await world.until(isOver, Math.max(0, atMs - world.nowMs));
    if (world.steps >= this.#untilStep) throw new StepLimitReached();
  }
}

// ---------------------------------------------------------------- shrinking

/** The shortest schedule that still fails. */
export interface ShrunkRun<AnyPlan> {
  /** The indices of its items in the seed's schedule, for the option `keep`. */
  readonly keep: readonly number[];
  readonly report: RunReport<AnyPlan>;
  /** The number of runs that it took. */
  readonly runs: number;
}

/**
 * Removes halves, quarters and so on from a schedule, as long as the same invariant fails (delta debugging: Zeller and
 * Hildebrandt, "Simplifying and isolating failure-inducing input", 2002). A run that passes is returned as it is.
 *
 * @param run runs the world with these items of the schedule, or with all.
 * @param given the items to start from. Default: all.
 */
export async function shrinkRun<Plan extends ScheduledPlan>(
  run: (keep: readonly number[] | undefined) => Promise<RunReport<Plan>>,
  given?: readonly number[],
): Promise<ShrunkRun<Plan>> {
  const whole = await run(given);
  const first = given ?? whole.plan.schedule.map((_, index) => index);
  let best: ShrunkRun<Plan> = { keep: first, report: whole, runs: 1 };
  if (whole.verdict === 'passed') return best;
  let runs = 1;
  const stillFails = async (keep: readonly number[]): Promise<boolean> => {
    runs += 1;
    const report = await run(keep);
    if (report.verdict !== whole.verdict || report.breach?.invariant !== whole.breach?.invariant) return false;
    best = { keep, report, runs };
    return true;
  };
  // Faults after the failure cannot have caused it.
  const failedAtMs = whole.breach?.atMs ?? Number.POSITIVE_INFINITY;
  const before = first.filter((index) => (whole.plan.schedule[index]?.atMs ?? 0) <= failedAtMs);
  if (before.length < first.length) await stillFails(before);
  let chunk = Math.ceil(best.keep.length / 2);
  while (chunk >= 1) {
    let isShorter = false;
    for (let from = 0; from < best.keep.length;) {
      if (await stillFails(best.keep.toSpliced(from, chunk))) isShorter = true;
      else from += chunk;
    }
    if (chunk === 1 && !isShorter) break;
    chunk = Math.ceil(chunk / 2);
  }
  return { ...best, runs };
}
