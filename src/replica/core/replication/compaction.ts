import type { LogIndex } from './log.ts';

// How much of a log may be removed (docs/internals/replication.md, rule 28, snapshots).

/** A replica at the moment of a compaction. */
export interface CompactionState {
  /** The last entry of the newest durable snapshot; 0 if there is none. */
  readonly snapshot: LogIndex;
  readonly applied: LogIndex;
  readonly commitIndex: LogIndex;
  /** Whether the disk may still have entries that the log in memory has replaced. */
  readonly isTruncating: boolean;
}

/**
 * Returns the last entry to remove, which is at most `wanted`; 0 for none.
 *
 * A snapshot from the leader is durable before it replaces the state, so earlier entries may still have to be applied. And
 * any snapshot can be durable while the disk has conflicting entries of a deposed leader. After a crash, only the entry at
 * the snapshot's index shows that the later ones do not continue it.
 */
export function removableUpTo(wanted: LogIndex, state: CompactionState): LogIndex {
  const { snapshot, applied, commitIndex, isTruncating } = state;
  const mayConflict = commitIndex < snapshot || isTruncating;
  return Math.max(0, Math.min(wanted, applied, mayConflict ? snapshot - 1 : snapshot));
}
