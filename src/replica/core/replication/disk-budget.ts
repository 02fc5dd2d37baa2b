// The arithmetic of disk space (docs/internals/replication.md, rule 51, disk space).

/** How short of space a disk is. The numbers are sent to peers, and a higher one is worse. */
export const SHORTAGE = Object.freeze({
  none: 0,
  /** Only the reserve is left, so the state must not grow. */
  full: 1,
  /** Half of the reserve is gone too. The rest is for commands that remove data. */
  exhausted: 2,
} as const);

/** A measurement of a log's directory and of its file system. */
export interface DiskReading {
  /** Includes unfinished snapshots, since the budget counts the whole next snapshot. */
  readonly freeBytes: number;
  /** The files of compacted segments that are kept for recycling. */
  readonly spareBytes: number;
  readonly logBytes: number;
  /** What was written to the log after the newest snapshot. The state is assumed to have grown by no more than that. */
  readonly recentBytes: number;
  /** Whether a segment was begun after that snapshot, so that another snapshot would free one. */
  readonly hasRecentSegment: boolean;
  /** The last segment, which no compaction removes. It is longer than `segmentBytes` after a long write. */
  readonly lastBytes: number;
  readonly snapshotBytes: number;
  readonly segmentBytes: number;
  /** True if a new snapshot does not free the space of the one before. */
  readonly keepsOlderSnapshots: boolean;
}

export interface DiskBudget {
  /** The next snapshot may soon not fit, so the log has to be compacted early. */
  readonly isTight: boolean;
  /** The state may have grown into the reserve, which only a snapshot can show. */
  readonly isInDoubt: boolean;
  /** The state may have grown much, to near the end of the disk. Without a snapshot the warning would come too late. */
  readonly isOutdated: boolean;
  readonly shortage: number;
  /** What a compacted log, the snapshots and the reserve need. */
  readonly neededBytes: number;
  /** What they can have. With less than they need, the disk is full. */
  readonly usableBytes: number;
  /** The limit for commands that are accepted and not yet applied, which no measurement has seen. */
  readonly burstBytes: number;
}

/** The reserve scales with the disk, so that a small state still runs on a small disk. */
const RESERVE = { share: 1 / 8, minSegments: 2, maxSegments: 16 } as const;
/** A tiny state is compacted in a moment, and needs less than `minSegments`. */
const TINY_RESERVE = { segments: 1 / 8, snapshots: 4 } as const;
/** The bound of rule 29 on unapplied entries. */
const MAX_BURST_SEGMENTS = 8;

/** @param canCompact false after a failed snapshot, when the space of the log cannot be counted on. */
export function budgetOf(reading: DiskReading, { canCompact }: { readonly canCompact: boolean }): DiskBudget {
  const { freeBytes, spareBytes, logBytes, recentBytes, snapshotBytes, segmentBytes, keepsOlderSnapshots } = reading;
  const usableBytes = freeBytes + spareBytes + logBytes + snapshotBytes;
  const minBytes = RESERVE.minSegments * segmentBytes;
  const tinyBytes = TINY_RESERVE.segments * segmentBytes + TINY_RESERVE.snapshots * snapshotBytes;
  const reserveBytes = reserveOf(usableBytes, segmentBytes, Math.min(minBytes, tinyBytes));
  // Where older snapshots stay, the one that finds the disk full must leave room for another, which records the deletes.
  const copies = keepsOlderSnapshots ? 2 : 1;
  const roomNow = freeBytes - copies * (snapshotBytes + recentBytes);
  // A short segment may be followed by one of the usual length.
  const lastBytes = Math.max(reading.lastBytes, segmentBytes);
  const room = canCompact ? usableBytes - lastBytes - (1 + copies) * snapshotBytes : roomNow + spareBytes;
  const growth = (1 + copies) * recentBytes;
  const aboveReserve = room - growth - reserveBytes;
  const minBurstBytes = Math.max(reserveBytes, minBytes) / 32;
  const burstBytes = Math.min(Math.max(minBurstBytes, aboveReserve / 8), MAX_BURST_SEGMENTS * segmentBytes);
  return {
    // Two bursts can be appended before a measurement stops them, and each takes space in the log and in the snapshot.
    isTight: roomNow < reserveBytes + Math.max(reserveBytes, 4 * burstBytes),
    isInDoubt: aboveReserve < 0 && recentBytes >= reserveBytes / 16,
    isOutdated: growth >= usableBytes / 10 && aboveReserve - (copies - 1) * snapshotBytes < (copies * usableBytes) / 10,
    shortage: shortageOf(room, reserveBytes),
    neededBytes: usableBytes - room + reserveBytes,
    usableBytes,
    burstBytes,
  };
}

