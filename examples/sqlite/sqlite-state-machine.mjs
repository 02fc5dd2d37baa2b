// A state machine whose state is an SQLite database with any schema. Copy this file, and extend the class as bank.mjs does.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, open, rename, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { Worker } from 'node:worker_threads';
import Database from 'better-sqlite3';
import { PersistentStateMachine } from 'graft-election/replica';

const CHUNK_BYTES = 1024 * 1024;
/** Large files are flushed in steps, since a backlog would delay the fsyncs of SQLite and of the log. */
const FLUSH_BYTES = 8 * 1024 * 1024;
const CHECKPOINT_PAGES = 1000;

/** Throw it from `execute` to undo the command and give the proposer the error. A violated constraint does the same. */
export class Rejection extends Error {}

/**
 * A subclass defines `execute(command, entry)`, which must have the same effect on every replica:
 *
 * - Use no `random()`, `'now'` or state of the connection, such as temporary tables.
 * - Do not catch SQLite's errors: a full disk has to stop this replica.
 * - Commands share a transaction, so use no `COMMIT`, `OR ROLLBACK` or deferred foreign key.
 */
export class SqliteStateMachine extends PersistentStateMachine {
  #folderOf;
  #schema;
  #file;
  #scratch;
  #db;
  #wal;
  #statements = new Map();
  #runningCopies = 0;

  /**
   * @param folderOf maps the id of the log to a folder for this database alone. Its parent must exist.
   * @param schema the SQL that creates the initial state. Never edit it later: migrate with a command.
   */
  constructor({ folderOf, schema }) {
    super();
    this.#folderOf = folderOf;
    this.#schema = schema;
  }

