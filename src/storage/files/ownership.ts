// A service runs as a user of its own, and an operator repairs it as root. So whatever root creates in the service's
// directory is given to the service, before it has any content or its final name.
//
// That user controls the names in the directory. Owners are therefore changed only through a descriptor, and only those
// of a file that was just created exclusively, or of an empty directory.
//
// A lock needs none of this: whoever may write the directory can remove its link, and anybody can connect to its socket.
import { constants, existsSync, fchmod, fchown, fstatSync, type Stats } from 'node:fs';
import { access, type FileHandle, lstat, open, opendir, readdir, stat, unlink } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { errnoOf, unlessMissing } from './file-system.ts';
import { isSameFile } from './named-files.ts';

type Owner = Pick<Stats, 'uid' | 'gid'>;

const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW, R_OK, W_OK, S_IWGRP, S_IWOTH } = constants;
const STICKY = 0o1000;
/** Root may lack the right, as on NFS or in a container, and some file systems have no owners. */
const CANNOT_CHOWN: ReadonlySet<string | undefined> = new Set(['EPERM', 'EACCES', 'EINVAL', 'ENOTSUP', 'ENOSYS']);

/** Whether this is the name of a segment, which marks the directory of a replica or a host. */
export function isDataFile(name: string): boolean {
  return /^\d{16}\.log$/.test(name);
}

export function isRoot(): boolean {
  return process.geteuid?.() === 0;
}

/**
 * Creates or empties a file, for the user of its directory.
 * @param create opens `path` for writing, with `O_EXCL` if it is told so.
 */
export async function createOwned<File extends Pick<FileHandle, 'fd' | 'close'>>(
  path: string,
  create: (how: { readonly isExclusive: boolean }) => Promise<File>,
): Promise<File> {
  const directory = isRoot() ? await stat(dirname(path)).catch(() => undefined) : undefined;
  const owner = directory && (await userOf(path, directory));
  if (directory === undefined || owner === undefined) {
    return await create({ isExclusive: false }).catch(async (error: unknown) => {
      if (errnoOf(error) !== 'EACCES') throw error;
      // Root may have been killed between creating this file and giving it away.
      await unlink(path).catch(() => Promise.reject(error));
      return await create({ isExclusive: true });
    });
  }
  await unlessMissing(unlink(path));
  const file = await create({ isExclusive: true });
  try {
    await giveAway(file.fd, { path, directory, owner });
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** If root owns this directory and it is empty, gives it to the user of the one that it replaces, or of its parent. */
export async function giveAwayDirectory(given: string): Promise<void> {
  if (!isRoot()) return;
  const path = resolve(given);
  const directory = await stat(dirname(path));
  const owner = (await predecessorOf(path, directory)) ?? (await userOf(path, directory));
  if (owner === undefined || !(await lstat(path)).isDirectory()) return;
  const handle = await open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
  try {
    const { uid, mode } = await handle.stat();
    if (uid !== 0 || (await readdir(pinned(handle, path))).some((name) => name !== 'lost+found')) return;
    // The service has access through its group, as with the fsGroup of Kubernetes.
    if (owner.uid === 0) await handle.chmod(mode | constants.S_IRWXG).catch(unlessUnsupported);
    await giveAway(handle.fd, { path, directory, owner });
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** The owner for a new file at `path`, or undefined if it should stay with root. */
async function userOf(path: string, directory: Stats): Promise<Owner | undefined> {
  // Anybody can put a file into a directory like /tmp, so its files prove nothing.
  if (directory.mode & STICKY) return undefined;
  // Where others may write, the service need not own the directory.
  if (directory.mode & (S_IWGRP | S_IWOTH)) {
    for await (const { name } of await opendir(dirname(path))) {
      if (!isDataFile(name) && `${name}.tmp` !== basename(path)) continue;
      const file = await unlessMissing(lstat(join(dirname(path), name)));
      if (file?.isFile() && file.uid !== 0) return file;
    }
  }
  return directory.uid !== 0 || (directory.gid !== 0 && directory.mode & S_IWGRP) ? directory : undefined;
}

/** The runbooks move `/var/lib/flags` to a name like `/var/lib/flags.old`, and only that tells who the service is. */
async function predecessorOf(path: string, parent: Stats): Promise<Owner | undefined> {
  if (parent.mode & STICKY) return undefined;
  const owners: Owner[] = [];
  for (const name of await readdir(dirname(path)).catch(() => [])) {
    if (!name.startsWith(`${basename(path)}.`)) continue;
    const sibling = join(dirname(path), name);
    const stats = await unlessMissing(lstat(sibling));
    if (stats?.isDirectory() && (await readdir(sibling).catch(() => [])).some(isDataFile)) owners.push(stats);
  }
  return owners.every(({ uid }) => uid !== 0 && uid === owners[0]?.uid) ? owners[0] : undefined;
}

interface Handover {
  readonly path: string;
  /** The directory from which `owner` was derived. */
  readonly directory: Stats;
  readonly owner: Owner;
}

/** Checks first that the file is in that directory, which its user may have replaced by a link meanwhile. */
async function giveAway(fd: number, { path, directory, owner }: Handover): Promise<void> {
  const parent = await open(dirname(path), O_RDONLY | O_DIRECTORY);
  try {
    const entry = join(pinned(parent, dirname(path)), basename(path));
    const created = fstatSync(fd);
    if (!isSameFile(await parent.stat(), directory) || !isSameFile(await lstat(entry), created)) {
      throw new Error(`${path} was replaced while it was created`);
    }
    await promisify(fchown)(fd, owner.uid, owner.gid).catch(unlessUnsupported);
    if (!(await isUsable(fd, entry))) await promisify(fchown)(fd, created.uid, created.gid).catch(unlessUnsupported);
  } finally {
    await parent.close();
  }
}

/** In a container, root may have CAP_CHOWN without CAP_FOWNER or CAP_DAC_OVERRIDE, and would lock itself out. */
async function isUsable(fd: number, path: string): Promise<boolean> {
  try {
    await promisify(fchmod)(fd, fstatSync(fd).mode);
    await access(path, R_OK | W_OK);
    return true;
  } catch (error) {
    unlessUnsupported(error);
    return false;
  }
}

/** A path to an open directory. Where /proc is mounted, no rename can redirect it. */
function pinned({ fd }: FileHandle, path: string): string {
  return process.platform === 'linux' && existsSync('/proc/self/fd') ? `/proc/self/fd/${fd}` : path;
}

function unlessUnsupported(error: unknown): void {
  if (!CANNOT_CHOWN.has(errnoOf(error))) throw error;
}
