import type { CacheBudget, Reclaimable } from '../../replica/limits/limits.ts';
import type { Timer, Timers } from '../../runtime/clock.ts';

/** A group is idle once it has made no progress from one sweep to the next. */
const SWEEP_MS = 5_000;
/** Each group caches up to 1 MiB of entries, so this many groups stay within the budget by themselves. */
const FULL_CACHES = 32;
const CACHE_BYTES = FULL_CACHES * 1_048_576;
/** The entries since their last snapshots that the active groups share, and the least that each of them gets. */
const ACTIVE_ENTRIES = { total: 524_288, minShare: 1_024 } as const;

/**
 * Bounds the caches and log indexes of all groups of a host (docs/internals/groups.md, rule G12, bounds). It sweeps only the
 * groups that have applied an entry lately, and has no timer while there are none.
 */
export class CacheSweeper implements CacheBudget {
  readonly #timers: Timers;
  /** The active groups, with their progress at the last sweep. */
  readonly #active = new Map<Reclaimable, number | undefined>();
  /** The groups whose logs have yet to be checked. */
  readonly #toCompact = new Set<Reclaimable>();
  /** The groups whose check has not ended. */
  readonly #compacting = new Set<Reclaimable>();
  /** The one of them that the others wait for. */
  #current: Reclaimable | undefined;
  readonly #all = new Set<Reclaimable>();
  /** What has been applied since the caches were last checked. */
  #bytes = 0;
  #timer: Timer | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** An estimate of the heap that the groups take. */
  get heapBytes(): Readonly<Record<'all' | 'machines' | 'defaultMaps' | 'largestGrowing', number>> {
    const bytes = { all: 0, machines: 0, defaultMaps: 0, largestGrowing: 0 };
    for (const { heapBytes, isOpaque, isDefaultMap, isGrowingMachine } of this.#all) {
      bytes.all += heapBytes;
      if (isOpaque) bytes.machines += heapBytes;
      if (isDefaultMap) bytes.defaultMaps += heapBytes;
      if (isGrowingMachine) bytes.largestGrowing = Math.max(bytes.largestGrowing, heapBytes);
    }
    return bytes;
  }

  /** Makes {@link heapBytes} rest on snapshots instead of logs. It skips groups above `maxBytes`, or whose snapshot hangs. */
  async refineEstimate(maxBytes: number): Promise<void> {
    for (const group of this.#all) {
      if (!group.isEstimatedByLog || group.heapBytes > maxBytes || this.#compacting.has(group)) continue;
      this.#compacting.add(group);
      await group.compact();
      this.#compacting.delete(group);
    }
  }

  applied(group: Reclaimable, bytes: number): void {
    this.#all.add(group);
    this.#active.set(group, undefined);
    this.#bytes += bytes;
    if (this.#bytes >= CACHE_BYTES) this.#releaseIfCrowded();
    this.#timer ??= this.#timers.setTimer(SWEEP_MS, this.#sweep);
  }

  forget(group: Reclaimable): void {
    this.#active.delete(group);
    this.#toCompact.delete(group);
    this.#all.delete(group);
    if (this.#active.size + this.#toCompact.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  readonly #sweep = (): void => {
    for (const [group, before] of this.#active) {
      const { progress } = group;
      this.#toCompact.add(group);
      if (progress === before) {
        this.#active.delete(group);
        group.release();
      } else this.#active.set(group, progress);
    }
    this.#releaseIfCrowded();
    void this.#compact();
    const isDone = this.#active.size + this.#toCompact.size === 0;
    this.#timer = isDone ? undefined : this.#timers.setTimer(SWEEP_MS, this.#sweep);
  };

  #releaseIfCrowded(): void {
    this.#bytes = 0;
    if (this.#active.size > FULL_CACHES) for (const group of this.#active.keys()) group.release();
  }

  /**
   * One at a time, so that a snapshot which the disk or a user needs does not queue behind thousands of these. Each sweep takes
   * over from the one before, whose snapshot may hang.
   */
  async #compact(): Promise<void> {
    for (const group of this.#toCompact) {
      this.#toCompact.delete(group);
      if (this.#compacting.has(group)) continue;
      this.#compacting.add(group);
      this.#current = group;
      const share = Math.max(ACTIVE_ENTRIES.minShare, ACTIVE_ENTRIES.total / this.#active.size);
      await (this.#active.has(group) ? group.compactBeyond(share) : group.compactIdle());
      this.#compacting.delete(group);
      if (this.#current !== group) return;
    }
  }
}
