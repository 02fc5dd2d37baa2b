import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { GraftError } from '../../base/errors.ts';
import { describe, parseClusterName, parseNodeId } from '../../base/names.ts';
import { checkOptions, oneOf } from '../../base/options.ts';
import { RecoveringLog, type Recovery } from '../../replica/backup/recovering-log.ts';
import { FORCE_OPTIONS, type ForceNewClusterOptions } from '../../replica/backup/recovery.ts';
import { inspectLog, LOCKED_NAME } from '../../replica/storage/directory-log-storage.ts';
import type { LogOwner } from '../../replica/storage/log-storage.ts';
import { openFailure } from '../../storage/files/denied-access.ts';
import { nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { FileLock } from '../../storage/lock/lock.ts';
import { nameSome } from '../core/catalogue-records.ts';
import { DirectoryHostStorage, readHostOwner } from '../storage/directory-host-storage.ts';
import { type HostRecoveryOptions, type RecoveryGap, type RecoveryGaps, recoverHost } from './host-recovery.ts';

/**
 * Makes a surviving directory a new cluster whose only member is its replica. It keeps the whole log, since acknowledged
 * writes can lie beyond what is known to be committed. Start the replica as usual, and let the others join it with empty
 * directories. After a crash, call it again. In the directory of a `ReplicaHost`, it recovers the catalogue and all groups.
 * @throws GraftError `LOG_LOCKED` while the replica runs; `LOG_READ_FAILED` if the directory has no entries; `LOG_*`;
 *   `UNSAFE_CHANGE`, before anything has changed, if a group's files are damaged, or if the host lacks groups with `copies`
 *   or had not finished copying them. Give `force: true` to drop the damaged and missing groups, and to keep the incomplete ones.
 */
export async function forceNewCluster(
  options: ForceNewClusterOptions & { readonly force?: boolean | undefined },
): Promise<Recovery> {
  checkOptions(options, {
    call: 'forceNewCluster',
    prefix: '',
    names: { ...FORCE_OPTIONS, force: oneOf(true, false) },
  });
  return await recoverSurvivor(options, options.force === true ? undefined : (gaps) => checkGaps(gaps, 'force: true'));
}

/**
 * Refuses a recovery that needs the operator's consent (rule G19).
 * @param consent the option or flag that overrides this check.
 */
export function checkGaps({ lost, incomplete }: RecoveryGaps, consent: string): void {
  if (![...lost, ...incomplete].some(({ needsConsent }) => needsConsent)) return;
  const some = (groups: readonly RecoveryGap[]): string =>
    `${groups.length} of the groups (${nameSome(groups.map(({ name }) => name).sort())})`;
  const effects = [
    lost.length > 0 && `drop ${some(lost)}, which this host lacks or cannot use`,
    incomplete.length > 0 &&
      `continue ${some(incomplete)} from what may be a very old state, since this host was still copying them`,
  ];
  const text = `nothing was changed: the recovery would ${effects.filter(Boolean).join(', and ')}`;
  const advice = 'First call host.backup(directory, { stale: true }) on the survivors, and keep their directories';
  const damaged = lost.find(({ reason, needsConsent }) => needsConsent && reason !== undefined);
  const repair =
    damaged === undefined
      ? ''
      : ` The files of ${describe(damaged.name)} are unusable (${damaged.reason}). A drop is final, so repair them or copy this directory.`;
  throw new GraftError('UNSAFE_CHANGE', `${text}.${repair} ${advice}. Then repeat this with ${consent}`);
}

/** {@link forceNewCluster}, with the caller's own review of the groups that a host would drop. */
export async function recoverSurvivor(
  options: ForceNewClusterOptions,
  review: HostRecoveryOptions['review'],
): Promise<Recovery> {
  const { directory, storage } = options;
  if (directory === undefined && storage === undefined) {
    throw new GraftError('MISSING_LOG', "directory is undefined: give the path of a surviving replica's directory");
  }
  const host = directory === undefined || storage !== undefined ? undefined : await hostOf(directory);
  const found = host ?? (directory === undefined ? undefined : await ownerOf(directory));
  const cluster = parseClusterName(options.name ?? found?.cluster, 'name');
  const owner = { cluster, id: parseNodeId(options.id ?? found?.id) };
  if (directory !== undefined && host !== undefined) {
    return await recoverHost(new DirectoryHostStorage({ directory, owner }), owner, { ...options, review });
  }
  await using log = await RecoveringLog.open(options, owner);
  return await log.force();
}

/** Returns undefined unless the directory is that of a host. {@link ownerOf} then says what else is wrong with it. */
async function hostOf(directory: string): Promise<LogOwner | undefined> {
  return await readHostOwner(directory).catch(async (error: unknown) => {
    // After a system error, nothing is known about the directory.
    if (error instanceof GraftError && error.code === 'LOG_READ_FAILED' && error.cause === undefined) return undefined;
    throw await openFailure(`the log in ${directory} could not be opened`, directory, error);
  });
}

/** Reads the owner under the lock, since the files of a running replica can look corrupt. Creates no log. */
async function ownerOf(directory: string): Promise<LogOwner> {
  try {
    const path = await realpath(directory);
    const lock = await FileLock.acquire(join(path, LOCKED_NAME));
    return (await inspectLog(nodeFileSystem(process.platform), path).finally(() => lock.release())).owner;
  } catch (error) {
    throw await openFailure(`the log in ${directory} could not be opened`, directory, error);
  }
}
