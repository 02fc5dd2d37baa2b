import type { NodeId } from '../base/names.js';
import { budgetOf, type DiskBudget, type DiskVerdict, logLimitsOf, SHORTAGE } from '../core/replication/disk-budget.js';
import { timePassed } from '../runtime/timeouts.js';
import type { LogVolume } from '../storage/segments/log-storage.js';
import { toGraftError } from './replica-log.js';
import { BACKOFF_MS, type SnapshotDeps, type SnapshotTaker } from './snapshots.js';

export interface DiskGuardDeps
  extends Pick<SnapshotDeps, 'clock' | 'group' | 'log' | 'queue' | 'reporter' | 'persistence'> {
  readonly taker: SnapshotTaker;
  readonly snapshotAfterBytes: number;
  /** Called after each check, when the budget may have changed and a pause may have ended. */
  readonly onChecked: () => void;
}

/** What holds a replica's log back while its disk is short of space. {@link DiskGuard} describes the members. */
export interface Guard {
  /** Called after each input of the replica. */
  afterStep?(): void;
  sizedState:
    | { readonly bytes: number; readonly history?: { readonly bytes: number }; readonly isDefaultMap?: boolean }
    | undefined;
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
  /** On a shared disk, runs an optional snapshot in its turn, or skips it if there is no room. */
  ifRoom?(take: () => Promise<void>): Promise<void>;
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

/** How long a compaction waits for the state machine to apply its backlog. */
const BACKLOG_TIMEOUT_MS = 60_000;
const BACKLOG_POLL_MS = 1_000;
const FOLLOWER_WAIT = { maxMs: 2_000, pollMs: 20 } as const;
/** The interval between snapshots on a full disk, and its minimum as a multiple of the time that one takes. */
export const REMEASURE = { afterMs: 1_000, durations: 4 } as const;

/**
 * Keeps a replica's directory within its limits and within its disk, by compacting early (docs/internals/replication.md,
 * rule 51, disk space). It does nothing for a storage that cannot be measured.
 */
export class DiskGuard implements MeasuringGuard {
  /** Set by a map, which knows its size and refuses only the commands that add to it. */
  sizedState: { readonly bytes: number } | undefined;
  readonly #deps: DiskGuardDeps;
  #budget: DiskBudget | undefined;
  #isChecking = false;
  #isPaused = false;
  #isTrimming = false;
  /** What the log had written at the last check, and how much more makes the next one due. */
  #checkedBytes = 0;
  #stepBytes = 0;
  #failedAtMs: number | undefined;
  /** The largest size of that state since the last snapshot that this guard has asked for, and when it may ask for another. */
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
    const { log, onChecked } = this.#deps;
    const { volume } = log;
    if (volume === undefined || this.#isChecking) return;
    this.#isChecking = true;
    this.#checkedBytes = volume.writtenBytes;
    await this.#makeRoom(volume).catch((cause) => this.#onFailure(cause));
    this.#isChecking = false;
    this.#isPaused = false;
    onChecked();
  }

