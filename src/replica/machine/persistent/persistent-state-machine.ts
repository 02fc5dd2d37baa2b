import type { Entry } from '../../state-machine.ts';

/** The key is registered, since a program may load both the ES modules and the CommonJS build. */
const PERSISTENT = Symbol.for('graft-election.persistent');

/** A view of a database at one moment, such as a read transaction on a second connection. */
export interface PersistentSnapshot {
  /**
   * Yields the state in chunks of up to about a megabyte. It is called first to measure the state and then to send it, and
   * must give the same bytes each time. Iterations do not overlap, and may be abandoned. The state may include this
   * replica's bookmark, provided that `restore` replaces it.
   * @param signal aborts when the snapshot is to be closed, which waits for the pending chunk.
   */
  read(signal: AbortSignal): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

  /** Releases the view. Called once, after the last iteration has ended. */
  close(): void | Promise<void>;
}

/**
 * The base class of a state machine that keeps its state in a database of its own. A restart neither restores nor replays
 * what the database has, and the log is compacted without copying the state.
 *
 * With every transaction the machine stores a *bookmark*: an opaque ASCII string of under 200 characters that identifies
 * the log and the last command. It differs between replicas. The replica closes with `STATE_MACHINE_FAILED` if `open`,
 * `transaction`, `sync` or `restore` fails, and a restart continues from the stored bookmark.
 *
 * Snapshots are never compared, so their bytes may differ between replicas. No read runs inside a transaction, and only
 * code that bypasses `read()` can see a restore in progress.
 *
 * To switch a running cluster from a machine in memory, write one with the same results and the same chunks, and
 * restart one replica at a time with it and an empty database. To switch a replica back, treat it as a lost disk.
 */
export abstract class PersistentStateMachine<Command, Result> {
  /** As for a `StateMachine`. */
  declare readonly machineVersion?: number | undefined;

  constructor() {
    Object.defineProperty(this, PERSISTENT, { value: true });
  }

  /**
   * Opens the database, or creates an empty one. It is the first call, and comes once the log is locked.
   * @param id identifies this replica's log, and is safe in a file name. On a `ReplicaHost`, name the database after it:
   *   a group that is restored, refilled or re-created keeps its name, but gets another id. Before it deletes a database,
   *   a host may call only `open` and `close`, to check whose it is. It tries the closed machine first, and then a new one.
   * @returns the stored bookmark. Undefined declares the database empty, so that {@link restore} may overwrite it.
   */
  abstract open(id: string): string | undefined | Promise<string | undefined>;

  /**
   * Begins a transaction, calls `applyBatch` once, stores the bookmark that it returns, and commits, all synchronously. If
   * anything throws, it rolls back and rethrows. A crash may lose the latest transactions since {@link sync}, but never a
   * part of one.
   * @param applyBatch calls {@link apply} for as many commands as fit into about 5 ms, possibly none. Batches differ between
   *   replicas, so no outcome may depend on them, as it would with a constraint that is checked at the commit.
   * @example
   * this.db.transaction(() => this.saveBookmark.run(applyBatch()))();
   */
  abstract transaction(applyBatch: () => string): void;

  /**
   * Applies a command inside {@link transaction}, synchronously and deterministically. The proposer gets the result after the
   * commit. An error closes the replica, unless {@link isRejection} accepts it.
   */
  abstract apply(command: Command, entry: Entry): Result;

  /**
   * Whether an error of {@link apply} is the command's outcome: every replica throws it, and the command has changed nothing.
   * The proposer gets such an error. Never accept a local failure such as a full disk, or this replica would skip a command
   * that the others apply. Default: no error is a rejection.
   */
  isRejection?(error: unknown): boolean;

  /**
   * Makes all earlier transactions and restores survive a power failure. The log is compacted up to them afterwards. If it is
   * async, further transactions run meanwhile.
   *
   * That includes the transactions that {@link open} found. After a failed fsync, Linux keeps the unwritten pages in its cache,
   * and later fsyncs succeed without them. So write again, in `open`, whatever an earlier process may have failed to sync.
   */
  abstract sync(): void | Promise<void>;

  /**
   * Captures the committed state synchronously, for a backup or for a member that is far behind. The result must not reflect
   * later transactions. Several snapshots may be open at once.
   */
  abstract snapshot(): PersistentSnapshot;

  /**
   * Replaces the state by the chunks of a snapshot, and stores `bookmark` with it. A crash or an error, also one thrown by
   * `chunks`, must leave either the old state and bookmark or the new ones: use one transaction, or rename a synced file.
   * No snapshot is open and no other method is called meanwhile.
   * @param entry the index and time of the last command in the snapshot, and the version in effect.
   */
  abstract restore(chunks: AsyncIterable<Uint8Array>, bookmark: string, entry: Entry): Promise<void>;

  /**
   * Closes the database when the replica closes or fails to start. Called once if {@link open} has succeeded, after all
   * other calls have ended and all snapshots are closed.
   */
  abstract close(): void | Promise<void>;

  /** As for a `StateMachine`. It is also called inside transactions, and must return the same value after a restart. */
  stateChecksum?(): number;

  /** As for a `StateMachine`. It is called inside {@link transaction}. */
  recovered?(entry: Entry): void;
}

export function isPersistent<Command, Result>(
  machine: { apply(command: Command, entry: Entry): Result } | undefined,
): machine is PersistentStateMachine<Command, Result> {
  // Only an own property counts, since a proxy or a mock may claim to have every key.
  return Object.getOwnPropertyDescriptor(Object(machine), PERSISTENT)?.value === true;
}
