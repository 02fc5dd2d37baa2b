import { GraftError } from '../../base/errors.ts';
import type { GroupNumber } from '../../base/names.ts';
import type { LogIndex, LogRecord } from '../../replica/core/replication/log.ts';
import { DurableMarker } from '../../replica/storage/durable-marker.ts';
import { SHORT_SHARE } from '../../replica/storage/segment-files.ts';
import { SegmentedLog, type SegmentedLogOptions } from '../../replica/storage/segmented-log.ts';
import { ReusedMemory } from '../../storage/files/reused-memory.ts';
import { BATCH_BLOCK_BYTES } from '../../storage/wal/batch-file.ts';
import { BLANK, stateAfter } from './copy.ts';
import { RecordReader } from './record-reader.ts';
import { type Change, type CopyState, encodeChanges, sizeOf } from './records.ts';
import { type AddressedSegment, type Evidence, SharedIndex } from './shared-index.ts';

export interface OpenLogOptions
  extends Omit<SegmentedLogOptions, 'release' | 'shared' | 'keepSnapshots' | 'maxSpares'> {
  readonly maxSpares: number;
  /** Calls `callback` at the end of this turn of the event loop. */
  readonly afterTurn: (callback: () => void) => void;
  /** Default `queueMicrotask`, which the fake timers of a test runner may have replaced. */
  readonly inMicrotask?: (callback: () => void) => void;
}

export interface OpenLogPorts {
  readonly createStorageId: () => number;
  readonly nowMs?: (() => number) | undefined;
  /** Called after each durable batch, with the time that it took. */
  readonly written: (durationMs: number) => void;
  /** Called once when a write has failed, before the queued changes are told. */
  readonly failed: (error: GraftError) => void;
}

/** Called when a change is durable, or with the error if it may not be. */
type Settle = (error: GraftError | undefined) => void;

interface QueuedChange {
  readonly index: LogIndex;
  readonly change: Change;
  readonly settle: Settle | undefined;
}

/** A copy as it will be when the queued changes are durable. */
export interface QueuedCopy {
  readonly state: CopyState;
  /** No queued change replaces an entry below this index. */
  readonly unchangedBelow: LogIndex;
}

interface OpenedParts {
  readonly segments: SegmentedLog;
  readonly index: SharedIndex;
  readonly marker: DurableMarker;
}

const ALONE_AFTER_CHANGES = 4;

/** A shared log from one opening until it is closed or a write fails. It writes the changes of all groups in one order. */
export class OpenLog {
  readonly index: SharedIndex;
  readonly reader: RecordReader;
  /** Estimates what the groups have added to the log since it was opened, including queued changes. Cleaning does not count. */
  submittedBytes = 0;
  /** Limits the spare segments further, on a small disk. */
  maxSpareBytes = Number.POSITIVE_INFINITY;
  readonly #options: OpenLogOptions;
  readonly #ports: OpenLogPorts;
  readonly #segments: SegmentedLog;
  readonly #marker: DurableMarker;
  /** The segment that the marker points into. */
  #marked: AddressedSegment | undefined;
  readonly #memory = new ReusedMemory();
  /** The changes that have not been reported as durable. The groups bound them, by the limits on their proposals. */
  readonly #queue: QueuedChange[] = [];
  /** The queue by group, from a call of {@link queued} until the next batch is durable. Cleaning asks about thousands of groups. */
  #byGroup: Map<GroupNumber, QueuedChange[]> | undefined;
  #nextIndex: LogIndex;
  /** Whether a batch is being written, or about to be. */
  #isBusy = false;
  /** The group of the last change, and how many changes in a row it had made before. */
  #lastGroup: GroupNumber | undefined;
  #streak = 0;
  #writingSinceMs = 0;
  #failure: GraftError | undefined;
  #closing: Promise<void> | undefined;

  private constructor(options: OpenLogOptions, ports: OpenLogPorts, { segments, index, marker }: OpenedParts) {
    this.#marker = marker;
    this.index = index;
    this.reader = new RecordReader(options.fs, index);
    this.#options = options;
    this.#ports = ports;
    this.#segments = segments;
    this.#nextIndex = segments.nextIndex;
  }

