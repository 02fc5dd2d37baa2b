import { randomUUID } from 'node:crypto';
import { statSync } from 'node:fs';
import { access, constants, type FileHandle, mkdir, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { GraftError } from '../base/errors.ts';
import type { CommandPosition, DatabaseLocation } from '../replica/machine/persistent/managed-database.ts';
import type { PersistentSnapshot } from '../replica/machine/persistent/persistent-state-machine.ts';
import type { Clock, Timer } from '../runtime/clock.ts';
import { untilAborted } from '../runtime/timeouts.ts';
import { nodeFileSystem } from '../storage/files/node-file-system.ts';
import {
  assertCopyIntact,
  COPY_CHUNK_BYTES,
  COPY_FLUSH_BYTES,
  checkpointInThread,
  copyDatabase,
  removeWal,
  rewriteWal,
  writeDatabase,
} from './database-copies.ts';
import type { NativeDatabase, NativeStatement, SqliteDriver } from './driver.ts';
import { SqliteReaders } from './readers.ts';
import { IMPORT_GUIDE } from './sql-text.ts';
import { SqliteWriter } from './writer.ts';

const FILE_NAME = 'state.db';
const CHECKPOINT_PAGES = 1_000;
/** Page caches are emptied this long after their first use. Refilling one is cheap, and a host may have thousands. */
const RELEASE_AFTER_MS = 2_000;

export interface DatabaseFolderDeps {
  readonly driver: SqliteDriver;
  readonly clock: Pick<Clock, 'setTimer'> | undefined;
  readonly position: CommandPosition | undefined;
  /** Fills a new database. */
  readonly initialize: (writer: SqliteWriter) => void;
}

interface Connections {
  readonly writer: SqliteWriter;
  readonly readers: SqliteReaders;
  readonly wal: FileHandle;
  /** Those of the open files. A link count would not show their deletion: on FUSE it can stay at 1 until they are closed. */
  readonly inode: bigint;
  readonly walInode: bigint;
  /** Its column `log` is the number of pages in the WAL. */
  readonly walStatus: NativeStatement;
}

/** The files of one database, and the connections to it: opens, syncs, copies and replaces them. */
export class DatabaseFolder {
  readonly #deps: DatabaseFolderDeps;
  readonly #file: string;
  /** Holds the copies that are being sent or received. */
  readonly #scratch: string;
  readonly #copies = new Set<string>();
  #connections: Connections | undefined;
  #releaseTimer: Timer | undefined;
  #hasTemporaryFolder = true;
  #runningCopies = 0;
  #syncFailure: GraftError | undefined;
  /** A reader that keeps the writer from deleting the WAL when it closes. */
  #walKeeper: NativeDatabase | undefined;
  #bytes = 0;

  constructor(folder: string, deps: DatabaseFolderDeps) {
    this.#deps = deps;
    this.#file = resolve(folder, FILE_NAME);
    this.#scratch = `${this.#file}-scratch`;
  }

  /** @throws GraftError `BUSY` while the database is closed. */
  get connections(): Connections {
    const connections = this.#connections;
    if (connections === undefined) throw databaseClosed();
    this.#releaseLater(connections);
    return connections;
  }

  /** The size of a copy. Only a database that was used recently is measured again. */
  get bytes(): number {
    const writer = this.#releaseTimer && this.#connections?.writer;
    try {
      const size = 'SELECT page_count * page_size FROM pragma_page_count, pragma_page_size';
      if (writer?.isInBatch === false) this.#bytes = Number(writer.db.prepare(size).pluck().get());
    } catch {
      // The next command reports what is wrong with the disk.
    }
    return this.#bytes;
  }

  /** Includes the space of the present copies, or every backup would raise the disk warning. */
  async freeBytes(): Promise<number> {
    const sizes = [...this.#copies].map(async (path) => (await stat(path).catch(() => undefined))?.size ?? 0);
    const freeBytes = (await nodeFileSystem(process.platform).freeBytes?.(this.#scratch)) ?? Number.POSITIVE_INFINITY;
    return (await Promise.all(sizes)).reduce((sum, size) => sum + size, freeBytes);
  }

  /** Returns the bookmark. */
  async open(): Promise<string | undefined> {
    const folder = dirname(this.#file);
    const firstCreated = (await mkdir(folder, { recursive: true, mode: 0o700 })) ?? folder;
    for (let path = folder; path.length >= firstCreated.length && path !== dirname(path); path = dirname(path)) {
      await syncFolder(dirname(path));
    }
    await rm(this.#scratch, { recursive: true, force: true });
    await mkdir(this.#scratch);
    this.#hasTemporaryFolder = await hasTemporaryFolder();
    return await this.#connect();
  }

  /** Checkpoints a long WAL after a commit. SQLite would do that itself, but it ignores a failed sync. */
  checkpoint(): void {
    const { writer, walStatus } = this.connections;
    if (this.#syncFailure !== undefined) throw this.#syncFailure;
    this.#assertWalNotDeleted();
    if (this.#runningCopies > 0 || (walStatus.get() as { log: number }).log < CHECKPOINT_PAGES) return;
    try {
      writer.db.pragma('wal_checkpoint(PASSIVE)');
    } catch (error) {
      this.#throwIfSyncFailed(error);
    }
  }

  /** A commit is either in the WAL, or in the main file, which SQLite syncs before it reuses the WAL. */
  async sync(): Promise<void> {
    await this.connections.wal.datasync();
    // Writes to a deleted file succeed, and the log would then drop the entries from which it can be rebuilt.
    const { inode } = this.connections;
    if (inodeAt(this.#file) !== inode) {
      throw new GraftError('STATE_MACHINE_FAILED', `${this.#file} was deleted or replaced while in use`);
    }
    this.#assertWalNotDeleted();
  }

  /** Streams a temporary copy, because the WAL would grow for as long as a slow peer kept the read transaction open. */
  snapshot(): PersistentSnapshot {
    const reader = this.#openReader();
    try {
      // BEGIN alone captures nothing: the first read does.
      reader.exec('BEGIN; SELECT * FROM graft');
    } catch (error) {
      reader.close();
      throw error;
    }
    const path = this.#newCopy();
    const { driver } = this.#deps;
    const copy = (signal: AbortSignal): Promise<void> => this.#copy(reader, path, signal);
    let copied: Promise<void> | undefined;
    let checked: Promise<void> | undefined;
    return {
      async *read(signal) {
        copied ??= copy(signal);
        await copied;
        // The check runs beside the first reading, which only measures the snapshot.
        checked ??= assertCopyIntact(driver, path);
        checked.catch(() => undefined);
        yield* (await open(path)).createReadStream({ highWaterMark: COPY_CHUNK_BYTES });
        await untilAborted(checked, signal);
      },
      close: async () => {
        reader.close();
        await this.#removeCopy(path);
      },
    };
  }

  async restore(chunks: AsyncIterable<Uint8Array>, bookmark: string): Promise<void> {
    const path = this.#newCopy();
    try {
      await writeDatabase(this.#deps.driver, path, chunks, bookmark);
      const { readers, writer } = this.connections;
      readers.close();
      // A WAL that survived the rename would be replayed into the new file, and corrupt it.
      removeWal(writer.db);
      await this.close();
      await syncFolder(dirname(this.#file));
      await rename(path, this.#file);
      await syncFolder(dirname(this.#file));
      await this.#connect();
    } finally {
      await this.#removeCopy(path);
    }
  }

  async close(): Promise<void> {
    const connections = this.#connections;
    this.#connections = undefined;
    this.#releaseTimer?.cancel();
    this.#releaseTimer = undefined;
    connections?.readers.close();
    connections?.writer.close();
    this.#walKeeper?.close();
    await connections?.wal.close();
  }

  async #connect(): Promise<string | undefined> {
    const { driver, position, initialize } = this.#deps;
    const db = new driver.Database(this.#file);
    let wal: FileHandle | undefined;
    try {
      const names = db.prepare('SELECT name FROM sqlite_schema').pluck().all();
      if (names.length > 0 && !names.includes('graft')) {
        const text = `${this.#file} was not created by a replica: use an empty folder, and see ${IMPORT_GUIDE}`;
        throw new GraftError('STATE_MACHINE_FAILED', text);
      }
      // Commits need no fsync, since the log has their commands. Only macOS needs fullfsync.
      db.exec('PRAGMA fullfsync = ON; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL');
      db.exec(`PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = ${COPY_FLUSH_BYTES}`);
      const writer = new SqliteWriter(driver, this.#withTemporaryStore(db), position);
      if (names.length === 0) initialize(writer);
      // A read creates the WAL. Never open the other files like this: closing them would release SQLite's POSIX locks.
      const bookmark = db.prepare('SELECT bookmark FROM graft').pluck().get();
      await syncFolder(dirname(this.#file));
      wal = await open(`${this.#file}-wal`, 'r+');
      rewriteWal(db, wal.fd);
      const walStatus = db.prepare('PRAGMA main.wal_checkpoint(NOOP)');
      const inodes = {
        inode: (await stat(this.#file, { bigint: true })).ino,
        walInode: (await stat(`${this.#file}-wal`, { bigint: true })).ino,
      };
      this.#connections = { writer, wal, ...inodes, walStatus, readers: new SqliteReaders(() => this.#openReader()) };
      this.#releaseLater(this.#connections);
      return bookmark === null ? undefined : String(bookmark);
    } catch (error) {
      db.close();
      await wal?.close();
      throw error;
    }
  }

  /**
   * A checkpoint that a reader has cut short leaves its sync to a later one. If that sync fails, a retry does not write
   * those pages again. Only the recovery of the WAL at the next start does, so the replica has to close. After any other
   * error, such as a full disk, a retry is complete.
   */
  #throwIfSyncFailed(cause: unknown): void {
    if (Object(cause).code !== 'SQLITE_IOERR_FSYNC') return;
    const text = `${this.#file} could not be synced (I/O error). Close other programs that have it open`;
    this.#syncFailure = new GraftError('STATE_MACHINE_FAILED', text, { cause });
    this.#walKeeper ??= this.#openReader();
    this.#walKeeper.exec('SELECT * FROM graft');
    throw this.#syncFailure;
  }

  /** Once this process has lost its POSIX locks, another program takes itself for the last user, and deletes the WAL. */
  #assertWalNotDeleted(): void {
    const { walInode } = this.connections;
    if (inodeAt(`${this.#file}-wal`) === walInode) return;
    const advice = `a service must not open or copy its own ${FILE_NAME}, since closing that file drops SQLite's locks`;
    throw new GraftError('STATE_MACHINE_FAILED', `${this.#file}-wal was deleted while in use: ${advice}`);
  }

  #openReader(): NativeDatabase {
    return this.#withTemporaryStore(new this.#deps.driver.Database(this.#file, { readonly: true }));
  }

  /** Savepoints and sorts spill to temporary files, for which a container with a read-only root has no place. */
  #withTemporaryStore(db: NativeDatabase): NativeDatabase {
    return this.#hasTemporaryFolder ? db : db.exec('PRAGMA temp_store = MEMORY');
  }

  #releaseLater(connections: Connections): void {
    this.#releaseTimer ??= this.#deps.clock?.setTimer(RELEASE_AFTER_MS, () => {
      this.#bytes = this.bytes;
      this.#releaseTimer = undefined;
      connections.writer.releaseMemory();
      connections.readers.releaseMemory(RELEASE_AFTER_MS);
      if (connections.readers.isIterating) this.#releaseLater(connections);
    });
  }

  /** The WAL grows during the copy, and the next commit would block the event loop to checkpoint all of it. */
  async #copy(reader: NativeDatabase, path: string, signal: AbortSignal): Promise<void> {
    const { wal } = this.connections;
    this.#runningCopies += 1;
    try {
      await copyDatabase(reader, path, signal).finally(() => reader.close());
      if ((await wal.stat()).size <= COPY_FLUSH_BYTES) return;
      this.#throwIfSyncFailed(await checkpointInThread(this.#deps.driver, this.#file));
    } finally {
      this.#runningCopies -= 1;
    }
  }

  #newCopy(): string {
    const path = join(this.#scratch, randomUUID());
    this.#copies.add(path);
    return path;
  }

  async #removeCopy(path: string): Promise<void> {
    await Promise.all(['', '-wal', '-shm'].map((suffix) => rm(path + suffix, { force: true })));
    this.#copies.delete(path);
  }
}

export function locateDatabase(driver: SqliteDriver, folder: string, id: string): DatabaseLocation {
  const path = resolve(folder);
  return { path, hasId: path.includes(id), readBookmark: () => readBookmark(driver, path) };
}

async function readBookmark(driver: SqliteDriver, folder: string): Promise<string | undefined> {
  const files = await readdir(folder, { recursive: true }).catch((error: NodeJS.ErrnoException): string[] => {
    if (error.code === 'ENOENT' && error.path === folder) return [];
    throw error;
  });
  // The folder of the group `acme` contains that of `acme/eu`. A file name is nobody's bookmark, so it counts as foreign.
  const nested = files.find((file) => file !== FILE_NAME && basename(file) === FILE_NAME);
  if (nested !== undefined) return nested;
  if (!files.includes(FILE_NAME)) return undefined;
  const db = new driver.Database(join(folder, FILE_NAME), { readonly: true });
  try {
    if (db.prepare('SELECT name FROM sqlite_schema').get() === undefined) return undefined;
    return db.prepare('SELECT bookmark FROM graft').pluck().get()?.toString();
  } finally {
    db.close();
  }
}

export function databaseClosed(): GraftError {
  return new GraftError('BUSY', 'the database is closed, or a snapshot is replacing it: run the statement in a read()');
}

/** Tries the folders that SQLite tries. */
async function hasTemporaryFolder(): Promise<boolean> {
  const folders = [process.env['SQLITE_TMPDIR'], process.env['TMPDIR'], '/var/tmp', '/usr/tmp', '/tmp', '.'];
  const tries = await Promise.allSettled(folders.map((path = '') => access(path, constants.W_OK | constants.X_OK)));
  return tries.some(({ status }) => status === 'fulfilled');
}

async function syncFolder(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  const folder = await open(path);
  await folder.sync().finally(() => folder.close());
}

function inodeAt(path: string): bigint | undefined {
  return statSync(path, { bigint: true, throwIfNoEntry: false })?.ino;
}
