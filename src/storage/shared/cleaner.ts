import type { GroupNumber } from '../../base/names.js';
import type { LogRecord } from '../../core/replication/log.js';
import { logFailure } from '../files/file-system.js';
import type { Copy } from './copy.js';
import type { CopySnapshots } from './copy-snapshots.js';
import type { HostStoragePorts } from './host-storage.js';
import type { OpenLog } from './open-log.js';
import { entriesAt, type LoadedBytes } from './record-reader.js';
import { type Change, sizeOf } from './records.js';
import type { AddressedSegment } from './shared-index.js';

/** The thresholds of cleaning, in bytes. */
export interface CleaningLimits {
  /** Cleaning starts when the log exceeds both this and twice what the groups still need. Default: 256 MiB. */
  readonly afterBytes: number;
  /** A group is asked for a snapshot if its entries exceed both this and its last snapshot. Default: 64 KiB. */
  readonly snapshotBytes: number;
  /** How much is moved in one record. Default: 256 KiB. */
  readonly pieceBytes: number;
}

export const DEFAULT_CLEANING: CleaningLimits = {
  afterBytes: 256 * 1_048_576,
  snapshotBytes: 64 * 1024,
  pieceBytes: 256 * 1024,
};

/** On a quiet host, bounds the time for which cleaning blocks the event loop, and what a write can queue behind. */
const PIECES_IN_FLIGHT = 2;
const RETRY_MS = 10_000;

export interface CleanerDeps {
  readonly log: OpenLog;
  readonly snapshots: CopySnapshots;
  readonly limits: CleaningLimits;
  readonly ports: HostStoragePorts;
}

/**
 * Frees the older half of the segments (rule G10). Whatever a copy still needs from them is appended again, in pieces. Each
 * piece repeats what the log says already, so a crash may leave any number of them, and no group has to stop writing.
 */
export class Cleaner {
  readonly #deps: CleanerDeps;
  /** The pass in progress. Never rejects. */
  #pass: Promise<void> | undefined;
  #retry: { cancel(): void } | undefined;
  #hasReported = false;
  /** The last segment when the thresholds were checked. The log grows only by whole segments. */
  #checkedAt: AddressedSegment | undefined;
  /** A log that cleaning cannot shrink must grow before it is cleaned again, or an idle host would never stop. */
  #notBelowBytes = 0;

  constructor(deps: CleanerDeps) {
    this.#deps = deps;
  }

  cleanIfDue(): void {
    const { log, limits } = this.#deps;
    const newest = log.index.segments.at(-1);
    if (newest === this.#checkedAt || this.#pass !== undefined || this.#retry !== undefined || log.failure) return;
    this.#checkedAt = newest;
    const { diskBytes } = log;
    if (diskBytes <= Math.max(limits.afterBytes, this.#notBelowBytes)) return;
    // Also if nothing can be freed yet. Thousands of groups could each stay below their own threshold for a snapshot.
    this.#askForSnapshots();
    let liveBytes = 0;
    for (const { bytes } of log.index.copies.values()) liveBytes += bytes;
    if (diskBytes <= 2 * liveBytes) return;
    this.#pass = this.#clean()
      .catch((cause: unknown) => this.#onFailed(cause))
      .then(() => {
        this.#pass = undefined;
        this.cleanIfDue();
      });
  }

  /** Call it once the log refuses changes, which ends a pass. */
  async stopped(): Promise<void> {
    await this.#pass;
    this.#retry?.cancel();
  }

  async #clean(): Promise<void> {
    const { log, limits } = this.#deps;
    const { copies } = log.index;
    const older = this.#olderHalf();
    const boundary = older.at(-1)?.end ?? 0;
    let neededFrom = oldestAddressOf(copies.values());
    for (const segment of older) {
      // A segment that nobody needs goes with the next one. A wait for each could not keep up with large writes.
      if (segment.end <= neededFrom && segment.end < boundary) continue;
      await this.#free(segment);
      neededFrom = oldestAddressOf(copies.values());
    }
    this.#hasReported = false;
    this.#notBelowBytes = log.diskBytes + limits.afterBytes / 4;
  }

  #olderHalf(): readonly AddressedSegment[] {
    const { segments } = this.#deps.log.index;
    return segments.slice(0, Math.floor(segments.length / 2));
  }

  #askForSnapshots(): void {
    const { log, ports } = this.#deps;
    const boundary = this.#olderHalf().at(-1)?.end ?? 0;
    for (const [group, copy] of log.index.copies) {
      if (copy.oldestAddress < boundary && this.#isLarge(group, copy)) ports.needsSnapshot(group);
    }
  }

  #isLarge(group: GroupNumber, { bytes, state }: Copy): boolean {
    const { limits, snapshots } = this.#deps;
    return bytes > Math.max(limits.snapshotBytes, snapshots.get({ group, ...state })?.newest?.bytes ?? 0);
  }

  /**
   * Frees a segment, and those before it, which nobody needs. It is read at once, since thousands of small reads could not
   * keep up with the writes.
   */
  async #free(segment: AddressedSegment): Promise<void> {
    const { log, limits } = this.#deps;
    const { copies } = log.index;
    const needy = [...copies].filter(([, copy]) => copy.oldestAddress < segment.end);
    const loaded = {
      segment,
      start: segment.start,
      bytes: needy.length === 0 ? new Uint8Array() : await log.reader.load(segment),
    };
    let [queuedBytes, othersBytes] = [0, 0];
    for (const [group, copy] of needy) {
      for (const piece of piecesOf(log, { group, copy }, loaded, limits.pieceBytes)) {
        log.submit(piece);
        queuedBytes += sizeOf(piece);
        // Cleaning takes as large a share of each batch as all groups together, so that it cannot fall behind them.
        if (queuedBytes < Math.max(PIECES_IN_FLIGHT * limits.pieceBytes, othersBytes)) continue;
        const before = log.index.endAddress;
        await log.settled();
        if (log.failure !== undefined) throw log.failure;
        [queuedBytes, othersBytes] = [0, log.index.endAddress - before - queuedBytes];
      }
    }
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
      [this.#retry, this.#checkedAt] = [undefined, undefined];
      this.cleanIfDue();
    });
    if (this.#hasReported) return;
    this.#hasReported = true;
    if (error.code === 'LOG_CORRUPT') ports.corrupt(error);
    else ports.report(error);
  }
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
  let needsState = copy.stateAddress < segment.end;
  for (let next = 0; ; needsState = false) {
    const queued = log.queued(group);
    if (queued?.state.generation !== copy.state.generation) return;
    const { state, unchangedBelow } = queued;
    const from = copy.firstBelow(segment.end, Math.max(next, state.firstIndex));
    const places = from === undefined ? [] : copy.placesFrom(from, pieceBytes, segment.end);
    const records = places
      .flatMap((place) => entriesAt(place, loaded))
      .filter(({ index }) => index < unchangedBelow)
      .map((entry): LogRecord => ({ kind: 'entry', ...entry }));
    if (records.length === 0 && !needsState) return;
    next = (places.at(-1)?.last ?? 0) + 1;
    yield { group, state: needsState ? state : undefined, records, isMoved: true };
  }
}
