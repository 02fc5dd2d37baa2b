import type { Term } from '../../base/messages.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { LogIndex, LogPosition } from '../core/replication/log.ts';
import type { LogContent, ReplicaLog } from '../log/replica-log.ts';
import type { SnapshotReader } from '../storage/log-storage.ts';
import type { ApplyQueue } from './apply-queue.ts';
import type { Capture } from './machine-snapshots.ts';
import type { DatabaseView } from './persistent/database-view.ts';
import type { ReplicatedState } from './replicated-state.ts';
import { decodeState } from './state-stream.ts';

/** The state after the entry at this position. Whoever has captured it closes the chunks and the view. */
export interface CapturedState extends LogPosition {
  readonly chunks: Capture;
  /** The rest of the state, if it is in a database. */
  readonly view?: DatabaseView;
}

/** A snapshot that is open for a follower. */
export interface SendableSnapshot extends SnapshotReader {
  /** If present, the position and length are estimates, and nothing can be read, until it has resolved. */
  measure?(): Promise<void>;
}

/** Looks up the term of an applied entry, at the moment of a capture. */
export type TermOf = (index: LogIndex) => Term | undefined;

/**
 * How the state of a replica outlasts its log: in snapshot files ({@link SnapshotPersistence}), or in the state machine's
 * own database (`DatabasePersistence`). See docs/internals/replication.md, rules 28 and 52.
 */
export interface Persistence {
  /** Whether the log's snapshots are only checkpoints, which changes how much log a compaction keeps. */
  readonly isDatabase: boolean;
  /** The size of the state outside the log; 0 if there is none, or it is unknown. */
  readonly stateBytes: number;
  /** The name and version of the database, if the library manages it. */
  readonly engine: string | undefined;
  /** Whether a checkpoint should replace the newest snapshot, even if nothing has been applied since. */
  readonly hasRedundantSnapshot: boolean;
  /** Resolves when the state has caught up with what was stored at the start. */
  readonly resumed: Promise<void>;

  /** Call it whenever the log has been opened. It closes the snapshot. */
  logOpened(content: LogContent): void;
  /** Captures what the log has to store before it drops the applied entries. Undefined if there is nothing to store. */
  checkpoint(termOf: TermOf): Promise<CapturedState | undefined>;
  /** Call it when that checkpoint is durable. */
  checkpointSaved(index: LogIndex): void;
  /** Captures the whole state. Undefined if there is none. */
  captureBackup(termOf: TermOf): Promise<CapturedState | undefined>;
  /** Undefined if the log has no snapshot. */
  openForFollower(): Promise<SendableSnapshot | undefined>;
  /** Call it before a snapshot from the leader becomes durable. */
  expectSnapshot(last: LogPosition): Promise<void>;
  /** Replaces the state by a snapshot, unless the state is further already. */
  restore(snapshot: SnapshotReader): Promise<void>;
  /** Call it before the log is closed. Never rejects. */
  close(): Promise<void>;
}

interface SnapshotPersistenceDeps {
  readonly clock: Clock;
  readonly log: Pick<ReplicaLog, 'snapshot' | 'snapshots'>;
  readonly queue: ApplyQueue;
  readonly state: Pick<ReplicatedState<unknown, unknown>, 'capture' | 'restore'>;
}

/** For a state machine in memory: each checkpoint is the whole state, and followers are sent the newest one. */
export class SnapshotPersistence implements Persistence {
  readonly isDatabase = false;
  readonly stateBytes = 0;
  readonly engine = undefined;
  readonly hasRedundantSnapshot = false;
  readonly #deps: SnapshotPersistenceDeps;

  constructor(deps: SnapshotPersistenceDeps) {
    this.#deps = deps;
  }

  get resumed(): Promise<void> {
    return this.#deps.queue.betweenEntries(() => undefined);
  }

  logOpened({ snapshot }: LogContent): void {
    if (snapshot !== undefined) void this.restore(snapshot).then(() => snapshot.close());
  }

  checkpoint(termOf: TermOf): Promise<CapturedState | undefined> {
    const { queue, state } = this.#deps;
    return queue.betweenEntries(() => {
      const index = queue.applied;
      // Right after a snapshot from the leader was restored, the log does not have that entry yet.
      const term = termOf(index);
      return term === undefined || index === 0 ? undefined : { term, index, chunks: state.capture() };
    });
  }

  checkpointSaved(): void {
    // The log knows its newest snapshot, and all of them are alike.
  }

  captureBackup(termOf: TermOf): Promise<CapturedState | undefined> {
    return this.checkpoint(termOf);
  }

  openForFollower(): Promise<SendableSnapshot | undefined> {
    return this.#deps.log.snapshots.open();
  }

  expectSnapshot(): Promise<void> {
    return Promise.resolve();
  }

  restore(snapshot: SnapshotReader): Promise<void> {
    const { clock, queue, state } = this.#deps;
    const { index, term } = snapshot;
    return queue.replace(index, () => state.restore(decodeState(clock, snapshot.read()), index, term));
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
