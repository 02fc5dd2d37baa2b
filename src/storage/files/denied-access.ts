import { access, constants, readdir, realpath, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { GraftError, isError } from '../../base/errors.ts';
import { errnoOf, logFailure } from './file-system.ts';
import { isDataFile } from './ownership.ts';

/**
 * The error for a log that could not be opened. After `EACCES`, it names the file, its owner and the command that fixes it.
 * @param directory has the files of the log.
 */
export async function openFailure(what: string, directory: string, error: unknown): Promise<GraftError> {
  const failure = logFailure('LOG_READ_FAILED', what, error);
  const { cause } = failure;
  if (!isError(cause) || errnoOf(cause) !== 'EACCES') return failure;
  const path = 'path' in cause && typeof cause.path === 'string' ? cause.path : directory;
  const real = await realpath(directory).catch(() => resolve(directory));
  const advice = await adviceFor(resolve(path), real).catch(() => undefined);
  return advice === undefined ? failure : new GraftError(failure.code, `${failure.message}. ${advice}`, { cause });
}

async function adviceFor(denied: string, directory: string): Promise<string | undefined> {
  const [uid, gid] = [process.geteuid?.(), process.getegid?.()];
  if (uid === undefined) return undefined;
  const { R_OK, W_OK, X_OK } = constants;
  // The obstacle is the last part of the path that can still be seen.
  let path = (await succeeds(access(directory, R_OK | W_OK | X_OK))) ? denied : directory;
  while (path !== dirname(path) && !(await succeeds(stat(path)))) path = dirname(path);
  const stats = await stat(path);
  const owner = stats.uid === 0 ? 'root' : `user ${stats.uid}`;
  const facts = `${path} belongs to ${owner} with mode ${(stats.mode & 0o777).toString(8)}, and this is user ${uid}`;
  if (stats.uid === uid) {
    // Otherwise something else denies it, such as SELinux.
    const needed = stats.isDirectory() ? 0o700 : 0o600;
    return (stats.mode & needed) === needed ? facts : `${facts}: run chmod u+rwX ${quoted(path)}`;
  }
  const fix = (command: string): string => `${facts}. If the service runs as this user, run as root: ${command}`;
  if (stats.isDirectory() && path !== directory) {
    if (!(await succeeds(access(path, X_OK)))) return fix(`chmod o+x ${quoted(path)}`);
    if (await succeeds(stat(directory))) return fix(`chmod o+r ${quoted(path)}`);
    return fix(`install -d -o ${uid} -g ${gid} ${quoted(directory)}`);
  }
  const names = await readdir(directory).catch(() => undefined);
  const chownAll = `chown -hR ${uid}:${gid} ${quoted(directory)}`;
  if (names === undefined) return `${facts}. If it has only the files of this service, run as root: ${chownAll}`;
  if (
    names.some(isDataFile) ||
    names.every((name) => /^(?:lost\+found$|may-found$|journal\b|\.graft-lock-)/.test(name))
  )
    return fix(chownAll);
  // A directory such as /var/lib must keep its owner.
  if (!stats.isDirectory()) return fix(`chown -h ${uid}:${gid} ${quoted(path)}`);
  return `${facts}. Move the log to a directory of its own, which root creates with: install -d -o ${uid} -g ${gid} DIR`;
}

function succeeds(call: Promise<unknown>): Promise<boolean> {
  return call.then(
    () => true,
    () => false,
  );
}

/** Quotes a path or a URL for a shell, if that is needed. */
export function quoted(word: string): string {
  return /^[\w./:@=,+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
