// Outside Linux, releases up to 03c27d7 pass the full path of a lock's socket to Node.js, and Node.js 20 silently
// truncates a long one. Such a process listens at the truncated path, and looks for other owners there too. Unless both
// sides find each other's socket, one of them takes the other for dead and the log gets two owners.
import { lstat, readlink, rm, symlink } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { errnoOf, unlessMissing } from '../files/errno.js';

/** `sun_path` has 104 or 108 bytes, depending on the system. Some versions of libuv keep one for a terminating zero. */
const TRUNCATED_LENGTHS: readonly number[] = [103, 104, 107, 108];

/** A socket's name that was truncated in its random part. */
const TRUNCATED_NAME = /^\.graft-lock-[0-9a-f]+$/;

/** Finds the sockets that an earlier release may have made when it was asked to listen at `path`. */
export async function findTruncatedSockets(path: string): Promise<readonly string[]> {
  const sockets: string[] = [];
  for (const truncated of truncatedPaths(path)) {
    if ((await unlessMissing(lstat(truncated)))?.isSocket() === true) sockets.push(truncated);
  }
  return sockets;
}

/** Lets an earlier release reach the socket `path`, by a symbolic link at each truncated name. */
export async function linkTruncatedNames(path: string): Promise<void> {
  for (const link of truncatedNames(path)) {
    try {
      await symlink(basename(path), link);
    } catch (error) {
      // Another socket in this directory begins with the same digits.
      if (errnoOf(error) !== 'EEXIST') throw error;
    }
  }
}

/** Removes the links of {@link linkTruncatedNames}, and leaves those of other sockets. */
export async function unlinkTruncatedNames(path: string): Promise<void> {
  for (const link of truncatedNames(path)) {
    const target = await readlink(link).catch(() => undefined);
    if (target === basename(path)) await rm(link, { force: true });
  }
}

/**
 * A path that is cut before the random part needs no link. It is the same for every owner, so the earlier release
 * reaches its own socket there and concludes that the owner runs.
 */
function truncatedNames(path: string): readonly string[] {
  return truncatedPaths(path).filter((each) => dirname(each) === dirname(path) && TRUNCATED_NAME.test(basename(each)));
}

function truncatedPaths(path: string): readonly string[] {
  if (process.platform === 'linux') return [];
  const bytes = Buffer.from(path);
  return TRUNCATED_LENGTHS.filter((length) => length < bytes.length).map((length) => bytes.toString('utf8', 0, length));
}
