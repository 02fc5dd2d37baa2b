import { GraftError } from '../../base/errors.ts';
import type { GroupNumber, NodeId } from '../../base/names.ts';
import { type MeasuringGuard, REMEASURE } from '../../replica/capacity/disk-guard.ts';
import { DiskShare, type SharedDisk } from '../../replica/capacity/disk-share.ts';
import { DiskSpace, type DiskSpaceDeps, type ReplicaSpace, RUNBOOK } from '../../replica/capacity/disk-space.ts';
import type { CopySize } from '../../replica/core/replication/cleaning.ts';
import {
  quorumShortage,
  SHORTAGE,
  type SharedDiskBudget,
  type SharedDiskReading,
  sharedBudgetOf,
} from '../../replica/core/replication/disk-budget.ts';
import type { Clock } from '../../runtime/clock.ts';
import { Permits } from '../../runtime/concurrency.ts';
import { within } from '../../runtime/timeouts.ts';
import { BATCH_BLOCK_BYTES } from '../../storage/wal/batch-file.ts';
import type { SharedLog } from '../storage/host-storage.ts';
import type { SharedVolume } from '../storage/shared-volume.ts';
import { DiskStalls } from './disk-stalls.ts';

export interface HostDiskDeps {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly log: Pick<SharedLog, 'volume'>;
  /** True for this host too. */
  isReachable(id: NodeId): boolean;
}

/** The budget has room for this many snapshots in progress. */
const SNAPSHOTS_AT_ONCE = 2;
/** How long all groups wait for urgent compactions. The entries of a slower group count as state until it is done. */
const MAX_PAUSE_MS = 3_000;
/** How much of that pause followers get to fetch the entries. They may be paused too. */
const FOLLOWER_WAIT_MS = 500;
/** Even on a full disk, a snapshot must replace entries of this share of its size, unless the state has shrunk. */
const MIN_ENTRIES_SHARE = 1 / 16;

/**
 * The one disk guard of a host (docs/internals/groups.md, rule G10, cleaning). It runs on the catalogue's `DiskSpace`, whose
 * notices tell all hosts of each other's shortages. The catalogue itself is never held back, so groups can be removed.
 */