function reserveOf(usableBytes: number, segmentBytes: number, minBytes: number): number {
  return Math.min(Math.max(RESERVE.share * usableBytes, minBytes), RESERVE.maxSegments * segmentBytes);
}

function shortageOf(roomBytes: number, reserveBytes: number): number {
  if (roomBytes >= reserveBytes) return SHORTAGE.none;
  return roomBytes < reserveBytes / 2 ? SHORTAGE.exhausted : SHORTAGE.full;
}

/** A measurement of a host's directory. Its `snapshotBytes` is the sum over all groups. */
export interface SharedDiskReading
  extends Pick<DiskReading, 'freeBytes' | 'spareBytes' | 'logBytes' | 'snapshotBytes' | 'segmentBytes'> {
  /** The part of the log that cleaning cannot free. */
  readonly liveBytes: number;
  /** The two largest groups, with their entries, since two snapshots are written at once. */
  readonly nextSnapshotsBytes: number;
}

/** What a replica and a host both know of their disk. */
export type DiskVerdict = Pick<DiskBudget, 'shortage' | 'neededBytes' | 'usableBytes' | 'burstBytes'>;

export interface SharedDiskBudget extends DiskVerdict {
  /** Garbage in the log takes space that the next snapshots may need. */
  readonly isTight: boolean;
  readonly reserveBytes: number;
  /** How much the log may keep of garbage, of spares, and of entries that snapshots could replace. */
  readonly slackBytes: number;
}

/** The last segment, and the one into which cleaning moves records before it frees any. */
const WORKING_SEGMENTS = 2;

/** Live entries count as state, because those of a small or stopped group are never compacted. */
export function sharedBudgetOf(reading: SharedDiskReading): SharedDiskBudget {
  const { freeBytes, spareBytes, logBytes, liveBytes, snapshotBytes, nextSnapshotsBytes, segmentBytes } = reading;
  const usableBytes = freeBytes + spareBytes + logBytes + snapshotBytes;
  const reserveBytes = reserveOf(usableBytes, segmentBytes, RESERVE.minSegments * segmentBytes);
  const room = usableBytes - WORKING_SEGMENTS * segmentBytes - liveBytes - snapshotBytes - nextSnapshotsBytes;
  const slackBytes = Math.max(0, room - reserveBytes) / 8;
  const burstBytes = Math.max(reserveBytes / 16, slackBytes);
  return {
    isTight: freeBytes - nextSnapshotsBytes < segmentBytes + reserveBytes / 4 + 4 * burstBytes,
    shortage: shortageOf(room, reserveBytes),
    neededBytes: usableBytes - room + reserveBytes,
    usableBytes,
    burstBytes,
    reserveBytes,
    slackBytes,
  };
}

export interface LogLimits {
  /** Above this size, no entries are kept for followers. */
  readonly softBytes: number;
  /** Above this size, new entries wait for a compaction. */
  readonly hardBytes: number;
}

/** The formula in docs/internals/storage.md rests on these limits. */
export function logLimitsOf({ snapshotBytes, segmentBytes }: DiskReading, snapshotAfterBytes: number): LogLimits {
  const softBytes = 8 * snapshotAfterBytes + 2 * snapshotBytes + 2 * segmentBytes;
  return { softBytes, hardBytes: softBytes + 2 * segmentBytes };
}

/** Returns the worst shortage in the best quorum of the active voters. Without a quorum, space is not what stops writes. */
export function quorumShortage(ofActiveVoters: readonly number[], voters: number): number {
  return ofActiveVoters.toSorted((one, other) => one - other)[Math.floor(voters / 2)] ?? SHORTAGE.none;
}
