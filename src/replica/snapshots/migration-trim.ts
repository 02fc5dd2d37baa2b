import { removableUpTo } from '../core/replication/compaction.ts';
import type { LogIndex } from '../core/replication/log.ts';
import type { Compactor } from './compactor.ts';
import type { SnapshotDeps } from './snapshots.ts';

/** How long empty followers wait for the trim. It may lack disk space, or need a commit that depends on them. */
const MAX_WITHHOLD_MS = 30_000;

interface MigratedState {
  /** The last entry that may have a command from before a migration; 0 if there is none. */
  readonly outdatedIndex: LogIndex;
  readonly managed: { hasOwnCommands(): boolean } | undefined;
  notePendingMigrations(): void;
}

/**
 * Makes a follower get a snapshot instead of the commands from before a migration, which today's `execute` may not be able
 * to apply (docs/internals/sqlite.md, deploys). An empty follower gets a snapshot in any case: its version of SQLite may
 * compute other values from the old commands, and `beforeCommand` may have skipped one that never ends.
 *
 * It trims only the core's view of the log, and leaves the disk to ordinary compactions. A log removes whole segments, so the
 * entries would be back after a restart in any case. Every start therefore trims again, which also covers a crash right after
 * the migration.
 */
export class MigrationTrim {
  readonly #deps: SnapshotDeps;
  readonly #state: MigratedState;
  readonly #compactor: Compactor;
  #phase: 'new' | 'idle' | 'trimming' = 'new';
  #withholdsUntilMs: number | undefined;

  constructor(deps: SnapshotDeps, state: MigratedState, compactor: Compactor) {
    this.#deps = deps;
    this.#state = state;
    this.#compactor = compactor;
  }

  /** Call it once the core has started. */
  start(): void {
    // A group migrates at its first use, and may be moved or refilled long before that.
    if (this.#state.managed?.hasOwnCommands()) this.#state.notePendingMigrations();
    this.#phase = 'idle';
    this.check();
  }

  /** Called after each input and each applied entry, so an attempt that has failed or was too early is repeated. */
  check(): void {
    // The core sends cached entries without asking `withholds`.
    if (this.#canReplayCommands) this.#deps.group.replicator?.evict(1);
    const index = this.#wantedIndex;
    if (this.#phase !== 'idle' || !this.#isInLog(index)) return;
    this.#phase = 'trimming';
    void this.#trim(index).then(() => {
      this.#phase = 'idle';
      if (this.#wantedIndex > index) this.check();
    });
  }

  /** Whether a follower that needs the entries from this index is empty, and should wait for the trim and a snapshot. */
  withholds(from: LogIndex): boolean {
    if (from > 1 || !this.#canReplayCommands) return false;
    const nowMs = this.#deps.clock.nowMs();
    this.#withholdsUntilMs ??= nowMs + MAX_WITHHOLD_MS;
    return nowMs < this.#withholdsUntilMs;
  }

  /** Whether commands have been applied, and the log still begins with its first entry. */
  get #canReplayCommands(): boolean {
    return this.#deps.state.commandIndex > 0 && this.#isInLog(1);
  }

  /** The last entry to trim. The first one is enough for an empty follower, and leaves the log to those that only lag. */
  get #wantedIndex(): LogIndex {
    const outdated = this.#state.managed?.hasOwnCommands() ? this.#state.outdatedIndex : 0;
    const hasWithheld = this.#withholdsUntilMs !== undefined;
    return Math.max(outdated, hasWithheld ? 1 : 0);
  }

  async #trim(index: LogIndex): Promise<void> {
    const { group, log, loop, queue } = this.#deps;
    // This also waits for the end of the caller's step or database transaction.
    await this.#compactor.snapshots.settled();
    if ((log.snapshot?.index ?? 0) < index) await this.#compactor.request('logGrown');
    // After a restart, a database is ahead of what the core knows to be committed.
    const commitIndex = group.replicator?.commitIndex ?? 0;
    const upTo = removableUpTo(Math.min(index, commitIndex), {
      snapshot: log.snapshot?.index ?? 0,
      applied: queue.applied,
      commitIndex,
      isTruncating: log.isTruncating,
    });
    if (this.#isInLog(upTo)) loop.post({ kind: 'compact', upTo });
  }

  /** The term of the last trimmed entry is still known, but not that of its predecessor. */
  #isInLog(index: LogIndex): boolean {
    return this.#deps.group.replicator?.termOf(index - 1) !== undefined;
  }
}
