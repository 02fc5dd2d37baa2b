import { GraftError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import { diagnose, diagnosisOf } from '../../base/remedies.ts';
import { instantOf } from '../../runtime/clock.ts';
import type { LogIndex } from '../core/replication/log.ts';
import type { Compactor } from './compactor.ts';
import type { SnapshotDeps } from './snapshots.ts';

/** How long a read of entries that are not in memory is retried. The error may be transient. */
const RETRY_FOR_MS = 2_000;
/** A disk that can be written but not read must not cause a snapshot for each failed read. */
const REPAIR_INTERVAL_MS = 10_000;
/** If no replica can copy its database, as on equal disks that are too full, the leadership must not circle all the time. */
const HAND_OVER_BACKOFF_MS = 300_000;

/**
 * Replaces an unreadable snapshot or unreadable entries by a snapshot of the state in memory (docs/internals/replication.md,
 * rule 30, damage). Otherwise a leader would retry the same file forever, and the follower that needs it would never return.
 * A database cannot be repaired from memory, so a leader that cannot read its own hands over.
 */
export class LogRepair {
  readonly #deps: SnapshotDeps;
  readonly #compactor: Pick<Compactor, 'request'>;
  readonly #onFailure: (error: GraftError) => void;
  readonly #handOver: (to: NodeId) => void;
  /** The last leadership that was given up, and when another may be. */
  #handedOver = { term: 0, nextAtMs: Number.NEGATIVE_INFINITY };
  /** The applied index at which later entries were first found unreadable, and when. */
  #stuck: { readonly applied: LogIndex; readonly sinceMs: number } | undefined;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  /** @param onFailure closes the replica, if the data is not in memory either. */
  constructor(
    deps: SnapshotDeps,
    compactor: Pick<Compactor, 'request'>,
    onFailure: (error: GraftError) => void,
    handOver: (to: NodeId) => void,
  ) {
    this.#handOver = handOver;
    this.#onFailure = onFailure;
    this.#deps = deps;
    this.#compactor = compactor;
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
      if (error.code === 'STATE_MACHINE_FAILED') this.#letAnotherSend();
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
    this.#notBeforeMs = clock.nowMs() + REPAIR_INTERVAL_MS;
    void this.#compactor.request(from === undefined ? 'corruptSnapshot' : 'corruptEntries');
  }

  /** Chooses the next voter in a ring, so that two with the same problem do not only choose each other. */
  #letAnotherSend(): void {
    const { clock, group } = this.#deps;
    const { elector, replicator } = group;
    if (elector.term !== this.#handedOver.term && clock.nowMs() < this.#handedOver.nextAtMs) return;
    const needsNoSnapshot = (id: NodeId): boolean => {
      const matchIndex = replicator?.progressOf(id)?.matchIndex ?? 0;
      return matchIndex > 0 && replicator?.termOf(matchIndex) !== undefined;
    };
    const candidates = (group.membership(instantOf(clock)).members ?? [])
      .filter(({ id, role, isActive }) => role === 'voter' && isActive !== false && needsNoSnapshot(id))
      .map(({ id }) => id)
      .sort();
    const to = candidates.find((id) => id > elector.settings.id) ?? candidates[0];
    if (to === undefined) return;
    this.#handedOver = { term: elector.term, nextAtMs: clock.nowMs() + HAND_OVER_BACKOFF_MS };
    this.#handOver(to);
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
