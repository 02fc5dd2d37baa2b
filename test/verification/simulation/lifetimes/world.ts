// A mostly quiet map goes through restarts, failovers and wrong dates, and the life of each key is judged by the true time
// (rule 49, expiry). The clocks are those of Linux, which tell a step from time that has passed.
import { ReplicatedMap } from '../../../../src/replica/index.ts';
import type { Note } from '../../../../src/testing/engine/coverage.ts';
import { InvariantViolation, Monitor, type Observers } from '../../../../src/testing/engine/monitor.ts';
import { derivedRng } from '../../../../src/testing/random.ts';
import { Cluster, type Member, type StartOptions } from '../../../replica/members/cluster.ts';
import { clockWithWrongDate } from '../../../support/settable-clock.ts';

export const STEPS = [
  'transfer',
  'restart',
  'rollingRestart',
  'leaderCrash',
  'partition',
  'blackout',
  'setDate',
  'setKey',
] as const;

export interface Step {
  readonly kind: (typeof STEPS)[number];
  /** The pause before the step. */
  readonly atMs: number;
  /** The position of a machine. */
  readonly whom: number;
  readonly forMs: number;
  /** By how much each machine's date is wrong after the step has restarted it, or set its clock. */
  readonly errorsMs: readonly number[];
  readonly ttlMs: number;
}

export interface LifetimePlan {
  readonly seed: number;
  readonly errorsMs: readonly number[];
  /** Of the first key. */
  readonly ttlMs: number;
  readonly takesSnapshots: boolean;
  readonly schedule: readonly Step[];
}

export const NOT_EARLY = 'no key expires early';
export const NOT_LATE = 'keys expire in time';

/** Slow heartbeats keep minutes of simulated time cheap. */
const timings = { heartbeatIntervalMs: 1_000, electionTimeoutMinMs: 3_000, electionTimeoutMaxMs: 5_000 };
const SAMPLE_MS = 250;
/** After a start or a reconnection, a replica needs this long to find the leader and to propose a command. */
const REJOIN_MS = 2_500;
/** A step may cost a tick of a stall, and the second within which a command counts as recent. */
const STEP_SLACK_MS = 2_000;
/** Each tick of a stall is late by the time that its command takes. */
const TICK_LOSS = 0.01;
/** Dates are whole milliseconds, and each leader rounds anew. */
const ROUNDING_MS = 1;

interface Key {
  readonly earliestMs: number;
  latestMs: number;
}

export class LifetimeWorld {
  readonly harms = [];
  steps = 0;
  readonly #plan: LifetimePlan;
  readonly #cluster = new Cluster();
  readonly #monitor: Monitor<Note, { readonly nowMs: number }>;
  readonly #errorsMs: number[];
  readonly #setErrors: ((errorMs: number) => void)[] = [];
  /** The keys that no replica has removed yet. */
  readonly #keys = new Map<string, Key>();
  #members: Member[] = [];
  #violation: InvariantViolation | undefined;

  constructor(plan: LifetimePlan, observers: Observers<Note, { readonly nowMs: number }>) {
    this.#plan = plan;
    this.#monitor = new Monitor(observers);
    this.#errorsMs = [...plan.errorsMs];
  }

  get nowMs(): number {
    return this.#cluster.clock.nowMs();
  }

