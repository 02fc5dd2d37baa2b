import { GraftError } from '../base/errors.js';
import { diagnose, diagnosisOf } from '../base/remedies.js';
import type { LogIndex } from '../core/replication/log.js';
import { BACKOFF_MS, type SnapshotDeps, type SnapshotTaker } from './snapshots.js';

/** How long a read of entries that are not in memory is retried. The error may be transient. */
const RETRY_FOR_MS = 2_000;

/**
 * Replaces an unreadable snapshot or unreadable entries by a snapshot of the state in memory (docs/internals/replication.md,
 * rule 30, damage). Otherwise a leader would retry the same file forever, and the follower that needs it would never return.
 */
export class LogRepair {
  readonly #deps: SnapshotDeps;
  readonly #taker: SnapshotTaker;
  readonly #onFailure: (error: GraftError) => void;
  /** The applied index at which later entries were first found unreadable, and when. */
  #stuck: { readonly applied: LogIndex; readonly sinceMs: number } | undefined;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  /** @param onFailure closes the replica, if the data is not in memory either. */
  constructor(deps: SnapshotDeps, taker: SnapshotTaker, onFailure: (error: GraftError) => void) {
    this.#onFailure = onFailure;
    this.#deps = deps;
    this.#taker = taker;
  }

  /**
   * Reports a failed read, and begins a repair if one can help.
   * @param from the first entry of the read; undefined for the snapshot.
   */
  onUnreadable(error: GraftError, from?: LogIndex): void {
    const { clock, group, reporter } = this.#deps;
    const isCompacted = from !== undefined && group.replicator?.termOf(from - 1) === undefined;
    if (isCompacted || (error.code !== 'LOG_CORRUPT' && error.code !== 'LOG_READ_FAILED')) {
      reporter.report(error);
      return;
    }
    if (from !== undefined && from > this.#deps.queue.applied) {
      this.#onUnapplied(error);
      return;
    }
    // The usual remedy, an empty directory, could cost the majority here.
    const advice = 'This replica writes a new snapshot from memory: keep it running, and check its disk';
    reporter.report(new GraftError(error.code, `${diagnosisOf(error).text}. ${advice}`, { cause: error.cause }));
    if (clock.nowMs() < this.#notBeforeMs) return;
    this.#notBeforeMs = clock.nowMs() + BACKOFF_MS;
    this.#taker.takeSoon({ keepsEntries: from === undefined });
  }

  /** No snapshot can replace entries that were never applied, as after a restart. Leading on would only block the others. */
  #onUnapplied(error: GraftError): void {
    const { clock, queue, reporter } = this.#deps;
    const { text } = diagnosisOf(error);
    if (this.#stuck?.applied !== queue.applied) this.#stuck = { applied: queue.applied, sinceMs: clock.nowMs() };
    const options = { cause: error.cause };
    if (clock.nowMs() - this.#stuck.sinceMs < RETRY_FOR_MS) reporter.report(new GraftError(error.code, text, options));
    else this.#onFailure(diagnose(error.code, { text, remedy: 'replaceData' }, options));
  }
}