  /** Returns a cached statement, so bind values as parameters. Do not keep it: a restore replaces the connection. */
  sql(text) {
    let statement = this.#statements.get(text);
    if (statement === undefined) {
      statement = this.#db.prepare(text);
      this.#statements.set(text, statement);
    }
    if (!statement.readonly && !this.#db.inTransaction) throw new Error(`only a command may write: ${text}`);
    return statement;
  }

  async open(id) {
    const folder = this.#folderOf(id);
    this.#file = join(folder, 'state.db');
    this.#scratch = `${this.#file}-scratch`;
    await mkdir(folder, 0o700).catch((error) => {
      if (error.code !== 'EEXIST') throw error;
    });
    await syncFolder(dirname(folder));
    await rm(this.#scratch, { recursive: true, force: true });
    await mkdir(this.#scratch);
    try {
      await this.#connect();
      return this.sql('SELECT bookmark FROM graft').get().bookmark ?? undefined;
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  transaction(applyBatch) {
    // A reader can hold the write lock for an instant, and a deferred transaction would fail instead of waiting.
    this.#db.exec('BEGIN IMMEDIATE');
    try {
      const bookmark = applyBatch();
      this.sql('UPDATE graft SET bookmark = ?').run(bookmark);
      this.sql('COMMIT').run();
    } finally {
      if (this.#db.inTransaction) this.#db.exec('ROLLBACK');
    }
  }

  apply(command, entry) {
    this.sql('SAVEPOINT command').run();
    try {
      const result = this.execute(command, entry);
      this.sql('RELEASE command').run();
      return result;
    } catch (error) {
      if (this.isRejection(error)) this.#db.exec('ROLLBACK TO command; RELEASE command');
      throw error;
    }
  }

  isRejection(error) {
    // If SQLite has rolled back the transaction, the earlier commands of the batch are gone too.
    return this.#db.inTransaction && (error instanceof Rejection || /^SQLITE_CONSTRAINT/.test(error?.code));
  }

  /** A commit is either in the WAL, or in the main file, which SQLite syncs before it reuses the WAL. */
  sync() {
    return this.#wal.datasync();
  }

  /** Streams a temporary copy, because the WAL would grow for as long as a slow peer kept the read transaction open. */
  snapshot() {
    const reader = new Database(this.#file, { readonly: true });
    try {
      // BEGIN alone captures nothing: the first read does.
      reader.exec('BEGIN; SELECT * FROM graft');
    } catch (error) {
      reader.close();
      throw error;
    }
    const path = join(this.#scratch, randomUUID());
    let copied;
    const copyOnce = (signal) => (copied ??= this.#copy(reader, path, signal));
    return {
      async *read(signal) {
        await copyOnce(signal);
        yield* (await open(path)).createReadStream({ highWaterMark: CHUNK_BYTES });
      },
      async close() {
        reader.close();
        await rm(path, { force: true });
      },
    };
  }

  async restore(chunks, bookmark) {
    const path = join(this.#scratch, randomUUID());
    try {
      await writeDatabase(path, chunks, bookmark);
      // A WAL that survived the rename would be replayed into the new file, and corrupt it.
      removeWal(this.#db);
      await this.close();
      await syncFolder(dirname(this.#file));
      await rename(path, this.#file);
      await syncFolder(dirname(this.#file));
      await this.#connect();
    } finally {
      await rm(path, { force: true });
    }
  }

  async close() {
    this.#statements.clear();
    this.#db?.close();
    await this.#wal?.close();
  }

  async #connect() {
    const db = new Database(this.#file);
    this.#db = db;
    const names = db.prepare('SELECT name FROM sqlite_schema').pluck().all();
    if (names.length > 0 && !names.includes('graft')) {
      throw new Error(`${this.#file} was not created by a replica: use an empty folder, and import it with commands`);
    }
    // Commits need no fsync, since the log has their commands. Only macOS needs fullfsync.
    db.exec('PRAGMA fullfsync = ON; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL');
    db.pragma(`wal_autocheckpoint = ${CHECKPOINT_PAGES}`);
    if (names.length === 0) {
      db.exec('BEGIN; CREATE TABLE graft (bookmark TEXT); INSERT INTO graft VALUES (NULL)');
      db.exec(this.#schema).exec('COMMIT');
    }
    // A read creates the WAL. Never open the other files like this: closing them would release SQLite's POSIX locks.
    db.exec('SELECT * FROM graft');
    this.#wal = await open(`${this.#file}-wal`, 'r+');
    await syncFolder(dirname(this.#file));
  }

  /** The WAL grows during the copy, and the next commit would block the event loop to checkpoint all of it. */
  async #copy(reader, path, signal) {
    this.#db.pragma('wal_autocheckpoint = 0');
    this.#runningCopies += 1;
    try {
      await copyDatabase(reader, path, signal).finally(() => reader.close());
      if ((await this.#wal.stat()).size > FLUSH_BYTES) await checkpointInThread(this.#file);
    } finally {
      if (--this.#runningCopies === 0) this.#db.pragma(`wal_autocheckpoint = ${CHECKPOINT_PAGES}`);
    }
  }
}

/** SQLite ends a backup with an fsync on the event loop, so the copy pauses whenever it is ahead of the disk. */
async function copyDatabase(reader, path, signal) {
  const pagesPerTurn = CHUNK_BYTES / reader.pragma('page_size', { simple: true });
  const file = await open(path, 'wx');
  let unflushed = 0;
  let failure;
  const flush = async () => {
    failure = await file.datasync().catch((error) => error);
    unflushed = 0;
  };
  const progress = () => {
    signal.throwIfAborted();
    if (failure) throw failure;
    if (unflushed >= FLUSH_BYTES) return 0;
    unflushed += CHUNK_BYTES;
    if (unflushed >= FLUSH_BYTES) void flush();
    return pagesPerTurn;
  };
  await reader.backup(path, { progress }).finally(() => file.close());
}

/** Commits continue meanwhile, so each round copies those that were made during the previous one. */
async function checkpointInThread(file) {
  const program = `
    const { driver, file } = require('node:worker_threads').workerData;
    const db = require(driver)(file);
    db.pragma('fullfsync = ON');
    for (let round = 0; round < 5; round++) db.pragma('wal_checkpoint(PASSIVE)');
    db.close();`;
  const driver = createRequire(import.meta.url).resolve('better-sqlite3');
  await once(new Worker(program, { eval: true, execArgv: [], workerData: { driver, file } }), 'exit');
}

/** Writes a snapshot to one durable file, and replaces its sender's bookmark. */
async function writeDatabase(path, chunks, bookmark) {
  const file = await open(path, 'wx');
  try {
    let unflushed = 0;
    for await (const chunk of chunks) {
      await file.appendFile(chunk);
      unflushed += chunk.length;
      if (unflushed < FLUSH_BYTES) continue;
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

/** Merges the WAL into the main file. Unlike close(), it throws if that fails or another program has the database open. */
function removeWal(db) {
  if (db.pragma('journal_mode = DELETE', { simple: true }) !== 'delete') throw new Error(`${db.name} is in use`);
}

async function syncFolder(path) {
  if (process.platform === 'win32') return;
  const folder = await open(path);
  await folder.sync().finally(() => folder.close());
}
