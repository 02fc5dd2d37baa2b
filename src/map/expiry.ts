// The time by which keys expire, and the leader's timer that removes them (docs/internals/replication.md, rule 49, expiry).
import { type Clock, calendarMs, type Timer } from '../runtime/clock.ts';
import type { MapCommand, Stall } from './commands.ts';

const TICK_MS = 1_000;

/** The part of an {@link ExpiryClock} that a snapshot stores. */
export interface ExpiryClockState {
  readonly aheadMs: number;
  readonly stall: Stall;
}

/**
 * The log's time, plus the ticks that leaders have counted while it was stalled. It stalls after a leader whose
 * clock was ahead, until the other clocks catch up. Without ticks, a wrong date would suspend all expiry for years.
 */
export class ExpiryClock {
  /** The time of the last command. */
  logMs = 0;
  #state: ExpiryClockState | undefined;

  constructor(state?: ExpiryClockState) {
    this.#state = state;
  }

  /** Undefined if the log's time has never stalled or skipped. */
  get state(): ExpiryClockState | undefined {
    return this.#state;
  }

  /** How far this clock is ahead of the log's time. It can be negative after {@link skip}. */
  get aheadMs(): number {
    return this.#state?.aheadMs ?? 0;
  }

  /** The stall at the log's present time, which has no ticks if none has been noticed. */
  get stall(): Stall {
    return this.#state?.stall.atMs === this.logMs ? this.#state.stall : { atMs: this.logMs, ticks: 0 };
  }

  isDue(deadline: number | undefined): boolean {
    return deadline !== undefined && deadline <= this.logMs + this.aheadMs;
  }

  /** During a stall the next tick may come at once, and must not shorten the key's life. */
  deadlineAfter(ttlMs: number): number {
    return this.logMs + this.aheadMs + ttlMs + (this.stall.ticks > 0 ? TICK_MS : 0);
  }

  /** Moves the log's time without bringing any deadline closer, since the leader's clock was only set forward. */
  skip(skippedMs: number): void {
    this.logMs += skippedMs;
    this.#state = { aheadMs: this.aheadMs - skippedMs, stall: this.stall };
  }

  /**
   * Counts a tick if `seen` is still the state, so that two leaders cannot count the same second. The first tick only marks
   * the stall.
   */
  tick(seen: Stall): void {
    const { atMs, ticks } = this.stall;
    if (seen.atMs !== atMs || seen.ticks !== ticks) return;
    this.#state = { aheadMs: this.aheadMs + (ticks > 0 ? TICK_MS : 0), stall: { atMs, ticks: ticks + 1 } };
  }
}

interface ExpiryTimerDeps {
  readonly clock: Clock;
  readonly machine: { readonly clock: ExpiryClock; readonly nextExpiryMs: number | undefined };
  readonly replica: {
    readonly election: { readonly state: string };
    propose(command: MapCommand<never>): Promise<unknown>;
  };
}

/** Keys that expire within this time share a command. It is also the delay after a command has failed. */
const MIN_DELAY_MS = 25;
/** How long a map with deadlines may go without a command: a share of the shortest remaining lifetime, within limits. */
const QUIET = { share: 0.1, minMs: 5_000, maxMs: 300_000 } as const;

/**
 * Proposes the removal of keys that are due, while this replica leads. The same command records the time in a quiet map, since
 * a restart of all replicas loses the time since the last command. A map without deadlines writes nothing.
 */
export class ExpiryTimer {
  readonly #deps: ExpiryTimerDeps;
  #timer: (Timer & { readonly atMs: number }) | undefined;
  #isProposing = false;
  /** A stall, and when this replica first saw it with that number of ticks. */
  #seen: (Stall & { readonly sinceMs: number }) | undefined;
  readonly #startedMs: number;
  /** The log's time, and when it may have been reached at the earliest, by the monotonic clock. */
  #quiet = { logMs: Number.NaN, sinceMs: 0 };

