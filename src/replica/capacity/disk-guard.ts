import { budgetOf, type DiskBudget, type DiskVerdict, logLimitsOf, SHORTAGE } from '../core/replication/disk-budget.ts';
import type { Compactor, OwnDiskPort, SharedDiskPort, TakenSnapshot } from '../snapshots/compactor.ts';
import type { SnapshotDeps } from '../snapshots/snapshots.ts';
import type { LogVolume } from '../storage/log-storage.ts';

export interface DiskGuardDeps extends Pick<SnapshotDeps, 'clock' | 'group' | 'log' | 'reporter' | 'persistence'> {
  readonly compactor: Compactor;
  readonly map: { readonly bytes: number } | undefined;
  readonly snapshotAfterBytes: number;
  /** Called after each check, when the budget may have changed and a pause may have ended. */
  readonly onChecked: () => void;
}

/** What holds a replica's log back while its disk is short of space. {@link DiskGuard} describes the members. */
export interface Guard {
  readonly budget: DiskVerdict | undefined;
  readonly isPaused: boolean;
  /** On a shared disk, the unapplied bytes of other replicas that cannot commit. The disk has measured them already. */
  readonly stalledBytes?: number;
  /** On a shared disk, whether the pending commands of all replicas exceed the room for them. */
  readonly isOverbooked?: boolean;
  checkIfGrown(): void;
  /** Whether a snapshot of this size from the leader has to be ignored. */
  refusesSnapshot?(bytes: number): boolean;
  /** Tells a shared disk that the backlog may be about to grow. */
  watch?(backlog: Backlog): void;
  /** On a shared disk, what grants room for a snapshot. */
  readonly room?: SharedDiskPort;
}

/** One replica's part in the `pending` and `unapplied` bytes of its limits. */
export interface Backlog {
  readonly pendingBytes: number;
  readonly unappliedBytes: number;
}

export interface MeasuringGuard extends Guard {
  readonly isMeasurable: boolean;
  check(): Promise<void>;
}

/** What a measurement calls for. */
interface Findings {
  /** The entries that the newest snapshot covers, and the spares, have to go. */
  readonly mustTrim: boolean;
  /** A snapshot has to be taken before the log grows further. */
  readonly mustCompact: boolean;
}

/** The interval between snapshots on a full disk, and its minimum as a multiple of the time that one takes. */
export const REMEASURE = { afterMs: 1_000, durations: 4 } as const;

/**
 * Keeps a replica's directory within its limits and within its disk, by requesting compactions (docs/internals/replication.md,
 * rule 51, disk space). It does nothing for a storage that cannot be measured.
 */
export class DiskGuard implements MeasuringGuard, OwnDiskPort {
  readonly kind = 'own';
  readonly #deps: DiskGuardDeps;
  #budget: DiskBudget | undefined;
  #isChecking = false;
  #isPaused = false;
  /** What the log had written at the last check, and how much more makes the next one due. */
  #checkedBytes = 0;
  #stepBytes = 0;
  /** False from a failed compaction until one succeeds, or none is needed. */
  #canCompact = true;
  /** The largest size of the map since the last snapshot that this guard has asked for, and when it may ask for another. */
  #attempt = { bytes: Number.POSITIVE_INFINITY, nextAtMs: Number.NEGATIVE_INFINITY };

  constructor(deps: DiskGuardDeps) {
    this.#deps = deps;
  }

  get isMeasurable(): boolean {
    return this.#deps.log.volume !== undefined;
  }

  /** Undefined until the disk has been measured. */
  get budget(): DiskBudget | undefined {
    return this.#budget;
  }

