import type { LogEntry, LogIndex, LogPosition } from '../../core/replication/log.ts';
import type { Bookmark } from '../../core/replication/resume-rules.ts';
import type { CommandCodec } from '../../state-machine.ts';
import type { StateHeader } from '../../wire/codec.ts';
import { encodeBookmark } from '../../wire/persistent-formats.ts';
import { type AppliedProposal, type CommandOutcome, ReplicatedState, readHeader } from '../replicated-state.ts';
import { Database, type DatabaseDeps } from './database.ts';
import {
  type CommandPosition,
  isEncodedMigration,
  type ManagedDatabase,
  managedDatabaseOf,
} from './managed-database.ts';
import type { PersistentStateMachine } from './persistent-state-machine.ts';

export interface PersistentStateDeps<Command, Result> extends DatabaseDeps {
  readonly logId: string;
  readonly codec: CommandCodec<Command>;
  readonly onApplied: (proposal: AppliedProposal<Result>) => void;
}

/** Nobody sees this outcome, since the process that proposed a stored command has ended or is elsewhere. */
const SKIPPED: CommandOutcome<never> = Object.freeze({ kind: 'threw', error: undefined });

/**
 * The replicated state around a persistent machine (docs/internals/replication.md, rule 52, persistent machines). After a
 * restart it goes through the entries that the database has already, without decoding their commands or calling the machine.
 * That rebuilds the proposal ids, the time and the version, so a transaction has to store only a short bookmark.
 *
 * Its `capture()` has only the header.
 */
export class PersistentState<Command, Result> extends ReplicatedState<Command, Result> implements CommandPosition {
  readonly database: Database;
  readonly managed: ManagedDatabase | undefined;
  readonly logId: string;
  /** The last entry that may have a command from before a migration; 0 if there is none. */
  outdatedIndex: LogIndex = 0;
  /** The last entry that may have a command other than a migration. */
  #lastCommandEntry: LogIndex = 0;
  readonly #onApplied: (proposal: AppliedProposal<Result>) => void;
  /** The proposals that the open transaction has completed. */
  readonly #uncommitted: AppliedProposal<Result>[] = [];
  #position: LogPosition = { term: 0, index: 0 };
  /** What the database had at the start. */
  #stored = { index: 0, commandIndex: 0 };
  #previousCommandIndex = 0;
  #isSkipping = false;
  #expected: LogPosition | undefined;

  constructor(machine: PersistentStateMachine<Command, Result>, deps: PersistentStateDeps<Command, Result>) {
    super(
      {
        machineVersion: machine.machineVersion,
        apply: (command, entry) => machine.apply(command, entry),
        recovered: (entry) => (this.isStored(entry.index) ? undefined : machine.recovered?.(entry)),
        ...(machine.stateChecksum && { stateChecksum: () => this.database.stateChecksum() }),
        snapshot: () => [],
        restore: () => undefined,
      },
      deps.codec,
      (proposal) => this.#position.index > this.#stored.index && this.#uncommitted.push(proposal),
      deps.report,
    );
    this.database = new Database(machine, deps);
    this.logId = deps.logId;
    this.#onApplied = deps.onApplied;
    this.managed = managedDatabaseOf(machine);
    this.managed?.attach({ clock: deps.clock, position: this });
  }

  /** The last entry that was begun. */
  get position(): LogPosition {
    return this.#position;
  }

  bookmarkBefore(): string {
    return encodeBookmark({ ...this.#bookmark, commandIndex: this.#previousCommandIndex });
  }

  bookmarkAfter(result: unknown): string {
    return encodeBookmark({ ...this.#bookmark, outcomes: this.checksums.outcomesAfter(result) });
  }

  /** Takes the replica's own state from the header of a snapshot that the database covers. */
  adopt(header: StateHeader, { term, index }: LogPosition): void {
    this.restoreHeader(header, index);
    this.#position = { term, index };
    this.#lastCommandEntry = index;
    // A snapshot does not say where the last migration was.
    if (this.managed?.hasMigrations) this.outdatedIndex = index;
  }

  /** Counts all commands so far as outdated if this instance has a migration that the database lacks. */
  notePendingMigrations(): void {
    try {
      if (this.managed?.missingMigrations().length) this.outdatedIndex = this.#lastCommandEntry;
    } catch {
      // An edited migration must not fail the start. The first call gets this error, and reports it.
    }
  }

  /** Keeps everything up to the bookmark from the machine. No transaction is begun until {@link endSkipping}. */
  skipUpTo(bookmark: Bookmark): void {
    this.#stored = bookmark;
    this.checksums.restore(bookmark.outcomes, bookmark.index);
    this.#isSkipping = true;
  }

  /** Call it just before the bookmark's own entry. A transaction that ended earlier would move the bookmark back. */
  endSkipping(): void {
    this.#isSkipping = false;
  }

  /** Names a snapshot in the bookmark, until the state has reached it. Call it between entries. */
  expect(snapshot: LogPosition): void {
    this.#expected = snapshot;
    this.transaction(() => undefined);
  }

  /** Runs one turn of the apply queue in a transaction, and answers the proposers after the commit. */
  transaction(applyTurn: () => void): void {
    if (this.#isSkipping) {
      applyTurn();
      return;
    }
    this.database.transaction(() => {
      applyTurn();
      return this.#bookmark;
    });
    for (const proposal of this.#uncommitted.splice(0)) this.#onApplied(proposal);
  }

  override apply(entry: LogEntry, mustPause: () => boolean): Generator<void> {
    this.#position = { term: entry.term, index: entry.index };
    // A pause among the stored commands would commit a bookmark that is behind the database.
    return super.apply(entry, () => this.mayPause() && mustPause());
  }

  override async restore(chunks: AsyncGenerator<Uint8Array>, index: LogIndex = 0, term = 0): Promise<void> {
    this.adopt(await readHeader(chunks), { term, index });
    await this.database.restore(chunks, this.#bookmark, this.context());
  }

  protected override run(bytes: Uint8Array, entry: LogIndex): CommandOutcome<Result> {
    if (this.isStored(this.commandIndex + 1)) {
      this.advanceCommandIndex(entry);
      this.#noteCommand(bytes, entry, { mayHaveSucceeded: true });
      return SKIPPED;
    }
    this.database.assertUsable();
    this.#previousCommandIndex = this.commandIndex;
    const outcome = super.run(bytes, entry);
    if (outcome.kind === 'threw') this.database.assertRejection(outcome.error);
    this.#noteCommand(bytes, entry, { mayHaveSucceeded: outcome.kind === 'applied' });
    return outcome;
  }

  #noteCommand(bytes: Uint8Array, entry: LogIndex, { mayHaveSucceeded }: { readonly mayHaveSucceeded: boolean }): void {
    if (!isEncodedMigration(bytes)) this.#lastCommandEntry = entry;
    else if (mayHaveSucceeded) this.outdatedIndex = this.#lastCommandEntry;
  }

  /** The bookmark's checksum includes the resets up to its entry. */
  protected override resetChecksums(index: LogIndex): void {
    if (index > this.#stored.index) super.resetChecksums(index);
  }

  protected isStored(commandIndex: number): boolean {
    return commandIndex <= this.#stored.commandIndex;
  }

  protected mayPause(): boolean {
    return !this.isStored(this.commandIndex + 1);
  }

  get #bookmark(): Bookmark {
    const { logId, commandIndex, checksums } = this;
    const expects = this.#position.index < (this.#expected?.index ?? 0) ? this.#expected : undefined;
    return { logId, commandIndex, outcomes: checksums.outcomes, expects, ...this.#position };
  }
}
