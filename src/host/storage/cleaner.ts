import type { GroupNumber } from '../../base/names.ts';
import {
  type CleaningPlan,
  type CleaningState,
  copiesToCompact,
  isErasureDue,
  isOversized,
  type LogSizes,
  planCleaning,
} from '../../replica/core/replication/cleaning.ts';
import type { LogIndex, LogRecord } from '../../replica/core/replication/log.ts';
import { logFailure } from '../../storage/files/file-system.ts';
import type { Copy, PlacedEntries } from './copy.ts';
import type { CopySnapshots } from './copy-snapshots.ts';
import type { HostStoragePorts } from './host-storage.ts';
import type { OpenLog } from './open-log.ts';
import { entriesAt, type LoadedBytes } from './record-reader.ts';
import { type Change, sizeOf } from './records.ts';
import type { AddressedSegment } from './shared-index.ts';

/** The thresholds of cleaning, in bytes. */
export interface CleaningLimits {
  /** How far the log may exceed twice what the groups still need, and their entries their snapshots. Default: 32 MiB. */
  readonly afterBytes: number;
  /** A group is asked for a snapshot if its entries exceed both this and its last snapshot. Default: 64 KiB. */
  readonly snapshotBytes: number;
  /** How much is moved in one record. Default: 256 KiB. */
  readonly pieceBytes: number;
}

export const DEFAULT_CLEANING: CleaningLimits = {
  afterBytes: 32 * 1_048_576,
  snapshotBytes: 64 * 1024,
  pieceBytes: 256 * 1024,
};

/** On a quiet host, bounds the time for which cleaning blocks the event loop, and what a write can queue behind. */
const PIECES_IN_FLIGHT = 2;
export const RETRY_MS = 10_000;
/** How often a pending erasure is considered. The removals within this time share a pass. */
const ERASURE_STEP_MS = 5_000;

export interface CleanerDeps {
  readonly log: OpenLog;
  readonly snapshots: CopySnapshots;
  readonly limits: CleaningLimits;
  readonly ports: HostStoragePorts;
}

/**
 * Frees the oldest segments (rule G10). Whatever a copy still needs from them is appended again, in pieces. Each
 * piece repeats what the log says already, so a crash may leave any number of them, and no group has to stop writing.
 */
export class Cleaner {
  readonly #deps: CleanerDeps;
  /** The pass in progress. Never rejects. */
  #pass: Promise<void> | undefined;
  #retry: { cancel(): void } | undefined;
  #hasReported = false;
  #slackBytes: number;
  /** The end of the log when the groups were last considered for snapshots. */
  #asked: { readonly segment: AddressedSegment | undefined; readonly index: LogIndex } | undefined;
  /** Without new changes, each record is moved at most once, or a log that cannot shrink would be cleaned forever. */
  #cycle: { readonly submittedBytes: number; readonly lastIndex: LogIndex } | undefined;
  /** {@inheritDoc CleaningState.forcedUpTo} */
  #forcedUpTo: LogIndex = 0;
  #erasure: { cancel(): void } | undefined;

  constructor(deps: CleanerDeps) {
    this.#deps = deps;
    this.#slackBytes = deps.limits.afterBytes;
    // It is unknown how long a removal from before the opening has waited.
    this.#scheduleErasure(Number.POSITIVE_INFINITY);
  }

