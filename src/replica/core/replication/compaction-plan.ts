import type { LogIndex } from './log.ts';

// What a compaction does next, and how much of the log it keeps (docs/internals/replication.md, rules 28 and 51).
// replica/snapshots/compactor.ts performs the actions, and compaction.ts limits every removal to what is safe.

export type CompactionReason =
  | 'user'
  /** The log has grown enough to be worth a snapshot. */
  | 'logGrown'
  /** The snapshot, or applied entries, cannot be read, and are replaced from memory (rule 30). */
  | 'corruptSnapshot'
  | 'corruptEntries'
  /** The index of the log takes too much memory, in an active or an idle replica (rule G12). */
  | 'memory'
  | 'idle'
  | DiskReason;

const DISK_REASONS = [
  // The replica's own disk cannot afford the entries that the snapshot covers.
  'logTooLong',
  // It needs space before the log may grow further.
  'diskTight',
  // It is full, and only a snapshot can show that deletes have made the state smaller.
  'stateShrunk',
  // A shared log would have to move the entries (rule G10).
  'cleaning',
  // The shared disk of this host, or that of a follower, is short of space.
  'sharedDiskTight',
] as const;

type DiskReason = (typeof DISK_REASONS)[number];

/** Which of the entries that the newest snapshot covers stay in the log. */
export type Retention =
  /** Those after the previous snapshot, for followers that are a little behind, and those of `forFollowers`. */
  | 'sincePrevious'
  /** Those after {@link retainedAfter}. */
  | 'forFollowers'
  /** With the snapshot's last entry, a start can skip corrupt segments before it. A shared log cannot. */
  | 'lastEntry'
  | 'nothing';

export type CompactionAction =
  | { readonly kind: 'snapshot' | 'trim'; readonly keeps: Retention }
  | { readonly kind: 'awaitSnapshot' | 'awaitBacklog' | 'awaitRoom' | 'awaitFollowers' | 'measure' | 'finish' };

/** A follower, as its leader knows it. */
export interface FollowerPosition {
  /** 0 until it has responded to this leader. */
  readonly matchIndex: LogIndex;
  /** Whether the log still has the entries after that index. */
  readonly isInLog: boolean;
}

export interface CompactionFacts {
  /** What this compaction has done so far, and what it did last. */
  readonly done: ReadonlySet<CompactionAction['kind']>;
  readonly last: CompactionAction['kind'] | undefined;
  readonly isClosed: boolean;
  /** The reason of the compaction that failed last, while its backoff lasts. */
  readonly failed: CompactionReason | undefined;
  /** Whether a snapshot is being written. */
  readonly isTaking: boolean;
  /** Whether the disk has just granted room for a snapshot. */
  readonly hasRoom: boolean;
  /** Whether the last `measure` has found that the disk still needs a snapshot. */
  readonly isStillTight: boolean;
  /** Whether the log has grown by less than the snapshot's size since that was taken. */
  readonly hasRecentSnapshot: boolean;
  /** What the comparison of checksums says about the applied state (rule 47). */
  readonly isVerified: boolean;
  readonly hasDiverged: boolean;
  readonly isDatabase: boolean;
  readonly snapshot: LogIndex;
  /** Empty unless this replica leads. */
  readonly followers: readonly (FollowerPosition & { readonly isReachable: boolean })[];
  /** False once the wait for followers has timed out. */
  readonly mayWait: boolean;
}

const FINISH: CompactionAction = Object.freeze({ kind: 'finish' });
const SNAPSHOT: CompactionAction = Object.freeze({ kind: 'snapshot', keeps: 'sincePrevious' });
const SNAPSHOT_AND_DROP: CompactionAction = Object.freeze({ kind: 'snapshot', keeps: 'forFollowers' });
/** The log is kept for followers until it is this many times `afterBytes`, and the size of the state. */
const RETAINED = { intervals: 8, snapshots: 4 } as const;

export function isForDisk(reason: CompactionReason): boolean {
  return DISK_REASONS.some((each) => each === reason);
}

/** A staging member may be down for good, so it must not keep a compaction from freeing memory or space, or from a repair. */
export function keepsLogForJoins(reason: CompactionReason): boolean {
  return reason === 'logGrown' || reason === 'user';
}

/** An ordinary snapshot may have failed for lack of space, so its failure does not delay a compaction that frees some. */
export function mustBackOff(reason: CompactionReason, failed: CompactionReason | undefined): boolean {
  return failed !== undefined && (isForDisk(failed) || !isForDisk(reason));
}

/** Chooses the next action. Every compaction finishes, after at most one `snapshot`. */
export function nextAction(reason: CompactionReason, facts: CompactionFacts): CompactionAction {
  const isFirst = facts.last === undefined;
  if (reason === 'user') return isFirst ? SNAPSHOT : FINISH;
  if (facts.isClosed || (isFirst && mustBackOff(reason, facts.failed))) return FINISH;
  switch (reason) {
    case 'logGrown':
    case 'stateShrunk':
    case 'corruptSnapshot':
      return isFirst && !facts.isTaking ? SNAPSHOT : FINISH;
    case 'corruptEntries':
      return isFirst && !facts.isTaking ? SNAPSHOT_AND_DROP : FINISH;
    case 'memory':
    case 'idle':
      return nextForMemory(reason, facts);
    case 'logTooLong':
      return facts.last === 'trim' ? FINISH : trimAfterFollowers('lastEntry', facts);
    case 'diskTight':
      return nextForOwnDisk(facts);
    case 'cleaning':
    case 'sharedDiskTight':
      return nextForSharedDisk(reason, facts);
  }
}

