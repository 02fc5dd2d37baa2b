import { GraftError } from '../base/errors.js';
import { diagnosisOf } from '../base/remedies.js';
import type { LogIndex } from '../core/replication/log.js';
import { BACKOFF_MS, type SnapshotDeps, type SnapshotTaker } from './snapshots.js';

/**
 * Replaces an unreadable snapshot or unreadable entries by a snapshot of the state in memory (docs/internals/replication.md,
 * rule 30, damage). Otherwise a leader would retry the same file forever, and the follower that needs it would never return.
 */
export class LogRepair {
  readonly #deps: SnapshotDeps;
  readonly #taker: SnapshotTaker;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(deps: SnapshotDeps, taker: SnapshotTaker) {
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
    // The usual remedy, an empty directory, could cost the majority here.
    const advice = 'This replica writes a new snapshot from memory: keep it running, and check its disk';
    reporter.report(new GraftError(error.code, `${diagnosisOf(error).text}. ${advice}`, { cause: error.cause }));
    if (clock.nowMs() < this.#notBeforeMs) return;
    this.#notBeforeMs = clock.nowMs() + BACKOFF_MS;
    this.#taker.takeSoon({ keepsEntries: from === undefined });
  }
}