  cleanIfDue(): void {
    const { log } = this.#deps;
    if (log.failure !== undefined) return;
    this.#scheduleErasure(0);
    if (log.index.segments.at(-1) !== this.#asked?.segment) this.#askForSnapshots();
    if (this.#pass !== undefined || this.#retry !== undefined || !this.#isDue()) return;
    this.#pass = this.#clean()
      .catch((cause: unknown) => this.#onFailed(cause))
      .then(() => {
        this.#pass = undefined;
        this.cleanIfDue();
      });
  }

  /** Lowers the thresholds for a small disk, or raises them again. The spare segments are limited to the same size. */
  limitSlack(bytes: number, { keepsSpares }: { readonly keepsSpares: boolean }): void {
    const { log, limits } = this.#deps;
    this.#slackBytes = Math.min(Math.max(bytes, log.segmentBytes), limits.afterBytes);
    log.maxSpareBytes = keepsSpares ? bytes : 0;
    // A group that was not running yet, or was busy with a snapshot, has ignored the last request.
    if (log.failure === undefined && log.index.lastIndex !== this.#asked?.index) this.#askForSnapshots();
    this.cleanIfDue();
  }

  /** Frees all segments but the last, and resolves when that has succeeded or failed. */
  async reclaim(): Promise<void> {
    const { index } = this.#deps.log;
    const upTo = index.segments.at(-2)?.lastIndex ?? 0;
    this.#forcedUpTo = Math.max(this.#forcedUpTo, upTo);
    this.cleanIfDue();
    while (this.#pass !== undefined && index.droppedUpTo < upTo) await this.#pass;
  }

  /** Call it once the log refuses changes, which ends a pass. */
  async stopped(): Promise<void> {
    await this.#pass;
    this.#retry?.cancel();
    this.#erasure?.cancel();
  }

  protected plan(state: CleaningState<AddressedSegment>): CleaningPlan<AddressedSegment> {
    return planCleaning(state);
  }

  get #sizes(): LogSizes {
    const { log } = this.#deps;
    return { logBytes: log.diskBytes, liveBytes: log.index.liveBytes, slackBytes: this.#slackBytes };
  }

  #isDue(): boolean {
    const { index, submittedBytes, hasSurplusSpares } = this.#deps.log;
    if (this.#forcedUpTo > index.droppedUpTo || hasSurplusSpares) return true;
    if (index.segments.length < 2 || !isOversized(this.#sizes)) return false;
    if (this.#cycle?.submittedBytes !== submittedBytes) this.#cycle = { submittedBytes, lastIndex: index.lastIndex };
    return index.droppedUpTo < this.#cycle.lastIndex;
  }

  /** The record of a removal follows all data of its copy. While it is in the log, the erasure is pending, also after a crash. */
  #scheduleErasure(waitedMs: number): void {
    const { log, ports } = this.#deps;
    const { index } = log;
    if (this.#erasure !== undefined || index.lastRemoval <= Math.max(index.droppedUpTo, this.#forcedUpTo)) return;
    this.#erasure = ports.timers.setTimer(ERASURE_STEP_MS, () => {
      this.#erasure = undefined;
      if (isErasureDue(waitedMs + ERASURE_STEP_MS, index.liveBytes)) {
        this.#forcedUpTo = Math.max(this.#forcedUpTo, index.lastRemoval);
        // A pass that lacked room has less to move after a removal.
        this.#retry?.cancel();
        this.#retry = undefined;
        this.cleanIfDue();
      } else this.#scheduleErasure(waitedMs + ERASURE_STEP_MS);
    });
  }

  #askForSnapshots(): void {
    const { log, limits, ports, snapshots } = this.#deps;
    const { copies, segments, lastIndex, liveBytes } = log.index;
    this.#asked = { segment: segments.at(-1), index: lastIndex };
    if (liveBytes <= this.#slackBytes) return;
    const thresholds = { minBytes: limits.snapshotBytes, slackBytes: this.#slackBytes };
    for (const { group } of copiesToCompact(snapshots.sizesOf(copies), thresholds)) ports.needsSnapshot(group);
  }

  /** The entries of a cold group would be moved again in every cycle. */
  #askBeforeMoving(boundary: number): void {
    const { log, limits, ports, snapshots } = this.#deps;
    const { copies } = log.index;
    const large = copiesToCompact(snapshots.sizesOf(copies), { minBytes: limits.snapshotBytes, slackBytes: 0 });
    for (const { group } of large)
      if ((copies.get(group)?.oldestAddress ?? boundary) < boundary) ports.needsSnapshot(group);
  }

  async #clean(): Promise<void> {
    const { log } = this.#deps;
    const { copies, segments, droppedUpTo } = log.index;
    const forcedUpTo = this.#forcedUpTo > droppedUpTo ? this.#forcedUpTo : 0;
    if (log.hasSurplusSpares) await log.dropSegments(droppedUpTo);
    // On a nearly full disk the older segments go first, since a new one would take the room for their live records.
    const keptBytes = segments.length < 2 ? 0 : log.segmentBytes;
    const canRoll = forcedUpTo > (segments.at(-2)?.lastIndex ?? 0) && !(await log.lacksRoomFor(keptBytes));
    if (canRoll) await log.beginSegment();
    else if (forcedUpTo > 0 && segments.length < 2) throw noRoom();
    const neededFrom = oldestAddressOf(copies.values());
    const { unneeded, toEvacuate } = this.plan({ ...this.#sizes, segments, neededFrom, forcedUpTo });
    if (forcedUpTo === 0) this.#askBeforeMoving(toEvacuate.at(-1)?.end ?? 0);
    await this.#free(unneeded.at(-1));
    let movedBytes = 0;
    for (const segment of toEvacuate) {
      movedBytes += await this.#evacuate(segment);
      // Segments with little live data go together. A wait for each could not keep up with large writes.
      const mayWait = movedBytes < log.segmentBytes / 2 && segment !== toEvacuate.at(-1);
      if (mayWait && !(await log.lacksRoomFor(2 * log.segmentBytes))) continue;
      await this.#free(segment);
      movedBytes = 0;
    }
    this.#hasReported = false;
  }

  /**
   * Queues the live records of a segment, and returns their size. It is read at once, since thousands of small reads could
   * not keep up with the writes.
   */
  async #evacuate(segment: AddressedSegment): Promise<number> {
    const { log, limits } = this.#deps;
    if (log.failure !== undefined) throw log.failure;
    const needy = [...log.index.copies].filter(([, copy]) => copy.oldestAddress < segment.end);
    if (needy.length === 0) return 0;
    const loaded = { segment, start: segment.start, bytes: await log.reader.load(segment) };
    function* pieces(): Generator<Change> {
      for (const [group, copy] of needy) yield* piecesOf(log, { group, copy }, loaded, limits.pieceBytes);
    }
    // A failed write would stop all groups, which can still serve reads.
    const isCramped = await log.lacksRoomFor(segment.end - segment.start + log.segmentBytes);
    if (isCramped) {
      if (await log.lacksRoomFor([...pieces()].reduce((sum, piece) => sum + sizeOf(piece), 0))) throw noRoom();
    }
    let [movedBytes, queuedBytes, othersBytes] = [0, 0, 0];
    for (const piece of pieces()) {
      log.submit(piece);
      movedBytes += sizeOf(piece);
      queuedBytes += sizeOf(piece);
      // On a nearly full disk, each batch would begin a short segment and waste its end.
      if (isCramped) continue;
      // Cleaning takes as large a share of each batch as all groups together, so that it cannot fall behind them.
      if (queuedBytes < Math.max(PIECES_IN_FLIGHT * limits.pieceBytes, othersBytes)) continue;
      const before = log.index.endAddress;
      await log.settled();
      if (log.failure !== undefined) throw log.failure;
      [queuedBytes, othersBytes] = [0, log.index.endAddress - before - queuedBytes];
    }
    return movedBytes;
  }

  /** Removes a segment and those before it, once the queued pieces are durable. */
  async #free(segment: AddressedSegment | undefined): Promise<void> {
    const { log } = this.#deps;
    if (segment === undefined) return;
    // The record that raised the mark may be in this segment, although its group is gone.
    await log.append({ group: 0, records: [], mark: log.index.mark, cleanedUpTo: segment.lastIndex });
    await log.dropSegments(segment.lastIndex);
  }

  #onFailed(cause: unknown): void {
    const { log, ports } = this.#deps;
    // A failed write is reported by the shared log, which cleans again after it has been reopened.
    if (log.failure !== undefined) return;
    const error = logFailure('LOG_WRITE_FAILED', 'the shared log could not be cleaned', cause);
    this.#retry = ports.timers.setTimer(RETRY_MS, () => {
      this.#retry = undefined;
      this.cleanIfDue();
    });
    if (this.#hasReported) return;
    this.#hasReported = true;
    if (error.code === 'LOG_CORRUPT') ports.corrupt(error);
    else ports.report(error);
  }
}

function noRoom(): Error {
  return new Error('the disk has no room for the records that have to be moved. Free space or enlarge it');
}

function oldestAddressOf(copies: Iterable<Copy>): number {
  let oldest = Number.POSITIVE_INFINITY;
  for (const { oldestAddress } of copies) oldest = Math.min(oldest, oldestAddress);
  return oldest;
}

/**
 * Yields what a copy needs from a segment: its entries, and its state. The group goes on writing between two
 * pieces. Each piece follows the changes that are queued at that moment, and must not undo any of them.
 */
function* piecesOf(
  log: OpenLog,
  { group, copy }: { readonly group: GroupNumber; readonly copy: Copy },
  loaded: LoadedBytes,
  pieceBytes: number,
): Generator<Change> {
  const { segment } = loaded;
  let needsState = copy.stateAddress >= segment.start && copy.stateAddress < segment.end;
  for (let next = 0; ; needsState = false) {
    const queued = log.queued(group);
    if (queued?.state.generation !== copy.state.generation) return;
    const { state, unchangedBelow } = queued;
    const places = placesIn(segment, copy, Math.max(next, state.firstIndex), pieceBytes);
    const records = places
      .flatMap((place) => entriesAt(place, loaded))
      .filter(({ index }) => index < unchangedBelow)
      .map((entry): LogRecord => ({ kind: 'entry', ...entry }));
    if (records.length === 0 && !needsState) return;
    next = (places.at(-1)?.last ?? 0) + 1;
    yield { group, state: needsState ? state : undefined, records, isMoved: true };
  }
}

/** Returns the next consecutive entries in a segment. It skips those in earlier segments, whose move is queued already. */
function placesIn(
  { start, end }: AddressedSegment,
  copy: Copy,
  next: LogIndex,
  maxBytes: number,
): readonly PlacedEntries[] {
  const found: PlacedEntries[] = [];
  for (let from = copy.firstBelow(end, next); from !== undefined;) {
    const places = copy.placesFrom(from, maxBytes, end);
    for (const place of places) {
      if (place.address >= start) found.push(place);
      else if (found.length > 0) break;
    }
    const last = places.at(-1);
    from = found.length > 0 || last === undefined ? undefined : copy.firstBelow(end, last.last + 1);
  }
  return found;
}
