import { GraftError } from '../../base/errors.js';
import type { LogIndex } from './log.js';
import { LogView, type LogViewStart } from './log-view.js';
import type { LogPosition } from './position.js';

/** A log, as it was found on the disk. */
export interface FoundLog {
  /** The last entry of the newest snapshot. */
  readonly snapshot: LogPosition | undefined;
  /** The positions of the entries, as for {@link LogViewStart}. */
  readonly positions: readonly LogPosition[];
  /** The index that the next entry would get. */
  readonly nextIndex: LogIndex;
}

/** A log that goes on from its snapshot. */
export interface OpenedLog extends LogViewStart {
  /** True if the entries on the disk have to be removed: they do not belong to the snapshot. */
  readonly isRestarted: boolean;
}

/**
 * Joins the newest snapshot and the entries that were found (docs/internals/replication.md, rule 28, snapshots). A crash may have
 * come between a snapshot from the leader and the removal of entries that it has replaced. Then the snapshot counts.
 * @throws GraftError `LOG_CORRUPT` when entries between the two are missing.
 */
export function openLog({ snapshot, positions, nextIndex }: FoundLog): OpenedLog {
  const [first] = positions;
  const firstIndex = first?.index ?? nextIndex;
  const none: LogPosition = { term: 0, index: 0 };
  const base = snapshot ?? none;
  if (firstIndex > base.index + 1) {
    const text = `the entries from ${base.index + 1} to ${firstIndex - 1} are missing, between the snapshot and the log`;
    const advice = 'move the directory away, and start the node with an empty one';
    throw new GraftError('LOG_CORRUPT', `${text}: ${advice}`);
  }
  const isWhole = firstIndex === 1 || first === undefined;
  // The entry before the oldest one has no known term. So the oldest one serves as the end of what was removed.
  const found: LogViewStart = isWhole ? { base: none, positions } : { base: first, positions: positions.slice(1) };
  if (snapshot === undefined) return { ...found, isRestarted: false };
  if (firstIndex === snapshot.index + 1) return { base: snapshot, positions, isRestarted: false };
  if (first !== undefined && new LogView(found).termOf(snapshot.index) === snapshot.term) {
    return { ...found, isRestarted: false };
  }
  return { base: snapshot, positions: [], isRestarted: true };
}
