import { types } from 'node:util';
import { causeText, GraftError } from '../base/errors.ts';
import { checkOptions, checkValue, type OptionTable, ofType, required } from '../base/options.ts';
import {
  type DatabaseOwner,
  isDecodedList,
  isMigration,
  manageDatabase,
} from '../replica/machine/persistent/managed-database.ts';
import {
  type PersistentSnapshot,
  PersistentStateMachine,
} from '../replica/machine/persistent/persistent-state-machine.ts';
import { describeRefused, type Entry, isThenable, tagOf } from '../replica/state-machine.ts';
import { DatabaseFolder, databaseClosed, locateDatabase } from './database-folder.ts';
import { loadSqliteDriver, type SqliteDriver } from './driver.ts';
import { createSchema, MigrationList, migrateWithoutLog } from './migrations.ts';
import { SchemaGuard } from './schema-guard.ts';
import { looksLikeList, runStoredList, toStoredList } from './statement-list.ts';
import { type SqlExecutor, type SqliteStatement, StatementHandle } from './statements.ts';
import type { FailedStatement, SqliteWriter } from './writer.ts';

// Replicated SQLite (docs/internals/sqlite.md). Read on in this order:
//
//   writer.ts            runs commands, with deterministic-functions.ts, and migrations.ts
//   statement-list.ts    the command that is a list of statements
//   schema-guard.ts      stops a replica whose own `execute` does not fit the schema
//   readers.ts           runs everything else
//   statements.ts        what `sql()` returns; sql-text.ts has the statements that are refused
//   database-folder.ts   opens, syncs and replaces the files, with database-copies.ts

export interface SqliteOptions {
  /** Returns a folder for this database alone. On a `ReplicaHost`, name it after `id`, which identifies the group's log. */
  readonly folderOf: (id: string) => string;
  /**
   * SQL scripts, oldest first. Before its first `propose()` or `read()`, a replica has the cluster apply those that the
   * database lacks, each once and atomically. Only ever append to the list.
   */
  readonly migrations?: readonly string[] | undefined;
  /**
   * SQL that each replica runs when it creates its database, with the time 0. It must never change, and nothing checks
   * that, so give a new database its tables in `migrations`.
   */
  readonly schema?: string | undefined;
  /** The absolute path of better-sqlite3, if this package cannot resolve it, as after `npm link`. */
  readonly driver?: string | undefined;
  /**
   * Called synchronously before this replica applies a command, to find or skip one that never ends
   * (docs/operations/sqlite.md#a-command-never-ends). Throwing a plain `Error` rejects the command, so it must throw on all
   * replicas or on none. The error of a bug, such as a `TypeError`, closes the replica instead.
   * A list arrives as `[{ sql, params }]` in JSON values, and a migration as `{ position, sql }`. Do not modify them.
   */
  readonly beforeCommand?: ((command: unknown, entry: Entry) => void) | undefined;
}

const OPTIONS: OptionTable<SqliteOptions> = {
  folderOf: required(ofType('function', 'give a function that returns the folder of the database')),
  migrations: {
    accepts: (list) => Array.isArray(list) && [...list].every((sql) => typeof sql === 'string'),
    advice: "give an array of SQL strings, and read files with 'utf8'",
  },
  schema: ofType('string', 'give SQL'),
  driver: ofType('string', 'give the path of better-sqlite3'),
  beforeCommand: {
    accepts: (hook) => tagOf(hook) === 'Function',
    advice: 'give a function that is neither async nor a generator',
  },
};

/**
 * A state machine whose state is an SQLite database. By default a command is a statement with its parameters, or a list of
 * statements, which needs the type argument `SqliteCommand`. Override {@link execute} for commands of your own instead.
 *
 * @example
 * const machine = new SqliteStateMachine({ folderOf: () => './db', migrations: ['CREATE TABLE notes (text TEXT)'] });
 * const replica = await Replica.start({ ...options, machine });
 * await replica.propose(['INSERT INTO notes VALUES (?)', 'hello']);
 * await replica.read((db) => db.sql('SELECT * FROM notes').all());
 */
export class SqliteStateMachine<
  Command = readonly [sql: string, ...params: unknown[]],
  Result = unknown,
