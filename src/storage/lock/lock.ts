import { createHash } from 'node:crypto';
import { readlink, symlink, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { GraftError } from '../../base/errors.ts';
import { errnoOf } from '../files/file-system.ts';
import { LivenessSocket, removeLivenessSocket } from './liveness-socket.ts';
import { describeSelf, formatOwner, type LockOwner, lifeOf, type OwnerLife, parseOwner } from './lock-owner.ts';

/** What error messages call the locked file and its user. */
export interface LockNames {
  readonly what: string;
  readonly user: string;
}

const LOG_NAMES: LockNames = { what: 'log', user: 'node' };

/**
 * Gives a file a single owner process (rule 4, identity). The lock is a symbolic link, `<file>.lock`, whose target is
 * the owner's record. `symlink` is atomic and exclusive, so a lock is never half-written. The record names the owner's
 * {@link LivenessSocket}, which is how a lock left by a crash is detected and removed.
 *
 * Two processes never both win. The file system grants the link to only one, so it remains to show that nobody removes
 * the link of a live owner.
 *
 * An owner counts as dead only if {@link lifeOf} can prove it. Otherwise the second process is rejected, because two
 * owners could overwrite each other's votes.
 *
 * The record T of a dead owner is removed only by the holder of the guard `<file>.lock.<digest of T>`, which is itself
 * a lock under these rules. The holder first reads the link again. If it is still T, it stays T until the holder
 * removes it, because its owner is dead and nobody else has the guard. A process that arrives late finds a different
 * record, releases the guard and retries. T never reappears, because records are unique.
 *
 * A process that dies holding a guard leaves a stale lock, which is removed in the same way. A guard whose T is gone is
 * harmless.
 *
 * This assumes that `symlink` is atomic across all machines that share the file system, that no two running kernels
 * have the same boot id, and that nobody removes these files by hand while their owner runs.
 */
export class FileLock {
  readonly #path: string;
  readonly #record: string;
  readonly #socket: LivenessSocket;

  private constructor(path: string, record: string, socket: LivenessSocket) {
    this.#path = path;
    this.#record = record;
    this.#socket = socket;
  }

  /**
   * Locks `file`, a path with symbolic links already resolved, or fails immediately. Never waits for another process.
   * @throws GraftError `LOG_LOCKED` with the owner's pid and host; `LOG_READ_FAILED` if no lock can be created.
   */
  static async acquire(file: string, names = LOG_NAMES): Promise<FileLock> {
    const path = `${file}.lock`;
    const socket = await startLivenessSocket(file, names);
    try {
      const self = await describeSelf(dirname(file), socket.name);
      const holder = await claim(path, self);
      if (holder !== undefined) throw locked({ file, path, ...names }, holder, self);
      return new FileLock(path, formatOwner(self), socket);
    } catch (error) {
      await socket.stop();
      throw error;
    }
  }

  /**
   * Releases the lock. Call it only once. If the lock was removed by hand and another process has taken it since, that
   * process keeps it.
   */
  async release(): Promise<void> {
    try {
      if ((await readRecord(this.#path)) === this.#record) await unlink(this.#path);
    } finally {
      await this.#socket.stop();
    }
  }
}

/** Why no file can be created in a directory, by errno. */
const UNWRITABLE: ReadonlyMap<string, string> = new Map([
  ['EROFS', 'is on a read-only disk'],
  ['EACCES', 'may not be written by this user'],
  ['ENOSPC', 'is on a full disk'],
  ['ENOENT', 'does not exist'],
]);

async function startLivenessSocket(file: string, { what }: LockNames): Promise<LivenessSocket> {
  if (process.platform === 'win32') {
    throw new GraftError(
      'LOG_READ_FAILED',
      `${what} ${file} cannot be locked on Windows, where Node.js has no Unix sockets: run this process in WSL 2 or a ` +
        'Linux container, or elect in a pool on JetStream, which needs no files (docs/reference/compatibility.md, "Platforms")',
    );
  }
  const directory = dirname(file);
  try {
    return await LivenessSocket.start(directory);
  } catch (error) {
    if (error instanceof GraftError) throw error;
    const errno = errnoOf(error) ?? 'unknown';
    const why = UNWRITABLE.get(errno) ?? 'does not allow sockets';
    throw new GraftError(
      'LOG_READ_FAILED',
      `${what} ${file} could not be locked: ${directory} ${why} (${errno}); it must be there, writable, and on a file ` +
        'system with symbolic links and sockets',
      { cause: error },
    );
  }
}

/** An owner that may still be running. */
interface Holder {
  readonly owner: LockOwner;
  readonly life: Exclude<OwnerLife, 'ended'>;
}

/** Takes `link`, the lock or a guard of it, or returns its owner. */
async function claim(link: string, self: LockOwner): Promise<Holder | undefined> {
  for (;;) {
    if (await tryLink(link, formatOwner(self))) return undefined;
    const record = await readRecord(link);
    if (record === undefined) continue;
    const owner = parseOwner(record);
    const life = owner === undefined ? 'ended' : await lifeOf(owner, self, dirname(link));
    if (owner !== undefined && life !== 'ended') return { owner, life };

    const guard = `${link}.${createHash('sha256').update(record).digest('hex').slice(0, 16)}`;
    const remover = await claim(guard, self);
    if (remover !== undefined) return remover;
    try {
      if ((await readRecord(link)) === record) await removeDead(link, owner);
    } finally {
      await unlink(guard);
    }
  }
}

async function tryLink(path: string, record: string): Promise<boolean> {
  try {
    await symlink(record, path);
    return true;
  } catch (error) {
    if (errnoOf(error) === 'EEXIST') return false;
    throw error;
  }
}

/** Reads the link's target; undefined if there is no link. Any other kind of file gives an unparsable record. */
async function readRecord(path: string): Promise<string | undefined> {
  try {
    return await readlink(path);
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return undefined;
    if (errnoOf(error) === 'EINVAL') return 'not a link';
    throw error;
  }
}

async function removeDead(link: string, owner: LockOwner | undefined): Promise<void> {
  // Remove the socket first: if this process is killed in between, the link still names it.
  if (owner !== undefined) await removeLivenessSocket(join(dirname(link), owner.socket));
  await unlink(link);
}

interface LockedFile extends LockNames {
  readonly file: string;
  /** The path of the lock. */
  readonly path: string;
}

function locked({ file, path, what, user }: LockedFile, { owner, life }: Holder, self: LockOwner): GraftError {
  const who = `${what} ${file} is in use by process ${owner.pid} on host ${owner.host}`;
  if (life === 'runs' && owner.pid === self.pid && owner.host === self.host) {
    return new GraftError(
      'LOG_LOCKED',
      `${who}, which is this process: await close() of the earlier ${user} first, as on a hot reload or between tests, ` +
        `or give every ${user} a ${what} of its own`,
    );
  }
  if (life === 'runs') {
    return new GraftError('LOG_LOCKED', `${who}: stop that process, or give this ${user} a ${what} of its own`);
  }
  return new GraftError(
    'LOG_LOCKED',
    `${who}, and whether it still runs cannot be seen from here, host ${self.host}: once you are certain that it has ` +
      `ended, remove ${path}; a ${what} on a disk that one machine alone has mounted never needs that`,
  );
}
