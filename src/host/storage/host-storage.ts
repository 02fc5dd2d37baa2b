import type { GraftError } from '../../base/errors.ts';
import type { GroupNumber } from '../../base/names.ts';
import type { SeatList } from '../../replica/core/membership/seats.ts';
import type { LogRecord } from '../../replica/core/replication/log.ts';
import type { LogStorage } from '../../replica/storage/log-storage.ts';
import type { FoundingMark } from '../../storage/files/founding-mark.ts';
import type { SharedVolume } from './shared-volume.ts';

// All groups of a host share one write-ahead log (rules G9 and G10). Each change to a group is one entry of a
// `SegmentedLog`, so one sync serves all groups. Read on in this order:
//
//   records.ts         a change, and its bytes
//   copy.ts            the state of one group, and where its entries are
//   shared-index.ts    all copies, rebuilt from the log when it is opened
//   open-log.ts        the queue of changes, from one opening until a write fails
//   shared-log.ts      creates and removes copies, and reopens the log
//   group-view.ts      the `StoredLog` that one group sees
//   record-reader.ts   reads the entries of all groups
//   cleaner.ts         moves what is still needed out of old segments
//   shared-volume.ts   measures the disk for the host's guard

/** Stores the logs of all groups of a host. It is open in one process at a time. */
export interface HostStorage {
  /**
   * Present if `graft init` can mark this storage. Its member then founds no cluster by default.
   * @internal
   */
  readonly foundingMark?: FoundingMark | undefined;
  /**
   * Takes ownership and reads the log. A missing log is created.
   * @throws GraftError `LOG_CORRUPT`, `LOG_LOCKED`, `LOG_OWNED_BY_OTHER_ID`, `LOG_READ_FAILED`. Nothing was removed.
   */
  open(ports: HostStoragePorts): Promise<SharedLog>;
}

/** The callbacks from a shared log to its host. None of them may throw. */
export interface HostStoragePorts {
  /** Draws the storage id of a new log: a random safe integer from 1. */
  readonly createStorageId: () => number;
  /** For the backoff before the log is reopened, or cleaning is retried. A `Clock` fits. */
  readonly timers: { setTimer(delayMs: number, callback: () => void): { cancel(): void } };
  /** Called once for a fault of the log or of cleaning, however often it repeats before the next success. */
  readonly report: (error: GraftError) => void;
  /** Called when the log was found damaged while it was reopened or cleaned. The host must close. */
  readonly corrupt: (error: GraftError) => void;
  /** A hint that the log is large, and a snapshot would free many old entries of this group. Cleaning never waits for one. */
  readonly needsSnapshot: (group: GroupNumber) => void;
  /**
   * The host's clock, for {@link SharedLog.progress}.
   * @internal
   */
  readonly nowMs?: () => number;
  /**
   * Keeps older snapshots, and those that belong to no copy. An operator may need them during a recovery.
   * @internal
   */
  readonly keepsSnapshots?: boolean | undefined;
}

/** A host's copy of a group that is to be created. */
export interface NewCopy {
  readonly group: GroupNumber;
  /** Opaque, and at most 1 KiB in UTF-8. */
  readonly label: string;
  readonly storageId: number;
  /** Its first records. May be empty. */
  readonly records: readonly LogRecord[];
  /** Whether the mark rises to this group's number, in the same write (rule G3). */
  readonly raisesMark: boolean;
}

/** An open shared log. Its properties reflect durable writes only. */
export interface SharedLog {
  readonly storageId: number;
  /** The highest group that was created with `raisesMark`; 0 at first. It never falls. */
  readonly mark: GroupNumber;
  /** The size of all segments. */
  readonly diskBytes: number;
  /**
   * Undefined if the disk cannot be measured. A reopened log has a new one.
   * @internal
   */
  readonly volume?: SharedVolume | undefined;
  /**
   * How many writes it has completed, how long the last one took, and whether it is waiting for one, or to be reopened.
   * @internal
   */
  readonly progress?: { readonly writes: number; readonly lastWriteMs: number; readonly isWaiting: boolean };

  /** The copies in the order of their numbers, without group 0. */
  copies(): readonly { readonly group: GroupNumber; readonly label: string }[];

  has(group: GroupNumber): boolean;

  /** The configuration that a copy has saved, if any. The copy need not be open, nor its snapshot intact. */
  votersOf(group: GroupNumber): SeatList | undefined;

  /**
   * Writes the copies in the given order, and resolves when all are durable. A crash or a failure leaves a prefix of them.
   * @throws GraftError `LOG_WRITE_FAILED`, also while the log is being reopened; `mark`, `has` and `copies` are accurate
   *   again once {@link ready} resolves. `INTERNAL` if a copy exists already or is invalid; none is written then.
   */
  create(copies: readonly NewCopy[]): Promise<void>;

  /**
   * Resolves when the log is open: at once, unless it is being reopened.
   * @throws GraftError `NODE_CLOSED`, `LOG_CORRUPT`.
   */
  ready(): Promise<void>;

  /**
   * Returns the log of one group. Group 0 always exists, with the storage id of the shared log. Opening a group without a
   * copy fails with `LOG_READ_FAILED`, and so does opening any group between two attempts to reopen the shared log.
   */
  storageOf(group: GroupNumber): LogStorage;

  /**
   * Deletes a copy with its snapshots, if there is one, and resolves when that is durable. The number may be used again.
   * Cleaning erases its entries from the segments later (rule G10).
   * @throws GraftError `LOG_LOCKED` while the copy is open; `LOG_WRITE_FAILED`, as {@link create}.
   */
  remove(group: GroupNumber): Promise<void>;

  /** Releases ownership once the queued writes have finished. A group that is still open is told that its log has failed. */
  close(): Promise<void>;
}