  constructor(deps: ExpiryTimerDeps) {
    this.#deps = deps;
    this.#startedMs = deps.clock.nowMs();
  }

  /** Call it when the earliest deadline or the leader may have changed. */
  update(): void {
    const { clock, machine, replica } = this.#deps;
    const expiryMs = replica.election.state === 'LEADER' ? machine.nextExpiryMs : undefined;
    if (expiryMs === undefined || this.#isProposing) {
      this.#stop();
      return;
    }
    const nowMs = clock.nowMs();
    const [dateMs, { logMs }] = [calendarMs(clock), machine.clock];
    // Polling notices a wall clock that has jumped, and counts the ticks of a stall. Outside a stall, all maps of a process wake
    // at the same instant, so that a host's groups share the disk writes and messages that record the time.
    const pollMs = dateMs < logMs ? TICK_MS / 4 : TICK_MS - (nowMs % TICK_MS);
    const delayMs = Math.max(MIN_DELAY_MS, Math.ceil(Math.min(expiryMs - Math.max(dateMs, logMs), pollMs)));
    if (this.#timer !== undefined && this.#timer.atMs <= nowMs + delayMs + 1) return;
    this.#stop();
    const timer = clock.setTimer(delayMs, () => void this.#run());
    this.#timer = { atMs: nowMs + delayMs, cancel: () => timer.cancel() };
  }

  #stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  async #run(): Promise<void> {
    const { clock, machine, replica } = this.#deps;
    this.#timer = undefined;
    this.#isProposing = true;
    try {
      const stall = this.#dueTick();
      const dateMs = calendarMs(clock);
      if (stall !== undefined || this.#isDue(dateMs) || this.#isTooQuiet(dateMs)) {
        await replica.propose({ expire: [], stall });
      }
      // The next tick is measured from here.
      this.#dueTick();
      // Each command removes a bounded number of keys.
      while (this.#isDue(machine.clock.logMs)) await replica.propose({ expire: [] });
    } catch {
      // Repeating a removal is harmless. The next timer does it, here or on the next leader.
    }
    this.#isProposing = false;
    this.update();
  }

  #isDue(atMs: number): boolean {
    const { machine, replica } = this.#deps;
    return replica.election.state === 'LEADER' && (machine.nextExpiryMs ?? Infinity) <= atMs;
  }

  #isTooQuiet(dateMs: number): boolean {
    const { clock, machine } = this.#deps;
    const [nowMs, { logMs }] = [clock.nowMs(), machine.clock];
    if (logMs !== this.#quiet.logMs) this.#quiet = { logMs, sinceMs: nowMs - TICK_MS };
    // By the date alone, one that is ahead for a moment would get into the log, and stall its time.
    const passedMs = Math.min(dateMs - logMs, nowMs - this.#quiet.sinceMs);
    const { nextExpiryMs } = machine;
    return nextExpiryMs !== undefined && passedMs >= this.quietMs(nextExpiryMs - logMs);
  }

  /** It begins low after a start, or a replica that keeps restarting would never record any time. */
  protected quietMs(leftMs: number): number {
    const uptimeMs = this.#quiet.sinceMs - this.#startedMs;
    return Math.max(QUIET.minMs, Math.min(QUIET.share * leftMs, QUIET.maxMs, uptimeMs));
  }

  /** A tick is due when the log's time is ahead of this clock, and the monotonic clock has run for a tick since the last. */
  #dueTick(): Stall | undefined {
    const { clock, machine } = this.#deps;
    const nowMs = clock.nowMs();
    const { stall } = machine.clock;
    if (calendarMs(clock) >= stall.atMs) return undefined;
    const seen = this.#seen?.atMs === stall.atMs && this.#seen.ticks === stall.ticks ? this.#seen : undefined;
    this.#seen = seen ?? { ...stall, sinceMs: nowMs };
    return stall.ticks === 0 || nowMs - this.#seen.sinceMs >= TICK_MS ? stall : undefined;
  }
}
