// Reads logs without their lock, for `graft log` and `graft init`.
import { readlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { GraftError } from '../../base/errors.ts';
import { type HostInspection, inspectHostLog } from '../../host/storage/inspect.ts';
import { inspectLog, LOCKED_NAME, type LogInspection } from '../../replica/storage/directory-log-storage.ts';
import { nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { describeSelf, lifeOf, parseOwner } from '../../storage/lock/lock-owner.ts';

const MAX_READ_ATTEMPTS = 10;

/** Scripts use the exit code to find a failing disk, so a corrupt file counts even if a start would skip it. */
function assertIntact(found: LogInspection): LogInspection {
  if (found.skipped.length === 0) return found;
  const { entries } = found;
  const last = entries === undefined ? '' : `. Its last entry is ${entries.last}, of term ${entries.lastTerm}`;
  const text = `${found.skipped.join('. ')}. The replica does not need that data and can start, but check its disk`;
  throw new GraftError('LOG_CORRUPT', `${text}${last}`);
}

/** Retries while the replica is running: a file that is written or removed between two reads looks like corruption. */
export async function inspectDirectory(directory: string): Promise<LogInspection | HostInspection> {
  const fs = nodeFileSystem(process.platform);
  for (let attempt = 1; ; attempt++) {
    try {
      return (await inspectHostLog(fs, directory)) ?? (await inspectLog(fs, directory).then(assertIntact));
    } catch (error) {
      const isCorrupt = error instanceof GraftError && error.code === 'LOG_CORRUPT';
      const isInUse = (await lockHolderOf(join(directory, LOCKED_NAME))) !== undefined;
      if (!isCorrupt || !isInUse || attempt === MAX_READ_ATTEMPTS) throw error;
    }
  }
}

/** The process that has a log open, as far as it can be seen from here. */
export interface LockHolder {
  readonly pid: number;
  readonly host: string;
}

/**
 * Returns the process that has locked `file`, a real path. A lock left by a crash has no holder. A process whose state
 * is unknown counts as alive.
 */
export async function lockHolderOf(file: string): Promise<LockHolder | undefined> {
  const owner = parseOwner(await readlink(`${file}.lock`).catch(() => ''));
  if (owner === undefined) return undefined;
  const directory = dirname(file);
  const self = await describeSelf(directory, owner.socket);
  const life = await lifeOf(owner, self, directory).catch(() => 'unknown');
  const { pid, host } = owner;
  return life === 'ended' ? undefined : { pid, host };
}
