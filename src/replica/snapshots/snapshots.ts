import { GraftError } from '../../base/errors.ts';
import type { NodeId } from '../../base/names.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { LoopHandle } from '../../runtime/step-loop.ts';
import type { RaftGroup } from '../core/raft/raft-group.ts';
import type { PostedRaftInput } from '../core/raft/raft-io.ts';
import { removableUpTo } from '../core/replication/compaction.ts';
import {
  type FollowerPosition,
  lastUnwanted,
  type Retention,
  type RetentionFacts,
  retainedAfter,
} from '../core/replication/compaction-plan.ts';
import type { LogIndex } from '../core/replication/log.ts';
import type { ReplicaLimits } from '../limits/limits.ts';
import type { ReplicaLog } from '../log/replica-log.ts';
import type { ApplyQueue } from '../machine/apply-queue.ts';
import type { Persistence } from '../machine/persistence.ts';
import type { ReplicatedState } from '../machine/replicated-state.ts';
import { encodeState } from '../machine/state-stream.ts';
import type { ReplicaChannel } from '../peers/replica-channel.ts';
import { writeSnapshot } from '../storage/snapshot-streams.ts';

// Log compaction (docs/internals/replication.md, rule 28, snapshots): a replica takes its own snapshots. A leader sends its
// newest one to followers that are far behind, and those install it (replica/core/raft/snapshots).

export interface SnapshotDeps {
  readonly clock: Clock;
  readonly group: RaftGroup;
  readonly loop: LoopHandle<PostedRaftInput>;
  readonly log: ReplicaLog;
  readonly channel: ReplicaChannel;
  readonly queue: ApplyQueue;
  readonly state: Pick<ReplicatedState<unknown, unknown>, 'commandIndex' | 'isCaptureRepeatable'>;
  readonly reporter: { report(error: GraftError): void };
  readonly limits: Pick<ReplicaLimits, 'taking' | 'sending'>;
  readonly persistence: Persistence;
}

/** The followers that are catching up from a snapshot. */
export interface CatchingUp {
  /** Returns the entry after which they need the log; `Infinity` if there are none. Called once for each snapshot. */
  neededAfter(newest: LogIndex): LogIndex;
  /** Closes all but one of the snapshots before `newest`, whose removed files take space while they are being sent. */
  releaseReplaced(newest: LogIndex): void;
}

const PIECE_BYTES = 1_048_576;

/** Writes snapshots and removes entries for the `Compactor`, which decides when, and what to keep. */
export class SnapshotTaker {
  /** A command index that the snapshot on disk is known to include. 0 until this process has taken one. */
  savedCommandIndex = 0;
  /** The size of the last snapshot that this process took, divided by that of the one before. */
  growthRatio = 1;
  readonly #deps: SnapshotDeps;
  readonly #afterBytes: number;
  readonly #catchingUp: CatchingUp;
  #taking: Promise<void> | undefined;
  /** The size of the log after the last snapshot. */
  #bytesBefore = 0;
  /** The last snapshot that was read back for a trimming. A tight disk is trimmed every second. */
  #verified: LogIndex = 0;
  /** The entry after which the last snapshot has kept the log for followers that are catching up. */
  #retained: LogIndex = Number.POSITIVE_INFINITY;

  constructor(deps: SnapshotDeps, afterBytes: number, catchingUp: CatchingUp) {
    this.#deps = deps;
    this.#afterBytes = afterBytes;
    this.#catchingUp = catchingUp;
  }

  get isTaking(): boolean {
    return this.#taking !== undefined;
  }

  /** How much the log has grown since the last snapshot. */
  get grownBytes(): number {
    return this.#deps.log.diskBytes - this.#bytesBefore;
  }

  /** Resolves when the snapshot in progress has been written, or has failed. */
  async settled(): Promise<void> {
    await this.#taking?.catch(() => undefined);
  }

