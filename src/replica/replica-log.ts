import { GraftError } from '../base/errors.js';
import type { WriteNumber } from '../base/messages.js';
import { isNodeId, type NodeId } from '../base/names.js';
import type { Rng } from '../base/random.js';
import { has, type PlacedSeatList } from '../core/membership/configuration.js';
import type { SeatList, StorageId } from '../core/membership/seats.js';
import type { HardState, LogEntry, LogIndex, LogPosition, LogRecord, LogSnapshot } from '../core/replication/log.js';
import type { LogViewStart } from '../core/replication/log-view.js';
import { openLog } from '../core/replication/log-view.js';
import type { Timers } from '../runtime/clock.js';
import type { LogStorage, SnapshotPlace, StoredLog } from '../storage/segments/log-storage.js';
import type { DurableState, TermLog } from '../storage/vote-file/term-log.js';

/** The functions that connect a {@link ReplicaLog}. None of them may throw. */
export interface ReplicaLogPorts {
  readonly storage: LogStorage;
  readonly id: NodeId;
  /** The ids of all voters, as the options say. */
  readonly voters: readonly NodeId[];
  readonly rng: Rng;
  readonly timers: Timers;
  /** All writes up to this one are durable. */
  readonly written: (write: WriteNumber) => void;
  /** The disk has refused a write. Nothing can be written until `opened` is called again. */
  readonly failed: (error: GraftError) => void;
  /** The log was found damaged when it was opened again after a failure. It stays closed. */
  readonly damaged: (error: GraftError) => void;
  /** The log is open. Called at the start, and after each failure that is over. */
  readonly opened: (content: LogContent) => void;
}

/** The content of a log that was opened. */
export interface LogContent {
  readonly hardState: HardState;
  readonly log: LogViewStart;
  /** The newest snapshot. All its entries are committed. */
  readonly snapshot: LogSnapshot | undefined;
  readonly storageId: StorageId;
  /** The list of voters that is beside the entries, and those in them. */
  readonly voters: SeatList | undefined;
  readonly votersInLog: readonly PlacedSeatList[];
}

/** A write that is under way: one of the replicator, or one of the election. */
interface PendingWrite {
  readonly number: number;
  readonly write: WriteNumber | undefined;
  readonly saved: { readonly resolve: () => void; readonly reject: (error: GraftError) => void } | undefined;
}

const READ_BYTES = 1_048_576;
/** The milliseconds from a failure to the next try to open the log. */
const RETRY_MS = 1_000;

/**
 * The log of a replica, open for as long as it runs. Entries, term and vote go into one log, in the order in which they
 * came up. So no entry is durable before its term (docs/internals/replication.md, rule 16, one owner).
 *
 * After a failed write it closes the log and opens it anew, until that succeeds (rule 18, a write that failed) or shows
 * damage, which does not pass (rule 30, damage).
 */
export class ReplicaLog implements TermLog {
  readonly #ports: ReplicaLogPorts;
  #log: StoredLog | undefined;
  #pending: PendingWrite[] = [];
  #number = 0;
  #isClosed = false;
  /** The snapshot that is written now, or the removal of old entries. Never rejects. */
  #tidying: Promise<void> = Promise.resolve();
  /** The task that works on the open log now. Unlike `tidying`, it never waits for a reopening. Never rejects. */
  #tidyingNow: Promise<void> = Promise.resolve();
  #reopening: Promise<void> | undefined;
  #endPause: () => void = () => undefined;

  constructor(ports: ReplicaLogPorts) {
    this.#ports = ports;
  }

