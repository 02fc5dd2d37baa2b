import type { Instant } from '../../../base/instants.ts';
import type { LogIndex } from '../replication/log.ts';
import type { RaftState } from './raft-state.ts';

/** The pause after a slow probe, in multiples of its duration. Without it, the probes would keep slow disks busy. */
const BACKOFF_FACTOR = 4;
const MAX_BACKOFF_MS = 30_000;
/** The limit of probes that wait for the leader's disk. A disk that has finished none of them is hung, not slow. */
const MAX_UNWRITTEN_PROBES = 2;
/**
 * A stall of this length ends leadership without a probe. The others may be able to elect a successor although they commit
 * nothing, as when one of them needs entries that the hung disk cannot read.
 */
const MAX_STALL_MS = 10_000;

/** Whether two consecutive writes of this duration, the candidate's and a voter's, fit into the mean election timeout. */
export function allowsElection(
  writeMs: number,
  timings: { readonly electionTimeoutMinMs: number; readonly electionTimeoutMaxMs: number },
): boolean {
  return 2 * writeMs <= (timings.electionTimeoutMinMs + timings.electionTimeoutMaxMs) / 2;
}

/**
 * Finds out whether a leader whose disk is stalled can be replaced (docs/internals/replication.md, rule 25, transfer). It
 * lasts for one leadership.
 *
 * An election needs two consecutive writes within one election timeout. If the other disks are slow too, as on throttled
 * shared storage, a leader that steps down has no successor, and even reads fail. So the leader appends an empty entry, and
 * measures how long the other voters take to commit it by themselves.
 */
export class StallProbe {
  readonly #state: RaftState;
  #pending: { readonly index: LogIndex; readonly sentAtMs: number } | undefined;
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  /** The number of probes since the leader's disk last finished a write. */
  #unwritten = 0;
  #givesUpAtMs = Number.POSITIVE_INFINITY;
  #shouldHandOver = false;

  constructor(state: RaftState) {
    this.#state = state;
  }

  shouldHandOver(): boolean {
    return this.#shouldHandOver;
  }

  get nextDeadlineMs(): number {
    if (this.#shouldHandOver) return Number.POSITIVE_INFINITY;
    return this.#needsProbe ? Math.min(this.#notBeforeMs, this.#givesUpAtMs) : this.#givesUpAtMs;
  }

  /** Runs after every input. */
  advance(at: Instant): void {
    const { replicator, elector } = this.#state;
    if (replicator === undefined) return;
    const { nowMs } = at;
    if (replicator.isDiskStalled) {
      this.#givesUpAtMs = Math.min(this.#givesUpAtMs, nowMs + MAX_STALL_MS);
    } else {
      this.#givesUpAtMs = Number.POSITIVE_INFINITY;
      this.#unwritten = 0;
    }
    if (this.#pending !== undefined && replicator.commitIndex >= this.#pending.index) {
      const tookMs = nowMs - this.#pending.sentAtMs;
      const couldElect = allowsElection(tookMs, elector.settings.timings);
      this.#shouldHandOver = replicator.isDiskStalled && (couldElect || this.#unwritten >= MAX_UNWRITTEN_PROBES);
      this.#notBeforeMs = nowMs + Math.min(MAX_BACKOFF_MS, BACKOFF_FACTOR * tookMs);
      this.#pending = undefined;
    }
    this.#shouldHandOver ||= nowMs >= this.#givesUpAtMs;
    if (nowMs < this.nextDeadlineMs) return;
    this.#pending = { index: replicator.position.index + 1, sentAtMs: nowMs };
    this.#unwritten += 1;
    this.#state.stepReplicator({ kind: 'propose', payloads: [new Uint8Array()], nowMs }, at);
  }

  /** Nothing suggests that other disks are better until they have committed an entry that this one lacks. */
  get #needsProbe(): boolean {
    const { replicator } = this.#state;
    if (this.#pending !== undefined) return false;
    return replicator?.isDiskStalled === true && replicator.commitIndex > replicator.durableIndex;
  }
}
