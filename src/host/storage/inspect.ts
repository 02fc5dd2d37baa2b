import { GraftError } from '../../base/errors.ts';
import type { GroupNumber } from '../../base/names.ts';
import { diagnose, diagnosisOf } from '../../base/remedies.ts';
import { isUnfinishedRestore } from '../../replica/core/raft/recovery.ts';
import type { Segment } from '../../replica/storage/log-directory.ts';
import type { LogOwner } from '../../replica/storage/log-storage.ts';
import { isCorruption, readSegments } from '../../replica/storage/read-segments.ts';
import { announce } from '../../replica/storage/segment-replay.ts';
import { readSnapshotPlaces } from '../../replica/storage/snapshot-files.ts';
import type { SegmentFileSystem } from '../../storage/files/file-system.ts';
import { parseCopyFile, prefixOf } from './copy-snapshots.ts';
import { SharedIndex } from './shared-index.ts';

/** The content of a host's directory, in summary. */
export interface HostInspection {
  readonly owner: LogOwner;
  readonly storageId: number;
  /** False until the host has founded or joined a cluster. */
  readonly hasCluster: boolean;
  /** The number of copies, without the catalogue. */
  readonly groups: number;
  readonly mark: GroupNumber;
  /** The size of the records that hold the groups' entries. */
  readonly liveBytes: number;
  readonly snapshots: { readonly files: number; readonly bytes: number };
  readonly segments: readonly Segment[];
  /** Set if the host was recovered beside a working cluster, and must not lead. */
  readonly isHeld?: true;
}

/**
 * Reads and checks a shared log with all snapshots, and changes nothing. Undefined if the directory is not a host's.
 * @throws GraftError `LOG_CORRUPT`, or the system's error.
 */
export async function inspectHostLog(fs: SegmentFileSystem, directory: string): Promise<HostInspection | undefined> {
  const names = await fs.readdir(directory);
  const index = new SharedIndex(directory, { names, durableIndex: 0 });
  const stored = await readSegments({ fs, directory, shared: index });
  if (stored?.isShared !== true) return undefined;
  const { owner, storageId, segments, lastWrite, places } = stored;
  if (lastWrite.read !== undefined) announce(index, lastWrite.read);
  index.replayed(places.nextIndex + lastWrite.records.length);
  const withFiles = new Set(names.map((name) => parseCopyFile(name)?.generation));
  const snapshots = { files: 0, bytes: 0 };
  let liveBytes = 0;
  for (const [group, { state, bytes }] of index.copies) {
    liveBytes += bytes;
    const prefix = prefixOf({ group, generation: state.generation });
    const log = { fs, directory, owner, prefix, storageId: state.storageId, progress: state };
    const found = withFiles.has(state.generation)
      ? await readSnapshotPlaces(log, names).catch((error: unknown) => failAt(group, error))
      : [];
    const snapshot = found.at(-1);
    if (state.firstIndex > (snapshot?.index ?? 0) + 1 && !isUnfinishedRestore({ ...state, snapshot })) {
      const text =
        `the log of group ${group} in ${directory} begins with entry ${state.firstIndex}, ` +
        `and the file ${prefix}*.snapshot with the state before that is missing`;
      failAt(group, diagnose('LOG_CORRUPT', { text, remedy: 'replaceData' }));
    }
    for (const place of found) {
      snapshots.files += 1;
      snapshots.bytes += place.bytes;
    }
  }
  const groups = index.copies.size - (index.copies.has(0) ? 1 : 0);
  const catalogue = index.copies.get(0)?.state;
  const isHeld = catalogue?.voters?.roster?.isHeld === true;
  const hasCluster = catalogue !== undefined && (catalogue.voters?.isInForce === true || catalogue.nextIndex > 1);
  return {
    owner,
    storageId,
    hasCluster,
    groups,
    mark: index.mark,
    liveBytes,
    snapshots,
    segments,
    ...(isHeld && { isHeld }),
  };
}

/** Only damage to the catalogue is a reason to replace the whole directory. */
function failAt(group: GroupNumber, error: unknown): never {
  if (group === 0 || !isCorruption(error)) throw error;
  const advice =
    'That file belongs to one group, which the host reports by name. If its other copies are intact, refill it ' +
    '(docs/operations/recovery.md#one-group-has-failed)';
  throw new GraftError('LOG_CORRUPT', `${diagnosisOf(error).text}. ${advice}`);
}