  /** Removes the entries that the newest snapshot covers, except those of `keeps` (rule 51, disk space). */
  async trim(keeps: Retention): Promise<void> {
    const { log } = this.#deps;
    const index = log.snapshot?.index ?? 0;
    if (index !== this.#verified && index > 0 && !(await log.isSnapshotIntact()))
      return await this.#replaceCorrupt(index);
    this.#verified = index;
    const before = log.diskBytes;
    const wanted = lastUnwanted(keeps, { snapshot: index, previous: index, retained: this.#retained });
    await this.#drop(wanted, index);
    const freed = Math.max(0, before - log.diskBytes);
    this.#bytesBefore = wanted === index ? 0 : Math.max(0, this.#bytesBefore - freed);
  }

  /** The entries may be the only intact copy on this disk, so they stay until the next trimming. */
  async #replaceCorrupt(index: LogIndex): Promise<void> {
    const { log, reporter } = this.#deps;
    // This removes only the spares, whose space the snapshot may need.
    await log.dropPrefix(0);
    await this.take();
    const text = `the snapshot of entry ${index} could not be read back, so this replica replaces it from memory`;
    reporter.report(new GraftError('LOG_CORRUPT', `${text}: keep it running, and check its disk`));
  }

  async #drop(wanted: LogIndex, snapshot: LogIndex): Promise<void> {
    const { group, log, loop, persistence, queue } = this.#deps;
    const commitIndex = group.replicator?.commitIndex ?? 0;
    // After a restart, a database is ahead of what the core knows to be committed.
    const upTo = removableUpTo(persistence.isDatabase ? Math.min(wanted, commitIndex) : wanted, {
      snapshot,
      applied: queue.applied,
      commitIndex,
      isTruncating: log.isTruncating,
    });
    if (upTo > 0) await log.dropPrefix(upTo, () => loop.post({ kind: 'compact', upTo }));
  }

  /**
   * Takes a snapshot, after the one in progress. Rejects when it could not be written.
   * @param joins the staging members for which the log is kept too. A later trim ignores them.
   */
  async take(keeps: Retention = 'sincePrevious', joins?: Pick<RetentionFacts, 'joining'>): Promise<void> {
    while (this.#taking !== undefined) await this.#taking.catch(() => undefined);
    const { taking } = this.#deps.limits;
    const take = (release: () => void): Promise<void> => this.#take(keeps, joins).finally(release);
    const permit = taking.tryAcquire();
    this.#taking = (permit === undefined ? taking.acquire().then(take) : take(permit)).finally(() => {
      this.#taking = undefined;
    });
    await this.#taking;
  }

  async #take(keeps: Retention, joins: Pick<RetentionFacts, 'joining'> | undefined): Promise<void> {
    const { clock, group, log, persistence, queue } = this.#deps;
    // With nothing applied since, a snapshot is written only to replace a corrupt one (rule 30, damage) or a redundant one.
    const mustReplace =
      queue.applied === log.snapshot?.index && (persistence.hasRedundantSnapshot || !(await log.isSnapshotIntact()));
    const { commandIndex } = this.#deps.state;
    const captured = await persistence.checkpoint((index) => group.replicator?.termOf(index));
    const previous = log.snapshot?.index ?? 0;
    if (captured === undefined) return;
    try {
      const mustWrite = captured.index > previous || mustReplace;
      if (mustWrite) {
        if (log.volume !== undefined) this.#catchingUp.releaseReplaced(previous);
        const previousBytes = log.snapshot?.bytes;
        await writeSnapshot(log.snapshots, captured, encodeState(clock, captured.chunks, PIECE_BYTES));
        this.growthRatio = (log.snapshot?.bytes ?? 0) / (previousBytes || 1);
        persistence.checkpointSaved(captured.index);
      }
      this.savedCommandIndex = commandIndex;
      if (!mustWrite && keeps === 'sincePrevious') return;
    } finally {
      captured.chunks.close();
    }
    const facts = this.#retentionFacts(captured.index);
    this.#retained = retainedAfter(facts);
    const retained = retainedAfter({ ...facts, joining: joins?.joining ?? [] });
    const wanted = lastUnwanted(keeps, { snapshot: captured.index, previous, retained });
    await this.#drop(wanted, Math.max(previous, captured.index));
    this.#bytesBefore = log.diskBytes;
  }

  #retentionFacts(newest: LogIndex): RetentionFacts {
    const { group, log, persistence } = this.#deps;
    return {
      logBytes: log.diskBytes,
      snapshotBytes: log.snapshot?.bytes ?? 0,
      databaseBytes: persistence.stateBytes,
      afterBytes: this.#afterBytes,
      joining: [],
      catchingUpAfter: this.#catchingUp.neededAfter(newest),
      followers: persistence.isDatabase ? followersOf(group) : [],
    };
  }
}

/** Empty unless the replica leads. */
export function followersOf({ replicator }: RaftGroup): readonly (FollowerPosition & { readonly id: NodeId })[] {
  if (replicator === undefined) return [];
  return replicator.configuration.peers.flatMap((id) => {
    const matchIndex = replicator.progressOf(id)?.matchIndex;
    return matchIndex === undefined ? [] : { id, matchIndex, isInLog: replicator.termOf(matchIndex) !== undefined };
  });
}
