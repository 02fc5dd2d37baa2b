import type { GraftError } from '../../base/errors.ts';
import type { ClusterName, NodeId } from '../../base/names.ts';
import type { StorageId } from '../../election/core/seats.ts';
import type { FoundingMark } from '../../storage/files/founding-mark.ts';
import type { SeatList } from '../core/membership/seats.ts';
import type { DiskReading } from '../core/replication/disk-budget.ts';
import type { LogOutline } from '../core/replication/durable-log.ts';
import type { HardState, LogEntry, LogIndex, LogPosition, LogRecord, LogSnapshot } from '../core/replication/log.ts';

/** Describes a {@link LogSnapshot} without its state. */
export interface SnapshotPlace extends Omit<LogSnapshot, 'state'> {
  readonly bytes: number;
}

/** Stores snapshots piece by piece. They are the same snapshots as those of `saveSnapshot` and `readSnapshot`. */
export interface SnapshotStreams {
  /**
   * Begins a snapshot that ends at the entry `last`. Two may be unfinished at once, a replica's own and its leader's. Calls
   * of their writers do not overlap, and all are committed or aborted before the log is closed.
   * @throws GraftError `LOG_WRITE_FAILED`.
   */
  create(last: LogPosition): Promise<SnapshotWriter>;

  /**
   * Opens the newest snapshot; undefined if there is none.
   * @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`.
   */
  open(): Promise<SnapshotReader | undefined>;
}

/** An unfinished snapshot. Nothing of it is visible before {@link commit}, not even after a crash. */
export interface SnapshotWriter {
  /**
   * Appends to the state. Nothing changes the bytes afterwards.
   * @throws GraftError `LOG_WRITE_FAILED`. The writer is aborted next.
   */
  write(bytes: Uint8Array): Promise<void>;

  /**
   * Makes the snapshot durable, as `saveSnapshot` does. It ends the writer, also if it fails.
   * @throws GraftError `LOG_WRITE_FAILED`.
   */
  commit(): Promise<void>;

  /** Discards what was written. */
  abort(): Promise<void>;
}

/** An open snapshot. It stays readable until {@link close}, even if a newer one replaces it or the log is closed. */
export interface SnapshotReader extends SnapshotPlace {
  /**
   * Reads the state from its start, in pieces of any length that nothing changes afterwards. May be called again, and the
   * iteration may be abandoned. Corruption must be reported before the last byte is given, or it would reach a follower.
   * @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`.
   */
  read(): AsyncIterable<Uint8Array>;

  close(): Promise<void>;
}

/** The node to which a log belongs. */
export interface LogOwner {
  readonly cluster: ClusterName;
  readonly id: NodeId;
}

/** The callbacks from a log to its node. None of them may throw. */
export interface LogPorts {
  /** Draws the storage id of a new log: a random safe integer from 1 (docs/internals/replication.md, rule 22, lost disk). */
  readonly createStorageId: () => number;
  /** Called when all writes up to this number are durable. */
  readonly written: (upTo: number) => void;
  /**
   * Called once when a write has failed (`LOG_WRITE_FAILED`). Nothing more is written. The node closes the log and
   * reopens it to find out what it holds (docs/internals/replication.md, rule 18, a write that failed).
   */
  readonly failed: (error: GraftError) => void;
  /**
   * Given when a running replica reopens its log. Called before anything is created or written, and throws to refuse.
   * @internal
   */
  readonly checkReopened?: ((found: LogOutline | undefined) => void) | undefined;
  /**
   * Called for each corrupt file that the log does not need.
   * @internal
   */
  readonly skipped?: ((error: GraftError) => void) | undefined;
}

/**
 * Stores a replicated log. It belongs to one node, and is open in one process at a time. You can write your own
 * implementation: `describeLogStorage` has the tests that it must pass.
 */