export class HostDisk implements SharedDisk, MeasuringGuard {
  readonly isPaused = false;
  budget: SharedDiskBudget | undefined;
  roomBytes = Number.POSITIVE_INFINITY;
  readonly stalls = new DiskStalls<DiskShare>();
  readonly #deps: HostDiskDeps;
  readonly #shares = new Map<GroupNumber, DiskShare>();
  readonly #heldBack = new Set<DiskShare>();
  /** The groups whose urgent compaction has not ended. No later pause waits for them again. */
  readonly #compacting = new Set<DiskShare>();
  readonly #permits = new Permits(SNAPSHOTS_AT_ONCE);
  /** The compactions that have written their snapshot, and not yet dropped the entries. */
  readonly #trimmings = new Set<Promise<void>>();
  /** No snapshot begins meanwhile, since it could take the space that cleaning needs. */
  #reclaiming: Promise<SharedDiskReading | undefined> | undefined;
  #space: DiskSpace | undefined;
  #onChecked: () => void = () => undefined;
  #phase: 'idle' | 'measuring' | 'makingRoom' = 'idle';
  /** What the groups had submitted before the last measurement. */
  #checkedBytes = 0;
  /** By how much compactions may have enlarged the snapshots since then. */
  #compactedBytes = 0;
  /** The least live and dead bytes that the log has had since it was last compacted, and reclaimed. */
  readonly #least = { live: 0, garbage: 0 };
  #nextCompactionAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: HostDiskDeps) {
    this.#deps = deps;
  }

  /** Implements `ReplicaEnvironment.createSpace`. Group 0 is the catalogue. */
  createSpace(group: GroupNumber, deps: DiskSpaceDeps): ReplicaSpace {
    const share = new DiskShare(deps, this, group);
    this.#shares.set(group, share);
    if (group !== 0) return share;
    share.start();
    this.#space = new DiskSpace(deps, ({ onChecked }) => {
      this.#onChecked = onChecked;
      return this;
    });
    return this.#space;
  }

  /** Implements `HostStoragePorts.needsSnapshot`. */
  compact(group: GroupNumber): void {
    void this.#shares.get(group)?.compact('cleaning');
  }

  /** Stops requesting compactions of the catalogue. The groups close their own shares. */
  close(): void {
    this.#shares.get(0)?.close();
  }

  get status(): ReplicaSpace['status'] {
    return this.#space?.status ?? {};
  }

  /** Whether a group of this host has no majority with disk space. */
  get hasFullGroup(): boolean {
    for (const share of this.#shares.values()) if (share.shortage > SHORTAGE.none) return true;
    return false;
  }

  /**
   * Returns the error for a new group on these voters, if there is no room for it.
   * @param what names the group or the restore in the message.
   * @param bytes the size of a backup that this host would store. Of the others, it is only known whether they are full.
   * @param promisedBytes the size of the restores in progress, which the last measurement may have missed.
   */
  refusal(what: string, voters: readonly NodeId[], bytes = 0, promisedBytes = 0): GraftError | undefined {
    const advice = `delete data, remove groups or enlarge the disks, and try again (${RUNBOOK})`;
    const refuse = (reason: string) => new GraftError('BUSY', `${what} was refused, because ${reason}: ${advice}`);
    if (this.shortageAmong(voters) > SHORTAGE.none) return refuse('no majority of its hosts has disk space for it');
    const { neededBytes = 0, usableBytes = Infinity } = this.budget ?? {};
    const roomBytes = Math.max(0, Math.floor(usableBytes - neededBytes - promisedBytes));
    if (2 * bytes <= roomBytes) return undefined;
    return refuse(
      `it needs ${2 * bytes} bytes of disk space for two snapshots, and host ${this.#deps.id} has ${roomBytes}`,
    );
  }

  // ---------------------------------------------------------------- SharedDisk

  isReachable(id: NodeId): boolean {
    return this.#deps.isReachable(id);
  }

  shortageOf(id: NodeId): number {
    return (id === this.#deps.id ? this.budget?.shortage : this.#space?.shortageOf(id)) ?? SHORTAGE.none;
  }

  shortageAmong(voters: readonly NodeId[]): number {
    if (voters.every((id) => this.shortageOf(id) === SHORTAGE.none)) return SHORTAGE.none;
    const shortages = voters.filter((id) => this.isReachable(id)).map((id) => this.shortageOf(id));
    return quorumShortage(shortages, voters.length);
  }

  holdsBack(share: DiskShare): boolean {
    if (this.#phase !== 'makingRoom' && this.#unmeasuredBytes <= 2 * this.#burstBytes) return false;
    this.#heldBack.add(share);
    void this.check();
    return true;
  }

  async withRoom(
    { entryBytes, snapshotBytes }: CopySize,
    take: () => Promise<void>,
    trim: () => Promise<void>,
  ): Promise<void> {
    const release = await this.#permits.acquire();
    try {
      const { volume } = this.#deps.log;
      this.#compactedBytes += entryBytes;
      // Until their segments are freed, compacted entries take space twice.
      if (volume !== undefined && (this.#compactedBytes > this.#burstBytes || snapshotBytes > this.roomBytes)) {
        this.#compactedBytes = 0;
        await this.#reclaimIfTight(volume);
      }
      await this.#reclaiming;
      // A snapshot that runs out of space could fail a write of the log too.
      if (snapshotBytes <= this.roomBytes) await take();
    } finally {
      release();
    }
    const trimming = trim();
    this.#trimmings.add(trimming);
    await trimming.finally(() => this.#trimmings.delete(trimming));
  }

  leave(share: DiskShare): void {
    if (this.#shares.get(share.key) === share) this.#shares.delete(share.key);
    this.#heldBack.delete(share);
    this.stalls.forget(share);
  }

  // ---------------------------------------------------------------- MeasuringGuard

  get isMeasurable(): boolean {
    return this.#deps.log.volume !== undefined;
  }

  checkIfGrown(): void {
    if (this.#unmeasuredBytes >= this.#burstBytes / 2) void this.check();
  }

  async check(): Promise<void> {
    const { volume } = this.#deps.log;
    if (volume === undefined || this.#phase !== 'idle') return;
    this.#phase = 'measuring';
    const { submittedBytes } = volume;
    let reading = await this.#measure(volume);
    const urgent = reading === undefined ? [] : this.#urgentShares(volume, reading);
    if (urgent.length > 0 || this.#mustReclaim(reading)) {
      this.#phase = 'makingRoom';
      if (urgent.length > 0) await this.#compactUrgently(urgent);
      reading = await this.#reclaimIfTight(volume);
    } else this.stalls.update(this.#deps.clock.nowMs());
    this.budget = reading && sharedBudgetOf(reading);
    this.#checkedBytes = submittedBytes;
    this.#phase = 'idle';
    this.#onChecked();
    for (const share of [...this.#heldBack]) if (this.#heldBack.delete(share)) share.resume();
    this.#relieveFollowers();
  }

  #relieveFollowers(): void {
    if ((this.#shares.get(0)?.exhaustedPeers.length ?? 0) === 0) return;
    const deadlineMs = this.#deps.clock.nowMs() + FOLLOWER_WAIT_MS;
    for (const share of this.#shares.values())
      if (share.canRelieveFollower) void share.compact('sharedDiskTight', deadlineMs);
  }

  get #burstBytes(): number {
    return this.budget?.burstBytes ?? Number.POSITIVE_INFINITY;
  }

  /** A reopened log counts from 0. */
  get #unmeasuredBytes(): number {
    return Math.abs((this.#deps.log.volume?.submittedBytes ?? 0) - this.#checkedBytes);
  }

  async #measure(volume: SharedVolume): Promise<SharedDiskReading | undefined> {
    const reading = await volume.measure();
    this.roomBytes = reading === undefined ? Number.POSITIVE_INFINITY : roomOf(reading);
    if (reading === undefined) return undefined;
    const { isTight, slackBytes } = sharedBudgetOf(reading);
    this.#least.live = Math.min(this.#least.live, reading.liveBytes);
    this.#least.garbage = Math.min(this.#least.garbage, garbageOf(reading));
    volume.limitSlack(slackBytes, { keepsSpares: !isTight });
    return reading;
  }

  /** Returns the groups to compact before the disk is declared full. */
  #urgentShares(volume: SharedVolume, reading: SharedDiskReading): readonly DiskShare[] {
    const { shortage, reserveBytes } = sharedBudgetOf(reading);
    const isWorse = shortage > (this.budget?.shortage ?? SHORTAGE.none);
    const hasGrown = reading.liveBytes - this.#least.live >= reserveBytes / 8;
    const isDue = isWorse || hasGrown || this.#deps.clock.nowMs() >= this.#nextCompactionAtMs;
    if (shortage === SHORTAGE.none || !isDue) return [];
    this.#least.live = reading.liveBytes;
    const roomBytes = reading.freeBytes + reading.spareBytes + garbageOf(reading) - reading.segmentBytes;
    return volume.sizes().flatMap(({ group, entryBytes, snapshotBytes }) => {
      const share = this.#shares.get(group);
      if (share === undefined || entryBytes === 0 || this.#compacting.has(share)) return [];
      if (share.nextSnapshotBytes > roomBytes) return [];
      const isLong = entryBytes > Math.max(BATCH_BLOCK_BYTES, MIN_ENTRIES_SHARE * snapshotBytes);
      return isLong || share.mayHaveShrunk ? [share] : [];
    });
  }

  async #compactUrgently(shares: readonly DiskShare[]): Promise<void> {
    const { clock } = this.#deps;
    const startMs = clock.nowMs();
    const compactions = shares.map(async (share) => {
      this.#compacting.add(share);
      await share.compact('sharedDiskTight', startMs + FOLLOWER_WAIT_MS);
      this.#compacting.delete(share);
    });
    await within(clock, MAX_PAUSE_MS, Promise.all(compactions));
    const nowMs = clock.nowMs();
    this.#nextCompactionAtMs = nowMs + Math.max(REMEASURE.afterMs, REMEASURE.durations * (nowMs - startMs));
  }

  /** Reclaiming moves all live entries, so it has to gain something. */
  #mustReclaim(reading: SharedDiskReading | undefined): boolean {
    if (reading === undefined) return false;
    const { isTight, reserveBytes } = sharedBudgetOf(reading);
    return isTight && garbageOf(reading) - this.#least.garbage >= Math.min(reserveBytes, reading.freeBytes + 1) / 4;
  }

  /** Returns the measurement afterwards. */
  #reclaimIfTight(volume: SharedVolume): Promise<SharedDiskReading | undefined> {
    this.#reclaiming ??= this.#reclaim(volume).finally(() => {
      this.#reclaiming = undefined;
    });
    return this.#reclaiming;
  }

  async #reclaim(volume: SharedVolume): Promise<SharedDiskReading | undefined> {
    const first = await this.#measure(volume);
    if (first === undefined || !sharedBudgetOf(first).isTight) return first;
    await within(this.#deps.clock, MAX_PAUSE_MS, Promise.allSettled([...this.#trimmings]));
    const before = await this.#measure(volume);
    if (before === undefined || !this.#mustReclaim(before)) return before;
    await volume.reclaim();
    const after = await this.#measure(volume);
    // Entries that were dropped during the pass are left for the next one.
    this.#least.garbage = after === undefined ? 0 : after.logBytes - Math.max(before.liveBytes, after.liveBytes);
    return after;
  }
}

/** Leaves the log space for short segments, but never all of the rest, since small snapshots are the way out of a full disk. */
function roomOf({ freeBytes, segmentBytes }: SharedDiskReading): number {
  return freeBytes - Math.min(freeBytes, segmentBytes) / 2;
}

function garbageOf({ logBytes, liveBytes }: SharedDiskReading): number {
  return logBytes - liveBytes;
}
