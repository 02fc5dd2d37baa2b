import type { Clock } from '../../runtime/clock.ts';
import { ApplyCost, type ApplyLoad, MAX_BATCH_COMMANDS } from '../limits/apply-load.ts';

export interface WindowDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly timeoutMs: number;
  readonly electionTimeoutMinMs: number;
  readonly limits: { readonly load: ApplyLoad };
}

interface Amount {
  commands: number;
  bytes: number;
}

/** A batch in flight. */
export interface Flight extends Readonly<Amount> {
  readonly sentAtMs: number;
  /** `ApplyLoad.spentMs` at that time. */
  readonly spentMs: number;
  /** `ProposalWindow.appliedBytes` at that time. */
  readonly appliedBytes: number;
  /** All that was in flight then, including this batch. */
  readonly totalCommands: number;
  readonly totalBytes: number;
  /** The commands that were in flight or waiting then. */
  readonly demand: number;
  /** Whether so little was ahead of it that its latency is that of disks and network, and not that of a queue. */
  readonly isProbe: boolean;
}

/**
 * Shares of `timeoutMs`: the work in the minimum window, the queueing that a window aims at, the longest stay of an aborted
 * batch, and the pause after which a demand counts as new.
 */
const OF_TIMEOUT = { minWork: 1 / 20, queueing: 1 / 8, abandoned: 1 / 2, trust: 1 / 50 } as const;
/** A disk that has fallen behind releases its backlog onto the links at once, so bytes may queue only for this share of the election timeout. */
const LINK_QUEUEING = 1 / 4;
/** The bytes in the minimum window, for each millisecond of the election timeout. */
const MIN_BYTES_PER_MS = 512;
/** The minimum window until the state machine has been measured. */
const INITIAL_COMMANDS = 8;
/** The round trips in which a window can grow from its minimum to the limit for pending bytes. */
const RAMP_UP_ROUNDS = 8;

/**
 * Limits the commands that a replica has sent and not yet applied (docs/internals/replication.md, rule 29, bounds). A sent
 * command cannot be withdrawn, so only as many may be in flight as will be applied well within `timeoutMs`.
 *
 * By Little's law, a batch that took `latency` with `n` commands in flight shows a rate of `n / latency`. The window is that
 * rate times a target latency, so it follows the bottleneck wherever that is, and shrinks when other replicas compete. The
 * target includes twice the latency without queueing, or distance and slow disks would pass for overload. A batch also needs
 * room in the `LinkWindow` of its route.
 */
export class ProposalWindow {
  readonly cost: ApplyCost;
  /** The total size of the applied entries, whoever has proposed them. */
  appliedBytes = 0;
  readonly #deps: WindowDeps;
  readonly #inFlight: Amount = { commands: 0, bytes: 0 };
  /** What the last applied batch has shown to be possible. */
  readonly #measured: Amount = { commands: 0, bytes: 0 };
  #baseLatencyMs = 0;
  /** The highest recent demand of which a batch has been applied. */
  readonly #sampled = { demand: 0, untilMs: 0 };
  /** By serial, the batches that all their callers have given up. They are part of the window, which bounds their number. */
  #abandoned: Map<number, Flight> | undefined;

  constructor(deps: WindowDeps) {
    this.#deps = deps;
    this.cost = new ApplyCost(deps.limits.load);
  }

  get isEmpty(): boolean {
    return this.#inFlight.commands === 0;
  }

