// The base of the scenarios that run pure cores without their runtime: electors, pool voters and members, and JetStream
// members. They share the engine's clock, monitor, runner and report. Messages are objects instead of bytes (links.ts),
// and a paused process handles its inbox before its timers (host.ts), which is the order that the runtime guarantees.
//
// Faults are drawn while the world runs, so that they can aim at the current leader. There is no schedule to shrink.

import { type Note, noted } from '../../../../src/testing/engine/coverage.ts';
import {
  type Breach,
  type InvariantLabel,
  InvariantViolation,
  Monitor,
  type Observers,
} from '../../../../src/testing/engine/monitor.ts';
import { describeCommonEvent, describeRun, type PlanFormat } from '../../../../src/testing/engine/report.ts';
import { type Scenario, type ScheduledPlan, StepLimitReached } from '../../../../src/testing/engine/runner.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { type Links, Weather } from './links.ts';
import { Timeline } from './timeline.ts';

type CoreEvent = Note | { readonly kind: 'step' };
type CoreObservers = Observers<CoreEvent, { readonly nowMs: number }>;

/** The invariants that a world checks, by name. */
export type InvariantTable = Readonly<Record<string, Omit<InvariantLabel, 'name'>>>;

const TOO_BUSY = { kind: 'liveness', source: 'the event limit of the scenario' } as const;

/** Records the first violation in a world of cores, and counts what happens in it. */
export class Checks {
  /** The number of times that each event has happened. A world in which nothing happens proves nothing. */
  readonly seen = new Map<string, number>();
  readonly #table: InvariantTable;
  readonly #timeline: Timeline;
  readonly #monitor: Monitor<CoreEvent, { readonly nowMs: number }>;

  constructor(table: InvariantTable, timeline: Timeline, observers?: CoreObservers) {
    this.#table = { ...table, 'the world comes to rest': TOO_BUSY };
    this.#timeline = timeline;
    this.#monitor = new Monitor(observers);
  }

  get breach(): Breach | undefined {
    return this.#monitor.breach;
  }

  get violation(): string | undefined {
    return this.breach && `${this.breach.invariant}: ${this.breach.text}`;
  }

  fail(name: string, text: string): void {
    const label = this.#table[name];
    if (label === undefined) throw new Error(`there is no invariant called ${name}`);
    this.#monitor.fail({ name, ...label }, text, this.#timeline.nowMs, this.#timeline.count + 1);
  }

  note(text: string): void {
    this.seen.set(text, (this.seen.get(text) ?? 0) + 1);
    const [monitor, timeline] = [this.#monitor, this.#timeline];
    // Only a trace subscribes to steps, to number its lines.
    for (; monitor.step < timeline.count && monitor.wants('step'); monitor.step++) {
      monitor.dispatch({ kind: 'step' }, timeline);
    }
    monitor.dispatch({ kind: 'note', text }, timeline);
  }
}

export interface CoreWorldOptions<Fault extends string> {
  readonly seed: number;
  /** The faults that may happen. Default: all. */
  readonly faults?: readonly Fault[];
  /** How long faults are injected, in milliseconds. */
  readonly faultyMs?: number;
  readonly observers?: CoreObservers;
}

interface CoreWorldSettings<Fault extends string> extends Required<Omit<CoreWorldOptions<Fault>, 'observers'>> {
  /** The maximum time between two faults. */
  readonly maxGapMs: number;
  /** Far more events than a correct world has. */
  readonly maxEvents: number;
}

export interface CoreReport {
  readonly seed: number;
  readonly breach: Breach | undefined;
  /** The name of the violated invariant, and the details. */
  readonly violation: string | undefined;
  readonly description: string;
  readonly seen: ReadonlyMap<string, number>;
  readonly replay: string;
  readonly events: number;
}

/** Checks safety under faults, then heals everything and checks that the cores recover. */
export abstract class CoreWorld<Fault extends string> {
  readonly harms: readonly string[] = [];
  /** The plan in one line. */
  abstract readonly description: string;
  /** The command that runs this seed again. */
  protected abstract readonly replay: string;
  protected abstract readonly checks: Checks;
  protected abstract readonly links: Links;
  protected readonly timeline = new Timeline();
  protected readonly weather: Weather<Fault>;
  protected readonly random: () => number;
  readonly #settings: CoreWorldSettings<Fault>;
  #untilStep = Number.POSITIVE_INFINITY;

