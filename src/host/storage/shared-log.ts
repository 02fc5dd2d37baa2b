import { GraftError } from '../../base/errors.ts';
import type { GroupNumber } from '../../base/names.ts';
import type { SeatList } from '../../replica/core/membership/seats.ts';
import { indexAfter } from '../../replica/storage/entry-places.ts';
import type { LogPorts, LogStorage, StoredLog } from '../../replica/storage/log-storage.ts';
import { logFailure } from '../../storage/files/file-system.ts';
import { Cleaner, type CleaningLimits, DEFAULT_CLEANING, RETRY_MS } from './cleaner.ts';
import { BLANK } from './copy.ts';
import { type CopyKey, CopySnapshots } from './copy-snapshots.ts';
import { GroupView } from './group-view.ts';
import type { HostStoragePorts, NewCopy, SharedLog } from './host-storage.ts';
import { OpenLog, type OpenLogOptions } from './open-log.ts';
import type { Evidence } from './shared-index.ts';
import { SharedVolume } from './shared-volume.ts';

/** The arguments of {@link SegmentedSharedLog.open}. */
export interface SharedLogOptions extends Omit<OpenLogOptions, 'maxSpares'> {
  /** Releases the directory's lock. Called once, after the log has been closed. */
  readonly release: () => Promise<void>;
  readonly cleaning?: Partial<CleaningLimits> | undefined;
}

const MAX_LABEL_BYTES = 1024;
const REOPEN_BACKOFF_MS = 1_000;
/** A pool voter's journal, and a snapshot of a single replica. */
const FOREIGN_NAME = /^(?:journal|\d{16}\.snapshot)$/;

interface Opening {
  readonly log: OpenLog;
  readonly cleaner: Cleaner;
  readonly volume: SharedVolume | undefined;
}

/**
 * The shared log of a host (rule G9), in the segments of one directory. The caller ensures that nobody else has the
 * directory open. After a failed write it reopens itself, to find out what it holds.
 */
export class SegmentedSharedLog implements SharedLog {
  readonly #options: SharedLogOptions;
  readonly #ports: HostStoragePorts;
  readonly #snapshots: CopySnapshots;
  readonly #views = new Map<GroupNumber, GroupView>();
  /** Set by {@link open}. While the log is being reopened, it is the one that has failed. */
  #current!: Opening;
  /** Resolves when the log has been reopened, or never will be. */
  #reopening: Promise<void> | undefined;
  /** The attempt to reopen that is in progress. Never rejects. */
  #attempt: Promise<void> | undefined;
  #endBackoff: () => void = () => undefined;
  /** False from a failure until the next durable write. */
  #isHealthy = true;
  #writes = 0;
  #lastWriteMs = 0;
  /** Why the log will not be open again. */
  #end: GraftError | undefined;
  /** The deletion of snapshot files in progress. Never rejects. */
  #sweeping: Promise<void> = Promise.resolve();
  #sweepRetry: { cancel(): void } | undefined;
  #closing: Promise<void> | undefined;

  private constructor(options: SharedLogOptions, ports: HostStoragePorts, snapshots: CopySnapshots) {
    this.#options = options;
    this.#ports = ports;
    this.#snapshots = snapshots;
  }

  /**
   * Reads the log, or creates it.
   * @throws GraftError `LOG_CORRUPT`, `LOG_OWNED_BY_OTHER_ID`, or the system error.
   */
  static async open(options: SharedLogOptions, ports: HostStoragePorts): Promise<SharedLog> {
    const { fs, directory } = options;
    const names = await fs.readdir(directory);
    const foreign = names.find((name) => FOREIGN_NAME.test(name));
    if (foreign !== undefined && !names.some((name) => name.endsWith('.log'))) {
      const text = `directory ${directory} has the file ${foreign} of a pool voter or a single replica`;
      throw new GraftError('LOG_OWNED_BY_OTHER_ID', `${text}: give the host a directory of its own`);
    }
    const keepSnapshots = ports.keepsSnapshots ? Number.POSITIVE_INFINITY : undefined;
    const snapshots = new CopySnapshots({ ...options, keepSnapshots }, await fs.open(directory, 'r'), names);
    const shared = new SegmentedSharedLog(options, ports, snapshots);
    try {
      await shared.#open({ names, durableIndex: 0 });
      return shared;
    } catch (error) {
      await snapshots.close();
      throw error;
    }
  }

  get storageId(): number {
    return this.#current.log.storageId;
  }

  get mark(): GroupNumber {
    return this.#current.log.index.mark;
  }

  get diskBytes(): number {
    return this.#current.log.diskBytes;
  }

  /** @internal */
  get volume(): SharedVolume | undefined {
    return this.#current.volume;
  }