  /**
   * Reads the log, or creates it.
   * @throws as `SegmentedLog.open`.
   */
  static async open(options: OpenLogOptions, ports: OpenLogPorts, evidence: Evidence): Promise<OpenLog> {
    const index = new SharedIndex(options.directory, evidence);
    let maxSpares = (): number => 0;
    const segments = await SegmentedLog.open(
      { ...options, maxSpares: () => maxSpares(), shared: index, release: async () => undefined },
      {
        createStorageId: ports.createStorageId,
        written: (upTo) => log.#onWritten(upTo),
        failed: (error) => log.#onFailed(error),
      },
    );
    const log: OpenLog = new OpenLog(options, ports, {
      segments,
      index,
      marker: new DurableMarker(options, evidence.names),
    });
    maxSpares = () => log.#maxSpares;
    return log;
  }

  get storageId(): number {
    return this.#segments.storageId;
  }

  get diskBytes(): number {
    return this.#segments.diskBytes;
  }

  get segmentBytes(): number {
    return this.#options.segmentBytes;
  }

  /** The size of the spares, and of a segment that is being created. */
  get spareBytes(): number {
    return (this.#segments.files.spares + (this.#segments.isCreating ? 1 : 0)) * this.segmentBytes;
  }

  /** Whether {@link dropSegments} would remove spares. */
  get hasSurplusSpares(): boolean {
    return this.#segments.files.hasSurplus;
  }

  /** A recycled file keeps its old bytes, which would carry the data of a removed copy past its erasure. */
  get #maxSpares(): number {
    if (this.index.lastRemoval > this.index.droppedUpTo) return 0;
    return Math.min(this.#options.maxSpares, Math.floor(this.maxSpareBytes / this.segmentBytes));
  }

  /** Whether this much, in new short segments, is known not to fit on the disk. */
  lacksRoomFor(bytes: number): Promise<boolean> {
    const batches = Math.ceil(bytes / (this.segmentBytes / 2));
    return this.#segments.files.lacksRoomFor(bytes + (batches + 2) * SHORT_SHARE * this.segmentBytes);
  }

  /** Ends the last segment early, so that it can be freed. */
  beginSegment(): Promise<void> {
    this.#segments.endSegment();
    return this.append({ group: 0, records: [], isMoved: true });
  }

  /** The index that the next change gets in the shared log. */
  get nextIndex(): LogIndex {
    return this.#nextIndex;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** Why no more changes are accepted; undefined while they are. */
  get failure(): GraftError | undefined {
    return this.#failure;
  }

  /** Queues a change. All changes of one turn of the event loop share a batch, as far as they fit. */
  submit(change: Change, settle?: Settle): void {
    if (this.#failure !== undefined) settle?.(this.#failure);
    else {
      const queued = { index: this.#nextIndex++, change, settle };
      this.#queue.push(queued);
      if (this.#byGroup !== undefined) addByGroup(this.#byGroup, queued);
      if (isOfGroup(change)) this.submittedBytes += sizeOf(change);
      this.#streak = change.group === this.#lastGroup ? this.#streak + 1 : 0;
      this.#lastGroup = change.group;
      this.#schedule();
    }
  }

  /** Queues a change, and resolves when it is durable, along with all before it. */
  append(change: Change): Promise<void> {
    return new Promise((resolve, reject) => this.submit(change, (error) => (error ? reject(error) : resolve())));
  }

  /** Resolves when the changes that are queued for a group, or for any, are durable or have failed. */
  async settled(group?: GroupNumber): Promise<void> {
    const at = this.#queue.findLastIndex(({ change }) => group === undefined || change.group === group);
    const last = this.#queue[at];
    if (last === undefined) return;
    await new Promise<void>((resolve) => {
      const settle: Settle = (error) => {
        last.settle?.(error);
        resolve();
      };
      this.#queue[at] = { ...last, settle };
    });
  }

  /** Returns a copy as the next change will find it; undefined if there will be none. */
  queued(group: GroupNumber): QueuedCopy | undefined {
    let state = this.index.copies.get(group)?.state;
    let unchangedBelow = Number.POSITIVE_INFINITY;
    if (this.#byGroup === undefined) {
      this.#byGroup = new Map();
      for (const queued of this.#queue) addByGroup(this.#byGroup, queued);
    }
    for (const { index, change } of this.#byGroup.get(group) ?? []) {
      if (index <= this.index.lastIndex) continue;
      state = change.isRemoved ? undefined : stateAfter(state ?? BLANK, change);
      for (const record of change.records) {
        if (record.kind === 'truncate') unchangedBelow = Math.min(unchangedBelow, record.from);
        if (record.kind === 'restart') unchangedBelow = 0;
      }
    }
    return state && { state, unchangedBelow };
  }

  /** Removes the segments that end with the entry `upTo` or before it. Nothing in them may be needed any more. */
  async dropSegments(upTo: LogIndex): Promise<void> {
    // A read that began before its entries were moved still uses their old place.
    await this.reader.settled();
    await this.#segments.dropPrefix(upTo);
    const { segments } = this.index;
    while (segments.length > 1 && (segments[0]?.lastIndex ?? 0) <= upTo) segments.shift();
    this.index.droppedUpTo = upTo;
  }

  /** Refuses further changes. Those that are queued are still written. */
  stop(): void {
    this.#failure ??= new GraftError('NODE_CLOSED', `the shared log in ${this.#options.directory} is closed`);
  }

  /** May be called again. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.stop();
    await this.settled();
    await this.reader.settled();
    await this.#marker.settled();
    await this.#segments.close();
  }

  #schedule(): void {
    if (this.#isBusy || this.#queue.length === 0) return;
    this.#isBusy = true;
    const { afterTurn, inMicrotask = queueMicrotask } = this.#options;
    // A group that has the log to itself has nobody to wait for.
    const defer = this.#streak < ALONE_AFTER_CHANGES ? afterTurn : inMicrotask;
    defer(() => this.#writeBatch());
  }

  /** A batch takes at most half a segment, which bounds both its memory and the unused end of a segment. */
  #writeBatch(): void {
    const changes: Change[] = [];
    let bytes = 0;
    for (const { change } of this.#queue) {
      bytes += sizeOf(change);
      if (changes.length > 0 && bytes > this.#options.segmentBytes / 2) break;
      changes.push(change);
    }
    // A batch is padded to whole blocks, which is most of what small writes take.
    if (changes.some(isOfGroup)) this.submittedBytes += BATCH_BLOCK_BYTES;
    const first = this.#segments.nextIndex;
    const entries = encodeChanges(changes, this.#memory).map(
      (payload, at): LogRecord => ({ kind: 'entry', index: first + at, term: 0, payload }),
    );
    this.index.writing = { first, changes };
    this.#writingSinceMs = this.#ports.nowMs?.() ?? 0;
    this.#segments.write(first + entries.length - 1, entries);
  }

  #onWritten(upTo: LogIndex): void {
    const durationMs = (this.#ports.nowMs?.() ?? 0) - this.#writingSinceMs;
    const done = this.#queue.splice(0, upTo + 1 - (this.#queue[0]?.index ?? 0));
    this.#byGroup = undefined;
    this.index.writing = undefined;
    const newest = this.index.segments.at(-1);
    if (newest !== this.#marked) this.#marker.advance(upTo);
    this.#marked = newest;
    this.#isBusy = false;
    this.#schedule();
    for (const { settle } of done) settle?.(undefined);
    this.#ports.written(durationMs);
  }

  #onFailed(error: GraftError): void {
    const lost = this.#queue.splice(0);
    this.#byGroup = undefined;
    this.index.writing = undefined;
    this.#failure = error;
    this.#ports.failed(error);
    for (const { settle } of lost) settle?.(error);
  }
}

function addByGroup(byGroup: Map<GroupNumber, QueuedChange[]>, queued: QueuedChange): void {
  const earlier = byGroup.get(queued.change.group);
  if (earlier === undefined) byGroup.set(queued.change.group, [queued]);
  else earlier.push(queued);
}

function isOfGroup({ isMoved, cleanedUpTo }: Change): boolean {
  return isMoved !== true && cleanedUpTo === undefined;
}
