import { GraftError } from '../../base/errors.ts';
import type { GroupNumber } from '../../base/names.ts';
import type { SeatList } from '../../replica/core/membership/seats.ts';
import type {
  HardState,
  LogEntry,
  LogIndex,
  LogPosition,
  LogRecord,
  LogSnapshot,
} from '../../replica/core/replication/log.ts';
import { indexAfter } from '../../replica/storage/entry-places.ts';
import type {
  LogPorts,
  SnapshotPlace,
  SnapshotReader,
  SnapshotStreams,
  SnapshotWriter,
  StoredLog,
} from '../../replica/storage/log-storage.ts';
import { readWholeSnapshot, writeSnapshot } from '../../replica/storage/snapshot-streams.ts';
import type { Copy } from './copy.ts';
import type { CopyKey, CopySnapshots } from './copy-snapshots.ts';
import type { OpenLog } from './open-log.ts';

export interface GroupViewDeps {
  readonly group: GroupNumber;
  readonly copy: Copy;
  readonly log: OpenLog;
  readonly snapshots: CopySnapshots;
  /** The open views of all groups. This one removes itself when it has been closed. */
  readonly views: Map<GroupNumber, GroupView>;
  readonly ports: LogPorts;
}

/** One group's part of the shared log. After a failure, the group closes it and opens another. */
export class GroupView implements StoredLog, SnapshotStreams, CopyKey {
  readonly #deps: GroupViewDeps;
  /** The next index after everything passed to `write`, durable or not. */
  #nextGiven: LogIndex;
  #failure: GraftError | undefined;

  constructor(deps: GroupViewDeps) {
    this.#deps = deps;
    this.#nextGiven = deps.copy.state.nextIndex;
  }

  get group(): GroupNumber {
    return this.#deps.group;
  }

  get generation(): LogIndex {
    return this.#deps.copy.state.generation;
  }

  get storageId(): number {
    return this.#deps.copy.state.storageId;
  }

  get hardState(): HardState {
    return this.#deps.copy.state.hardState;
  }

  get voters(): SeatList | undefined {
    return this.#deps.copy.state.voters;
  }

  get firstIndex(): LogIndex {
    return this.#deps.copy.state.firstIndex;
  }

  get nextIndex(): LogIndex {
    return this.#deps.copy.state.nextIndex;
  }

  /** Only the group's own entries count, since this decides when it takes a snapshot. */
  get diskBytes(): number {
    return this.#deps.copy.bytes;
  }

  get snapshot(): SnapshotPlace | undefined {
    return this.#deps.snapshots.get(this)?.newest;
  }

  get snapshotStreams(): SnapshotStreams {
    return this;
  }

  /** {@inheritDoc StoredLog.write} */
  write(write: number, records: readonly LogRecord[]): void {
    const { group, log, ports } = this.#deps;
    const next = indexAfter(records, this.#nextGiven);
    if (next === undefined) {
      const text = `write ${write} does not continue the log of group ${group} at entry ${this.#nextGiven}`;
      throw new GraftError('INTERNAL', text);
    }
    this.#nextGiven = next;
    if (this.#failure !== undefined) return;
    // The caller may reuse its array, and the change is encoded later.
    log.submit({ group, records: [...records] }, (error) => {
      if (error === undefined) ports.written(write);
    });
  }

  /** {@inheritDoc StoredLog.read} */
  async read({ from, maxBytes }: { readonly from: LogIndex; readonly maxBytes: number }): Promise<readonly LogEntry[]> {
    const { copy, log } = this.#deps;
    // The log may have been reopened and cleaned since, so the places could be out of date.
    if (this.#failure !== undefined) throw new GraftError('LOG_READ_FAILED', this.#failure.message);
    const entries = await log.reader.read(copy.placesFrom(from, maxBytes));
    let bytes = 0;
    const excess = entries.findIndex(({ payload }, at) => {
      bytes += payload.length;
      return at > 0 && bytes > maxBytes;
    });
    return excess < 0 ? entries : entries.slice(0, excess);
  }

  /** {@inheritDoc StoredLog.dropPrefix} */
  async dropPrefix(upTo: LogIndex): Promise<void> {
    const { group, log } = this.#deps;
    const dropUpTo = Math.min(upTo, this.#nextGiven - 1);
    if (dropUpTo >= this.firstIndex) await log.append({ group, records: [], dropUpTo });
  }

  /** {@inheritDoc SnapshotStreams.create} */
  async create(last: LogPosition): Promise<SnapshotWriter> {
    this.#assertWritable();
    const writer = await this.#deps.snapshots.create(this, last);
    const commit = async (): Promise<void> => {
      if (this.#failure !== undefined) await writer.abort();
      this.#assertWritable();
      await writer.commit();
    };
    return { ...writer, commit };
  }

  /** {@inheritDoc SnapshotStreams.open} */
  async open(): Promise<SnapshotReader | undefined> {
    return await this.#deps.snapshots.get(this)?.open();
  }

  /** {@inheritDoc StoredLog.saveSnapshot} */
  async saveSnapshot({ state, ...last }: LogSnapshot): Promise<void> {
    await writeSnapshot(this, last, [state]);
  }

  /** {@inheritDoc StoredLog.readSnapshot} */
  readSnapshot(): Promise<LogSnapshot | undefined> {
    return readWholeSnapshot(this);
  }

  /** {@inheritDoc StoredLog.close} */
  async close(): Promise<void> {
    const { group, log, views } = this.#deps;
    await log.settled(group);
    if (views.get(group) === this) views.delete(group);
  }

  /** Tells the group, once, that the shared log has failed or has been closed. */
  fail(error: GraftError): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#deps.ports.failed(error);
  }

  #assertWritable(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }
}