  /** @internal */
  get progress(): NonNullable<SharedLog['progress']> {
    return {
      writes: this.#writes,
      lastWriteMs: this.#lastWriteMs,
      isWaiting: this.#reopening !== undefined || this.#current.log.isBusy,
    };
  }

  copies(): readonly { readonly group: GroupNumber; readonly label: string }[] {
    const all = Array.from(this.#current.log.index.copies, ([group, { state }]) => ({ group, label: state.label }));
    return all.filter(({ group }) => group !== 0).sort((one, other) => one.group - other.group);
  }

  has(group: GroupNumber): boolean {
    return this.#current.log.index.copies.has(group);
  }

  votersOf(group: GroupNumber): SeatList | undefined {
    return this.#current.log.index.copies.get(group)?.state.voters;
  }

  async create(copies: readonly NewCopy[]): Promise<void> {
    // This does not wait for a reopening: a later copy could then raise the mark beyond one that was lost.
    const { log } = this.#current;
    if (log.failure !== undefined) throw log.failure;
    const groups = new Set<GroupNumber>();
    for (const copy of copies) {
      const exists = groups.has(copy.group) || log.queued(copy.group) !== undefined;
      const defect = exists ? 'it exists' : defectOf(copy);
      if (defect !== undefined) throw new GraftError('INTERNAL', `group ${copy.group} cannot be created: ${defect}`);
      groups.add(copy.group);
    }
    await Promise.all(copies.map((copy) => appendCopy(log, copy)));
  }

  async ready(): Promise<void> {
    while (this.#reopening !== undefined) await this.#reopening;
    if (this.#end !== undefined) throw this.#end;
  }

  storageOf(group: GroupNumber): LogStorage {
    return { format: 2, open: (ports) => this.#openView(group, ports) };
  }

  async remove(group: GroupNumber): Promise<void> {
    const { log } = this.#current;
    if (!Number.isSafeInteger(group) || group <= 0)
      throw new GraftError('INTERNAL', `group ${group} cannot be removed`);
    if (this.#views.has(group)) throw this.#lockedError(group);
    const generation = log.queued(group)?.state.generation ?? 0;
    // The files go second. A crash in between must not leave a copy without its snapshot.
    await log.append({ group, records: [], isRemoved: true });
    if (!this.#snapshots.has({ group, generation })) return;
    this.#snapshots.forget({ group, generation });
    await this.#sweep();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#end = new GraftError('NODE_CLOSED', `the shared log in ${this.#options.directory} is closed`);
    const end = this.#end;
    this.#endBackoff();
    try {
      if (this.#reopening !== undefined) await this.#reopening;
      await closeOpening(this.#current);
    } finally {
      for (const view of [...this.#views.values()]) view.fail(end);
      await this.#sweeping;
      this.#sweepRetry?.cancel();
      await this.#snapshots.close().finally(() => this.#options.release());
    }
  }

  async #open(evidence: Evidence): Promise<void> {
    const ports = this.#ports;
    const limits = { ...DEFAULT_CLEANING, ...this.#options.cleaning };
    // A pass frees about this much, and the log grows into these files again.
    const maxSpares = Math.ceil(limits.afterBytes / this.#options.segmentBytes);
    let cleaner: Cleaner | undefined;
    const written = (durationMs: number): void => {
      this.#isHealthy = true;
      this.#writes += 1;
      this.#lastWriteMs = durationMs;
      cleaner?.cleanIfDue();
    };
    const failed = (error: GraftError): void => cleaner && this.#onFailed(error);
    const logPorts = { createStorageId: ports.createStorageId, nowMs: ports.nowMs, written, failed };
    const log = await OpenLog.open({ ...this.#options, maxSpares }, logPorts, evidence);
    if (!log.index.copies.has(0)) {
      const catalogue = { group: 0, label: '', storageId: log.storageId, records: [], raisesMark: false };
      await appendCopy(log, catalogue).catch(async (error: unknown) => {
        await log.close().catch(() => undefined);
        throw error;
      });
    }
    cleaner = new Cleaner({ log, limits, ports, snapshots: this.#snapshots });
    const parts = { ...this.#options, log, cleaner, snapshots: this.#snapshots };
    this.#current = { log, cleaner, volume: parts.fs.freeBytes && new SharedVolume(parts) };
    if (!ports.keepsSnapshots) await this.#sweep();
    cleaner.cleanIfDue();
  }

  /** Deletes the snapshot files of removed copies. A failure is reported once, and retried. */
  #sweep(): Promise<void> {
    const isRemoved = ({ group, generation }: CopyKey): boolean =>
      this.#current.log.index.copies.get(group)?.state.generation !== generation;
    this.#sweeping = this.#sweeping.then(async () => {
      if (this.#closing !== undefined) return;
      const hasFailed = this.#sweepRetry !== undefined;
      this.#sweepRetry?.cancel();
      this.#sweepRetry = undefined;
      await this.#snapshots.sweep(isRemoved).catch((cause: unknown) => {
        this.#sweepRetry = this.#ports.timers.setTimer(RETRY_MS, () => void this.#sweep());
        if (hasFailed) return;
        const text = `snapshots of removed groups in ${this.#options.directory} could not be deleted`;
        this.#ports.report(logFailure('LOG_WRITE_FAILED', text, cause));
      });
    });
    return this.#sweeping;
  }

  async #openView(group: GroupNumber, ports: LogPorts): Promise<StoredLog> {
    // Waiting for more than one attempt would keep the group from closing for as long as the disk is broken.
    await this.#attempt;
    const { log } = this.#current;
    const what = `the log of group ${group} in ${this.#options.directory} could not be opened`;
    const assertOpen = (): void => {
      if (this.#end !== undefined) throw this.#end;
      if (log.failure !== undefined) throw new GraftError('LOG_READ_FAILED', `${what}: ${log.failure.message}`);
    };
    assertOpen();
    if (this.#views.has(group)) throw this.#lockedError(group);
    const copy = log.index.copies.get(group);
    if (copy === undefined || log.queued(group)?.state.generation !== copy.state.generation) {
      throw new GraftError('LOG_READ_FAILED', `${what}: this host has no copy of it`);
    }
    const view = new GroupView({ group, copy, log, ports, snapshots: this.#snapshots, views: this.#views });
    this.#views.set(group, view);
    try {
      const context = { entries: copy.state, progress: copy.state, skipped: ports.skipped };
      if (this.#snapshots.has(view)) await this.#snapshots.open(view, context);
      assertOpen();
      return view;
    } catch (error) {
      this.#views.delete(group);
      throw logFailure('LOG_READ_FAILED', what, error);
    }
  }

  #lockedError(group: GroupNumber): GraftError {
    return new GraftError(
      'LOG_LOCKED',
      `the log of group ${group} in ${this.#options.directory} is open: close it first`,
    );
  }

  #onFailed(error: GraftError): void {
    const wasHealthy = this.#isHealthy;
    this.#isHealthy = false;
    if (this.#end === undefined) {
      const reopening: Promise<void> = this.#reopen(wasHealthy).then(() => {
        if (this.#reopening === reopening) this.#reopening = undefined;
      });
      this.#reopening = reopening;
    }
    if (wasHealthy) this.#ports.report(error);
    for (const view of [...this.#views.values()]) view.fail(error);
  }

  /** Backs off first if nothing has been written since the last failure, since each opening begins a new segment. */
  async #reopen(isAtOnce: boolean): Promise<void> {
    const failed = this.#current;
    for (let waits = !isAtOnce; this.#end === undefined && this.#current === failed; waits = true) {
      if (waits) await this.#backOff();
      if (this.#end !== undefined) return;
      this.#attempt = this.#tryToReopen(failed);
      await this.#attempt;
    }
  }

  async #tryToReopen(failed: Opening): Promise<void> {
    const { fs, directory } = this.#options;
    await closeOpening(failed).catch(() => undefined);
    try {
      await this.#open({ names: await fs.readdir(directory), durableIndex: failed.log.index.lastIndex });
    } catch (error) {
      // Any other failure was reported when it began.
      if (!(error instanceof GraftError) || error.code !== 'LOG_CORRUPT' || this.#end !== undefined) return;
      this.#end = error;
      this.#ports.corrupt(error);
    }
  }

  #backOff(): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#ports.timers.setTimer(REOPEN_BACKOFF_MS, resolve);
      this.#endBackoff = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}

async function closeOpening({ log, cleaner }: Opening): Promise<void> {
  log.stop();
  // A segment that is removed while the directory is being read would look like corruption.
  await cleaner.stopped();
  await log.close();
}

function appendCopy(log: OpenLog, { group, label, storageId, records, raisesMark }: NewCopy): Promise<void> {
  const state = { ...BLANK, label, storageId, generation: log.nextIndex };
  return log.append({ group, state, records: [...records], mark: raisesMark ? group : 0 });
}

/** A record that could not be read again would cost the host all its groups. */
function defectOf({ group, label, storageId, records }: NewCopy): string | undefined {
  if (!Number.isSafeInteger(group) || group < 1) return 'its number is not a positive safe integer';
  if (!Number.isSafeInteger(storageId) || storageId < 1) return `its storage id is ${storageId}`;
  if (Buffer.byteLength(label) > MAX_LABEL_BYTES) return `its label is longer than ${MAX_LABEL_BYTES} bytes`;
  if (Buffer.from(label).toString() !== label) return 'its label is not valid Unicode';
  return indexAfter(records, 1) === undefined ? 'its entries are out of order' : undefined;
}