  /** How long a burst may have to wait only because the window starts small. */
  get rampUpMs(): number {
    return Math.min(RAMP_UP_ROUNDS * this.#baseLatencyMs, this.#deps.timeoutMs);
  }

  /** An empty window has room for any batch. */
  get hasRoom(): boolean {
    const { commands, bytes } = this.#inFlight;
    return (
      commands < Math.max(this.#minCommands, this.#measured.commands) &&
      bytes < this.maxBytes &&
      (commands < MAX_BATCH_COMMANDS * this.#share || commands < this.trustedCommands)
    );
  }

  /** The `LinkWindow` cannot replace this limit: its probes touch no disk, so it stays open while the followers' disks stall. */
  protected get maxBytes(): number {
    return Math.max(this.#minBytes, this.#measured.bytes);
  }

  /**
   * How far the measurements can be trusted. A sudden rise in demand may consist of other, much slower commands, so it has to
   * wait until its first batch is applied. And the cost of a command shows a slowdown sooner than the rate does.
   */
  get trustedCommands(): number {
    const { clock, timeoutMs } = this.#deps;
    if (clock.nowMs() >= this.#sampled.untilMs) return 0;
    const affordable = this.#targetMs(OF_TIMEOUT.queueing * timeoutMs) / (this.cost.commandMs ?? 0);
    return Math.min(2 * this.#sampled.demand, affordable);
  }

  /** A batch is sent as a whole, so for a very slow state machine it has to be small. */
  get maxBatchCommands(): number {
    return Math.min(MAX_BATCH_COMMANDS, this.commandsWithin(OF_TIMEOUT.queueing * this.#deps.timeoutMs));
  }

  /** How many commands this replica can apply in its share of that time. Infinite until that has been measured. */
  commandsWithin(ms: number): number {
    return Math.max(1, (ms * this.#share) / (this.cost.commandMs ?? 0));
  }

  /** @param unsent the number of commands behind this batch. */
  add({ commands, bytes }: Amount, unsent: number): Flight {
    const { clock, limits } = this.#deps;
    const inFlight = this.#inFlight;
    const isProbe = inFlight.commands < this.#minCommands && inFlight.bytes < this.#minBytes;
    inFlight.commands += commands;
    inFlight.bytes += bytes;
    const { commands: totalCommands, bytes: totalBytes } = inFlight;
    return {
      commands,
      bytes,
      totalCommands,
      totalBytes,
      demand: totalCommands + unsent,
      isProbe,
      sentAtMs: clock.nowMs(),
      spentMs: limits.load.spentMs,
      appliedBytes: this.appliedBytes,
    };
  }

  /** Resizes the window by a batch that has just been applied. */
  measure(flight: Flight): void {
    const { commands, bytes, appliedBytes, sentAtMs, spentMs, totalCommands, totalBytes, demand, isProbe } = flight;
    const { clock, limits, timeoutMs, electionTimeoutMinMs } = this.#deps;
    const nowMs = clock.nowMs();
    const latencyMs = Math.max(1, nowMs - sentAtMs);
    const transitMs = Math.max(1, latencyMs - (limits.load.spentMs - spentMs));
    // A replica that took the queue of the others for distance would enlarge its window, and then they would do the same.
    const wasQueued = this.appliedBytes - appliedBytes - bytes > 2 * MIN_BYTES_PER_MS * electionTimeoutMinMs;
    this.#baseLatencyMs = Math.min(this.#baseLatencyMs, latencyMs);
    if (isProbe && (!wasQueued || this.#baseLatencyMs === 0)) {
      // Behind other batches, applying overlaps with the transit, which then seems shorter than it is.
      this.#baseLatencyMs = Math.max(commands === totalCommands ? 0 : this.#baseLatencyMs, transitMs);
    }
    const targetMs = this.#targetMs(OF_TIMEOUT.queueing * timeoutMs);
    if (demand >= this.#sampled.demand || nowMs >= this.#sampled.untilMs) {
      this.#sampled.demand = demand;
      this.#sampled.untilMs = nowMs + OF_TIMEOUT.trust * timeoutMs + 2 * latencyMs;
    }
    this.#measured.commands = (totalCommands / latencyMs) * targetMs;
    this.#measured.bytes = (totalBytes / transitMs) * this.#targetMs(LINK_QUEUEING * electionTimeoutMinMs);
  }

  /** Call it when nothing is pending. A rate that one group has had to itself does not hold when many begin at once. */
  forgetRate(): void {
    this.#measured.commands = 0;
    this.#measured.bytes = 0;
  }

  remove({ commands, bytes }: Flight): void {
    this.#inFlight.commands -= commands;
    this.#inFlight.bytes -= bytes;
  }

  /** An aborted batch is applied all the same. If it left the window, impatient clients could build any backlog. */
  abandon(serial: number, flight: Flight): void {
    this.#abandoned ??= new Map();
    this.#abandoned.set(serial, flight);
  }

  /** Removes the abandoned batches up to that serial, and those so old that they were probably lost. */
  releaseAbandoned(upTo = 0): void {
    if (this.#abandoned === undefined) return;
    for (const [serial, flight] of this.#abandoned) {
      if (serial > upTo && !this.#seemsLost(flight)) return;
      this.#abandoned.delete(serial);
      this.remove(flight);
    }
    this.#abandoned = undefined;
  }

  /** A backlog in the state machine explains a delay only as far as that time was spent on applying. */
  #seemsLost({ sentAtMs, spentMs }: Flight): boolean {
    const { clock, limits, timeoutMs, electionTimeoutMinMs } = this.#deps;
    const ageMs = clock.nowMs() - sentAtMs;
    const transitMs = ageMs - (limits.load.spentMs - spentMs);
    return ageMs >= OF_TIMEOUT.abandoned * timeoutMs || transitMs >= this.#targetMs(electionTimeoutMinMs);
  }

  /** At most halfway from the base latency to the timeout. A target below the base latency would keep shrinking the window. */
  #targetMs(queueingMs: number): number {
    return Math.min(queueingMs + 2 * this.#baseLatencyMs, (this.#baseLatencyMs + this.#deps.timeoutMs) / 2);
  }

  get #minCommands(): number {
    if (this.cost.commandMs === undefined) return INITIAL_COMMANDS * this.#share;
    const { timeoutMs } = this.#deps;
    return this.commandsWithin(
      OF_TIMEOUT.minWork * timeoutMs + Math.min(this.#baseLatencyMs, OF_TIMEOUT.queueing * timeoutMs),
    );
  }

  get #minBytes(): number {
    return MIN_BYTES_PER_MS * this.#deps.electionTimeoutMinMs * this.#share;
  }

  /** The groups of a host divide the minimum window instead of sharing it, so one without a quorum cannot block the others. */
  get #share(): number {
    return 1 / Math.max(1, this.#deps.limits.load.proposers);
  }
}
