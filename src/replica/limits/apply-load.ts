import type { Clock } from '../../runtime/clock.ts';
import type { BeatRoundTrips, LinkWindow } from './link-window.ts';

/** Refusals count as an overload once they have gone on for `afterMs`, and until there has been none for `untilMs`. */
const OVERLOAD = { afterMs: 1_000, untilMs: 3_000 } as const;
/** The average cost of a command is taken over about this much recent work. */
const HORIZON = { ms: 200, commands: 1_024 } as const;
/** Less work than this is too noisy to be a measurement by itself. */
const SIGNIFICANT_MS = 5;

/** The callers of a batch wait until its last command is applied, so batches are kept small. */
export const MAX_BATCH_COMMANDS = 128;

/** The load on one event loop and its links, which the groups of a host share. */
export class ApplyLoad {
  /** The total time that has been spent on applying entries. */
  spentMs = 0;
  /** The total size of those entries. */
  appliedBytes = 0;
  /** By route; see `linkWindowOf`. */
  readonly links = new Map<string, LinkWindow>();
  /** Set on a host. */
  beats: BeatRoundTrips | undefined;
  /** The number of replicas that have pending commands. */
  proposers = 0;
  /** The commands that were refused since the last slice of applying, because too many were pending. */
  shedCommands = 0;
  readonly #clock: Pick<Clock, 'nowMs'>;
  #firstRefusalMs = 0;
  #lastRefusalMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** Whether writes keep being refused because too many are waiting. */
  get isOverloaded(): boolean {
    const isRecent = this.#clock.nowMs() - this.#lastRefusalMs < OVERLOAD.untilMs;
    return isRecent && this.#lastRefusalMs - this.#firstRefusalMs >= OVERLOAD.afterMs;
  }

  refused(): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#lastRefusalMs >= OVERLOAD.untilMs) this.#firstRefusalMs = nowMs;
    this.#lastRefusalMs = nowMs;
  }
}

/** Measures how long the state machine of one replica takes for a command, whoever has proposed it. */
export class ApplyCost {
  /** Undefined until a command has been applied. */
  commandMs: number | undefined;
  readonly #load: ApplyLoad;
  #ms = 0;
  #commands = 0;
  #newMs = 0;
  #newCommands = 0;

  constructor(load: ApplyLoad) {
    this.#load = load;
  }

  applied(commands: number): void {
    this.#newCommands += commands;
  }

  /** Called after each time slice of applying. An entry may take many of them, and its commands count at its end. */
  spent(ms: number): void {
    this.#load.spentMs += ms;
    this.#newMs += ms;
    if (this.#newCommands === 0) {
      if (this.commandMs !== undefined) this.commandMs = Math.max(this.commandMs, this.#newMs / MAX_BATCH_COMMANDS);
      return;
    }
    this.#ms += this.#newMs;
    this.#commands += this.#newCommands;
    // In the average, a thousand cheap commands would hide that the last ones were slow.
    const latestMs = this.#newMs >= SIGNIFICANT_MS ? this.#newMs / this.#newCommands : 0;
    this.#newMs = 0;
    this.#newCommands = 0;
    this.commandMs = Math.max(latestMs, this.#ms / this.#commands);
    const kept = Math.min(1, HORIZON.ms / this.#ms, HORIZON.commands / this.#commands);
    this.#ms *= kept;
    this.#commands *= kept;
  }
}
