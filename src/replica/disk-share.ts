import { GraftError } from '../base/errors.js';
import type { NodeId } from '../base/names.js';
import type { CopySize } from '../core/replication/cleaning.js';
import { type DiskVerdict, SHORTAGE } from '../core/replication/disk-budget.js';
import { within } from '../runtime/timeouts.js';
import { awaitFollowers, type Backlog, type Guard } from './disk-guard.js';
import { type DiskSpaceDeps, HandOver, type ReplicaSpace, RUNBOOK, usageStatus } from './disk-space.js';
import type { ReplicaLimits } from './limits.js';
import { toGraftError } from './replica-log.js';
import { BACKOFF_MS } from './snapshots.js';

export interface DiskShareDeps extends DiskSpaceDeps {
  readonly limits: Pick<ReplicaLimits, 'pending' | 'databases'>;
}

/** A disk that many replicas share, with one guard for all of them. */
export interface SharedDisk {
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
  isReachable(id: NodeId): boolean;
  /** The shortage of that member's disk, as one of {@link SHORTAGE}. */
  shortageOf(id: NodeId): number;
  /** The worst shortage in the best quorum of the reachable voters. */
  shortageAmong(voters: readonly NodeId[]): number;
  /** Calls `take` when the snapshot has its turn, unless it does not fit, and then `trim`. */
  withRoom(size: CopySize, take: () => Promise<void>, trim: () => Promise<void>): Promise<void>;
  leave(share: DiskShare): void;
}

/** A map that falls below this share of its peak is worth a new snapshot for a follower whose disk is exhausted. */
const SHRUNK_SHARE = 3 / 4;

/**
 * One replica's part in a shared disk (docs/internals/replication.md, rule 51, disk space). It has no timer and sends
 * nothing: each answer is derived from what the disk knows when it is asked.
 */
export class DiskShare implements ReplicaSpace, Guard {
  sizedState: { readonly bytes: number } | undefined;
  /** Identifies the replica to the disk. */
  readonly key: number;
  readonly #deps: DiskShareDeps;
  readonly #disk: SharedDisk;
  #handOver: HandOver | undefined;
  #compacting: Promise<void> | undefined;
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  /** The largest size of the state since the last snapshot that was taken here. */
  #peakBytes = Number.POSITIVE_INFINITY;
  #nextReportAtMs = Number.NEGATIVE_INFINITY;
  #isRunning = false;
  /** Set while a compaction waits for the followers. */
  #onStep: (() => void) | undefined;

  constructor(deps: DiskShareDeps, disk: SharedDisk, key: number) {
    this.#deps = deps;
    this.#disk = disk;
    this.key = key;
  }

  get guard(): Guard {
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
    return this.#deps.log.snapshot !== undefined && (this.sizedState?.bytes ?? 0) < this.#peakBytes;
  }

  get stalledBytes(): number {
    return this.#disk.stalls.bytesBeside(this, 'unappliedBytes');
  }

  /** An estimate. A machine of unknown size is assumed not to have grown, or its log might never be compacted. */
  get nextSnapshotBytes(): number {
    const { snapshot, diskBytes } = this.#deps.log;
    const lastBytes = snapshot?.bytes ?? 0;
    return Math.min(this.sizedState?.bytes ?? lastBytes, lastBytes + diskBytes);
  }

  /** Whether a follower that was left behind could free space with a new snapshot. It never gets as far as the deletes. */
  get canRelieveFollower(): boolean {
    const { replicator } = this.#deps.group;
    if (!this.#leads || (this.sizedState?.bytes ?? Infinity) >= SHRUNK_SHARE * this.#peakBytes) return false;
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

  async ifRoom(take: () => Promise<void>): Promise<void> {
    const { log } = this.#deps;
    const size = { entryBytes: log.diskBytes, snapshotBytes: (log.snapshot?.bytes ?? 0) + log.diskBytes };
    const takeIfRunning = async (): Promise<void> => {
      if (this.#isRunning) await take();
    };
    await this.#disk.withRoom(size, takeIfRunning, () => Promise.resolve());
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
    this.#peakBytes = Math.max(this.#peakBytes, this.sizedState?.bytes ?? 0);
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

  /**
   * Replaces the entries by a snapshot, or joins the compaction in progress. Reports a failure, and never rejects.
   * @param urgentFromMs given if the disk is short of space. Nothing is kept for followers after that time.
   */
  async compact(urgentFromMs?: number): Promise<void> {
    const { clock, reporter } = this.#deps;
    if (!this.#isRunning || clock.nowMs() < this.#notBeforeMs) return;
    this.#compacting ??= this.#compact(urgentFromMs)
      .catch((cause) => {
        const error = toGraftError(cause, 'the log could not be compacted');
        if (error.code === 'NODE_CLOSED') return;
        this.#notBeforeMs = clock.nowMs() + BACKOFF_MS;
        reporter.report(error);
      })
      .finally(() => {
        this.#compacting = undefined;
      });
    await this.#compacting;
  }

  afterStep(): void {
    this.#onStep?.();
  }

  close(): void {
    this.#isRunning = false;
    this.#onStep?.();
    this.#disk.leave(this);
  }

  async #compact(urgentFromMs = Number.POSITIVE_INFINITY): Promise<void> {
    const { log, taker } = this.#deps;
    const trim = (): Promise<void> => this.#trim(urgentFromMs);
    await taker.settled();
    const hasRecentSnapshot = taker.grownBytes < (log.snapshot?.bytes ?? 0);
    const size = { entryBytes: log.diskBytes, snapshotBytes: this.nextSnapshotBytes };
    if (hasRecentSnapshot && !Number.isFinite(urgentFromMs)) await trim();
    else await this.#disk.withRoom(size, () => this.#take(), trim);
  }

  async #take(): Promise<void> {
    const bytes = this.sizedState?.bytes ?? 0;
    if (this.#isRunning) await this.#deps.taker.take();
    this.#peakBytes = Math.max(bytes, this.sizedState?.bytes ?? 0);
  }

  async #trim(urgentFromMs: number): Promise<void> {
    const { clock, group, log, persistence, taker } = this.#deps;
    const isUrgent = Number.isFinite(urgentFromMs);
    const isUp = (peer: NodeId): boolean => this.#isRunning && this.#disk.isReachable(peer);
    await awaitFollowers(
      this.#deps,
      (peer) => isUp(peer) && clock.nowMs() < urgentFromMs,
      0,
      (untilMs) => this.#nextStep(Math.min(untilMs, urgentFromMs)),
    );
    // A database may be far larger than the entries that a host misses while it is down.
    const isBehind = (peer: NodeId): boolean =>
      (isUp(peer) || persistence !== undefined) &&
      (group.replicator?.progressOf(peer)?.matchIndex ?? Infinity) < (log.snapshot?.index ?? 0);
    const keepsRetained = !isUrgent && group.replicator?.configuration.peers.some(isBehind) === true;
    if (this.#isRunning) await taker.trim({ keepsLastEntry: false, keepsRetained });
  }

  /** Resolves after the replica's next input, when it closes, or at that time. */
  async #nextStep(untilMs: number): Promise<void> {
    const { clock } = this.#deps;
    const stepped = new Promise<void>((resolve) => {
      this.#onStep = resolve;
    });
    await within(clock, Math.max(1, untilMs - clock.nowMs()), stepped);
    this.#onStep = undefined;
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
