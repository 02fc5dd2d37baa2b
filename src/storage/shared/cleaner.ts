import type { GroupNumber } from '../../base/names.js';
import type { LogEntry, LogRecord } from '../../core/replication/log.js';
import { logFailure } from '../files/file-system.js';
import type { Copy } from './copy.js';
import type { CopySnapshots } from './copy-snapshots.js';
import type { HostStoragePorts } from './host-storage.js';
import type { OpenLog } from './open-log.js';
import { sizeOf } from './records.js';

/** The thresholds of cleaning, in bytes. */
export interface CleaningLimits {
  /** Cleaning starts when the log exceeds both this and twice what the groups still need. Default: 256 MiB. */
  readonly afterBytes: number;
  /** A group is asked for a snapshot if its entries exceed both this and its last snapshot. Default: 64 KiB. */
  readonly snapshotBytes: number;
  /** How much is moved in one record, and how much may wait for the disk. Default: 256 KiB. */
  readonly pieceBytes: number;
}

export const DEFAULT_CLEANING: CleaningLimits = {
  afterBytes: 256 * 1_048_576,
  snapshotBytes: 64 * 1024,
  pieceBytes: 256 * 1024,
};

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
  #checkedAt: unknown;
  /** A log that cleaning cannot shrink must grow before it is cleaned again, or an idle host would never stop. */
  #notBelowBytes = 0;
  /** The size of the pieces since the last wait for the disk. */
  #queuedBytes = 0;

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
    const { log, limits, ports } = this.#deps;
    const { segments, copies } = log.index;
    const last = segments[Math.floor(segments.length / 2) - 1];
    if (last === undefined) return;
    const needy = [...copies].filter(([, copy]) => copy.stateAddress < last.end || copy.firstBelow(last.end, 0));
    for (const [group, copy] of needy) if (this.#isLarge(group, copy)) ports.needsSnapshot(group);
    // The large ones come last, so that their snapshots have time to make moving unnecessary.
    needy.sort(([, one], [, other]) => one.bytes - other.bytes);
    for (const [group, copy] of needy) await this.#moveCopy(group, copy, last.end);
    // The record that raised the mark may be in these segments, although its group is gone.
    await log.append({ group: 0, records: [], mark: log.index.mark, cleanedUpTo: last.lastIndex });
    await log.dropSegments(last.lastIndex);
    this.#hasReported = false;
    this.#notBelowBytes = log.diskBytes + limits.afterBytes / 4;
  }

  #isLarge(group: GroupNumber, { bytes, state }: Copy): boolean {
    const { limits, snapshots } = this.#deps;
    return bytes > Math.max(limits.snapshotBytes, snapshots.get({ group, ...state })?.newest?.bytes ?? 0);
  }

  /** Moves the state of a copy, and its entries whose address is below `boundary`. */
  async #moveCopy(group: GroupNumber, copy: Copy, boundary: number): Promise<void> {
    const { log, limits } = this.#deps;
    let from = copy.firstBelow(boundary, 0);
    do {
      if (log.failure !== undefined) throw log.failure;
      const places = from === undefined ? [] : copy.placesFrom(from, limits.pieceBytes, boundary);
      const entries = await log.reader.read(places);
      // The group has gone on during the read. The piece follows its queued changes, and must not undo any of them.
      const queued = log.queued(group);
      if (queued?.state.generation !== copy.state.generation) return;
      const { state, unchangedBelow } = queued;
      const isCurrent = ({ index }: LogEntry): boolean =>
        index >= state.firstIndex && index < unchangedBelow && copy.placesFrom(index, 0, boundary).length > 0;
      const records = entries.filter(isCurrent).map((entry): LogRecord => ({ kind: 'entry', ...entry }));
      const piece = { group, state, records, isMoved: true };
      this.#queuedBytes += sizeOf(piece);
      if (this.#queuedBytes < limits.pieceBytes) log.submit(piece);
      else {
        this.#queuedBytes = 0;
        await log.append(piece);
      }
      const end = places.at(-1)?.last;
      from = end && copy.firstBelow(boundary, end + 1);
    } while (from !== undefined);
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
