import { GraftError } from '../base/errors.ts';
import type { NativeDatabase } from './driver.ts';
import { ONLY_COMMANDS_WRITE, statementRejected } from './sql-text.ts';
import {
  type PreparedSql,
  type SqlExecutor,
  type SqlQuery,
  StatementCache,
  type StatementMethod,
} from './statements.ts';

const MAX_ITERATIONS = 64;
/** An open iteration keeps SQLite from reusing its WAL, so one that was abandoned is ended. */
const MAX_PAUSE_MS = 60_000;

interface Iteration {
  pausedMs: number;
  /** With a reason, the next step throws, since an iteration that merely ended would look complete. */
  end(reason?: string): void;
}

/**
 * Runs everything outside commands on read-only connections. They have SQLite's own clock and random numbers, and nothing
 * that a read does can reach the writing connection. An iteration takes a connection for itself until it ends.
 */
export class SqliteReaders implements SqlExecutor {
  readonly #connect: () => NativeDatabase;
  readonly #iterations = new Set<Iteration>();
  #idle: StatementCache | undefined;

  constructor(connect: () => NativeDatabase) {
    this.#connect = connect;
  }

  get isIterating(): boolean {
    return this.#iterations.size > 0;
  }

  prepare(query: SqlQuery): PreparedSql {
    const connection = this.#connection;
    try {
      return connection.prepare(query);
    } catch {
      // SQLite compiles with the schema that this connection saw last, which may lack the index for an upsert. A read reloads it.
      connection.db.exec('SELECT 1 FROM sqlite_schema LIMIT 0');
      return connection.prepare(query);
    }
  }

  execute(query: SqlQuery, method: StatementMethod, params: unknown[]): unknown {
    const { statement, changes, outline } = this.prepare(query);
    if (changes !== 'nothing') throw statementRejected(outline, ONLY_COMMANDS_WRITE);
    if (method !== 'iterate') return statement[method](...params);
    if (this.#iterations.size < MAX_ITERATIONS) return this.#track(statement.iterate(...params));
    throw new GraftError('BUSY', `${MAX_ITERATIONS} iterations of the database are open: finish them, or use all()`);
  }

  /** @param elapsedMs the time since the previous call. */
  releaseMemory(elapsedMs: number): void {
    for (const iteration of this.#iterations) {
      iteration.pausedMs += elapsedMs;
      if (iteration.pausedMs > MAX_PAUSE_MS) iteration.end(`it has paused for ${MAX_PAUSE_MS} ms`);
    }
    this.#idle?.db.close();
    this.#idle = undefined;
  }

  close(): void {
    for (const iteration of this.#iterations) iteration.end('the database was closed, or replaced by a snapshot');
    this.releaseMemory(0);
  }

  get #connection(): StatementCache {
    this.#idle ??= new StatementCache(this.#connect(), 'read');
    return this.#idle;
  }

  #track(rows: Iterator<unknown>): IterableIterator<unknown> {
    const connection = this.#connection;
    this.#idle = undefined;
    let interruption: string | undefined;
    const end = (reason?: string): void => {
      if (!this.#iterations.delete(iteration)) return;
      interruption = reason;
      rows.return?.();
      this.#idle?.db.close();
      this.#idle = connection;
    };
    const iteration = { pausedMs: 0, end };
    this.#iterations.add(iteration);
    return {
      next() {
        if (interruption) throw new GraftError('BUSY', `the iteration has ended, because ${interruption}: read again`);
        iteration.pausedMs = 0;
        let step: IteratorResult<unknown> | undefined;
        try {
          step = rows.next();
          return step;
        } finally {
          if (step?.done !== false) end();
        }
      },
      return(value) {
        end();
        return { done: true, value };
      },
      [Symbol.iterator]() {
        return this;
      },
    };
  }
}