> extends PersistentStateMachine<Command, Result> {
  readonly #options: SqliteOptions;
  readonly #migrations: MigrationList;
  readonly #driver: SqliteDriver;
  readonly #guard: SchemaGuard;
  #owner: DatabaseOwner | 'simulator' | undefined;
  #located: { readonly id: string; readonly path: string } | undefined;
  #folder: DatabaseFolder | undefined;
  /** The error of the last command that was undone. */
  #rejection: { readonly error: unknown } | undefined;

  /** @throws GraftError `INVALID_OPTION`; `MISSING_PACKAGE` unless better-sqlite3 12.8 or newer is installed. */
  constructor(options: SqliteOptions) {
    super();
    checkValue('options', options, ofType('object', 'give { folderOf, migrations }'));
    checkOptions(options, { prefix: '', names: OPTIONS });
    if (types.isAsyncFunction(this.execute)) {
      throw new GraftError(
        'INVALID_OPTION',
        'execute() is async, so every command would be rejected: make it synchronous',
      );
    }
    this.#options = { ...options };
    const nowMs = (): number => this.#replica?.clock.nowMs() ?? 0;
    this.#driver = loadSqliteDriver(options.driver ?? 'better-sqlite3');
    this.#migrations = new MigrationList(this.#driver, options.schema ?? '', options.migrations ?? [], nowMs);
    this.#guard = new SchemaGuard(this.#driver, options.schema ?? '', this.#migrations.all);
    manageDatabase(this, {
      engine: `SQLite ${this.#driver.sqliteVersion}`,
      hasMigrations: this.#migrations.all.length > 0,
      hasFaultySchema: this.#migrations.hasFaultySchema,
      hasOwnCommands: () => this.#hasOwnCommands,
      toStoredList: (command) => (looksLikeList(command) && !this.#hasOwnCommands ? toStoredList(command) : undefined),
      locate: (id) => locateDatabase(this.#driver, this.#pathOf(id), id),
      attach: (owner) => {
        this.#owner = owner;
      },
      checkScripts: (checked) => this.#migrations.checkScripts(checked),
      missingMigrations: () => this.#migrations.missingIn(this.#writer.db, this.#replica?.position.commandIndex),
      bytes: () => this.#folder?.bytes ?? 0,
      freeBytes: async () => await this.#openFolder.freeBytes(),
    });
  }

  /**
   * Applies a command with {@link sql}, synchronously and in the same way on every replica. If it throws, the command is
   * undone, and the proposer gets the error. The default returns the statement's rows, or else how many it has changed.
   *
   * A class that overrides it gets all the commands that it proposes, including arrays, so it has no built-in lists of
   * statements. Before you change it or its tables, read docs/guide/sqlite-execute.md#changing-execute.
   */
  execute(command: Command, _entry: Entry): Result {
    if (!Array.isArray(command)) {
      const text = `the command is ${describeRefused(command)}: give [sql, ...parameters], or override execute()`;
      throw new GraftError('INVALID_VALUE', text);
    }
    // A stored log may have such a command, which was rejected. Its replay must reject it too.
    if (typeof command[0] === 'object') {
      const text = 'execute() takes one statement: in a subclass, call super.execute() for each statement of a list';
      throw new GraftError('INVALID_VALUE', text);
    }
    const [statement, params] = [this.sql(command[0]), command.slice(1)];
    return (statement.reader ? statement.all(...params) : statement.run(...params).changes) as Result;
  }

  /** Returns one statement. It can write only inside {@link execute}. Statements are cached, so bind values as parameters. */
  sql<Row = unknown>(text: string): SqliteStatement<Row> {
    if (typeof text === 'string') return new StatementHandle(text, this.#executor);
    throw new GraftError('INVALID_VALUE', `the SQL is ${describeRefused(text)}: give one statement as a string`);
  }

  async open(id: string): Promise<string | undefined> {
    if (this.#folder !== undefined || (this.#owner === undefined && this.#migrations.all.length > 0)) {
      throw new GraftError('INVALID_OPTION', 'give each Replica.start() a new SqliteStateMachine, without a wrapper');
    }
    const { clock, position } = this.#replica ?? {};
    const path = this.#pathOf(id);
    const initialize = (writer: SqliteWriter): void => this.#initialize(writer);
    this.#folder = new DatabaseFolder(path, { driver: this.#driver, clock, position, initialize });
    try {
      return await this.#folder.open();
    } catch (error) {
      this.#folder = undefined;
      throw error;
    }
  }

  transaction(applyBatch: () => string): void {
    this.#writer.transaction(applyBatch);
    this.#openFolder.checkpoint();
  }

  apply(command: Command, entry: Entry): Result {
    const writer = this.#writer;
    try {
      if (isMigration(command)) {
        const before = (): void => this.#beforeCommand({ position: command.position, sql: command.sql }, entry);
        return this.#migrations.apply(writer, command, entry, before) as Result;
      }
      this.#migrations.isDatabaseNew = false;
      const list = isDecodedList(command) ? command.statements : undefined;
      const run = (): Result => {
        this.#beforeCommand(list ?? command, entry);
        return list === undefined ? this.execute(command, entry) : (runStoredList(writer, list) as Result);
      };
      if (list !== undefined) return writer.command(run, entry);
      const check = (failed: FailedStatement): void => this.#guard.check(writer.db, command, failed);
      return writer.checkedCommand(run, entry, check);
    } catch (error) {
      this.#rejection = writer.hasLocalFailure ? undefined : { error };
      throw error;
    }
  }

  override isRejection(error: unknown): boolean {
    return this.#rejection !== undefined && Object.is(this.#rejection.error, error);
  }

  sync(): Promise<void> {
    return this.#openFolder.sync();
  }

  snapshot(): PersistentSnapshot {
    return this.#openFolder.snapshot();
  }

  restore(chunks: AsyncIterable<Uint8Array>, bookmark: string): Promise<void> {
    this.#migrations.isDatabaseNew = false;
    return this.#openFolder.restore(chunks, bookmark);
  }

  async close(): Promise<void> {
    const folder = this.#folder;
    this.#folder = undefined;
    await folder?.close();
  }

  get #replica(): DatabaseOwner | undefined {
    return this.#owner === 'simulator' ? undefined : this.#owner;
  }

  get #hasOwnCommands(): boolean {
    const { prototype } = SqliteStateMachine;
    return this.execute !== prototype.execute || this.apply !== prototype.apply;
  }

  get #openFolder(): DatabaseFolder {
    if (this.#folder === undefined) throw databaseClosed();
    return this.#folder;
  }

  get #writer(): SqliteWriter {
    return this.#openFolder.connections.writer;
  }

  readonly #executor = (): SqlExecutor => {
    const { writer, readers } = this.#openFolder.connections;
    return writer.isInBatch ? writer : readers;
  };

  /**
   * A broken hook closes the replica, since rejections would drop commands that another replica has acknowledged. It runs
   * inside the command, where the writer does the same for an I/O error.
   */
  #beforeCommand(command: unknown, entry: Entry): void {
    try {
      const returned: unknown = this.#options.beforeCommand?.(command, entry);
      if (isThenable(returned)) throw new TypeError(`it returned ${describeRefused(returned)}, and must not be async`);
    } catch (cause) {
      if (!/^(Reference|Type|Syntax|Range)Error$/.test(Object(cause).name)) throw cause;
      const text = `beforeCommand() failed: ${causeText(cause)}. Correct it, and throw a plain Error to reject a command`;
      this.#writer.failLocally(new GraftError('INVALID_OPTION', text, { cause }));
    }
  }

  /** Calls `folderOf` once, so that a host checks the same folder that is opened. */
  #pathOf(id: string): string {
    if (this.#located !== undefined && this.#located.id === id) return this.#located.path;
    const path = checkValue('folderOf()', this.#options.folderOf(id), ofType('string', 'return a path'));
    this.#located = { id, path };
    return path;
  }

  #initialize(writer: SqliteWriter): void {
    createSchema(writer, this.#options.schema ?? '');
    this.#migrations.isDatabaseNew = true;
    if (this.#owner === 'simulator') migrateWithoutLog(writer, this.#migrations.all);
  }
}
