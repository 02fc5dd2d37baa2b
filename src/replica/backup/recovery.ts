import { type ClusterName, type NodeId, parseClusterName, parseNodeId } from '../../base/names.ts';
import { checkOptions, type OptionTable, ofType, required } from '../../base/options.ts';
import type { Rng } from '../../base/random.ts';
import type { Clock } from '../../runtime/clock.ts';
import { CLOCK, RNG } from '../../runtime/runtime.ts';
import { openFailure } from '../../storage/files/denied-access.ts';
import { unlessMissing } from '../../storage/files/file-system.ts';
import { giveAwayDirectory } from '../../storage/files/ownership.ts';
import type { LogStorage } from '../storage/log-storage.ts';
import { snapshotStreamsOf, writeSnapshot } from '../storage/snapshot-streams.ts';
import { type BackupSummary, inspectBackup, type OpenBackup, openBackup } from './backup-reader.ts';
import { idsIn, RecoveringLog, type Recovery } from './recovering-log.ts';

// Operations on a closed log that make it the only member of a new cluster (docs/internals/replication.md, rule 43,
// recovery). What is written is decided in replica/core/raft/recovery.ts.

/** The options of `forceNewCluster`. */
export interface ForceNewClusterOptions {
  /** The directory of a replica or a host that is not running. */
  readonly directory?: string | undefined;
  /** A storage of your own, in place of `directory`. */
  readonly storage?: LogStorage | undefined;
  /** The id of the replica. Required with `storage`; a directory knows it. */
  readonly id?: string | undefined;
  /** The name of the cluster. Required with `storage`; a directory knows it. */
  readonly name?: string | undefined;
  /** The clock, for simulations. Default: the clock of this machine. */
  readonly clock?: Clock | undefined;
  /** The source of randomness, for simulations. Default: `Math.random`. */
  readonly rng?: Rng | undefined;
}

/** The options of {@link restoreSnapshot}. */
export interface RestoreSnapshotOptions extends ForceNewClusterOptions {
  /** The path of a backup or of a snapshot file from a replica's directory, or its bytes. It may be gzipped. */
  readonly file: string | Uint8Array;
  /** An empty directory. It is made if it is missing, but its parent must exist. */
  readonly directory?: string | undefined;
  /** The id of the first member of the new cluster. */
  readonly id: string;
  /** The name of the new cluster. Default: the name in the backup. */
  readonly name?: string | undefined;
}

/** The description of an intact backup. */
export interface VerifiedSnapshot {
  /** The name of the cluster that it was taken from. */
  readonly name: ClusterName;
  /** Its length without compression. */
  readonly bytes: number;
  /** The last log entry that it includes. */
  readonly index: number;
  /** The term of that entry. */
  readonly term: number;
  /** The members of that cluster. Empty if the file does not list them. */
  readonly members: readonly NodeId[];
}

export const FORCE_OPTIONS: OptionTable<ForceNewClusterOptions> = {
  directory: ofType('string', 'give a path'),
  storage: true,
  id: true,
  name: true,
  clock: CLOCK,
  rng: RNG,
};
const RESTORE_OPTIONS: OptionTable<RestoreSnapshotOptions> = {
  ...FORCE_OPTIONS,
  file: required({
    accepts: (value) => typeof value === 'string' || ArrayBuffer.isView(value),
    advice: 'give the path of a backup, or its bytes',
  }),
};

/**
 * Checks the length and the checksum of a backup, given as a path or as bytes. It may be gzipped.
 * @throws GraftError `BACKUP_CORRUPT`; `LOG_READ_FAILED` if the file cannot be read.
 */
export async function verifySnapshot(file: string | Uint8Array): Promise<VerifiedSnapshot> {
  return describeBackup(await inspectBackup(file));
}

export function describeBackup({ name, bytes, place, list }: BackupSummary): VerifiedSnapshot {
  return { name, bytes, index: place.index, term: place.term, members: idsIn(list) };
}

/**
 * Verifies a backup and puts it into an empty directory, as a new cluster whose only member is `id`. Start that replica as
 * usual, and let the others join it with empty directories. After a crash, call it again. That never ends a hold.
 * @throws GraftError as {@link verifySnapshot}; `DIRECTORY_NOT_EMPTY`; `LOG_*`; `INVALID_*`.
 */
export async function restoreSnapshot(options: RestoreSnapshotOptions): Promise<Recovery> {
  checkOptions(options, { call: 'restoreSnapshot', prefix: '', names: RESTORE_OPTIONS });
  parseNodeId(options.id);
  await using backup = await openBackup(options.file, { directory: options.directory });
  return await restoreBackup(backup, options);
}

/** The part of {@link restoreSnapshot} that writes. */
export async function restoreBackup(
  backup: OpenBackup,
  options: Omit<RestoreSnapshotOptions, 'file'>,
): Promise<Recovery> {
  const { name, place, list } = backup;
  const { directory, storage } = options;
  const owner = { cluster: parseClusterName(options.name ?? name, 'name'), id: parseNodeId(options.id) };
  if (directory && storage === undefined) {
    // An empty directory of root is from `sudo mkdir`, or from a restore that was killed right after creating it.
    await unlessMissing(giveAwayDirectory(directory)).catch(async (error: unknown) => {
      throw await openFailure(`the log in ${directory} could not be opened`, directory, error);
    });
  }
  await using log = await RecoveringLog.open(options, owner);
  await log.assertEmpty(await backup.snapshot());
  // The entry comes first. A crash then leaves a log that cannot be started, instead of a snapshot of the old cluster
  // with no sign of the recovery.
  const isRenamed = owner.cluster !== name;
  const recovery =
    log.findOverruledRecovery(place.index) ??
    (await log.appendRecovery({ last: place, isRestarted: true, lists: [list], isRenamed }));
  await writeSnapshot(snapshotStreamsOf(log.stored), place, (await backup.snapshot()).read());
  return recovery;
}