  /**
   * Opens the storage and reads the log.
   * @throws GraftError as `LogStorage.open` and `StoredLog.read`; `INVALID_CLUSTER` when the log has other voters. The
   *   storage is closed then.
   */
  async start(): Promise<void> {
    const { storage, rng, opened } = this.#ports;
    const pending: PendingWrite[] = [];
    let failure: GraftError | undefined;
    const log = await storage.open({
      createStorageId: () => 1 + Math.floor(rng.next() * (2 ** 48 - 1)),
      written: (upTo) => this.#onWritten(pending, upTo),
      failed: (error) => {
        failure = error;
        // Before that, this call fails.
        if (this.#pending === pending) this.#onFailed(pending, error);
      },
    });
    try {
      checkVoters(log.voters, this.#ports.voters);
      const snapshot = await log.readSnapshot();
      const { positions, votersInLog } = await readEntries(log);
      const found = openLog({ snapshot, positions, nextIndex: log.nextIndex });
      if (failure !== undefined) throw failure;
      this.#log = log;
      this.#pending = pending;
      if (found.isRestarted) {
        const next = found.base.index + 1;
        this.#write(log, [{ kind: 'restart', next }], { write: undefined, saved: undefined });
      }
      const { hardState, storageId, voters } = log;
      opened({ hardState, log: found, snapshot, storageId, voters, votersInLog: found.isRestarted ? [] : votersInLog });
    } catch (error) {
      await log.close().catch(() => undefined);
      throw error;
    }
  }

  /** Makes records durable. Does nothing while the log is closed after a failure: the replicator begins anew then. */
  write(write: WriteNumber, records: readonly LogRecord[]): void {
    if (this.#log !== undefined) this.#write(this.#log, records, { write, saved: undefined });
  }

  /**
   * Reads the entry `from` and some of those after it. They must be durable.
   * @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`.
   */
  async read(from: LogIndex, maxBytes: number): Promise<readonly LogEntry[]> {
    const entries = await (await this.#opened()).read({ from, maxBytes });
    if (entries[0] !== undefined) return entries;
    throw new GraftError(
      'LOG_READ_FAILED',
      `entry ${from} cannot be read: the log of ${this.#ports.id} does not have it`,
    );
  }

  // ---------------------------------------------------------------- snapshots

  /** The room that the log takes on the disk, in bytes; 0 while it is closed after a failure. */
  get diskBytes(): number {
    return this.#log?.diskBytes ?? 0;
  }

  /** The newest snapshot; undefined if there is none, or while the log is closed after a failure. */
  get snapshot(): SnapshotPlace | undefined {
    return this.#log?.snapshot;
  }

  /** {@inheritDoc StoredLog.saveSnapshot} Calls wait for each other: one may come from the leader during another. */
  async saveSnapshot(snapshot: LogSnapshot): Promise<void> {
    await this.#tidy((log) => log.saveSnapshot(snapshot));
  }

  /** {@inheritDoc StoredLog.readSnapshot} */
  async readSnapshot(): Promise<LogSnapshot | undefined> {
    return await (await this.#opened()).readSnapshot();
  }

  /** {@inheritDoc StoredLog.dropPrefix} While the log closes, it does nothing: the entries go after the next snapshot. */
  async dropPrefix(upTo: LogIndex): Promise<void> {
    if (!this.#isClosed) await this.#tidy((log) => log.dropPrefix(upTo));
  }

  /** Carries out `task` when those before it have ended. {@link end} waits for it. */
  async #tidy(task: (log: StoredLog) => Promise<void>): Promise<void> {
    const before = this.#tidying;
    const inTurn = async (): Promise<void> => {
      await before;
      const log = await this.#opened();
      if (this.#isClosed || log !== this.#log) throw this.#closedError();
      const running = task(log);
      this.#tidyingNow = running.catch(() => undefined);
      await running;
    };
    const done = inTurn();
    this.#tidying = done.catch(() => undefined);
    await done;
  }

  async #opened(): Promise<StoredLog> {
    await this.#reopening;
    if (this.#log !== undefined) return this.#log;
    throw this.#closedError();
  }

  #closedError(): GraftError {
    return new GraftError('NODE_CLOSED', `the log of replica ${this.#ports.id} is closed`);
  }

  // ---------------------------------------------------------------- the log of the election

  /** The term that is on the disk; 0 while the log is closed after a failure. */
  get durableTerm(): HardState['term'] {
    return this.#log?.hardState.term ?? 0;
  }

  /** Returns term and vote. {@link start} has opened the log before. */
  async open(): Promise<DurableState> {
    const [log, id] = [this.#log, this.#ports.id];
    const { term, votedFor } = log?.hardState ?? { term: 0, votedFor: undefined };
    // A directory without a seat may have taken a term from a heartbeat before the wait of a new log was over.
    const hasSeat = log?.voters?.isInForce === true && has(log.voters, { voter: id, storageId: log.storageId });
    return { term, votedFor, nodeId: id, isNew: term === 0 || !hasSeat };
  }

  /** Saves term and vote. */
  async save({ term, votedFor }: DurableState): Promise<void> {
    const log = this.#log;
    if (log === undefined) {
      throw new GraftError(
        'LOG_WRITE_FAILED',
        'term and vote were not written: the log is closed after a failed write',
      );
    }
    const record = { kind: 'hardState', term, votedFor: isNodeId(votedFor) ? votedFor : undefined } as const;
    await new Promise<void>((resolve, reject) => {
      this.#write(log, [record], { write: undefined, saved: { resolve, reject } });
    });
  }

  /** Does nothing: the replica writes to this log for longer than its election, and calls {@link end}. */
  async close(): Promise<void> {}

  /** Closes the log for good, when the writes under way have ended, and a snapshot that is being written. */
  async end(): Promise<void> {
    this.#isClosed = true;
    this.#endPause();
    await this.#reopening;
    await this.#tidying;
    const log = this.#log;
    this.#log = undefined;
    await log?.close();
  }

  // ---------------------------------------------------------------- writes

  #write(log: StoredLog, records: readonly LogRecord[], write: Omit<PendingWrite, 'number'>): void {
    this.#number += 1;
    this.#pending.push({ number: this.#number, ...write });
    log.write(this.#number, records);
  }

  #onWritten(pending: PendingWrite[], upTo: number): void {
    let newest: WriteNumber | undefined;
    const left = pending.findIndex(({ number }) => number > upTo);
    for (const { saved, write } of pending.splice(0, left < 0 ? pending.length : left)) {
      saved?.resolve();
      newest = write ?? newest;
    }
    if (newest !== undefined) this.#ports.written(newest);
  }

  #onFailed(pending: PendingWrite[], error: GraftError): void {
    const log = this.#log;
    this.#log = undefined;
    this.#ports.failed(error);
    for (const { saved } of pending.splice(0)) saved?.reject(error);
    this.#reopening = this.#reopen(log);
  }

  async #reopen(log: StoredLog | undefined): Promise<void> {
    // A file that is removed while the directory is read would look like damage.
    await this.#tidyingNow;
    await log?.close().catch(() => undefined);
    while (!this.#isClosed) {
      try {
        await this.start();
        return;
      } catch (error) {
        if (error instanceof GraftError && error.code === 'LOG_CORRUPT') {
          this.#ports.damaged(error);
          return;
        }
        // The failure was reported when it began. Now it goes on.
        await this.#pause();
      }
    }
  }

  async #pause(): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = this.#ports.timers.setTimer(RETRY_MS, resolve);
      this.#endPause = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}

/**
 * Refuses voters that are others than those of the log. A majority of the new ones could know nothing of what a majority of
 * the old ones has committed.
 */
function checkVoters(known: SeatList | undefined, configured: readonly NodeId[]): void {
  if (!known?.isInForce) return;
  const former = known.seats.map(({ voter }) => voter).sort();
  const present = [...configured].sort();
  if (former.join() === present.join()) return;
  const text = `cluster.voters is ${present.join(', ')}, and the log belongs to a cluster of ${former.join(', ')}`;
  throw new GraftError(
    'INVALID_CLUSTER',
    `${text}: give these, or start a cluster with a new name and empty directories`,
  );
}

/** The things in the entries of a log that a node has to know from the start. */
interface FoundEntries {
  /** As for `openLog`. */
  readonly positions: readonly LogPosition[];
  readonly votersInLog: readonly PlacedSeatList[];
}

/** Reads the terms of all entries, and the lists of voters in them. */
async function readEntries(log: StoredLog): Promise<FoundEntries> {
  const positions: LogPosition[] = [];
  const votersInLog: PlacedSeatList[] = [];
  let last: LogPosition = { term: 0, index: log.firstIndex - 1 };
  while (last.index + 1 < log.nextIndex) {
    const entries = await log.read({ from: last.index + 1, maxBytes: READ_BYTES });
    if (entries.length === 0) throw new GraftError('LOG_READ_FAILED', `entry ${last.index + 1} cannot be read`);
    for (const { term, index, voters } of entries) {
      if (voters !== undefined) votersInLog.push({ index, voters });
      if (term !== last.term) positions.push({ term, index });
      last = { term, index };
    }
  }
  if (last.term !== 0) positions.push(last);
  return { positions, votersInLog };
}