export interface LogStorage {
  /**
   * Declares that it stores the `roster` of a configuration, in `voters` records and in entries. Without that, the members
   * of the cluster cannot change (docs/internals/replication.md, rule 45, formats).
   */
  readonly format?: 2 | undefined;
  /**
   * Present if `graft init` can mark this storage. Its member then founds no cluster by default.
   * @internal
   */
  readonly foundingMark?: FoundingMark | undefined;
  /**
   * Takes ownership and reads the log. Everything it then contains is durable. A missing log is created: term 0, no
   * vote, no voters, no entries, next index 1.
   * @throws GraftError `LOG_CORRUPT`, `LOG_LOCKED`, `LOG_OWNED_BY_OTHER_ID`, `LOG_READ_FAILED`. Nothing was removed.
   */
  open(ports: LogPorts): Promise<StoredLog>;
}

/** The disk beneath a log in a directory (docs/internals/replication.md, rule 51, disk space). */
export interface LogVolume {
  /** While false, `dropPrefix` also removes the files that are kept for recycling. */
  keepsSpares: boolean;
  /** Counts the bytes that the log has written since it was opened. */
  writtenBytes: number;
  /** Never rejects. The free space is `Infinity` if it cannot be measured. */
  measure(): Promise<DiskReading>;
}

/** An open log. Its properties reflect durable writes only. */
export interface StoredLog {
  /** Drawn at random when the log was created. A log that was lost and recreated has a different one. */
  readonly storageId: StorageId;
  readonly hardState: HardState;
  /** The configuration in the latest `voters` record; undefined if there was none. */
  readonly voters: SeatList | undefined;
  /** The index of the oldest entry; {@link nextIndex} if there is none. */
  readonly firstIndex: LogIndex;
  /** The index that the next entry gets. */
  readonly nextIndex: LogIndex;
  /** The log's size on disk. A snapshot is due when it grows too large. */
  readonly diskBytes: number;
  /**
   * Only the library's own storage has it.
   * @internal
   */
  readonly volume?: LogVolume | undefined;

  /**
   * Makes records durable as soon as possible. May be called at any time. Records that arrive during a write are
   * batched into the next one, and a crash leaves all records of a call or none.
   * @param write the number that `written` reports for it. The numbers must increase.
   * @throws GraftError `INTERNAL` if an entry does not follow the last one.
   */
  write(write: number, records: readonly LogRecord[]): void;

  /**
   * Reads durable entries in order, as they are when it is called.
   * @returns the entry `from` and some of those after it: at least one, and otherwise no more than `maxBytes` of
   *   payload. None if the entry `from` is not there.
   * @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`.
   */
  read(range: { readonly from: LogIndex; readonly maxBytes: number }): Promise<readonly LogEntry[]>;

  /** The position of the newest snapshot, and its length in bytes; undefined if there is none. */
  readonly snapshot: SnapshotPlace | undefined;

  /**
   * Makes a snapshot durable. It replaces the one before, unless that is newer. A crash leaves one of the two. Calls must
   * not overlap. No entry is removed: see {@link dropPrefix}.
   * @throws GraftError `LOG_WRITE_FAILED`. It can be retried.
   */
  saveSnapshot(snapshot: LogSnapshot): Promise<void>;

  /**
   * Reads the newest snapshot; undefined if there is none.
   * @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`.
   */
  readSnapshot(): Promise<LogSnapshot | undefined>;

  /** If present, a replica uses it instead of the two methods above, and never holds a whole snapshot in memory. */
  readonly snapshotStreams?: SnapshotStreams | undefined;

  /**
   * Allows the log to compact away all entries up to `upTo`, which a durable snapshot covers. It may keep some of them.
   * Calls must not overlap.
   * @throws GraftError `LOG_WRITE_FAILED`. It can be retried.
   */
  dropPrefix(upTo: LogIndex): Promise<void>;

  /** Releases ownership once any write in flight has finished. Call it once, and call nothing after it. */
  close(): Promise<void>;
}