function nextForMemory(reason: 'memory' | 'idle', facts: CompactionFacts): CompactionAction {
  if (facts.last === undefined) return { kind: 'awaitRoom' };
  // If the state turns out to be wrong, corrected code needs the entries to rebuild it (rule 47, checksums).
  const isSafe = reason === 'idle' ? facts.isVerified : !facts.hasDiverged;
  if (!facts.hasRoom || !isSafe || mustBackOff(reason, facts.failed)) return FINISH;
  if (facts.isTaking) return { kind: 'awaitSnapshot' };
  return reason === 'idle' ? SNAPSHOT_AND_DROP : SNAPSHOT;
}

/** Trims first: that may be enough, and it frees the space that a snapshot needs. */
function nextForOwnDisk(facts: CompactionFacts): CompactionAction {
  const { last, done } = facts;
  if (last === 'trim') return { kind: 'measure' };
  if (last === 'awaitBacklog') return SNAPSHOT;
  if (last !== 'measure') return trimAfterFollowers('lastEntry', facts);
  if (!facts.isStillTight || done.has('snapshot')) return FINISH;
  return { kind: facts.isTaking && !done.has('awaitSnapshot') ? 'awaitSnapshot' : 'awaitBacklog' };
}

/** Trims even if there was no room for a new snapshot, since the existing one may cover entries. */
function nextForSharedDisk(reason: 'cleaning' | 'sharedDiskTight', facts: CompactionFacts): CompactionAction {
  const { last, followers, snapshot, isDatabase } = facts;
  const isUrgent = reason === 'sharedDiskTight';
  if (last === undefined) return { kind: 'awaitSnapshot' };
  if (last === 'trim') return FINISH;
  if (last === 'awaitSnapshot' && (isUrgent || !facts.hasRecentSnapshot)) return { kind: 'awaitRoom' };
  if (facts.hasRoom) return SNAPSHOT;
  // A database may be far larger than the entries that a host misses while it is down.
  const isNeeded = followers.some((each) => (each.isReachable || isDatabase) && each.matchIndex < snapshot);
  return trimAfterFollowers(isNeeded && !isUrgent ? 'forFollowers' : 'nothing', facts);
}

/** Gives followers a moment to fetch the entries. Their disks may be as tight, and a snapshot would need more space. */
function trimAfterFollowers(keeps: Retention, { followers, snapshot, mayWait }: CompactionFacts): CompactionAction {
  const upTo = lastUnwanted(keeps, { snapshot, previous: snapshot, retained: snapshot });
  const wouldStrand = followers.some((each) => each.isReachable && each.isInLog && each.matchIndex < upTo);
  return wouldStrand && mayWait ? { kind: 'awaitFollowers' } : { kind: 'trim', keeps };
}

/** Returns the last entry that `keeps` does not keep, given the last two snapshots and {@link retainedAfter}. */
export function lastUnwanted(
  keeps: Retention,
  { snapshot, previous, retained }: Readonly<Record<'snapshot' | 'previous' | 'retained', LogIndex>>,
): LogIndex {
  switch (keeps) {
    case 'sincePrevious':
      return Math.min(previous, retained);
    case 'forFollowers':
      return Math.min(snapshot, retained);
    case 'lastEntry':
      return snapshot - 1;
    case 'nothing':
      return snapshot;
  }
}

export interface RetentionFacts {
  readonly logBytes: number;
  readonly snapshotBytes: number;
  /** 0 unless the state machine is persistent. */
  readonly databaseBytes: number;
  /** The option `snapshotAfterBytes`. */
  readonly afterBytes: number;
  /** The entry after which the followers that are catching up from a snapshot need the log; `Infinity` if none is. */
  readonly catchingUpAfter: LogIndex;
  readonly followers: readonly FollowerPosition[];
  /** The match index of each other staging member; 0 where it is unknown, as it always is on a follower. */
  readonly joining: readonly LogIndex[];
}

/**
 * Returns the entry after which the log is kept for followers, or `Infinity`. On a slow link, the entries after a snapshot
 * could otherwise be gone before it has arrived, and so after each further one.
 */
export function retainedAfter(facts: RetentionFacts): LogIndex {
  const { logBytes, snapshotBytes, databaseBytes, afterBytes, followers, joining } = facts;
  // Only the sender of a snapshot knows where it ends, but any replica may lead by the time it is installed. If the others
  // compacted as usual, a join that takes longer than a term would get one snapshot after another.
  const catchingUpAfter = Number.isFinite(facts.catchingUpAfter) ? facts.catchingUpAfter : Math.min(...joining);
  const stateBytes = Math.max(snapshotBytes, databaseBytes);
  if (logBytes > Math.max(RETAINED.intervals * afterBytes, RETAINED.snapshots * stateBytes)) return Infinity;
  // Checkpoints are frequent however large a database is, so a leader keeps the log while that is the cheaper one to send.
  if (logBytes >= databaseBytes) return catchingUpAfter;
  // A follower that has not responded to this leader yet, such as the previous leader, may need any of the entries.
  const served = followers.filter(({ matchIndex, isInLog }) => matchIndex === 0 || isInLog);
  return Math.min(catchingUpAfter, ...served.map(({ matchIndex }) => matchIndex));
}