  abandon(): void {
    for (const { clock } of this.#cluster.all) clock.kill();
  }

  async play(): Promise<void> {
    const cluster = this.#cluster;
    this.#members = await cluster.found('abc', (id) => this.#optionsOf('abc'.indexOf(id)));
    this.#sample();
    await this.setKey(this.#plan);
    for (const step of this.#plan.schedule) {
      await cluster.run(step.atMs);
      if (this.#violation !== undefined) break;
      this.steps += 1;
      this.#note(step.kind);
      this.#allow(() => STEP_SLACK_MS);
      await this[step.kind](step);
      await this.#rejoined();
    }
    while (this.#keys.size > 0 && this.#violation === undefined) await cluster.run(1_000);
    if (this.#violation !== undefined) throw this.#violation;
  }

  async setKey({ ttlMs }: { readonly ttlMs: number }): Promise<void> {
    const [name, key] = [`key${this.steps}`, { earliestMs: this.nowMs + ttlMs, latestMs: Infinity }];
    this.#keys.set(name, key);
    await this.#cluster.settled(this.#cluster.leader.map.set(name, true, { ttlMs }));
    key.latestMs = this.nowMs + ttlMs * (1 + TICK_LOSS) + STEP_SLACK_MS;
  }

  async transfer({ whom }: Step): Promise<void> {
    await this.#cluster.elect(this.#members[whom]);
  }

  async restart(step: Step): Promise<void> {
    const member = this.#members[step.whom];
    await this.#cluster.settled(member.map.close());
    await this.#cluster.run(step.forMs);
    await this.#start(step.whom, step);
  }

  async rollingRestart(step: Step): Promise<void> {
    for (const offset of [0, 1, 2]) {
      await this.restart({ ...step, whom: (step.whom + offset) % 3, forMs: step.forMs / 10 });
      await this.#rejoined();
    }
  }

  async leaderCrash(step: Step): Promise<void> {
    const cluster = this.#cluster;
    const at = this.#members.indexOf(cluster.leader);
    cluster.leader.kill();
    await cluster.run(step.forMs);
    const hasSuccessor = cluster.hasLeader;
    await this.#start(at, step);
    await cluster.until(() => cluster.hasLeader);
    // If it succeeds itself, nobody has told it the age of the last command.
    if (!hasSuccessor && this.#members[at].isLeader) this.#allow(quietMs);
  }

  async partition({ whom, forMs }: Step): Promise<void> {
    // Until its lease ends, it passes for a leader that can remove keys.
    if (this.#members[whom].isLeader) this.#allow(() => timings.electionTimeoutMinMs);
    const heal = this.#cluster.cutOff(this.#members[whom]);
    await this.#cluster.run(timings.electionTimeoutMaxMs + forMs);
    heal();
  }

  async blackout(step: Step): Promise<void> {
    this.#allow(quietMs);
    for (const member of this.#members) member.kill();
    await this.#cluster.run(step.forMs);
    for (const at of [0, 1, 2]) await this.#start(at, step);
  }

  /** A leader whose clock is set back loses the time since its last command. */
  async setDate({ whom, errorsMs }: Step): Promise<void> {
    if (this.#members[whom].isLeader && errorsMs[whom] < this.#errorsMs[whom]) this.#allow(quietMs);
    this.#errorsMs[whom] = errorsMs[whom];
    this.#setErrors[whom](errorsMs[whom]);
  }

  async #rejoined(): Promise<void> {
    await this.#cluster.until(() => this.#cluster.hasLeader);
    await this.#cluster.run(REJOIN_MS);
  }

  async #start(at: number, { errorsMs }: Step): Promise<void> {
    this.#errorsMs[at] = errorsMs[at];
    this.#members[at] = await this.#cluster.restart(this.#members[at]);
  }

  #optionsOf(at: number): StartOptions {
    const start = async (options) => {
      const { clock, setError } = clockWithWrongDate(options.clock, this.#errorsMs[at]);
      this.#setErrors[at] = setError;
      const rng = derivedRng(this.#plan.seed, `process ${this.#cluster.all.length}`);
      const map = await ReplicatedMap.start({ ...options, clock, rng });
      void this.#watch(map);
      return map;
    };
    return { timings, release: { start }, ...(this.#plan.takesSnapshots && { snapshotAfterBytes: 1 }) };
  }

  async #watch(map: ReplicatedMap<unknown>): Promise<void> {
    for await (const { key: name, value } of map.changes()) {
      const key = this.#keys.get(name);
      if (key === undefined || value !== undefined) continue;
      this.#keys.delete(name);
      this.#note('a key expires');
      const earlyMs = key.earliestMs - this.nowMs;
      if (earlyMs > ROUNDING_MS) this.#fail('safety', NOT_EARLY, `${name} is gone ${Math.round(earlyMs)} ms early`);
    }
  }

  /** The time without a leader may be added to every lifetime. */
  #sample(): void {
    if (!this.#cluster.hasLeader) this.#allow(() => SAMPLE_MS);
    for (const [name, { earliestMs, latestMs }] of this.#keys) {
      if (this.nowMs <= latestMs) continue;
      this.#fail(
        'liveness',
        NOT_LATE,
        `${name} is still there ${Math.round(this.nowMs - earliestMs)} ms after its ttl`,
      );
    }
    this.#cluster.clock.setTimer(SAMPLE_MS, () => this.#sample());
  }

  #allow(extraMs: (leftMs: number) => number): void {
    for (const key of this.#keys.values()) key.latestMs += extraMs(key.latestMs - this.nowMs);
  }

  #note(text: string): void {
    this.#monitor.dispatch({ kind: 'note', text }, this);
  }

  #fail(kind: 'safety' | 'liveness', invariant: string, text: string): void {
    const { steps: step, nowMs: atMs } = this;
    this.#violation ??= new InvariantViolation({ kind, invariant, source: 'rule 49', text, step, atMs });
  }
}

/** The longest time since the last command: a tenth of what was left then, and so a ninth of what is left now. */
function quietMs(leftMs: number): number {
  return Math.max(5_000, leftMs / 9);
}
