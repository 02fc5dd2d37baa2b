import { causeText, GraftError } from '../../base/errors.ts';
import type { WriteNumber } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { Rng } from '../../base/random.ts';
import { diagnose, diagnosisOf } from '../../base/remedies.ts';
import type { Timers } from '../../runtime/clock.ts';
import type { ConfigurationEntry } from '../core/membership/configuration.ts';
import { rosterOf } from '../core/membership/roster.ts';
import type { Quarantine, SeatList } from '../core/membership/seats.ts';
import { isUnfinishedRestore } from '../core/raft/recovery.ts';
import { REPLACED } from '../core/raft/succession.ts';
import { DurableLog, type LogOutline } from '../core/replication/durable-log.ts';
import type { LogEntry, LogIndex, LogPosition, LogRecord } from '../core/replication/log.ts';
import { openLog, type RecoveredLog } from '../core/replication/log-view.ts';
import type {
  LogStorage,
  LogVolume,
  SnapshotPlace,
  SnapshotReader,
  SnapshotStreams,
  SnapshotWriter,
  StoredLog,
} from '../storage/log-storage.ts';
import { snapshotStreamsOf, withSnapshot } from '../storage/snapshot-streams.ts';
import { votersIn } from '../wire/state-chunks.ts';
import { quarantined, storeQuarantine, WriteNumbers, withoutQuarantine } from './quarantine.ts';

export interface ReplicaLogOptions {
  readonly storage: LogStorage;
  readonly id: NodeId;
  /** The ids that a cluster whose members have never changed must have. Undefined to accept any. */
  readonly voters: readonly NodeId[] | undefined;
  readonly rng: Rng;
  readonly timers: Timers;
}

/** The content of a log that has just been opened, with its newest snapshot. */
export interface LogContent extends RecoveredLog {
  /** Open until the listener closes it, or the log is closed for good. */
  readonly snapshot: SnapshotReader | undefined;
  readonly quarantine: Quarantine | undefined;
  /** What is wrong with each corrupt file that was not needed. */
  readonly skipped?: readonly string[];
}

/** Receives the events of a {@link ReplicaLog}. None of these methods may throw. */
export interface LogListener {
  /** All writes up to this one are durable. */
  logWritten(write: WriteNumber): void;
  /** A write has failed. Nothing can be written until {@link logReopened}. */
  logFailed(error: GraftError): void;
  logReopened(content: LogContent): void;
  /** The log was found corrupt when it was reopened. It stays closed. */
  logCorrupt(error: GraftError): void;
  /** The operator has to act: the storage no longer holds this replica's log, or has not stored a verdict. */
  logProblem(error: GraftError): void;
}

/** The payload limit for one read of entries. */
export const READ_BYTES = 1_048_576;
const REOPEN_BACKOFF_MS = 1_000;

/**
 * Keeps the log of a replica open for as long as the replica runs. After a failed write it closes the log and reopens it
 * (docs/internals/replication.md, rule 18, a write that failed), until that succeeds or finds corruption (rule 30, damage).
 * It resumes only on a log that has everything that was durable.
 */
export class ReplicaLog {
  readonly #options: ReplicaLogOptions;
  #listener: LogListener | undefined;
  /** Undefined while the log is closed after a failure. */
  #log: StoredLog | undefined;
  #isClosed = false;
  /** True if no write has succeeded since the last one that failed. */
  #isFailing = false;
  /** The last of the queued compaction tasks, which save a snapshot or remove old entries. Never rejects. */
  #lastTask: Promise<unknown> = Promise.resolve();
  /** The task that is working on the open log. Unlike `#lastTask`, it never waits for a reopening. Never rejects. */
  #runningTask: Promise<unknown> = Promise.resolve();
  readonly #writers = new Set<SnapshotWriter>();
  readonly #readers = new Set<SnapshotReader>();
  #reopening: Promise<void> | undefined;
  #endBackoff: () => void = () => undefined;
  /** Undefined before the first opening. */
  #durable: DurableLog | undefined;
  /** Why the last attempt to reopen has refused what it found. */
  #mismatch: string | undefined;
  /** The newest configuration that was given to the log, without a verdict. */
  #voters: SeatList | undefined;
  #quarantine: Quarantine | undefined;
  #isQuarantineDurable = false;
  #numbers = new WriteNumbers();

