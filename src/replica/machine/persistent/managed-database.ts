import { types } from 'node:util';
import { GraftError } from '../../../base/errors.ts';
import type { Clock } from '../../../runtime/clock.ts';
import type { SizedDatabase } from '../../limits/database-space.ts';
import type { CommandCodec } from '../../state-machine.ts';

// What a replica and the library's own SQLite machine know of each other, beyond the public `PersistentStateMachine`.

/** The keys are registered, since a program may load both the ES modules and the CommonJS build. */
const MANAGED = Symbol.for('graft-election.managed-database');
const MIGRATION = Symbol.for('graft-election.migration');
const LIST = Symbol.for('graft-election.statement-list');
const LIST_RESULTS = Symbol.for('graft-election.list-results');
/** A stored format: a migration is a command that has this prefix and then JSON. No JSON begins like it. */
const MIGRATION_PREFIX = '\0graft-migration\0';
/**
 * A stored format: a list of statements has this prefix and then JSON. It extends the prefix of a migration, which
 * no command of the user's codec may have.
 */
const LIST_PREFIX = `${MIGRATION_PREFIX}statements\0`;

/** A decoded list of statements, in the form that {@link ManagedDatabase.toStoredList} has given it. */
interface DecodedList {
  readonly statements: readonly unknown[];
}

export interface Migration {
  /** Its index in the user's list. */
  readonly position: number;
  readonly sql: string;
}

/** The command that is being applied. Its bookmarks let a machine commit in the middle of a batch. */
export interface CommandPosition {
  /** The random id of the process that has proposed it. */
  readonly proposer: number;
  /** Between commands, the index of the last one. It is 0 until the log has had a command or a recovery. */
  readonly commandIndex: number;
  bookmarkBefore(): string;
  /** The bookmark if the command returns this result. */
  bookmarkAfter(result: unknown): string;
}

export interface DatabaseOwner {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly position: CommandPosition;
}

/** Where a machine keeps the database of one log. */
export interface DatabaseLocation {
  readonly path: string;
  /** Whether the path contains the log's id. */
  readonly hasId: boolean;
  /** Reads the bookmark without disturbing a replica that has the database open. Undefined if that is missing or empty. */
  readonly readBookmark: () => Promise<string | undefined>;
}

/** Opens a persistent machine's database, and resolves once that has this log's bookmark. Calls `onForeign` if it has another's. */
export type ResumeDatabase = (onForeign?: () => void) => Promise<void>;

export interface DatabaseGate {
  /** Calls `resume` once nothing else opens or deletes a database at the same path. Only a host has it. */
  openDatabase?(location: DatabaseLocation | undefined, resume: ResumeDatabase): Promise<void>;
}

export interface ManagedDatabase extends SizedDatabase {
  /** Its name and version. Different engines may compute different values from the same command. */
  readonly engine: string;
  readonly hasMigrations: boolean;
  /** Whether {@link missingMigrations} has to be asked although there are no migrations. */
  readonly hasFaultySchema?: boolean;
  /** Whether commands run through the user's code, which a deploy may change. */
  hasOwnCommands(): boolean;
  /** Returns a list of statements as JSON values, and undefined for any other command. @throws GraftError `INVALID_VALUE`. */
  toStoredList(command: unknown): readonly unknown[] | undefined;
  /** Opens nothing. @throws the error of the user's `folderOf`. */
  locate?(id: string): DatabaseLocation;
  /** Called before `open`. The simulator's log has only the user's commands, so its databases are created migrated. */
  attach(owner: DatabaseOwner | 'simulator'): void;
  /** Warns of invalid SQL that is skipped when a script runs, unless the script is in `checked`, to which it is added. */
  checkScripts?(checked: Set<string>): void;
  /** @throws GraftError `INVALID_OPTION` if the database has had other migrations, or one has just failed or skips a statement. */
  missingMigrations(): readonly Migration[];
}

export function manageDatabase(machine: object, database: ManagedDatabase): void {
  Object.defineProperty(machine, MANAGED, { value: database });
}

export function managedDatabaseOf(machine: unknown): ManagedDatabase | undefined {
  return Object.getOwnPropertyDescriptor(Object(machine), MANAGED)?.value;
}

export function isMigration(command: unknown): command is Migration {
  return typeof command === 'object' && command !== null && MIGRATION in command;
}

export function encodeMigration({ position, sql }: Migration): Uint8Array {
  return Buffer.from(MIGRATION_PREFIX + JSON.stringify({ position, sql }));
}

export function isEncodedMigration(bytes: Uint8Array): boolean {
  return hasPrefix(bytes, MIGRATION_PREFIX) && !hasPrefix(bytes, LIST_PREFIX);
}

export function isDecodedList(command: unknown): command is DecodedList {
  return typeof command === 'object' && command !== null && LIST in command;
}

/** Makes the checksum of outcomes cover each result, as if its statement were a command. The mark is not enumerable. */
export function asListResults(results: unknown[]): unknown[] {
  return Object.defineProperty(results, LIST_RESULTS, { value: true });
}

export function isListResults(result: unknown): result is readonly unknown[] {
  return Array.isArray(result) && LIST_RESULTS in result;
}

/**
 * Migrations and lists of statements bypass the user's codec, so any codec works, and a request body that is proposed as it
 * is cannot forge a migration.
 */
export function managedCodec<Command>(codec: CommandCodec<Command>, database: ManagedDatabase): CommandCodec<Command> {
  return {
    readsInPlace: codec.readsInPlace,
    encode(command) {
      const statements = database.toStoredList(command);
      if (statements !== undefined) return Buffer.from(LIST_PREFIX + JSON.stringify({ statements }));
      const bytes = codec.encode(command);
      if (!types.isUint8Array(bytes) || !hasPrefix(bytes, MIGRATION_PREFIX)) return bytes;
      throw new GraftError('INVALID_VALUE', 'the command begins like an encoded migration: give it another prefix');
    },
    decode(bytes) {
      if (!hasPrefix(bytes, MIGRATION_PREFIX)) return codec.decode(bytes);
      const [prefix, kind] = hasPrefix(bytes, LIST_PREFIX) ? [LIST_PREFIX, LIST] : [MIGRATION_PREFIX, MIGRATION];
      return { ...JSON.parse(Buffer.from(bytes.subarray(prefix.length)).toString()), [kind]: true };
    },
  };
}

function hasPrefix(bytes: Uint8Array, prefix: string): boolean {
  return bytes[0] === 0 && String.fromCharCode(...bytes.subarray(0, prefix.length)) === prefix;
}
