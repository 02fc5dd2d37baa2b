import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { causeText, GraftError } from '../base/errors.ts';

// The part of better-sqlite3 that is used here. It is declared locally, so that nobody needs its type package.

export interface NativeStatement {
  readonly reader: boolean;
  readonly readonly: boolean;
  run(...params: unknown[]): { readonly changes: number; readonly lastInsertRowid: number | bigint };
  get(...params: unknown[]): unknown;
  all(...params: unknown[]): unknown[];
  iterate(...params: unknown[]): IterableIterator<unknown>;
  columns(): unknown[];
  pluck(): this;
  raw(): this;
  expand(): this;
  safeIntegers(): this;
}

export interface NativeDatabase {
  readonly name: string;
  readonly inTransaction: boolean;
  prepare(text: string): NativeStatement;
  exec(text: string): this;
  pragma(text: string, options?: { readonly simple: true }): unknown;
  function(name: string, options: object, body: (...args: unknown[]) => unknown): this;
  backup(path: string, options: { progress(): number }): Promise<unknown>;
  serialize(): Buffer;
  close(): void;
}

export interface SqliteDriver {
  /** The file from which a worker thread loads the same driver. */
  readonly path: string;
  readonly worker: URL;
  readonly sqliteVersion: string;
  readonly Database: new (
    source: string | Buffer,
    options?: { readonly: boolean; fileMustExist?: boolean },
  ) => NativeDatabase;
}

/** Earlier versions can corrupt a database whose WAL is reset while another connection checkpoints it, as ours does. */
const MIN_SQLITE_VERSION = '3.51.3';

/** Version 12 gets its binary from an install script, which npm 12 and pnpm block. */
const INSTALL_ADVICE = 'npm install better-sqlite3@13, which needs no install script';

/** @throws GraftError `MISSING_PACKAGE`. */
export function loadSqliteDriver(specifier: string): SqliteDriver {
  // A bundle would otherwise work until its first large snapshot. One in CommonJS has no `import.meta.url`.
  const worker = import.meta.url ? new URL('./pragma-worker.ts', import.meta.url) : undefined;
  if (worker === undefined || !existsSync(worker)) {
    const text = 'graft-election/sqlite cannot be bundled: mark it as external, and install it beside the bundle';
    throw new GraftError('MISSING_PACKAGE', text);
  }
  let driver: SqliteDriver;
  try {
    const load = createRequire(import.meta.url);
    const path = load.resolve(specifier);
    const Database: SqliteDriver['Database'] = load(path);
    const probe = new Database(':memory:');
    driver = { path, worker, Database, sqliteVersion: String(probe.prepare('SELECT sqlite_version()').pluck().get()) };
    probe.close();
  } catch (cause) {
    const text = `${specifier} cannot be loaded: ${INSTALL_ADVICE}. ${causeText(cause)}`;
    throw new GraftError('MISSING_PACKAGE', text, { cause });
  }
  if (driver.sqliteVersion.localeCompare(MIN_SQLITE_VERSION, 'en', { numeric: true }) >= 0) return driver;
  const text = `${specifier} has SQLite ${driver.sqliteVersion}, whose WAL-reset bug can corrupt the database`;
  throw new GraftError('MISSING_PACKAGE', `${text}: ${INSTALL_ADVICE}`);
}

/**
 * The result codes that follow from the statement, its values and the data. Every other code describes this machine: its
 * disk, memory, permissions or locks.
 *
 * Despite its name, CORRUPT_VTAB is what a full-text index answers when it is told to delete a row that it never had. A
 * damaged page gives plain CORRUPT. If only one replica gets it, the comparison of outcomes closes that replica. LOCKED_VTAB
 * comes from a statement that writes an R-tree while it reads it.
 */
const DETERMINISTIC_CODES =
  /^SQLITE_(ERROR|ERROR_MISSING_COLLSEQ|CONSTRAINT\w*|MISMATCH|TOOBIG|RANGE|(CORRUPT|LOCKED)_VTAB)$/;
const ALLOCATION_FAILURE = /^(Array buffer allocation failed|Out of memory|Failed to allocate memory)$/;

/** Whether the other replicas may have succeeded with the command that has thrown this. */
export function isLocalFailure(error: unknown): boolean {
  const { code, syscall, message } = Object(error);
  if (typeof code === 'string' && /^(UNKNOWN_)?SQLITE_/.test(code)) return !DETERMINISTIC_CODES.test(code);
  return typeof syscall === 'string' || (typeof message === 'string' && ALLOCATION_FAILURE.test(message));
}
