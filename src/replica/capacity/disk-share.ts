import { GraftError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import { BACKOFF_MS } from '../core/raft/snapshots/snapshot-io.ts';
import type { CopySize } from '../core/replication/cleaning.ts';
import { type DiskVerdict, SHORTAGE } from '../core/replication/disk-budget.ts';
import type { SharedDiskPort, TakenSnapshot } from '../snapshots/compactor.ts';
import type { Backlog, Guard } from './disk-guard.ts';
import { type DiskSpaceDeps, HandOver, type ReplicaSpace, RUNBOOK, usageStatus } from './disk-space.ts';

/** A disk that many replicas share, with one guard for all of them. */
export interface SharedDisk extends Pick<SharedDiskPort, 'isReachable' | 'withRoom'> {
  readonly budget: DiskVerdict | undefined;
  /** What a snapshot could take at the last measurement. */
  readonly roomBytes: number;
  /** Tracks the replicas that have a backlog and cannot commit. */
  readonly stalls: {
    watch(share: DiskShare, backlog: Backlog): void;
    committed(share: DiskShare): void;
    bytesBeside(share: DiskShare, kind: keyof Backlog): number;
  };
  /** Whether new entries have to wait. If so, {@link DiskShare.resume} is called later. */
  holdsBack(share: DiskShare): boolean;
  checkIfGrown(): void;
  /** The shortage of that member's disk, as one of {@link SHORTAGE}. */
  shortageOf(id: NodeId): number;
  /** The worst shortage in the best quorum of the reachable voters. */
  shortageAmong(voters: readonly NodeId[]): number;
  leave(share: DiskShare): void;
}

/** A map that falls below this share of its peak is worth a new snapshot for a follower whose disk is exhausted. */
const SHRUNK_SHARE = 3 / 4;

/**
 * One replica's part in a shared disk (docs/internals/replication.md, rule 51, disk space). It has no timer and sends
 * nothing: each answer is derived from what the disk knows when it is asked.
 */
export class DiskShare implements ReplicaSpace, Guard, SharedDiskPort {
  readonly kind = 'shared';
  /** Identifies the replica to the disk. */
  readonly key: number;
  readonly #deps: DiskSpaceDeps;
  readonly #disk: SharedDisk;
  #handOver: HandOver | undefined;
  /** The largest size of the state since the last snapshot that was taken here. */
  #peakBytes = Number.POSITIVE_INFINITY;
  #nextReportAtMs = Number.NEGATIVE_INFINITY;
  #isRunning = false;

  constructor(deps: DiskSpaceDeps, disk: SharedDisk, key: number) {
    this.#deps = deps;
    this.#disk = disk;
    this.key = key;
  }

  get guard(): Guard {
    return this;
  }

  get room(): SharedDiskPort {
    return this;
  }

  get budget(): DiskVerdict | undefined {
    return this.#disk.budget;
  }

  get status(): ReplicaSpace['status'] {
    return usageStatus(this.#deps.limits.databases.tighterOf(this.budget));
  }

  get shortage(): number {
    return this.#disk.shortageAmong(this.#voters);
  }

  get isPaused(): boolean {
    return this.isLeftBehind || this.#disk.holdsBack(this);
  }

  /** A quorum with larger disks would fill this one, and then nothing on it could be removed any more. */
  get isLeftBehind(): boolean {
    if (this.budget?.shortage !== SHORTAGE.exhausted || this.#leads) return false;
    // While the quorum is short too, the state cannot grow, and its deletes are welcome.
    return this.#votersWithRoom.length > this.#voters.length / 2;
  }

  /** Whether a snapshot may be smaller than the last one. Deletes hardly grow the log. */
  get mayHaveShrunk(): boolean {
    return this.#deps.log.snapshot !== undefined && (this.#deps.map?.bytes ?? 0) < this.#peakBytes;
  }

  get stalledBytes(): number {
    return this.#disk.stalls.bytesBeside(this, 'unappliedBytes');
  }

  /** An estimate. A machine of unknown size is assumed not to have grown, or its log might never be compacted. */
  get nextSnapshotBytes(): number {
    const { snapshot, diskBytes } = this.#deps.log;
    const lastBytes = snapshot?.bytes ?? 0;
    return Math.min(this.#deps.map?.bytes ?? lastBytes, lastBytes + diskBytes);
  }

  /** Whether a follower that was left behind could free space with a new snapshot. It never gets as far as the deletes. */
  get canRelieveFollower(): boolean {
    const { replicator } = this.#deps.group;
    if (!this.#leads || (this.#deps.map?.bytes ?? Infinity) >= SHRUNK_SHARE * this.#peakBytes) return false;
    const isBehind = (id: NodeId): boolean =>
      (replicator?.progressOf(id)?.matchIndex ?? Infinity) < (replicator?.commitIndex ?? 0);
    return this.exhaustedPeers.some(isBehind);
  }

  get exhaustedPeers(): readonly NodeId[] {
    const peers = this.#deps.group.replicator?.configuration.peers ?? [];
    return peers.filter((id) => this.#disk.shortageOf(id) === SHORTAGE.exhausted);
  }

  refusesSnapshot(bytes: number): boolean {
    const { clock, log, reporter } = this.#deps;
    if (this.isLeftBehind && bytes >= (log.snapshot?.bytes ?? 0) + log.diskBytes) return true;
    if (bytes <= this.#disk.roomBytes) return false;
    if (clock.nowMs() >= this.#nextReportAtMs) {
      this.#nextReportAtMs = clock.nowMs() + BACKOFF_MS;
      const text = `the disk has no room for the leader's snapshot of ${bytes} bytes`;
      reporter.report(new GraftError('LOG_WRITE_FAILED', `${text}: free space or enlarge it (${RUNBOOK})`));
    }
    return true;
  }

  watch(backlog: Backlog): void {
    if (this.#isRunning) this.#disk.stalls.watch(this, backlog);
  }

  isReachable(peer: NodeId): boolean {
    return this.#disk.isReachable(peer);
  }

  withRoom(size: CopySize, take: () => Promise<void>, trim: () => Promise<void>): Promise<void> {
    return this.#disk.withRoom(size, () => (this.#isRunning ? take() : Promise.resolve()), trim);
  }

  snapshotTaken({ stateBytes }: TakenSnapshot): void {
    this.#peakBytes = Math.max(stateBytes, this.#deps.map?.bytes ?? 0);
  }

  get isOverbooked(): boolean {
    // Accepted commands are applied even if the disk is full by then, and each of many replicas stays below its own limit.
    const maxBytes = 2 * (this.budget?.burstBytes ?? Infinity);
    const excessBytes = this.#deps.limits.pending.bytes - maxBytes;
    if (excessBytes <= 0) return false;
    // Stalled commands may still be applied, so only a bounded amount of them is left out.
    return excessBytes > Math.min(2 * maxBytes, this.#disk.stalls.bytesBeside(this, 'pendingBytes'));
  }

  start(): void {
    this.#isRunning = true;
  }

  receive(): void {
    // Shortages are exchanged once for the whole disk.
  }

  checkIfGrown(): void {
    this.#peakBytes = Math.max(this.#peakBytes, this.#deps.map?.bytes ?? 0);
    this.#disk.stalls.committed(this);
    this.#disk.checkIfGrown();
    const isShort = (this.budget?.shortage ?? SHORTAGE.none) > SHORTAGE.none;
    if (isShort && this.#leads && this.shortage === SHORTAGE.none) {
      this.#handOver ??= new HandOver(this.#deps);
      this.#handOver.update(this.#votersWithRoom[0]);
    } else this.#handOver = undefined;
  }

  resume(): void {
    if (this.#isRunning) this.#deps.onChecked();
  }

  /** Passes a request of the disk on to `Compactor.request`. */
  async compact(reason: 'cleaning' | 'sharedDiskTight', deadlineMs?: number): Promise<void> {
    if (this.#isRunning) await this.#deps.compactor.request(reason, this, deadlineMs);
  }

  close(): void {
    this.#isRunning = false;
    this.#disk.leave(this);
  }

  get #leads(): boolean {
    return this.#deps.group.elector.state === 'LEADER';
  }

  get #voters(): readonly NodeId[] {
    return this.#deps.group.elector.electorate.voters ?? [];
  }

  get #votersWithRoom(): readonly NodeId[] {
    return this.#voters.filter((id) => this.#disk.isReachable(id) && this.#disk.shortageOf(id) === SHORTAGE.none);
  }
}
