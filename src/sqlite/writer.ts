import { GraftError } from '../base/errors.ts';
import type { CommandPosition } from '../replica/machine/persistent/managed-database.ts';
import { describeRefused, type Entry, isThenable } from '../replica/state-machine.ts';
import { DeterministicFunctions } from './deterministic-functions.ts';
import { isLocalFailure, type NativeDatabase, type NativeStatement, type SqliteDriver } from './driver.ts';
import {
  functionsInDerivedData,
  needsOwnTransaction,
  sqlOutline,
  statementRejected,
  writtenTable,
} from './sql-text.ts';
import {
  type PreparedSql,
  type SqlExecutor,
  type SqlQuery,
  StatementCache,
  type StatementMethod,
} from './statements.ts';

/** What a command needs beyond a savepoint in the transaction of its batch. */
export type Isolation = 'ownTransaction' | 'withoutForeignKeys';

export interface FailedStatement {
  readonly text: string;
  readonly error: unknown;
  /** False if SQLite could not compile it. */
  readonly wasPrepared: boolean;
}

/** Once a table has the largest rowid, SQLite draws the next ones at random, or reports a full disk. */
const MAX_ROWID = 2n ** 63n - 2n ** 32n;

/**
 * The one connection that writes. Batches and restarts differ between replicas, so it makes each command independent of
 * both: a command sees no state that an earlier one has left in the connection, and its failure undoes only itself.
 *
 * Commands normally share a transaction, with a savepoint each. A migration gets its own, since foreign keys can only be
 * switched between transactions. So does every command if the schema has deferred constraints or ROLLBACK clauses.
 */
export class SqliteWriter implements SqlExecutor {
  readonly db: NativeDatabase;
  readonly #position: CommandPosition | undefined;
  readonly #functions: DeterministicFunctions;
  readonly #statements: StatementCache;
  readonly #ownStatements = new Map<string, NativeStatement>();
  readonly #rowidProbes = new WeakMap<PreparedSql, NativeStatement | null>();
  #schemaIsolation: Isolation | undefined;
  #isInBatch = false;
  /** An error of this machine. It fails the batch, even if the user's code has caught it. */
  #localFailure: unknown;
  /** An error after which the command cannot succeed, even if the user's code has caught it. */
  #commandFailure: unknown;
  #checkFailure: ((failed: FailedStatement) => void) | undefined;
  #isIsolated = false;
  #hasChangedRows = false;
  #hasChangedSchema = false;

  /** @param position undefined without a replica, when a batch cannot be split. */
  constructor(driver: SqliteDriver, db: NativeDatabase, position: CommandPosition | undefined) {
    this.db = db;
    this.#position = position;
    this.#functions = new DeterministicFunctions(driver, db);
    this.#statements = new StatementCache(db, 'command', this.#functions);
    db.exec('PRAGMA foreign_keys = ON; CREATE TEMP TABLE graft_command (id INTEGER PRIMARY KEY)');
    this.#inspectSchema();
  }

  get isInBatch(): boolean {
    return this.#isInBatch;
  }

  get hasLocalFailure(): boolean {
    return this.#localFailure !== undefined;
  }

  /** @param applyBatch returns the bookmark, which is null until the first batch. */
  transaction(applyBatch: () => string | null): void {
    this.#localFailure = undefined;
    this.#begin();
    this.#isInBatch = true;
    try {
      this.#commit(applyBatch());
    } finally {
      this.#isInBatch = false;
      if (this.db.inTransaction) this.db.exec('ROLLBACK');
    }
  }

