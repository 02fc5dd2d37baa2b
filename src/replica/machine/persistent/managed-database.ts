import { GraftError } from '../../../base/errors.js';
import type { Clock } from '../../../runtime/clock.js';
import type { SizedDatabase } from '../../limits/database-space.js';
import { type CommandCodec, toBytes } from '../../state-machine.js';

// What a replica and the library's own SQLite machine know of each other, beyond the public `PersistentStateMachine`.

/** The keys are registered, since a program may load both the ES modules and the CommonJS build. */
const MANAGED = Symbol.for('graft-election.managed-database');
const MIGRATION = Symbol.for('graft-election.migration');
/** A stored format: a migration is a command that has this prefix and then JSON. No JSON begins like it. */
const MIGRATION_PREFIX = '\0graft-migration\0';

export interface Migration {
  /** Its index in the user's list. */
  readonly position: number;
  readonly sql: string;
}

/** The command that is being applied. Its bookmarks let a machine commit in the middle of a batch. */
export interface CommandPosition {
  /** The random id of the process that has proposed it. */
  readonly proposer: number;
  bookmarkBefore(): string;
  /** The bookmark if the command returns this result. */
  bookmarkAfter(result: unknown): string;
}

export interface DatabaseOwner {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly position: CommandPosition;
}

export interface ManagedDatabase extends SizedDatabase {
  /** Its name and version. Different engines may compute different values from the same command. */
  readonly engine: string;
  readonly hasMigrations: boolean;
  /** Called before `open`. The simulator's log has only the user's commands, so its databases are created migrated. */
  attach(owner: DatabaseOwner | 'simulator'): void;
  /** @throws GraftError `INVALID_OPTION` if the database has had other migrations, or the next one has just failed. */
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

/** Migrations bypass the user's codec, so any codec works, and a request body that is proposed as it is cannot forge one. */
export function withMigrations<Command>(codec: CommandCodec<Command>): CommandCodec<Command> {
  const { length } = MIGRATION_PREFIX;
  const hasPrefix = (bytes: Uint8Array | undefined): boolean =>
    bytes?.[0] === 0 && String.fromCharCode(...bytes.subarray(0, length)) === MIGRATION_PREFIX;
  return {
    readsInPlace: codec.readsInPlace,
    encode(command) {
      const bytes = codec.encode(command);
      if (!hasPrefix(toBytes(bytes))) return bytes;
      throw new GraftError('INVALID_VALUE', 'the command begins like an encoded migration: give it another prefix');
    },
    decode(bytes) {
      if (!hasPrefix(bytes)) return codec.decode(bytes);
      return { ...JSON.parse(Buffer.from(bytes.subarray(length)).toString()), [MIGRATION]: true };
    },
  };
}
