import type { NodeId } from '../../base/names.ts';
import { within } from '../../runtime/timeouts.ts';
import type { ReplicaComparison } from '../core/raft/comparison.ts';
import { BACKOFF_MS } from '../core/raft/snapshots/snapshot-io.ts';
import type { CopySize } from '../core/replication/cleaning.ts';
import {
  type CompactionAction,
  type CompactionReason,
  isForDisk,
  keepsLogForJoins,
  mustBackOff,
  nextAction,
  type Retention,
} from '../core/replication/compaction-plan.ts';
import { toGraftError } from '../log/replica-log.ts';
import type { LogVolume } from '../storage/log-storage.ts';
import { type CatchingUp, followersOf, type SnapshotDeps, SnapshotTaker } from './snapshots.ts';

export interface CompactorDeps extends SnapshotDeps {
  readonly snapshotAfterBytes: number;
  readonly catchingUp: CatchingUp;
  readonly map: { readonly bytes: number } | undefined;
  /** Undefined if checksums are not compared. */
  readonly comparison: Pick<ReplicaComparison, 'status'> | undefined;
}

export interface TakenSnapshot {
  /** The size of a map when the snapshot began; 0 for another machine. */
  readonly stateBytes: number;
  readonly durationMs: number;
}

interface ObservingDisk {
  /** Called after each snapshot that was taken for a reason of this disk. */
  snapshotTaken(snapshot: TakenSnapshot): void;
}

/** What a compaction needs of a disk that the replica has to itself. */
export interface OwnDiskPort extends ObservingDisk {
  readonly kind: 'own';
  /** Measures again, and returns whether a snapshot has to be taken before the log grows further. */
  isStillTight(volume: LogVolume): Promise<boolean>;
  compactionFailed(): void;
}

/** What a compaction needs of a host's disk. */
export interface SharedDiskPort extends ObservingDisk {
  readonly kind: 'shared';
  readonly nextSnapshotBytes: number;
  isReachable(peer: NodeId): boolean;
  /** Calls `take` when the snapshot has a slot, unless it does not fit, and then `trim`. */
  withRoom(size: CopySize, take: () => Promise<void>, trim: () => Promise<void>): Promise<void>;
}

type DiskPort = OwnDiskPort | SharedDiskPort;

/** One compaction in progress. */
interface Run {
  readonly reason: CompactionReason;
  readonly disk: DiskPort | undefined;
  /** The log has another volume after it was reopened. */
  readonly volume: LogVolume | undefined;
  readonly deadlineMs: number;
  readonly done: Set<CompactionAction['kind']>;
  last?: CompactionAction['kind'];
  isStillTight: boolean;
  /** When the current wait for followers times out. */
  waitEndsAtMs: number;
}

/** How long a compaction waits for the state machine to apply its backlog. */
const BACKLOG_TIMEOUT_MS = 60_000;
const BACKLOG_POLL_MS = 1_000;
const FOLLOWER_TIMEOUT_MS = 2_000;
/** Disks repeat these requests without waiting for the result, so a new one joins the one in progress. */
const JOINING: readonly CompactionReason[] = ['logTooLong', 'cleaning', 'sharedDiskTight'];

/**
 * Runs all compactions of a replica (docs/internals/replication.md, rule 28, snapshots). Callers state a reason,
 * {@link nextAction} chooses each action, and {@link SnapshotTaker} writes the snapshot and removes the entries.
 *
 * Compactions for different reasons may overlap, so that a tight disk is trimmed during a slow snapshot. Only one snapshot
 * is written at a time.
 */
export class Compactor {
  readonly #deps: CompactorDeps;
  readonly #taker: SnapshotTaker;
  #backoff: { readonly reason: CompactionReason; readonly untilMs: number } | undefined;
  #joinable: Promise<void> | undefined;
  /** Resolves after the replica's next input. It is created when a compaction waits for followers. */
  #nextStep: Promise<void> | undefined;
  #onStep: (() => void) | undefined;
  #isClosed = false;

