import type { NativeDatabase, NativeStatement } from './driver.ts';
import { assertReplicable, needsOwnTransaction, sqlOutline } from './sql-text.ts';

/** A statement with the methods of better-sqlite3's. It may be kept: each call runs in the command or read of that moment. */
export interface SqliteStatement<Row = unknown> {
  /** Whether it returns rows. */
  readonly reader: boolean;
  /** Whether SQLite finds that it writes nothing. */
  readonly readonly: boolean;
  /** `lastInsertRowid` is 0 until the command has inserted a row. */
  run(...params: unknown[]): { readonly changes: number; readonly lastInsertRowid: number | bigint };
  get(...params: unknown[]): Row | undefined;
  all(...params: unknown[]): Row[];
  /**
   * In a read, it yields the rows of one moment, and the loop may await. It fails with `BUSY` after a pause of a minute, if
   * 64 others are open, or if a snapshot replaces the database. In a command, all rows are fetched first.
   */
  iterate(...params: unknown[]): IterableIterator<Row>;
  columns(): { readonly name: string; readonly type: string | null }[];
  /** Gives the parameters for all later calls. */
  bind(...params: unknown[]): this;
  /** Returns only the first column of each row. */
  pluck(isOn?: boolean): this;
  /** Returns each row as an array. */
  raw(isOn?: boolean): this;
  /** Groups the columns of each row by their table. */
  expand(isOn?: boolean): this;
  /** Returns integers as `bigint`. */
  safeIntegers(isOn?: boolean): this;
}

export interface SqlQuery {
  readonly text: string;
  readonly rows?: 'pluck' | 'raw' | 'expand' | undefined;
  readonly hasBigInts?: boolean;
}

export type StatementMethod = 'run' | 'get' | 'all' | 'iterate';

/** The writing connection, or the reading ones. */
export interface SqlExecutor {
  prepare(query: SqlQuery): PreparedSql;
  execute(query: SqlQuery, method: StatementMethod, params: unknown[]): unknown;
}

/** Holds no native statement, so a read can neither leave one busy nor change the rows that it gives to a later command. */
export class StatementHandle<Row> implements SqliteStatement<Row> {
  readonly #executor: () => SqlExecutor;
  #query: SqlQuery;
  #bound: unknown[] | undefined;

  constructor(text: string, executor: () => SqlExecutor) {
    this.#query = { text };
    this.#executor = executor;
  }

  get reader(): boolean {
    return this.#executor().prepare(this.#query).statement.reader;
  }

  get readonly(): boolean {
    return this.#executor().prepare(this.#query).statement.readonly;
  }

  run(...params: unknown[]): ReturnType<SqliteStatement['run']> {
    return this.#execute('run', params);
  }

  get(...params: unknown[]): Row | undefined {
    return this.#execute('get', params);
  }

  all(...params: unknown[]): Row[] {
    return this.#execute('all', params);
  }

  iterate(...params: unknown[]): IterableIterator<Row> {
    return this.#execute('iterate', params);
  }

  columns(): ReturnType<SqliteStatement['columns']> {
    return this.#executor().prepare(this.#query).statement.columns() as ReturnType<SqliteStatement['columns']>;
  }

  bind(...params: unknown[]): this {
    this.#bound = params;
    return this;
  }

  pluck(isOn = true): this {
    return this.#setRows('pluck', isOn);
  }

  raw(isOn = true): this {
    return this.#setRows('raw', isOn);
  }

  expand(isOn = true): this {
    return this.#setRows('expand', isOn);
  }

  safeIntegers(isOn = true): this {
    this.#query = { ...this.#query, hasBigInts: isOn };
    return this;
  }

  #setRows(rows: SqlQuery['rows'], isOn: boolean): this {
    if (isOn || this.#query.rows === rows) this.#query = { ...this.#query, rows: isOn ? rows : undefined };
    return this;
  }

  #execute<Result>(method: StatementMethod, params: unknown[]): Result {
    return this.#executor().execute(this.#query, method, this.#bound?.concat(params) ?? params) as Result;
  }
}

export interface PreparedSql {
  readonly statement: NativeStatement;
  readonly outline: string;
  readonly changes: 'nothing' | 'rows' | 'schema';
  readonly needsOwnTransaction: boolean;
  /** Whether it calls `changes()`, whose result the connection remembers from the previous command. */
  readonly readsChangeCount: boolean;
}

/** A program that puts its values into the text has a new statement for each command. */
const CACHED = { statements: 256, textLength: 16_384 } as const;

/** Checks and prepares the user's statements on one connection. */
export class StatementCache {
  readonly db: NativeDatabase;
  readonly #place: 'command' | 'read';
  readonly #prepared = new Map<string, PreparedSql>();
  readonly #functions: { readonly timeReads: number } | undefined;

  /** @param functions the date functions of the writing connection. */
  constructor(db: NativeDatabase, place: 'command' | 'read', functions?: { readonly timeReads: number }) {
    this.#functions = functions;
    this.db = db;
    this.#place = place;
  }

  prepare({ text, rows, hasBigInts }: SqlQuery): PreparedSql {
    const key = rows === undefined && !hasBigInts ? text : `\0${rows} ${hasBigInts} ${text}`;
    const cached = this.#prepared.get(key);
    if (cached !== undefined) return cached;
    const outline = sqlOutline(text);
    assertReplicable(outline, this.#place);
    const timeReads = this.#functions?.timeReads;
    const statement = this.db.prepare(text);
    if (rows !== undefined) statement[rows]();
    if (hasBigInts) statement.safeIntegers();
    // SQLite loads its statistics together with the schema.
    const written = /^(INSERT|REPLACE|UPDATE|DELETE|WITH) (?!.*SQLITE_STAT)/.test(outline) ? 'rows' : 'schema';
    const prepared: PreparedSql = {
      statement,
      outline,
      changes: statement.readonly ? 'nothing' : written,
      needsOwnTransaction: needsOwnTransaction(outline),
      readsChangeCount: /\bCHANGES \( \)/.test(outline),
    };
    // After ANALYZE, the planner evaluates `unixepoch()` to choose an index. A replica that kept this plan would visit rows in
    // another order than one that has restarted since.
    if (this.#functions?.timeReads !== timeReads) return prepared;
    if (this.#prepared.size >= CACHED.statements) this.clear();
    if (text.length <= CACHED.textLength) this.#prepared.set(key, prepared);
    return prepared;
  }

  clear(): void {
    this.#prepared.clear();
  }
}
