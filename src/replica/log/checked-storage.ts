import { types } from 'node:util';
import { causeText, GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import {
  hardStateOf,
  type LogEntry,
  type LogIndex,
  type LogRecord,
  type LogSnapshot,
  withHiddenGrant,
} from '../core/replication/log.ts';
import { describeRefused, isThenable } from '../state-machine.ts';
import type {
  LogPorts,
  LogStorage,
  LogVolume,
  SnapshotReader,
  SnapshotStreams,
  StoredLog,
} from '../storage/log-storage.ts';
import { SegmentedLog } from '../storage/segmented-log.ts';

/**
 * Wraps a user's `LogStorage`. Its errors get the codes of disk errors, so that they are not taken for bugs of this
 * library. What it returns is validated before the core relies on it: a database client may return numbers as strings, for
 * example, and `'5' + 1` is not an index.
 */
export function checkedStorage(storage: LogStorage): LogStorage {
  return {
    format: storage.format,
    async open(ports) {
      let hasFailed = false;
      const failed = (cause: unknown): void => {
        if (hasFailed) return;
        hasFailed = true;
        ports.failed(storageError('LOG_WRITE_FAILED', 'write', cause));
      };
      // After a failure, an earlier write may be missing although a later one is durable.
      const written: LogPorts['written'] = (upTo) => (hasFailed ? undefined : ports.written(upTo));
      const log = await storage.open({ ...ports, written, failed });
      try {
        checkOpened(log);
      } catch (error) {
        await guarded('LOG_WRITE_FAILED', 'close', () => log.close()).catch(() => undefined);
        throw error;
      }
      return new CheckedLog(log, failed);
    },
  };
}

class CheckedLog implements StoredLog {
  readonly snapshotStreams: SnapshotStreams | undefined;
  readonly volume: LogVolume | undefined;
  readonly #log: StoredLog;
  readonly #failed: (cause: unknown) => void;

  constructor(log: StoredLog, failed: (cause: unknown) => void) {
    this.#log = log;
    this.#failed = failed;
    // A user's log may have a member of this name for something else.
    this.volume = log instanceof SegmentedLog ? log.volume : undefined;
    this.snapshotStreams = log.snapshotStreams && checkedStreams(log.snapshotStreams);
  }

  get storageId(): StoredLog['storageId'] {
    return this.#log.storageId;
  }

  get hardState(): StoredLog['hardState'] {
    // It may be a record that was written, whose `grantMs` would not survive being spread.
    return hardStateOf(this.#log.hardState);
  }

  get voters(): StoredLog['voters'] {
    return this.#log.voters;
  }

  get firstIndex(): LogIndex {
    return this.#log.firstIndex;
  }

  get nextIndex(): LogIndex {
    return this.#log.nextIndex;
  }

  get diskBytes(): number {
    return this.#log.diskBytes;
  }

  get snapshot(): StoredLog['snapshot'] {
    return this.#log.snapshot;
  }

  write(write: number, records: readonly LogRecord[]): void {
    try {
      const returned: unknown = this.#log.write(write, records.map(withHiddenGrant));
      if (isThenable(returned)) returned.then(undefined, this.#failed);
    } catch (cause) {
      // The records do not fit the storage's log, which is a bug in this library.
      if (cause instanceof GraftError && cause.code === 'INTERNAL') throw cause;
      this.#failed(cause);
    }
  }

  async read(range: { readonly from: LogIndex; readonly maxBytes: number }): Promise<readonly LogEntry[]> {
    const entries = await guarded('LOG_READ_FAILED', 'read', () => this.#log.read(range));
    if (!Array.isArray(entries)) throw unusable('the result of read()', describeRefused(entries), 'an array');
    for (const [at, entry] of entries.entries()) {
      const index = range.from + at;
      if (entry?.index !== index) throw unusable(`the index of entry ${index}`, describe(entry?.index), `${index}`);
      checkInteger(`the term of entry ${index}`, entry.term);
      checkBytes(`the payload of entry ${index}`, entry.payload);
    }
    return entries;
  }

  async readSnapshot(): Promise<LogSnapshot | undefined> {
    const snapshot = await guarded('LOG_READ_FAILED', 'readSnapshot', () => this.#log.readSnapshot());
    if (snapshot === undefined) return undefined;
    if (snapshot === null) throw unusable('the result of readSnapshot()', 'null', 'undefined if there is no snapshot');
    checkInteger('the term of the snapshot', snapshot.term);
    checkInteger('the index of the snapshot', snapshot.index);
    checkBytes('the state of the snapshot', snapshot.state);
    return snapshot;
  }

  saveSnapshot(snapshot: LogSnapshot): Promise<void> {
    return guarded('LOG_WRITE_FAILED', 'saveSnapshot', () => this.#log.saveSnapshot(snapshot));
  }

  dropPrefix(upTo: LogIndex): Promise<void> {
    return guarded('LOG_WRITE_FAILED', 'dropPrefix', () => this.#log.dropPrefix(upTo));
  }

  close(): Promise<void> {
    return guarded('LOG_WRITE_FAILED', 'close', () => this.#log.close());
  }
}

function checkedStreams(streams: SnapshotStreams): SnapshotStreams {
  return {
    async create(last) {
      const writer = await guarded('LOG_WRITE_FAILED', 'snapshotStreams.create', () => streams.create(last));
      return {
        write: (bytes) => guarded('LOG_WRITE_FAILED', 'SnapshotWriter.write', () => writer.write(bytes)),
        commit: () => guarded('LOG_WRITE_FAILED', 'SnapshotWriter.commit', () => writer.commit()),
        abort: () => guarded('LOG_WRITE_FAILED', 'SnapshotWriter.abort', () => writer.abort()),
      };
    },
    async open() {
      const reader = await guarded('LOG_READ_FAILED', 'snapshotStreams.open', () => streams.open());
      if (reader === undefined) return undefined;
      if (reader === null)
        throw unusable('the result of snapshotStreams.open()', 'null', 'undefined if there is no snapshot');
      const { term, index, bytes } = reader;
      const close = (): Promise<void> => guarded('LOG_READ_FAILED', 'SnapshotReader.close', () => reader.close());
      try {
        for (const [name, value] of Object.entries({ term, index, bytes }))
          checkInteger(`the ${name} of the snapshot`, value);
      } catch (error) {
        await close().catch(() => undefined);
        throw error;
      }
      return { term, index, bytes, read: () => checkedPieces(reader), close };
    },
  };
}

/** A state that ends early, between two chunks, would be restored without an error. */
async function* checkedPieces(reader: SnapshotReader): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  try {
    for await (const piece of reader.read()) {
      checkBytes('a piece of the snapshot', piece);
      bytes += piece.length;
      if (bytes > reader.bytes) break;
      yield piece;
    }
  } catch (cause) {
    throw storageError('LOG_READ_FAILED', 'SnapshotReader.read', cause);
  }
  if (bytes !== reader.bytes)
    throw unusable('the snapshot', `${bytes} bytes`, `the ${reader.bytes} that it has announced`);
}

type StorageCode = 'LOG_READ_FAILED' | 'LOG_WRITE_FAILED';

async function guarded<T>(code: StorageCode, method: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (cause) {
    throw storageError(code, method, cause);
  }
}

function storageError(code: StorageCode, method: string, cause: unknown): GraftError {
  if (cause instanceof GraftError) return cause;
  return new GraftError(code, `${method}() of the LogStorage failed: ${causeText(cause)}`, { cause });
}

function checkOpened(log: StoredLog): void {
  if (typeof log !== 'object' || log === null) throw unusable('the result of open()', describe(log), 'a StoredLog');
  for (const name of ['storageId', 'firstIndex', 'nextIndex'] as const) checkInteger(name, log[name]);
  checkInteger('hardState.term', log.hardState?.term);
}

function checkInteger(what: string, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) throw unusable(what, describe(value), 'a whole number');
}

function checkBytes(what: string, value: unknown): void {
  if (!types.isUint8Array(value)) throw unusable(what, describeRefused(value), 'a Uint8Array');
}

function unusable(what: string, given: string, expected: string): GraftError {
  const text = `the LogStorage gave ${given} as ${what}: give ${expected}. describeLogStorage tests a storage`;
  return new GraftError('LOG_READ_FAILED', text);
}
