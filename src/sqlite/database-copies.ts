import { once } from 'node:events';
import { readSync, writeSync } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { Worker } from 'node:worker_threads';
import { GraftError } from '../base/errors.ts';
import type { NativeDatabase, SqliteDriver } from './driver.ts';
import { type PragmaJob, type PragmaOutcome, runPragmas } from './pragma-job.ts';

// Work on whole database files, none of which may block the event loop for long.

export const COPY_CHUNK_BYTES = 1_048_576;
/** Large files are flushed in steps, since a backlog would delay the fsyncs of SQLite and of the log. */
export const COPY_FLUSH_BYTES = 8 * 1_048_576;
const REWRITE_CHUNK_BYTES = 65_536;

/** SQLite ends a backup with an fsync on the event loop, so the copy pauses whenever it is ahead of the disk. */
export async function copyDatabase(reader: NativeDatabase, path: string, signal: AbortSignal): Promise<void> {
  const pagesPerTurn = COPY_CHUNK_BYTES / Number(reader.pragma('page_size', { simple: true }));
  const file = await open(path, 'wx');
  let unflushed = 0;
  let failure: unknown;
  const flush = async (): Promise<void> => {
    failure = await file.datasync().catch((error) => error);
    unflushed = 0;
  };
  const progress = (): number => {
    signal.throwIfAborted();
    if (failure) throw failure;
    if (unflushed >= COPY_FLUSH_BYTES) return 0;
    unflushed += COPY_CHUNK_BYTES;
    if (unflushed >= COPY_FLUSH_BYTES) void flush();
    return pagesPerTurn;
  };
  await reader.backup(path, { progress }).finally(() => file.close());
}

/**
 * SQLite copies pages without looking at them, and a snapshot gets its checksum only afterwards.
 * @throws GraftError `STATE_MACHINE_FAILED`.
 */
export async function assertCopyIntact(driver: SqliteDriver, path: string): Promise<void> {
  const job = { path, readonly: true, pragmas: ['integrity_check'] };
  // A host may copy thousands of small databases, and checking one takes less time than starting a thread.
  const isSmall = (await stat(path)).size <= COPY_CHUNK_BYTES / 4;
  const outcome = isSmall ? runPragmas(driver.Database, job) : await runPragmasInThread(driver, job);
  // A generated column can fail for an older row on every replica. By then the structure of all pages has been checked.
  const error = outcome.error?.code === 'SQLITE_ERROR' && outcome.error.wasRunning ? undefined : outcome.error;
  if (error !== undefined && !/^SQLITE_(CORRUPT|NOTADB)/.test(error.code)) throw failureOf(error);
  // A full-text index that disagrees with its table comes from the user's SQL, and would fail on every replica.
  const findings = outcome.rows.map(String);
  const finding = error?.message ?? findings.find((text) => !/^ok$|^fts5:|inverted index/.test(text));
  if (finding === undefined) return;
  const text = `the database is corrupt (${finding.slice(0, 200).replaceAll('\n', ' ')})`;
  const advice =
    'Take backups on another replica, and treat this one as a lost disk. If all name the same index, propose REINDEX';
  throw new GraftError('STATE_MACHINE_FAILED', `${text}. ${advice}`);
}

/**
 * Commits continue meanwhile, so each round copies those that were made during the previous one.
 * @returns SQLite's error, if there was one.
 */
export async function checkpointInThread(driver: SqliteDriver, path: string): Promise<PragmaOutcome['error']> {
  const pragmas = Array.from({ length: 5 }, () => 'wal_checkpoint(PASSIVE)');
  return (await runPragmasInThread(driver, { path, readonly: false, pragmas })).error;
}

async function runPragmasInThread(driver: SqliteDriver, job: PragmaJob): Promise<PragmaOutcome> {
  const worker = new Worker(driver.worker, { execArgv: [], workerData: { driver: driver.path, job } });
  const [outcome] = await once(worker, 'message');
  return outcome;
}

function failureOf({ code, message }: NonNullable<PragmaOutcome['error']>): GraftError {
  return new GraftError('STATE_MACHINE_FAILED', `${message} (${code})`);
}

/** Writes a snapshot to one durable file, and replaces its sender's bookmark. */
export async function writeDatabase(
  { Database }: SqliteDriver,
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  bookmark: string,
): Promise<void> {
  const file = await open(path, 'wx');
  try {
    let unflushed = 0;
    for await (const chunk of chunks) {
      await file.appendFile(chunk);
      unflushed += chunk.length;
      if (unflushed < COPY_FLUSH_BYTES) continue;
      await file.datasync();
      unflushed = 0;
    }
    await file.datasync();
    const db = new Database(path);
    try {
      removeWal(db);
      db.prepare('UPDATE graft SET bookmark = ?').run(bookmark);
    } finally {
      db.close();
    }
    await file.sync();
  } finally {
    await file.close();
  }
}

/**
 * Writes the WAL over itself, so that the next sync covers all of it. After a failed sync, Linux keeps the pages in its
 * cache as clean, and later syncs succeed without them. A checkpoint would not do: an outside reader or a full disk stops it.
 */
export function rewriteWal(db: NativeDatabase, fd: number): void {
  const chunk = Buffer.allocUnsafe(REWRITE_CHUNK_BYTES);
  // If two replicas were given one folder by mistake, the other one may be writing.
  db.exec('BEGIN IMMEDIATE');
  try {
    for (let position = 0; ;) {
      const length = readSync(fd, chunk, 0, chunk.length, position);
      if (length === 0) return;
      position += writeSync(fd, chunk, 0, length, position);
    }
  } finally {
    db.exec('ROLLBACK');
  }
}

/** Merges the WAL into the main file. Unlike close(), it throws if that fails or another program has the database open. */
export function removeWal(db: NativeDatabase): void {
  if (db.pragma('main.journal_mode = DELETE', { simple: true }) === 'delete') return;
  throw new GraftError('STATE_MACHINE_FAILED', `${db.name} is in use: close the other program that has it open`);
}