  constructor(settings: CoreWorldSettings<Fault>) {
    this.#settings = settings;
    this.weather = new Weather(settings.faults);
    this.random = seededRandom(settings.seed);
  }

  get nowMs(): number {
    return this.timeline.nowMs;
  }

  get steps(): number {
    return this.timeline.count;
  }

  run(untilStep = Number.POSITIVE_INFINITY): CoreReport {
    const { timeline, weather, random, checks, description, replay } = this;
    const { seed, faultyMs, maxGapMs } = this.#settings;
    this.#untilStep = untilStep;
    const injectNext = (): void => {
      if (weather.calm || weather.kinds.length === 0) return;
      const fault = this.pick(weather.kinds);
      checks.note(fault);
      this.inject(fault);
      timeline.in(20 + random() * maxGapMs, injectNext);
    };
    timeline.in(random() * 1_000, injectNext);
    this.advance(faultyMs);
    weather.calmDown();
    this.links.healAll();
    if (checks.breach === undefined) this.recover();
    const { breach, violation, seen } = checks;
    return { seed, breach, violation, description, seen, replay, events: timeline.count };
  }

  /** There is nothing to release: simulated time just stops. */
  abandon(): void {}

  protected abstract inject(fault: Fault): void;

  /** Called when the faults have ended. Starts all machines, lets them recover, and checks liveness. */
  protected abstract recover(): void;

  /** Advances time by `ms`, or until an invariant is violated. */
  protected advance(ms: number): void {
    const { timeline, checks } = this;
    const { maxEvents } = this.#settings;
    if (checks.breach !== undefined) return;
    timeline.runUntil(timeline.nowMs + ms, () => {
      if (timeline.count > maxEvents) checks.fail('the world comes to rest', `more than ${maxEvents} events`);
      if (checks.breach !== undefined) return true;
      if (timeline.count >= this.#untilStep) throw new StepLimitReached();
      return false;
    });
  }

  protected pick<T>(choices: readonly T[]): T {
    const choice = choices[Math.floor(this.random() * choices.length)];
    if (choice === undefined) throw new Error('nothing to pick from');
    return choice;
  }
}

interface CorePlan extends ScheduledPlan {
  readonly description: string;
}

const FORMAT: PlanFormat<CorePlan> = {
  prng: 'mulberry32',
  describePlan: ({ description }) => description,
  describeFault: ({ kind }) => kind,
};

/** @param coverage the events that a long run must see. */
export function coreScenario<Fault extends string>(
  create: (options: CoreWorldOptions<never>) => CoreWorld<Fault>,
  coverage: readonly string[],
): Scenario<CorePlan, CoreEvent, { readonly nowMs: number }> {
  return {
    ...FORMAT,
    coverage: coverage.map((name) => noted(name)),
    drawPlan: (seed) => ({ seed, description: create({ seed }).description, schedule: [] }),
    describeEvent: describeCommonEvent,
    start({ seed }, observers, untilStep) {
      const world = create({ seed, observers });
      const play = async (): Promise<void> => {
        const { breach } = world.run(untilStep);
        if (breach !== undefined) throw new InvariantViolation(breach);
      };
      return { world, done: play() };
    },
  };
}

/** Runs `seeds` worlds from `firstSeed` on, and returns the first one that violates an invariant. */
export function firstFailure(
  seeds: number,
  firstSeed: number,
  run: (seed: number) => CoreReport,
): CoreReport | undefined {
  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    const report = run(seed);
    if (report.breach !== undefined) return report;
  }
  return undefined;
}

export function describeCoreFailure({ seed, breach, description, replay }: CoreReport): string {
  const plan = { seed, description, schedule: [] };
  return describeRun(FORMAT, { plan, breach, verdict: breach?.kind ?? 'passed' }, { replay });
}
