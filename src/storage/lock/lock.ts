import { createHash } from 'node:crypto';
import { readlink, symlink, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { GraftError } from '../../base/errors.js';
import { errnoOf } from '../files/file-system.js';
import { LifeSign, removeLifeSign } from './liveness-socket.js';
import { describeSelf, formatOwner, type LockOwner, lifeOf, type OwnerLife, parseOwner } from './lock-owner.js';

/** The words with which errors name a locked file and its user. */
export interface LockNames {
  readonly what: string;
  readonly user: string;
}

const LOG_NAMES: LockNames = { what: 'log', user: 'node' };

/**
 * Gives a file one owner process (rule 4, identity). The lock is a symbolic link, `<file>.lock`, whose target is the
 * owner's record. `symlink` makes it whole or not at all, and for one process only, so there is no half-written lock.
 * The record names the owner's {@link LifeSign}, by which a lock that a crash has left is recognised, and removed.
 *
 * Two processes never both win. The file system gives the one link to one of them. It remains to show that nobody
 * removes the link of a living owner.
 *
 * An owner counts as dead only where {@link lifeOf} can prove it. Everywhere else the second process is refused, since
 * two owners could forget each other's votes.
 *
 * The record T of a dead owner is removed only by the holder of the guard, `<file>.lock.<digest of T>`. The guard is
 * itself a lock by these same rules. Its holder first reads T there once more. From then on the link stays T until this
 * holder removes it, since its owner is dead and nobody else has the guard. A process that comes late finds another
 * record than T, gives the guard back and looks again. T never returns, because records are unique.
 *
 * A process that dies with a guard leaves a dead lock, which is removed in the same way. A guard whose T is gone is
 * needed by nobody and does no harm.
 *
 * These rules rely on three things. `symlink` is atomic for all machines that share the file system. No two running
 * kernels have the same boot id. Nobody removes these files by hand while their owner runs.
 */
export class FileLock {
  readonly #path: string;
  readonly #record: string;
  readonly #lifeSign: LifeSign;

  private constructor(path: string, record: string, lifeSign: LifeSign) {
    this.#path = path;
    this.#record = record;
    this.#lifeSign = lifeSign;
  }

  /**
   * Takes `file`, whose symbolic links are resolved, or refuses at once. It never waits for another process.
   * @throws GraftError `LOG_LOCKED` with the owner's pid and host; `LOG_READ_FAILED` where no lock can be made.
   */
  static async acquire(file: string, names = LOG_NAMES): Promise<FileLock> {
    const path = `${file}.lock`;
    const lifeSign = await startLifeSign(file, names);
    try {
      const self = await describeSelf(dirname(file), lifeSign.name);
      const holder = await claim(path, self);
      if (holder !== undefined) throw locked({ file, path, ...names }, holder, self);
      return new FileLock(path, formatOwner(self), lifeSign);
    } catch (error) {
      await lifeSign.stop();
      throw error;
    }
  }

  /**
   * Gives the file back. Call it once only. If somebody has removed the lock by hand, and another process has taken it
   * since, that one is left alone.
   */
  async release(): Promise<void> {
    try {
      if ((await readRecord(this.#path)) === this.#record) await unlink(this.#path);
    } finally {
      await this.#lifeSign.stop();
    }
  }
}

/** The error code of a directory in which no file can be made. */
const UNWRITABLE: ReadonlyMap<string, string> = new Map([
  ['EROFS', 'is on a read-only disk'],
  ['EACCES', 'may not be written by this user'],
  ['ENOSPC', 'is on a full disk'],
  ['ENOENT', 'does not exist'],
]);

async function startLifeSign(file: string, { what }: LockNames): Promise<LifeSign> {
  if (process.platform === 'win32') {
    throw new GraftError(
      'LOG_READ_FAILED',
      `${what} ${file} cannot be locked on Windows, where Node.js has no Unix sockets: run this process in WSL 2 or a ` +
        'Linux container, or elect in a pool on JetStream, which needs no files (docs/reference/compatibility.md, "Platforms")',
    );
  }
  const directory = dirname(file);
  try {
    return await LifeSign.start(directory);
  } catch (error) {
    if (error instanceof GraftError) throw error;
    const errno = errnoOf(error) ?? 'unknown';
    const why = UNWRITABLE.get(errno) ?? 'takes no socket';
    throw new GraftError(
      'LOG_READ_FAILED',
      `${what} ${file} could not be locked: ${directory} ${why} (${errno}); it must be there, writable, and on a file ` +
        'system with symbolic links and sockets',
      { cause: error },
    );
  }
}

/** The owner of a lock, as long as it may still run. */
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

/**
 * Reads the target of the link. Undefined when there is none. A record without an owner when something else is in its
 * place.
 */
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
  // Close the socket first: if this process is killed in between, the link still names it.
  if (owner !== undefined) await removeLifeSign(join(dirname(link), owner.socket));
  await unlink(link);
}

interface LockedFile extends LockNames {
  readonly file: string;
  /** The record in the lock. */
  readonly path: string;
}

function locked({ file, path, what, user }: LockedFile, { owner, life }: Holder, self: LockOwner): GraftError {
  const who = `${what} ${file} is in use by process ${owner.pid} on host ${owner.host}`;
  if (owner.pid === self.pid && owner.host === self.host) {
    return new GraftError('LOG_LOCKED', `${who}, which is this process: give every ${user} a ${what} of its own`);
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
