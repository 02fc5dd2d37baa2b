// What a path from a user stands for: a file behind symbolic links, or a descriptor that the process has inherited.
import { fstatSync, type Stats } from 'node:fs';
import { lstat, readdir, readlink, realpath, stat } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join } from 'node:path';
import { errnoOf, unlessMissing } from './file-system.ts';

export interface NamedFile {
  /** Without symbolic links, unless it names a descriptor. */
  readonly path: string;
  /** For `/dev/stdin`, `/dev/fd/N` and the like. Opening these again fails for a socket, and after `su`. */
  readonly descriptor: number | undefined;
  /** Undefined if there is no such file yet. */
  readonly stats: Stats | undefined;
}

/** As in Linux. */
const MAX_LINKS = 40;
const STICKY_AND_WORLD_WRITABLE = 0o1002;

/** Follows symbolic links, also to a file that does not exist. Rejects with a plain error, which the caller wraps. */
export async function resolveFile(given: string): Promise<NamedFile> {
  const descriptors = await realpath('/dev/fd').catch(() => undefined);
  let next = given;
  for (let links = 0; links <= MAX_LINKS; links++) {
    if (next.endsWith('/')) throw new Error('it names a directory; give a file');
    const [directory, name] = [await realpath(dirname(next)), basename(next)];
    if (directory === descriptors && /^\d{1,9}$/.test(name)) return await inheritedFile(Number(name));
    const path = join(directory, name);
    const stats = await unlessMissing(lstat(path));
    if (!stats?.isSymbolicLink()) return { path, descriptor: undefined, stats };
    // The rule of fs.protected_symlinks, which the kernel cannot apply to links that are followed here.
    const { mode, uid } = await stat(directory);
    const isShared = (mode & STICKY_AND_WORLD_WRITABLE) === STICKY_AND_WORLD_WRITABLE;
    if (isShared && stats.uid !== uid && stats.uid !== process.geteuid?.()) {
      throw new Error(`${path} is a link of another user in a shared directory; give the file itself`);
    }
    const target = await readlink(path);
    // Not `join`, which would cancel `..` against a link before it.
    next = isAbsolute(target) ? target : `${directory}/${target}`;
  }
  throw new Error(`it leads through more than ${MAX_LINKS} symbolic links`);
}

export async function inheritedFile(descriptor: number): Promise<NamedFile> {
  try {
    const stats = fstatSync(descriptor);
    if (descriptor <= 2 || !(await isInternal(descriptor))) return { path: `/dev/fd/${descriptor}`, descriptor, stats };
  } catch (error) {
    if (errnoOf(error) !== 'EBADF') throw error;
  }
  throw new Error(`descriptor ${descriptor} was not passed to this process; sudo and npx pass on only 0, 1 and 2`);
}

/**
 * Node.js takes the free numbers for its event loops, so a descriptor that was not passed may be a pipe that accepts a
 * small backup. This process has both ends of such a pipe. Linux shows an end's direction as the mode of its link.
 */
async function isInternal(descriptor: number): Promise<boolean> {
  const targetOf = (name: string | number): Promise<string> => readlink(`/proc/self/fd/${name}`).catch(() => '');
  const modeOf = async (name: string | number): Promise<number> => (await lstat(`/proc/self/fd/${name}`)).mode;
  const target = await targetOf(descriptor);
  if (!target.startsWith('pipe:')) return target.startsWith('anon_inode:');
  for (const other of await readdir('/proc/self/fd')) {
    if ((await targetOf(other)) === target && (await modeOf(other)) !== (await modeOf(descriptor))) return true;
  }
  return false;
}

export function isSameFile(one: Stats | undefined, other: Stats | undefined): boolean {
  return one !== undefined && one.dev === other?.dev && one.ino === other.ino;
}
