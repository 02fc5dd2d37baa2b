import { GraftError } from '../../../base/errors.ts';
import { diagnose } from '../../../base/remedies.ts';
import type { Clock } from '../../../runtime/clock.ts';
import type { LogIndex, LogPosition } from '../../core/replication/log.ts';
import { LogView } from '../../core/replication/log-view.ts';
import { type ResumeFacts, type ResumeRefusal, ResumeRules } from '../../core/replication/resume-rules.ts';
import type { ReplicaLimits } from '../../limits/limits.ts';
import type { LogContent, ReplicaLog } from '../../log/replica-log.ts';
import type { SnapshotReader } from '../../storage/log-storage.ts';
import type { StateHeader } from '../../wire/codec.ts';
import { encodeCheckpointMarker, isCheckpointMarker } from '../../wire/persistent-formats.ts';
import type { ApplyQueue } from '../apply-queue.ts';
import type { CapturedState, Persistence, SendableSnapshot } from '../persistence.ts';
import { readHeader } from '../replicated-state.ts';
import { decodeState } from '../state-stream.ts';
import { type CapturedDatabase, LiveSnapshot, type LiveSource } from './live-snapshot.ts';
import type { DatabaseGate, DatabaseLocation } from './managed-database.ts';
import type { PersistentState } from './persistent-state.ts';

// A replica whose state is in a database (docs/internals/replication.md, rule 52, persistent machines). Read on in this order:
//
//   persistent-state-machine.ts   the user's interface
//   database.ts                   calls it, and decides which errors are fatal
//   persistent-state.ts           applies entries in transactions, and skips what is stored
//   database-view.ts              an open snapshot, for a backup or a live-snapshot.ts

export interface DatabasePersistenceDeps {
  readonly clock: Clock;
  readonly environment?: DatabaseGate;
  readonly log: Pick<ReplicaLog, 'snapshot'>;
  readonly queue: ApplyQueue;
  readonly limits: Pick<ReplicaLimits, 'databases'>;
  readonly state: Pick<
    PersistentState<unknown, unknown>,
    | 'database'
    | 'managed'
    | 'logId'
    | 'position'
    | 'voters'
    | 'adopt'
    | 'skipUpTo'
    | 'endSkipping'
    | 'expect'
    | 'transaction'
    | 'capture'
    | 'restore'
  >;
}

/** Backups are refused while this many snapshots are open. */
const MAX_OPEN_VIEWS = 8;

/** Joins a database to its log at the start, and supplies checkpoints and snapshots of it afterwards. */
export class DatabasePersistence implements Persistence, LiveSource {
  readonly isDatabase = true;
  /** The size of the state when it was last sent; 0 before that. */
  sentBytes = 0;
  /** The last entry of the newest snapshot that is known to be a checkpoint. */
  #checkpointIndex: LogIndex = 0;
  /** Undefined until the log has been opened. */
  #resumed: Promise<void> | undefined;
  readonly #deps: DatabasePersistenceDeps;

  constructor(deps: DatabasePersistenceDeps) {
    this.#deps = deps;
    if (deps.state.managed !== undefined) deps.limits.databases.open.add(deps.state.managed);
  }

  /** What a transfer of the state would cost; 0 if unknown. It limits how much log is kept for followers. */
  get stateBytes(): number {
    return this.#deps.state.managed?.bytes() ?? this.sentBytes;
  }

  /** @throws GraftError `STATE_MACHINE_FAILED`; the error that has closed the apply queue. */
  get resumed(): Promise<void> {
    return this.#resumed ?? Promise.resolve();
  }

  get engine(): string | undefined {
    return this.#deps.state.managed?.engine;
  }

  /** Whether the log still has a whole state that the database has too. It takes space, and every start would verify it. */
  get hasRedundantSnapshot(): boolean {
    const index = this.#deps.log.snapshot?.index ?? 0;
    return index > this.#checkpointIndex && index <= this.#deps.queue.applied;
  }

  logOpened(content: LogContent): void {
    const { snapshot } = content;
    // A reopened log may have a snapshot from the leader whose installation was interrupted.
    const done = this.#resumed?.then(() => snapshot && this.restore(snapshot)) ?? this.#open(content);
    this.#resumed ??= done;
    // The start fails with this error.
    void done.catch(() => undefined).then(() => snapshot?.close());
  }

