import type { GraftError } from '../../src/base/errors.ts';
import type {
  AttemptEvent,
  CronLike,
  ScheduledJob,
  ScheduledRun,
  ScheduleOptions,
  ScheduleStore,
} from '../../src/index.ts';
import { Reporter } from '../../src/runtime/reporter.ts';
import { timePassed } from '../../src/runtime/timeouts.ts';
import { parseLead } from '../../src/runtime/work/lead-options.ts';
import { LeaderTasks } from '../../src/runtime/work/leader-tasks.ts';
import type { ScheduleRecord } from '../../src/schedule/core/schedule.ts';
import { FailureHandover } from '../../src/schedule/failure-handover.ts';
import { Schedules } from '../../src/schedule/schedules.ts';
import { NodeClock } from '../../src/testing/clock/node-clock.ts';
import { SimulatedClock } from '../../src/testing/clock/simulated-clock.ts';

/** The wall time at which a simulated clock starts. */
export const EPOCH_MS = Date.UTC(2024, 0, 1);

/** Due at every multiple of `seconds`. Much cheaper than croner. */
export function every(seconds: number): CronLike {
  const ms = seconds * 1_000;
  return { getPattern: () => `every ${seconds}`, nextRun: (after) => new Date((Math.floor(+after / ms) + 1) * ms) };
}

export function secondOf({ scheduledAt }: ScheduledRun): number {
  return (+scheduledAt - EPOCH_MS) / 1_000;
}

export function range(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

/** Holds the record of one schedule. */
export class MemoryStore implements ScheduleStore {
  text: string | undefined;
  /** Every value that it has held. */
  readonly history: string[] = [];

  get record(): ScheduleRecord | undefined {
    const stored = this.text === undefined ? undefined : JSON.parse(this.text);
    return stored?.record ?? stored;
  }

  watch(): () => void {
    return () => undefined;
  }

  async read(): Promise<string | undefined> {
    return this.text;
  }

  async replace(_name: string, expected: string | undefined, record: string): Promise<boolean> {
    if (this.text !== expected) return false;
    this.text = record;
    this.history.push(record);
    return true;
  }
}

/** Holds the records of any number of schedules. */
export class MemoryStores implements ScheduleStore {
  readonly texts = new Map<string, string>();

  async read(name: string): Promise<string | undefined> {
    return this.texts.get(name);
  }

  async replace(name: string, expected: string | undefined, record: string): Promise<boolean> {
    return this.texts.get(name) === expected && !!this.texts.set(name, record);
  }
}

export interface InstanceOptions extends ScheduleOptions {
  readonly pattern?: string | CronLike;
  readonly job?: (run: ScheduledRun, instance: Instance) => ReturnType<ScheduledJob>;
  readonly wallOffsetMs?: number;
}

/** Instances with real leader work and schedules, whose leadership the test assigns. */
export class Stage {
  readonly clock = new SimulatedClock();
  readonly store = new MemoryStore();
  /** The scheduled second of each call of a job. */
  readonly started: number[] = [];
  lastTerm = 0;

  start(options: InstanceOptions = {}): Instance {
    return new Instance(this, options);
  }

  /** Advances to this many seconds after the start. */
  until(second: number): Promise<void> {
    return this.clock.advance(second * 1_000 - this.clock.nowMs());
  }
}

export class Instance {
  readonly clock: NodeClock;
  readonly errors: GraftError[] = [];
  readonly warnings: string[] = [];
  readonly infos: string[] = [];
  readonly attempts: AttemptEvent[] = [];
  readonly tasks: LeaderTasks;
  readonly schedules: Schedules;
  readonly #stage: Stage;
  term: number | undefined;

  constructor(stage: Stage, { pattern = every(1), job, wallOffsetMs = 0, ...options }: InstanceOptions) {
    const clock = new NodeClock(stage.clock, { wallOffsetMs });
    const writeLine = (level, text, { err }) => {
      if (level === 'warn' && err === undefined) this.warnings.push(text);
      if (level === 'info') this.infos.push(text);
    };
    const reporter = new Reporter({ clock, events: { asyncError: true, run: true }, name: 'test', writeLine });
    reporter.events.on('asyncError', (error) => this.errors.push(error));
    reporter.events.on('run', (event) => this.attempts.push(event));
    this.#stage = stage;
    this.clock = clock;
    this.tasks = new LeaderTasks({
      timers: clock,
      nowMs: () => clock.nowMs(),
      drainTimeoutMs: 5_000,
      isLeader: (term) => term === this.term,
      changed: async () => undefined,
      report: reporter.report,
    });
    this.schedules = new Schedules({
      instance: `after-term-${stage.lastTerm}`,
      reporter,
      drainTimeoutMs: 5_000,
      store: stage.store,
      // Only the test moves leadership.
      handoverFor: () => new FailureHandover(async () => undefined),
      lead: (_name, work, leadOptions) => this.tasks.run(work, this.term, parseLead(work, leadOptions)),
    });
    const recorded: ScheduledJob = (run) => {
      stage.started.push(secondOf(run));
      return job?.(run, this);
    };
    void this.schedules.run({ name: 'report', pattern, job: recorded, options });
  }

  get codes(): readonly string[] {
    return this.errors.map(({ code }) => code);
  }

  get status() {
    return this.schedules.status().schedules?.[0];
  }

  /** Resolves with the scheduled second of the run, or with the code of the error. */
  trigger(options = {}): Promise<number | string> {
    return this.schedules.trigger('report', options).then(
      (at) => (+at - EPOCH_MS) / 1_000,
      ({ code }) => code,
    );
  }

  /** Like {@link trigger}, for a `PauseCommand`, or the second to run the job for. */
  command(what: string | number, options = {}): Promise<number | string> {
    return this.trigger({ command: typeof what === 'number' ? String(EPOCH_MS + what * 1_000) : what, ...options });
  }

  /** The history as `second state attempt`, or `second skipped reason`. */
  get history(): string[] {
    return this.status.runs.map(
      ({ atMs, state, attempt, reason }) => `${(atMs - EPOCH_MS) / 1_000} ${state} ${reason ?? attempt}`,
    );
  }

  elect(): this {
    this.#stage.lastTerm += 1;
    this.term = this.#stage.lastTerm;
    this.tasks.renew();
    this.tasks.begin(this.term);
    return this;
  }

  loseLease(): void {
    this.term = undefined;
    this.tasks.abort('the lease has expired');
  }

  kill(): void {
    this.term = undefined;
    this.clock.kill();
  }

  async handOver(): Promise<void> {
    let isDrained = false;
    void this.tasks.drain().then(() => {
      isDrained = true;
    });
    await this.#stage.clock.advanceUntil(() => isDrained, 8_000);
    this.loseLease();
  }

  /** Takes `ms`, whatever the signals say. */
  work(ms: number): Promise<void> {
    return timePassed(this.clock, ms);
  }

  /** Takes `ms`, or throws as soon as `signal` aborts. */
  async workUnless(signal: AbortSignal, ms: number): Promise<void> {
    await Promise.race([this.work(ms), new Promise((resolve) => signal.addEventListener('abort', resolve))]);
    signal.throwIfAborted();
  }
}
