import { mkdtemp, open, rmdir, symlink, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { GraftError } from '../../base/errors.js';

/** The longest socket path on macOS and the BSDs: `sun_path` has 104 bytes, including the terminating zero. */
const MAX_PATH_BYTES = 103;

type UsePath<T> = (path: string) => Promise<T>;

/**
 * Calls `use` with a path to the socket `path` that is short enough to bind or connect to. The short path is valid only
 * during the call; the socket itself is always in its own directory. Changing the working directory would also do, but
 * that affects every thread of the process.
 */
export async function withShortPath<T>(path: string, use: UsePath<T>): Promise<T> {
  if (process.platform === 'linux') return withDescriptor(path, use);
  // TMPDIR can itself be too long, or missing.
  return fits(path) ? use(path) : withAlias(path, [...new Set([tmpdir(), '/tmp'])], use);
}

/** On Linux, an open directory has a short name in /proc. */
async function withDescriptor<T>(path: string, use: UsePath<T>): Promise<T> {
  const handle = await open(dirname(path), 'r');
  try {
    return await use(`/proc/self/fd/${handle.fd}/${basename(path)}`);
  } finally {
    await handle.close();
  }
}

/**
 * Reaches `path` through a temporary symbolic link to its directory. The link is made in the first usable one of
 * `roots`, inside a private folder, so that no other user can redirect it.
 * @throws GraftError `LOG_READ_FAILED` when none of `roots` is both writable and short enough.
 */
export async function withAlias<T>(path: string, roots: readonly string[], use: UsePath<T>): Promise<T> {
  const link = await makeAlias(path, roots);
  try {
    return await use(join(link, basename(path)));
  } finally {
    await removeAlias(link);
  }
}

async function makeAlias(path: string, roots: readonly string[]): Promise<string> {
  let cause: unknown;
  for (const root of roots) {
    const prefix = resolve(root, 'graft-');
    // mkdtemp appends six characters.
    if (!fits(join(`${prefix}XXXXXX`, 'd', basename(path)))) continue;
    let link: string | undefined;
    try {
      link = join(await mkdtemp(prefix), 'd');
      await symlink(resolve(dirname(path)), link);
      return link;
    } catch (error) {
      cause = error;
      if (link !== undefined) await removeAlias(link);
    }
  }
  throw new GraftError(
    'LOG_READ_FAILED',
    `the path ${dirname(path)} is too long for the socket of a lock (${MAX_PATH_BYTES} bytes with its name), and no ` +
      `link to it could be made in ${roots.join(' or ')}: use a shorter path, or set TMPDIR to a short, writable one`,
    { cause },
  );
}

/** Never rejects: a leftover link is harmless, whereas an error here would abandon a socket that is listening. */
async function removeAlias(link: string): Promise<void> {
  await unlink(link).catch(() => undefined);
  await rmdir(dirname(link)).catch(() => undefined);
}

function fits(path: string): boolean {
  return Buffer.byteLength(path) <= MAX_PATH_BYTES;
}