  constructor(options: ReplicaLogOptions) {
    this.#options = options;
  }

  /**
   * Opens the storage and reads the log. The listener is created from the content synchronously, so that it misses no event.
   * @throws GraftError as `LogStorage.open` and `StoredLog.read`; `INVALID_CLUSTER` when the log has other voters. The
   *   storage is closed then.
   */
  async open<Listener extends LogListener>(createListener: (content: LogContent) => Listener): Promise<Listener> {
    const { storage, rng, voters } = this.#options;
    let opened: StoredLog | undefined;
    let failure: GraftError | undefined;
    let snapshot: SnapshotReader | undefined;
    const skipped: string[] = [];
    const isCurrent = (): boolean => opened !== undefined && failure === undefined;
    const log = await storage.open({
      createStorageId: () => drawStorageId(rng),
      written: (upTo) => isCurrent() && this.#onWritten(log, upTo),
      checkReopened: this.#durable && ((found) => this.#checkReopened(found)),
      skipped: (error) => skipped.push(diagnosisOf(error).text),
      failed: (error) => {
        const wasCurrent = isCurrent();
        failure = error;
        if (wasCurrent) this.#onFailed(log, error);
      },
    });
    try {
      this.#checkReopened(log);
      if (withoutQuarantine(log.voters)?.roster?.isReplaced === true) throw diagnose('CLUSTER_REPLACED', REPLACED);
      checkVoters(log.voters, voters);
      snapshot = await this.#openSnapshot(log);
      const content = await readContent(log, snapshot);
      if (failure !== undefined) throw failure;
      this.#checkReopened(log, content);
      opened = log;
      this.#log = log;
      this.#durable = new DurableLog(content);
      this.#voters = content.voters;
      this.#numbers = new WriteNumbers();
      if (this.#quarantine !== undefined) this.#writeVoters();
      const listener = createListener({ ...content, skipped });
      this.#listener = listener;
      return listener;
    } catch (error) {
      this.#log = undefined;
      await snapshot?.close();
      await log.close().catch(() => undefined);
      throw error;
    }
  }

  /** Makes records durable. Does nothing while the log is closed after a failure: the replicator starts over then. */
  write(write: WriteNumber, records: readonly LogRecord[]): void {
    if (this.#log === undefined) return;
    for (const record of records) if (record.kind === 'voters') this.#voters = record;
    this.#durable?.onWrite(write, records);
    this.#log.write(this.#numbers.ofCore(write), this.#withVerdict(records));
  }

  /** Stores a verdict, or lifts the stored one. {@link close} reports a verdict that has not become durable. */
  setQuarantine(quarantine: Quarantine | undefined): void {
    this.#quarantine = quarantine;
    this.#isQuarantineDurable = false;
    this.#writeVoters();
  }

  /** Reads the newest snapshot to its end, which makes the storage verify it. */
  async isSnapshotIntact(): Promise<boolean> {
    const isComplete = async (snapshot: SnapshotReader): Promise<boolean> => {
      let bytes = 0;
      for await (const piece of snapshot.read()) bytes += piece.length;
      return bytes === snapshot.bytes;
    };
    return (await withSnapshot(this.snapshots, isComplete).catch(() => false)) === true;
  }

  /**
   * Reads the entry `from` and some of those after it. They must be durable.
   * @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`.
   */
  async read(from: LogIndex, maxBytes: number): Promise<readonly LogEntry[]> {
    const entries = await (await this.#whenOpen()).read({ from, maxBytes });
    if (entries[0] !== undefined) return entries;
    const text = `entry ${from} cannot be read: the log of ${this.#options.id} does not have it`;
    throw new GraftError('LOG_READ_FAILED', text);
  }

  /** True from a failure until a write has succeeded. */
  get isFailing(): boolean {
    return this.#isFailing;
  }

  /** False after a failure, until the log has been reopened. */
  get isOpen(): boolean {
    return this.#log !== undefined;
  }

  /** {@inheritDoc DurableLog.isTruncating} */
  get isTruncating(): boolean {
    return this.#durable?.isTruncating === true;
  }

  get diskBytes(): number {
    return this.#log?.diskBytes ?? 0;
  }

  get volume(): LogVolume | undefined {
    return this.#log?.volume;
  }

  get snapshot(): SnapshotPlace | undefined {
    return this.#log?.snapshot;
  }

  /**
   * The log's snapshots. The calls of all writers are queued, since a snapshot may come from the leader during another. A
   * writer fails with `NODE_CLOSED` once the log has been closed or reopened, and a reader once it has been closed for good.
   */
  readonly snapshots: SnapshotStreams = {
    create: (last) => this.#enqueue(async (log) => this.#trackWriter(await snapshotStreamsOf(log).create(last))),
    open: async () => await this.#openSnapshot(await this.#whenOpen()),
  };

  /**
   * {@inheritDoc StoredLog.dropPrefix} Does nothing while the log is closing: the next snapshot removes the entries.
   * @param onStart called just before the removal, so after any reopening that it has waited for. The content of a
   *   reopened log still lists the entries.
   */
  async dropPrefix(upTo: LogIndex, onStart?: () => void): Promise<void> {
    if (this.#isClosed) return;
    await this.#enqueue((log) => {
      onStart?.();
      return log.dropPrefix(upTo);
    });
  }

  /** Closes the log permanently, after the writes in flight. An unfinished snapshot is discarded. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#endBackoff();
    await this.#reopening;
    await this.#lastTask;
    const log = this.#log;
    this.#log = undefined;
    await this.#abortWriters();
    for (const reader of [...this.#readers]) await this.#closeReader(reader);
    await log?.close();
    if (this.#quarantine !== undefined) await this.#ensureQuarantine(this.#quarantine);
  }

  /** Makes a last attempt if the verdict's write has failed, or the log was closed at the time. */
  async #ensureQuarantine(quarantine: Quarantine): Promise<void> {
    const { id, storage, rng } = this.#options;
    await this.#reopening;
    const ports = {
      createStorageId: () => drawStorageId(rng),
      checkReopened: (found: LogOutline | undefined) => this.#checkReopened(found),
    };
    this.#isQuarantineDurable ||= await storeQuarantine(storage, ports, quarantine).catch(() => false);
    if (this.#isQuarantineDurable) return;
    const text = `replica ${id} could not store that it disagrees with its cluster: do not restart it on this log`;
    this.#listener?.logProblem(new GraftError('LOG_WRITE_FAILED', text));
  }

  #writeVoters(): void {
    if (this.#voters === undefined) return;
    this.#log?.write(this.#numbers.insert(), this.#withVerdict([{ ...this.#voters, kind: 'voters' }]));
  }

  /** The core runs until the replica has closed, and its next configuration would replace the verdict. */
  #withVerdict(records: readonly LogRecord[]): readonly LogRecord[] {
    const quarantine = this.#quarantine;
    if (quarantine === undefined || this.#options.storage.format !== 2) return records;
    return quarantined(records, quarantine);
  }

  #onWritten(log: StoredLog, upTo: number): void {
    this.#isFailing = false;
    if (this.#quarantine !== undefined) this.#isQuarantineDurable = log.voters?.roster?.isReplaced === true;
    const write = this.#numbers.toCore(upTo);
    if (write === undefined) return;
    this.#durable?.onWritten(write);
    this.#listener?.logWritten(write);
  }

  #checkReopened(found: LogOutline | undefined, content?: LogContent): void {
    this.#mismatch = this.#durable?.mismatch(found, content?.log);
    if (this.#mismatch !== undefined) throw this.#missingError(this.#mismatch);
  }

  #missingError(reason: string): GraftError {
    const text =
      `the log of replica ${this.#options.id} ${reason}. The replica writes nothing until its own log is back. Its memory ` +
      'may be the last copy: unless the others have a leader, save a stale backup before you stop it';
    return new GraftError('LOG_READ_FAILED', `${text} (docs/operations/recovery.md#a-directory-vanishes)`);
  }

  #trackWriter(writer: SnapshotWriter): SnapshotWriter {
    const writers = this.#writers.add(writer);
    const ended = (): Promise<never> => Promise.reject(this.#closedError());
    return {
      write: (bytes) => this.#enqueue(() => (writers.has(writer) ? writer.write(bytes) : ended())),
      commit: () => this.#enqueue(() => (writers.delete(writer) ? writer.commit() : ended())),
      abort: () =>
        this.#enqueue(async () => (writers.delete(writer) ? writer.abort() : undefined)).catch(() => undefined),
    };
  }

  async #abortWriters(): Promise<void> {
    for (const writer of [...this.#writers]) {
      if (this.#writers.delete(writer)) await writer.abort().catch(() => undefined);
    }
  }

  async #openSnapshot(log: StoredLog): Promise<SnapshotReader | undefined> {
    const reader = await snapshotStreamsOf(log).open();
    if (reader === undefined) return undefined;
    this.#readers.add(reader);
    const close = (): Promise<void> => this.#closeReader(reader);
    if (this.#isClosed) {
      await close();
      throw this.#closedError();
    }
    return { term: reader.term, index: reader.index, bytes: reader.bytes, read: () => this.#whileOpen(reader), close };
  }

  async *#whileOpen(reader: SnapshotReader): AsyncGenerator<Uint8Array> {
    if (!this.#readers.has(reader)) throw this.#closedError();
    for await (const piece of reader.read()) {
      yield piece;
      if (!this.#readers.has(reader)) throw this.#closedError();
    }
  }

  async #closeReader(reader: SnapshotReader): Promise<void> {
    if (this.#readers.delete(reader)) await reader.close().catch(() => undefined);
  }

  async #enqueue<Result>(task: (log: StoredLog) => Promise<Result>): Promise<Result> {
    const done = this.#lastTask.then(async () => {
      const log = await this.#whenOpen();
      if (this.#isClosed || log !== this.#log) throw this.#closedError();
      const running = task(log);
      this.#runningTask = running.catch(() => undefined);
      return await running;
    });
    this.#lastTask = done.catch(() => undefined);
    return await done;
  }

  async #whenOpen(): Promise<StoredLog> {
    await this.#reopening;
    if (this.#log !== undefined) return this.#log;
    throw this.#closedError();
  }

  #closedError(): GraftError {
    return new GraftError('NODE_CLOSED', `the log of replica ${this.#options.id} is closed`);
  }