  /** Captures the replica's own state, and resolves once the database is durable up to it. Undefined if nothing is applied. */
  async checkpoint(): Promise<CapturedState | undefined> {
    const { state } = this.#deps;
    const captured = await this.#betweenEntries(() => {
      const chunks = [encodeCheckpointMarker(state.voters), ...state.capture()];
      return { ...state.position, chunks: Object.assign(chunks, { close: () => undefined }) };
    });
    if (captured.index === 0) return undefined;
    await state.database.sync();
    return captured;
  }

  checkpointSaved(index: LogIndex): void {
    this.#checkpointIndex = index;
  }

  openForFollower(): Promise<SendableSnapshot | undefined> {
    const newest = this.#deps.log.snapshot;
    return Promise.resolve(newest && new LiveSnapshot(this, newest));
  }

  /**
   * Call it before a snapshot from the leader becomes durable, so that a start may overwrite the database with it.
   * @throws GraftError `STATE_MACHINE_FAILED`, `NODE_CLOSED`.
   */
  async expectSnapshot(last: LogPosition): Promise<void> {
    const { state } = this.#deps;
    // After a failed transaction, the sync fails with the same error and closes the replica.
    await this.#betweenEntries(() => state.expect(last)).finally(() => state.database.sync());
  }

  /** The caller closes the view. @throws GraftError `STATE_MACHINE_FAILED`, `NODE_CLOSED`. */
  capture(): Promise<CapturedDatabase> {
    const { state } = this.#deps;
    return this.#betweenEntries(() => ({
      ...state.position,
      chunks: state.capture(),
      view: state.database.snapshot(),
    }));
  }

  /** Undefined if nothing is applied. @throws GraftError `BUSY`, and as {@link capture}. */
  async captureBackup(): Promise<CapturedDatabase | undefined> {
    const { queue, state } = this.#deps;
    if (state.database.openViews < MAX_OPEN_VIEWS) return queue.applied === 0 ? undefined : await this.capture();
    const text = `${MAX_OPEN_VIEWS} snapshots of the database are open: read each backup to its end, or try again later`;
    throw new GraftError('BUSY', text);
  }

  /** Call it before the log is closed, whose lock also protects the database. Never rejects. */
  close(): Promise<void> {
    const { limits, state } = this.#deps;
    if (state.managed !== undefined) limits.databases.open.delete(state.managed);
    return state.database.close();
  }

  async #betweenEntries<Found>(action: () => Found): Promise<Found> {
    // A host may ask during the start, when the replica's own state is still behind the database.
    await this.resumed;
    return await this.#deps.queue.betweenEntries(action);
  }

  #open(content: LogContent): Promise<void> {
    const { environment, state } = this.#deps;
    if (environment?.openDatabase === undefined) return this.#resume(content);
    let location: DatabaseLocation | undefined;
    try {
      location = state.managed?.locate?.(state.logId);
    } catch {
      // The machine's open() fails with the same error.
    }
    return environment.openDatabase(location, (onForeign) => this.#resume(content, onForeign));
  }

  async #resume({ log, snapshot: reader }: LogContent, onForeign?: () => void): Promise<void> {
    const { clock, queue, state } = this.#deps;
    const { logId } = state;
    const snapshot = reader && (await describeSnapshot(clock, reader));
    const bookmark = await state.database.open(logId);
    const facts = { logId, log: new LogView(log), snapshot, database: bookmark };
    const plan = new ResumeRules().plan(facts);
    if (plan.kind === 'refuse' && plan.reason === 'foreign') onForeign?.();
    if (plan.kind === 'refuse') throw refusal(plan.reason, facts);
    if (snapshot?.isCheckpoint) this.#checkpointIndex = snapshot.index;
    if (plan.kind === 'restore') {
      if (reader !== undefined) void this.restore(reader);
    } else if (bookmark === undefined) {
      // New replicas that are given the same path would all find it empty, and each would apply every command to it.
      state.transaction(() => undefined);
    } else {
      if (plan.from === 'firstEntry' || snapshot === undefined) state.skipUpTo(bookmark);
      else {
        void queue.replace(snapshot.index, () => {
          state.adopt(snapshot.header, snapshot);
          state.skipUpTo(bookmark);
          return undefined;
        });
      }
      await queue.replay(bookmark.index - 1);
      state.endSkipping();
    }
    // These entries are known to be committed. The bookmark's own may have commands left.
    await queue.replay(Math.max(bookmark?.index ?? 0, snapshot?.index ?? 0));
    // A database that was refilled from the log may not be durable up to the checkpoint, and those entries can go at any time.
    if (snapshot?.isCheckpoint && log.base.index === 0) await state.database.sync();
  }

  restore(snapshot: SnapshotReader): Promise<void> {
    const { clock, queue, state } = this.#deps;
    const { index, term } = snapshot;
    return queue.replace(index, () => state.restore(decodeState(clock, snapshot.read()), index, term));
  }
}

/** Reads only the beginning of a snapshot. */
async function describeSnapshot(
  clock: Clock,
  snapshot: SnapshotReader,
): Promise<ResumeFacts['snapshot'] & { readonly header: StateHeader }> {
  const chunks = decodeState(clock, snapshot.read());
  const first = await readHeader(chunks);
  const isCheckpoint = isCheckpointMarker(first);
  const header = isCheckpoint ? await readHeader(chunks) : first;
  await chunks.return(undefined);
  return { term: snapshot.term, index: snapshot.index, commandIndex: header.commandIndex, isCheckpoint, header };
}

function refusal(reason: ResumeRefusal, facts: ResumeFacts): GraftError {
  const { logId, log, snapshot, database } = facts;
  const needed = `the log relies on it for the entries up to ${snapshot?.index}`;
  const found = {
    foreign: `belongs to log ${database?.logId}, not to ${logId}: it is from another replica or group, or the log was replaced`,
    ahead: `has entry ${database?.index}, and the log ends at ${log.last.index}: the log is an older copy`,
    forked: `has entry ${database?.index} of term ${database?.term}, and the log has continued without it`,
    unproven: `ends in entry ${database?.index}, which the log no longer has, so it may be from another copy of this directory`,
    missing: `is empty, and ${needed}`,
    tooOld: `is an older copy that ends in entry ${database?.index}, and ${needed}`,
  }[reason];
  const text = `the database of the state machine ${found}. Nothing was changed. Check the paths of both`;
  const isLogOlder = reason === 'ahead' || reason === 'forked';
  const canRefill = !isLogOlder && new ResumeRules().plan({ ...facts, database: undefined }).kind !== 'refuse';
  if (canRefill) return diagnose('STATE_MACHINE_FAILED', { text, remedy: 'replaceDatabase' });
  const note = 'a log and its database are moved, kept and replaced together';
  return diagnose('STATE_MACHINE_FAILED', { text, remedy: 'replaceData', note });
}