  /** Whether new entries have to wait for a compaction, because they could take the space that it needs. */
  get isPaused(): boolean {
    if (this.#isPaused || !this.#isChecking) return this.#isPaused;
    // The log must not outrun a slow measurement.
    const unmeasured = (this.#deps.log.volume?.writtenBytes ?? 0) - this.#checkedBytes;
    return unmeasured > (this.#budget?.burstBytes ?? Number.POSITIVE_INFINITY);
  }

  /** Called for each commit. */
  checkIfGrown(): void {
    const { volume } = this.#deps.log;
    if (volume === undefined || this.#isChecking) return;
    // A reopened log counts from 0.
    if (Math.abs(volume.writtenBytes - this.#checkedBytes) >= this.#stepBytes) void this.check();
  }

  /** Measures the disk, and compacts if necessary. Never rejects. */
  async check(): Promise<void> {
    const { compactor, log, onChecked } = this.#deps;
    const { volume } = log;
    if (volume === undefined || this.#isChecking) return;
    this.#isChecking = true;
    this.#checkedBytes = volume.writtenBytes;
    await this.#makeRoom(volume).catch((cause) => compactor.failed('diskTight', cause, this));
    this.#isChecking = false;
    this.#isPaused = false;
    onChecked();
  }

  async isStillTight(volume: LogVolume): Promise<boolean> {
    return (await this.#measure(volume)).mustCompact;
  }

  snapshotTaken({ stateBytes, durationMs }: TakenSnapshot): void {
    const intervalMs = Math.max(REMEASURE.afterMs, REMEASURE.durations * durationMs);
    this.#attempt = { bytes: stateBytes, nextAtMs: this.#deps.clock.nowMs() + intervalMs };
    this.#recovered();
  }

  compactionFailed(): void {
    this.#canCompact = false;
  }

  #recovered(): void {
    this.#canCompact = true;
    this.#deps.compactor.diskRecovered();
  }

  async #makeRoom(volume: LogVolume): Promise<void> {
    const { compactor } = this.#deps;
    const { mustTrim, mustCompact } = await this.#measure(volume);
    if (this.#budget?.isOutdated && !mustCompact && this.#canCompact) void compactor.request('logGrown');
    if (!mustTrim || compactor.isBackingOff('diskTight')) return;
    if (mustCompact) {
      this.#isPaused = true;
      return await compactor.request('diskTight', this);
    }
    // Trimming can queue behind a slow write of a snapshot, and the growing log has to be measured meanwhile.
    void compactor.request('logTooLong', this);
    if (this.#mustRemeasureState) void compactor.request('stateShrunk', this);
  }

  async #measure(volume: LogVolume): Promise<Findings> {
    const { compactor, group, log, snapshotAfterBytes } = this.#deps;
    const { snapshots } = compactor;
    const wasTaking = snapshots.isTaking;
    const reading = await volume.measure();
    const budget = budgetOf(reading, { canCompact: this.#canCompact });
    // At the end of a snapshot two complete files exist for a moment, which would look like a full disk.
    const { shortage, neededBytes, usableBytes } = wasTaking || snapshots.isTaking ? (this.#budget ?? budget) : budget;
    this.#budget = Number.isFinite(reading.freeBytes) ? { ...budget, shortage, neededBytes, usableBytes } : undefined;
    this.#stepBytes = Math.min(reading.segmentBytes, budget.burstBytes / 2);
    volume.keepsSpares = !budget.isTight;
    // A follower needs the entries that arrive while it is sent the database, which is far larger than a checkpoint.
    const snapshotBytes = Math.max(reading.snapshotBytes, this.#deps.persistence.stateBytes);
    const { softBytes, hardBytes } = logLimitsOf({ ...reading, snapshotBytes }, snapshotAfterBytes);
    const mustTrim = budget.isTight || budget.isInDoubt || reading.logBytes > softBytes;
    if (!mustTrim) this.#recovered();
    // A later snapshot may have a larger state than the last one of this guard.
    this.#attempt.bytes = Math.max(this.#attempt.bytes, this.#deps.map?.bytes ?? 0);
    const hasNewState = (group.replicator?.commitIndex ?? 0) > (log.snapshot?.index ?? 0);
    const mustFree = reading.hasRecentSegment && (budget.isTight || reading.logBytes > hardBytes);
    return { mustTrim, mustCompact: hasNewState && (mustFree || budget.isInDoubt) };
  }

  /** Deletes hardly grow the log, and only a snapshot shows that they have made the state smaller. */
  get #mustRemeasureState(): boolean {
    if ((this.#budget?.shortage ?? SHORTAGE.none) === SHORTAGE.none) return false;
    const hasReason = (this.#deps.map?.bytes ?? 0) < this.#attempt.bytes || !this.#canCompact;
    return hasReason && this.#deps.clock.nowMs() >= this.#attempt.nextAtMs;
  }
}