  /** Runs a command inside {@link transaction}. If it throws, it has changed nothing, unless {@link hasLocalFailure}. */
  command<Result>(body: () => Result, entry: Entry, isolation = this.#schemaIsolation): Result {
    const position = isolation && this.#position;
    this.#functions.setCommand(entry, this.#position?.proposer);
    this.#isIsolated = isolation !== undefined;
    this.#hasChangedRows = false;
    try {
      return position ? this.#inOwnTransaction(body, position, isolation) : this.#inSavepoint(body);
    } finally {
      this.#commandFailure = undefined;
      this.#functions.setCommand(undefined);
      if (this.#hasChangedSchema && !this.hasLocalFailure) this.#must(() => this.#reloadSchema());
    }
  }

  /** Like {@link command}, and passes each statement that fails to `check`. An error of `check` is a local failure. */
  checkedCommand<Result>(body: () => Result, entry: Entry, check: (failed: FailedStatement) => void): Result {
    this.#checkFailure = check;
    try {
      return this.command(body, entry);
    } finally {
      this.#checkFailure = undefined;
    }
  }

  /** Fails the batch with an error of this process, so that the current command does not count as rejected. */
  failLocally(error: GraftError): never {
    this.#localFailure ??= error;
    throw error;
  }

  /** Creates the initial state. No log entry belongs to it, so its time is 0 on every replica. */
  initialize(body: () => void): void {
    this.#functions.setCommand({ index: 0, timeMs: 0 });
    this.#isIsolated = true;
    this.transaction(() => {
      this.db.exec('CREATE TABLE graft (bookmark TEXT); INSERT INTO graft VALUES (NULL)');
      // Unlike a migration, a schema cannot be corrected later, so one whose defaults conflict with an index still opens.
      body();
      this.#assertNothingTemporary();
      return null;
    });
    this.#functions.setCommand(undefined);
    this.#reloadSchema();
  }

  prepare(query: SqlQuery): PreparedSql {
    try {
      return this.#statements.prepare(query);
    } catch (error) {
      throw this.#statementFailed({ text: query.text, error, wasPrepared: false });
    }
  }

  execute(query: SqlQuery, method: StatementMethod, params: unknown[]): unknown {
    this.#assertHealthy();
    const prepared = this.prepare(query);
    const { statement, changes } = prepared;
    try {
      this.#beforeStatement(prepared);
      if (method === 'get' && changes === 'nothing') return statement.get(...params);
      // An unfinished statement would block the commit, or hide an error of its last step.
      const result = method === 'run' ? statement.run(...params) : statement.all(...params);
      if (changes === 'rows') this.#checkRowids(prepared);
      if (method === 'all' || !Array.isArray(result)) return result;
      return method === 'get' ? result[0] : result.values();
    } catch (error) {
      throw this.#statementFailed({ text: query.text, error, wasPrepared: true });
    }
  }

  releaseMemory(): void {
    this.db.exec('PRAGMA shrink_memory');
    this.#functions.releaseMemory();
  }

  close(): void {
    this.#functions.releaseMemory();
    this.db.close();
  }

  #inSavepoint<Result>(body: () => Result): Result {
    try {
      if (this.#own('SAVEPOINT graft_command').run().lastInsertRowid !== 0) this.#resetCounters();
      const result = this.#run(body);
      this.#own('RELEASE graft_command').run();
      return result;
    } catch (error) {
      // If SQLite has rolled back the transaction, the earlier commands of the batch are gone too.
      if (!this.db.inTransaction) this.#localFailure ??= error;
      this.#noteFailure(error);
      this.#must(() => this.db.exec('ROLLBACK TO graft_command; RELEASE graft_command'));
      throw error;
    }
  }

  #inOwnTransaction<Result>(body: () => Result, position: CommandPosition, isolation: Isolation): Result {
    const switchesForeignKeys = isolation === 'withoutForeignKeys';
    this.#must(() => {
      this.#commit(position.bookmarkBefore());
      if (switchesForeignKeys) this.db.exec('PRAGMA foreign_keys = OFF');
      this.#begin();
      this.#resetCounters();
    });
    try {
      const result = this.#run(body);
      this.#commit(position.bookmarkAfter(result));
      return result;
    } catch (error) {
      throw this.#noteFailure(error);
    } finally {
      this.#must(() => {
        if (this.db.inTransaction) this.db.exec('ROLLBACK');
        if (switchesForeignKeys) this.db.exec('PRAGMA foreign_keys = ON');
        this.#begin();
      });
    }
  }

  #run<Result>(body: () => Result): Result {
    const result = body();
    if (isThenable(result)) {
      const text = `execute() returned ${describeRefused(result)}, and must not be async: await before propose()`;
      throw new GraftError('INVALID_OPTION', text);
    }
    this.#assertHealthy();
    if (!this.#hasChangedSchema) return result;
    this.#assertNothingTemporary();
    this.#assertPresentUsable();
    return result;
  }

  #beforeStatement({ outline, changes, needsOwnTransaction, readsChangeCount }: PreparedSql): void {
    if (needsOwnTransaction && !this.#isIsolated) {
      const advice = 'leave out OR ROLLBACK, and create ROLLBACK clauses and deferred constraints in `migrations`';
      throw statementRejected(outline, `it would act on the transaction that commands share: ${advice}`);
    }
    if (readsChangeCount && !this.#hasChangedRows) this.#resetCounters();
    if (changes === 'rows') this.#hasChangedRows = true;
    if (changes !== 'schema') return;
    this.#hasChangedSchema = true;
    this.#statements.clear();
    for (const name of functionsInDerivedData(outline)) this.#functions.inDerivedData.add(name);
  }

  #checkRowids(prepared: PreparedSql): void {
    let probe = this.#rowidProbes.get(prepared);
    if (probe === undefined) {
      const table = writtenTable(prepared.outline);
      const hasRowids = this.#own("SELECT 1 FROM pragma_table_list(?) WHERE type = 'table' AND NOT wr").get(table);
      probe = hasRowids ? this.db.prepare(`SELECT 1 FROM "${table}" WHERE _rowid_ > ${MAX_ROWID}`) : null;
      this.#rowidProbes.set(prepared, probe);
    }
    if (probe?.get() === undefined) return;
    const text = 'a rowid near 2^63 was rejected, because later ones would be random: use WITHOUT ROWID for such keys';
    this.#commandFailure = new GraftError('INVALID_VALUE', text);
    throw this.#commandFailure;
  }

  #assertNothingTemporary(): void {
    const names = "SELECT name FROM sqlite_temp_schema WHERE name != 'graft_command' AND name NOT GLOB 'sqlite_stat*'";
    const name = this.#own(names).pluck().get();
    if (name === undefined) return;
    throw new GraftError('INVALID_VALUE', `${name} is temporary, and a restart would lose it: drop it before the end`);
  }

  /** A new index could otherwise make every insert into another table fail, long after its migration has succeeded. */
  #assertPresentUsable(): void {
    const texts = this.#own("SELECT sql FROM sqlite_schema WHERE sql NOT NULL AND type != 'view'").pluck().all();
    this.#inspectSchema();
    for (const text of texts) this.#functions.assertUsableIn(String(text));
  }

  #inspectSchema(): void {
    const texts = this.#own('SELECT sql FROM sqlite_schema WHERE sql NOT NULL').pluck().all();
    const outlines = texts.map((text) => sqlOutline(String(text)));
    // A trigger or a view could otherwise read the change count of the previous command.
    const mustIsolate = outlines.some((outline) => needsOwnTransaction(outline) || outline.includes(' CHANGES ( )'));
    this.#schemaIsolation = mustIsolate ? 'ownTransaction' : undefined;
    this.#functions.inDerivedData.clear();
    for (const name of outlines.flatMap(functionsInDerivedData)) this.#functions.inDerivedData.add(name);
  }

  /** A rollback leaves the statistics of ANALYZE loaded, and query plans would then differ from those after a restart. */
  #reloadSchema(): void {
    this.db.exec('PRAGMA writable_schema = RESET');
    this.#statements.clear();
    this.#inspectSchema();
    this.#hasChangedSchema = false;
  }

  /** Gives `last_insert_rowid()` and `changes()` values that do not depend on what the connection has done before. */
  #resetCounters(): void {
    this.#own('REPLACE INTO temp.graft_command VALUES (0)').run();
  }

  /** A reader can hold the write lock for an instant, and a deferred transaction would fail instead of waiting. */
  #begin(): void {
    this.#own('BEGIN IMMEDIATE').run();
  }

  #commit(bookmark: string | null): void {
    this.#assertHealthy();
    this.#own('UPDATE graft SET bookmark = ?').run(bookmark);
    this.#own('COMMIT').run();
  }

  #statementFailed(failed: FailedStatement): unknown {
    this.#noteFailure(failed.error);
    this.#must(() => this.#checkFailure?.(failed));
    return failed.error;
  }

  #noteFailure(error: unknown): unknown {
    if (isLocalFailure(error)) this.#localFailure ??= error;
    // Further statements would each be committed by themselves.
    else if (!this.db.inTransaction) this.#commandFailure ??= error;
    return error;
  }

  #assertHealthy(): void {
    const failure = this.#localFailure ?? this.#commandFailure;
    if (failure !== undefined) throw failure;
  }

  /** Runs a step whose failure is never the outcome of a command. */
  #must(step: () => void): void {
    try {
      if (!this.hasLocalFailure) step();
    } catch (error) {
      this.#localFailure = error;
    }
    if (this.hasLocalFailure) throw this.#localFailure;
  }

  #own(text: string): NativeStatement {
    let statement = this.#ownStatements.get(text);
    if (statement === undefined) {
      statement = this.db.prepare(text);
      this.#ownStatements.set(text, statement);
    }
    return statement;
  }
}