  constructor(deps: CompactorDeps) {
    this.#deps = deps;
    this.#taker = new SnapshotTaker(deps, deps.snapshotAfterBytes, deps.catchingUp);
  }

  get snapshots(): Readonly<Omit<SnapshotTaker, 'take' | 'trim'>> {
    return this.#taker;
  }

  /**
   * Resolves when the compaction has finished or was skipped. Only one for the `user` rejects; other failures are reported.
   * @param deadlineMs the time after which it does not wait for followers.
   */
  request(reason: CompactionReason, disk?: DiskPort, deadlineMs = Number.POSITIVE_INFINITY): Promise<void> {
    const { volume } = this.#deps.log;
    const run: Run = { reason, disk, volume, deadlineMs, done: new Set(), isStillTight: false, waitEndsAtMs: 0 };
    if (reason === 'user') return this.#proceed(run);
    const start = (): Promise<void> => this.#proceed(run).catch((cause) => this.failed(reason, cause, disk));
    if (!JOINING.includes(reason)) return start();
    this.#joinable ??= start().finally(() => {
      this.#joinable = undefined;
    });
    return this.#joinable;
  }

  /** Takes a snapshot if the log has grown by `snapshotAfterBytes`, and by more than the size of a snapshot. */
  committed(): void {
    if (this.#taker.isTaking) return;
    const { log, persistence, snapshotAfterBytes } = this.#deps;
    const isDue = this.#taker.grownBytes >= Math.max(snapshotAfterBytes, log.snapshot?.bytes ?? 0);
    if (isDue || persistence.hasRedundantSnapshot) void this.request('logGrown');
  }

  isBackingOff(reason: CompactionReason): boolean {
    return mustBackOff(reason, this.#failedReason);
  }

  /** Reports a failure, and starts the backoff. */
  failed(reason: CompactionReason, cause: unknown, disk: DiskPort | undefined): void {
    const { clock, reporter } = this.#deps;
    const text = isForDisk(reason) ? 'the log could not be compacted' : 'no snapshot could be written';
    const error = toGraftError(cause, text);
    // The log has been closed, or reopened after a failure that is reported already.
    if (error.code === 'NODE_CLOSED') return;
    this.#backoff = { reason, untilMs: clock.nowMs() + BACKOFF_MS };
    if (disk?.kind === 'own') disk.compactionFailed();
    reporter.report(error);
  }

  /** Ends the backoff of a compaction that failed on a tight disk. */
  diskRecovered(): void {
    if (this.#backoff !== undefined && isForDisk(this.#backoff.reason)) this.#backoff = undefined;
  }

  /** Called after each input of the replica, when a follower may have caught up. */
  afterStep(): void {
    this.#onStep?.();
    this.#onStep = undefined;
    this.#nextStep = undefined;
  }

  /** Each compaction ends after its current action. */
  close(): void {
    this.#isClosed = true;
    this.afterStep();
  }

  get #failedReason(): CompactionReason | undefined {
    const backoff = this.#backoff;
    return backoff !== undefined && this.#deps.clock.nowMs() < backoff.untilMs ? backoff.reason : undefined;
  }

  async #proceed(run: Run): Promise<void> {
    while (run.last !== 'finish') await this.#perform(run, this.#next(run, { hasRoom: false }));
  }

  #next(run: Run, { hasRoom }: { readonly hasRoom: boolean }): CompactionAction {
    const { clock, comparison, group, log, persistence, queue } = this.#deps;
    const { disk } = run;
    const nowMs = clock.nowMs();
    const checksums = comparison?.status;
    if (run.last !== 'awaitFollowers') run.waitEndsAtMs = Math.min(nowMs + FOLLOWER_TIMEOUT_MS, run.deadlineMs);
    return nextAction(run.reason, {
      done: run.done,
      last: run.last,
      isClosed: this.#isClosed,
      failed: this.#failedReason,
      isTaking: this.#taker.isTaking,
      hasRoom,
      isStillTight: run.isStillTight,
      hasRecentSnapshot: this.#taker.grownBytes < (log.snapshot?.bytes ?? 0),
      isVerified: (checksums?.verifiedIndex ?? Infinity) >= queue.applied,
      hasDiverged: checksums?.divergedAtIndex !== undefined,
      isDatabase: persistence.isDatabase,
      snapshot: log.snapshot?.index ?? 0,
      followers: followersOf(group).map((each) => ({
        isReachable: disk?.kind !== 'shared' || disk.isReachable(each.id),
        ...each,
      })),
      mayWait: nowMs < run.waitEndsAtMs,
    });
  }

  #perform(run: Run, action: CompactionAction): Promise<void> {
    run.last = action.kind;
    run.done.add(action.kind);
    switch (action.kind) {
      case 'snapshot':
        return this.#snapshot(run, action.keeps);
      case 'trim':
        return this.#taker.trim(action.keeps);
      case 'measure':
        return this.#measure(run);
      case 'awaitSnapshot':
        return this.#taker.settled();
      case 'awaitBacklog':
        return this.#awaitBacklog(run);
      case 'awaitRoom':
        return this.#awaitRoom(run);
      case 'awaitFollowers':
        return this.#awaitStep(run.waitEndsAtMs);
      case 'finish':
        return Promise.resolve();
    }
  }

  async #snapshot({ reason, disk }: Run, keeps: Retention): Promise<void> {
    const { clock, group, map } = this.#deps;
    const [stateBytes, startMs] = [map?.bytes ?? 0, clock.nowMs()];
    await this.#taker.take(keeps, keepsLogForJoins(reason) ? group.replicator : undefined);
    if (isForDisk(reason)) disk?.snapshotTaken({ stateBytes, durationMs: clock.nowMs() - startMs });
  }

  async #measure(run: Run): Promise<void> {
    const { disk, volume } = run;
    run.isStillTight = disk?.kind === 'own' && volume !== undefined && (await disk.isStillTight(volume));
  }

  /** Room is granted for one action. A shared disk runs the remaining ones too, because it reclaims only after them. */
  #awaitRoom(run: Run): Promise<void> {
    const { disk, reason } = run;
    const { diskBytes: entryBytes, snapshot } = this.#deps.log;
    const take = (): Promise<void> => this.#perform(run, this.#next(run, { hasRoom: true }));
    if (disk?.kind !== 'shared') return take();
    // A snapshot that the disk does not need has to fit even if every entry has enlarged the state.
    const snapshotBytes = isForDisk(reason) ? disk.nextSnapshotBytes : (snapshot?.bytes ?? 0) + entryBytes;
    return disk.withRoom({ entryBytes, snapshotBytes }, take, () => this.#proceed(run));
  }

  /** Gives up if the log fails meanwhile. It may have lost committed entries, and the pause keeps them from coming again. */
  async #awaitBacklog({ volume }: Run): Promise<void> {
    const { group, log, queue } = this.#deps;
    const index = group.replicator?.commitIndex ?? 0;
    for (let ms = 0; ms < BACKLOG_TIMEOUT_MS && queue.applied < index && log.volume === volume; ms += BACKLOG_POLL_MS) {
      await queue.until(index, { timeoutMs: BACKLOG_POLL_MS, signal: undefined }).catch(() => undefined);
    }
  }

  /** Resolves after the replica's next input, when it closes, or at that time. */
  async #awaitStep(untilMs: number): Promise<void> {
    const { clock } = this.#deps;
    this.#nextStep ??= new Promise((resolve) => {
      this.#onStep = resolve;
    });
    await within(clock, Math.max(1, untilMs - clock.nowMs()), this.#nextStep);
  }
}