  async #makeRoom(volume: LogVolume): Promise<void> {
    const { clock, taker } = this.#deps;
    const { mustTrim, mustCompact } = await this.#measure(volume);
    if (this.#budget?.isOutdated && !mustCompact && this.#failedAtMs === undefined) taker.takeSoon();
    if (!mustTrim || clock.nowMs() < (this.#failedAtMs ?? Number.NEGATIVE_INFINITY) + BACKOFF_MS) return;
    if (!mustCompact) {
      void this.#trimInBackground();
      return this.#remeasureState();
    }
    this.#isPaused = true;
    if (!(await this.#trimAndMeasure(volume)).mustCompact) return;
    if (taker.isTaking) {
      await taker.settled();
      if (!(await this.#trimAndMeasure(volume)).mustCompact) return;
    }
    await this.#awaitBacklog(volume);
    await this.#takeSnapshot();
    await this.#trimAndMeasure(volume);
  }

  /** Gives up if the log fails meanwhile. It may have lost committed entries, and the pause keeps them from coming again. */
  async #awaitBacklog(volume: LogVolume): Promise<void> {
    const { group, log, queue } = this.#deps;
    const index = group.replicator?.commitIndex ?? 0;
    for (let ms = 0; ms < BACKLOG_TIMEOUT_MS && queue.applied < index && log.volume === volume; ms += BACKLOG_POLL_MS) {
      await queue.until(index, { timeoutMs: BACKLOG_POLL_MS, signal: undefined }).catch(() => undefined);
    }
  }

  async #trimAndMeasure(volume: LogVolume): Promise<Findings> {
    await this.#trim();
    return await this.#measure(volume);
  }

  async #measure(volume: LogVolume): Promise<Findings> {
    const { group, log, taker, snapshotAfterBytes } = this.#deps;
    const wasTaking = taker.isTaking;
    const reading = await volume.measure();
    const budget = budgetOf(reading, { canCompact: this.#failedAtMs === undefined });
    // At the end of a snapshot two complete files exist for a moment, which would look like a full disk.
    const { shortage, neededBytes, usableBytes } = wasTaking || taker.isTaking ? (this.#budget ?? budget) : budget;
    this.#budget = Number.isFinite(reading.freeBytes) ? { ...budget, shortage, neededBytes, usableBytes } : undefined;
    this.#stepBytes = Math.min(reading.segmentBytes, budget.burstBytes / 2);
    volume.keepsSpares = !budget.isTight;
    // A follower needs the entries that arrive while it is sent the database, which is far larger than a checkpoint.
    const snapshotBytes = Math.max(reading.snapshotBytes, this.#deps.persistence?.stateBytes ?? 0);
    const { softBytes, hardBytes } = logLimitsOf({ ...reading, snapshotBytes }, snapshotAfterBytes);
    const mustTrim = budget.isTight || budget.isInDoubt || reading.logBytes > softBytes;
    if (!mustTrim) this.#failedAtMs = undefined;
    // A later snapshot may have a larger state than the last one of this guard.
    this.#attempt.bytes = Math.max(this.#attempt.bytes, this.sizedState?.bytes ?? 0);
    const hasNewState = (group.replicator?.commitIndex ?? 0) > (log.snapshot?.index ?? 0);
    const mustFree = reading.hasRecentSegment && (budget.isTight || reading.logBytes > hardBytes);
    return { mustTrim, mustCompact: hasNewState && (mustFree || budget.isInDoubt) };
  }

  /** Trimming can queue behind a slow write of a snapshot, and the growing log has to be measured meanwhile. */
  async #trimInBackground(): Promise<void> {
    if (this.#isTrimming) return;
    this.#isTrimming = true;
    await this.#trim().catch((cause) => this.#onFailure(cause));
    this.#isTrimming = false;
  }

  async #trim(): Promise<void> {
    await awaitFollowers(this.#deps, () => true);
    await this.#deps.taker.trim();
  }

  /** Deletes hardly grow the log, and only a snapshot shows that they have made the state smaller. */
  #remeasureState(): void {
    const { clock, taker } = this.#deps;
    if ((this.#budget?.shortage ?? SHORTAGE.none) === SHORTAGE.none || taker.isTaking) return;
    const hasReason = (this.sizedState?.bytes ?? 0) < this.#attempt.bytes || this.#failedAtMs !== undefined;
    if (hasReason && clock.nowMs() >= this.#attempt.nextAtMs)
      this.#takeSnapshot().catch((cause) => this.#onFailure(cause));
  }

  async #takeSnapshot(): Promise<void> {
    const { clock, taker } = this.#deps;
    const [bytes, startMs] = [this.sizedState?.bytes ?? 0, clock.nowMs()];
    await taker.take();
    const nowMs = clock.nowMs();
    this.#attempt = { bytes, nextAtMs: nowMs + Math.max(REMEASURE.afterMs, REMEASURE.durations * (nowMs - startMs)) };
    this.#failedAtMs = undefined;
  }

  #onFailure(cause: unknown): void {
    const error = toGraftError(cause, 'the log could not be compacted');
    // The log has been closed, or reopened after a failure that is reported already.
    if (error.code === 'NODE_CLOSED') return;
    this.#failedAtMs = this.#deps.clock.nowMs();
    this.#deps.reporter.report(error);
  }
}

/**
 * Gives followers a moment to fetch the entries that a trimming removes. Their disks may be as tight, and a snapshot would
 * need more of them.
 * @param margin how many of the snapshot's entries stay in the log.
 * @param pause resolves when it is worth checking again.
 */
export async function awaitFollowers(
  { clock, group, log }: Pick<DiskGuardDeps, 'clock' | 'group' | 'log'>,
  isAwaited: (peer: NodeId) => boolean,
  margin = 1,
  pause: (untilMs: number) => Promise<void> = () => timePassed(clock, FOLLOWER_WAIT.pollMs),
): Promise<void> {
  const wouldBeStranded = (peer: NodeId): boolean => {
    const match = group.replicator?.progressOf(peer)?.matchIndex ?? Number.POSITIVE_INFINITY;
    return (
      match < (log.snapshot?.index ?? 0) - margin && group.replicator?.termOf(match) !== undefined && isAwaited(peer)
    );
  };
  const endsAtMs = clock.nowMs() + FOLLOWER_WAIT.maxMs;
  while (group.replicator?.configuration.peers.some(wouldBeStranded) && clock.nowMs() < endsAtMs) {
    await pause(endsAtMs);
  }
}
