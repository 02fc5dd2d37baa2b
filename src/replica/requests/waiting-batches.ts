import type { Clock, Timer } from '../../runtime/clock.ts';

interface WaitingDeps {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly timeoutMs: number;
  readonly backpressure: { readonly spentMs: number; readonly window: { readonly rampUpMs: number } };
}

/** Shares of `timeoutMs`. */
const OF_TIMEOUT = {
  /** The interval at which the queue is checked while nothing else happens. */
  tick: 1 / 20,
  /** A queue is new until its first batch has waited this long. */
  new: 1 / 20,
  /**
   * A longer pause between two applied batches is an outage, which says nothing about capacity. The pause may be
   * twice as long if the rest of it was spent on applying the commands of others.
   */
  outage: 1 / 4,
  /** Commands that have all arrived within this time are one burst, whose rest may be far cheaper than its beginning. */
  burst: 1 / 4,
  /** How long the rate is measured before it is trusted. */
  measuring: 1 / 2,
  /** The queue is hopeless if its first batch has waited for `waited`, and its last is expected to wait for `expected`. */
  waited: 3 / 4,
  expected: 3 / 2,
  /** The longest wait from then on. */
  shedding: 1 / 4,
  /** The extra wait after an outage, in which the window opens for the batches that have outlasted it. */
  grace: 1 / 8,
} as const;

/**
 * The batches that wait for room in the `ProposalWindow`, in order. The limit for pending bytes bounds them.
 *
 * A burst may wait for all of `timeoutMs`. Under lasting overload that would make every write take so long, and callers
 * further upstream would time out first. So once the queue is hopeless, it sheds what has waited for a fraction of that time,
 * until it is empty.
 */
export class WaitingBatches<Batch extends { readonly commands: readonly unknown[] }> {
  readonly #deps: WaitingDeps;
  readonly #onTick: () => void;
  readonly #sinceMs = new Map<Batch, number>();
  #beganMs = 0;
  #newestMs = 0;
  #commands = 0;
  /** What has been applied since the queue began, or since the last outage. */
  #progress = { commands: 0, fromMs: 0, toMs: 0 };
  /** The total time spent on applying, at the end of that. */
  #spentMs = 0;
  #isShedding = false;
  #graceUntilMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  /** @param onTick is called regularly while batches wait. */
  constructor(deps: WaitingDeps, onTick: () => void) {
    this.#deps = deps;
    this.#onTick = onTick;
  }

  get commands(): number {
    return this.#commands;
  }

  get first(): Batch | undefined {
    return this.#commands === 0 ? undefined : this.#sinceMs.keys().next().value;
  }

  /** How much longer the first batch may wait. */
  get timeLeftMs(): number {
    const { backpressure, clock, timeoutMs } = this.#deps;
    const limitMs = this.#isShedding ? OF_TIMEOUT.shedding * timeoutMs : timeoutMs + backpressure.window.rampUpMs;
    const graceMs = clock.nowMs() < this.#graceUntilMs ? OF_TIMEOUT.grace * timeoutMs : 0;
    return limitMs + graceMs - this.#longestWaitMs;
  }

  leaderFound(): void {
    this.#graceUntilMs = this.#deps.clock.nowMs() + OF_TIMEOUT.grace * this.#deps.timeoutMs;
  }

  /** The measured cost of a command says little about a new queue: it may stem from one slow command long ago. */
  get isNew(): boolean {
    return this.#longestWaitMs < OF_TIMEOUT.new * this.#deps.timeoutMs;
  }

  get #longestWaitMs(): number {
    const nowMs = this.#deps.clock.nowMs();
    return nowMs - (this.#sinceMs.values().next().value ?? nowMs);
  }

  add(batch: Batch): void {
    const nowMs = this.#deps.clock.nowMs();
    if (this.#commands === 0) {
      this.#progress = { commands: 0, fromMs: nowMs, toMs: nowMs };
      this.#spentMs = this.#deps.backpressure.spentMs;
      this.#beganMs = nowMs;
      this.#arm();
    }
    this.#sinceMs.set(batch, nowMs);
    this.#newestMs = nowMs;
    this.#commands += batch.commands.length;
  }

  /** Returns whether the batch was waiting. */
  delete(batch: Batch): boolean {
    if (!this.#sinceMs.delete(batch)) return false;
    this.#commands -= batch.commands.length;
    if (this.#commands === 0) {
      this.#isShedding = false;
      this.#timer?.cancel();
    }
    return true;
  }

  /** Call it when a batch of this replica has been applied. */
  progressed(commands: number): void {
    if (this.#commands === 0) return;
    const nowMs = this.#deps.clock.nowMs();
    const { spentMs } = this.#deps.backpressure;
    const outageMs = OF_TIMEOUT.outage * this.#deps.timeoutMs;
    const applyingMs = Math.min(outageMs, spentMs - this.#spentMs);
    this.#spentMs = spentMs;
    if (nowMs - this.#progress.toMs - applyingMs > outageMs) {
      this.#progress = { commands: 0, fromMs: nowMs, toMs: nowMs };
      return;
    }
    this.#progress.commands += commands;
    this.#progress.toMs = nowMs;
    this.#isShedding ||= this.#isHopeless;
  }

  get #isHopeless(): boolean {
    const { timeoutMs } = this.#deps;
    const { commands, fromMs, toMs } = this.#progress;
    if (toMs - fromMs < OF_TIMEOUT.measuring * timeoutMs || this.#longestWaitMs < OF_TIMEOUT.waited * timeoutMs)
      return false;
    if (this.#newestMs - this.#beganMs < OF_TIMEOUT.burst * timeoutMs) return false;
    const drainMs = (this.#commands * (toMs - fromMs)) / commands;
    // The margin is for bursts. After a lasting overload, it would leave a backlog that delays the recovery.
    const isLasting = this.#newestMs - fromMs > timeoutMs;
    const limitMs = OF_TIMEOUT.expected * timeoutMs;
    const lastingLimitMs = Math.min(limitMs, timeoutMs + this.#deps.backpressure.window.rampUpMs);
    return toMs - this.#newestMs + drainMs > (isLasting ? lastingLimitMs : limitMs) || this.timeLeftMs <= 0;
  }

  #arm(): void {
    this.#timer = this.#deps.clock.setTimer(OF_TIMEOUT.tick * this.#deps.timeoutMs, () => {
      this.#arm();
      this.#onTick();
    });
  }
}