  #onFailed(log: StoredLog, error: GraftError): void {
    const listener = this.#listener;
    this.#log = undefined;
    listener?.logFailed(error);
    if (listener !== undefined) this.#reopening = this.#reopen(log, listener);
  }

  async #reopen(log: StoredLog, listener: LogListener): Promise<void> {
    // A file that is removed while the directory is being read would look like corruption.
    await this.#runningTask;
    await this.#abortWriters();
    await log.close().catch(() => undefined);
    // A full disk can let the log open and then fail its first write. Without a pause, that would be a busy loop.
    if (this.#isFailing && !this.#isClosed) await this.#backOff();
    this.#isFailing = true;
    let reported: string | undefined;
    while (!this.#isClosed) {
      this.#mismatch = undefined;
      try {
        await this.open((content) => {
          listener.logReopened(content);
          return listener;
        });
        return;
      } catch (error) {
        const failure = toGraftError(error, 'the log could not be reopened');
        const isCorrupt = failure.code === 'LOG_CORRUPT';
        // Closing a single voter would discard the only intact copy of the state.
        if (isCorrupt && this.#voters?.seats.length !== 1) return listener.logCorrupt(failure);
        const isUnusable = isCorrupt || failure.code === 'LOG_OWNED_BY_OTHER_ID';
        const reason = isUnusable ? `cannot be reopened: ${diagnosisOf(failure).text}` : this.#mismatch;
        // Any other failure was reported when it began.
        if (reason !== undefined && reason !== reported) listener.logProblem(this.#missingError(reason));
        reported = reason;
        if (!this.#isClosed) await this.#backOff();
      }
    }
  }

  async #backOff(): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = this.#options.timers.setTimer(REOPEN_BACKOFF_MS, resolve);
      this.#endBackoff = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}

/** Draws a storage id, which is never 0. A recovery draws its cluster id in the same way. */
export function drawStorageId(rng: Rng): number {
  return 1 + Math.floor(rng.next() * (2 ** 48 - 1));
}

/** Wraps an unexpected error as `INTERNAL`. `what` says what it has prevented. */
export function toGraftError(cause: unknown, what: string): GraftError {
  return cause instanceof GraftError ? cause : new GraftError('INTERNAL', `${what}: ${causeText(cause)}`, { cause });
}

/** Rejects voters other than the founders, since editing that option changes no members (rule 40, founding). */
function checkVoters(stored: SeatList | undefined, configured: readonly NodeId[] | undefined): void {
  if (!stored?.isInForce || stored.roster?.isChanged || configured === undefined) return;
  const former = rosterOf(stored)
    .members.map(({ id }) => id)
    .sort();
  const present = [...configured].sort();
  if (former.join() === present.join()) return;
  const text = `cluster.voters is ${present.join(', ')}, and the log belongs to a cluster of ${former.join(', ')}`;
  const advice = 'give these, or start a cluster with a new name and empty directories. New members start with join';
  throw new GraftError('INVALID_CLUSTER', `${text}: ${advice}`);
}

/** Reads the terms of all entries, and the configurations in them and in the log's newest snapshot. */
export async function readContent(stored: StoredLog, snapshot: SnapshotReader | undefined): Promise<LogContent> {
  if (isUnfinishedRestore(stored)) {
    const text = 'the log is that of a restore which was interrupted, and has no state';
    throw new GraftError('LOG_CORRUPT', `${text}: run graft snapshot restore, or restoreSnapshot(), again`);
  }
  const positions: LogPosition[] = [];
  const inLog: ConfigurationEntry[] = [];
  let last: LogPosition = { term: 0, index: stored.firstIndex - 1 };
  while (last.index + 1 < stored.nextIndex) {
    const entries = await stored.read({ from: last.index + 1, maxBytes: READ_BYTES });
    if (entries.length === 0) throw new GraftError('LOG_READ_FAILED', `entry ${last.index + 1} cannot be read`);
    for (const { term, index, voters } of entries) {
      if (voters !== undefined) inLog.push({ index, voters });
      if (term !== last.term) positions.push({ term, index });
      last = { term, index };
    }
  }
  if (last.term !== 0) positions.push(last);
  const { hardState, storageId, nextIndex } = stored;
  const [voters, quarantine] = [withoutQuarantine(stored.voters), stored.voters?.roster?.quarantine];
  const log = openLog({ snapshot: snapshot && { term: snapshot.term, index: snapshot.index }, positions, nextIndex });
  const [snapshotIndex, snapshotVoters] = [snapshot?.index ?? 0, snapshot && (await votersIn(snapshot.read()))];
  const votersInLog = log.isRestarted ? [] : inLog;
  return { storageId, hardState, log, snapshot, snapshotIndex, voters, snapshotVoters, votersInLog, quarantine };
}
