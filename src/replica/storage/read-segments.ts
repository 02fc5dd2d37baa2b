import { join } from 'node:path';
import { GraftError } from '../../base/errors.ts';
import { diagnose, diagnosisOf } from '../../base/remedies.ts';
import { readIfThere } from '../../storage/files/file-system.ts';
import type { LogOutline } from '../core/replication/durable-log.ts';
import type { LogIndex } from '../core/replication/log.ts';
import { MARKER_NAME, markedIndex } from './durable-marker.ts';
import { indexAfter } from './entry-places.ts';
import { type AnyLogDirectory, numberInName, SEGMENT_NAME, type Segment, SNAPSHOT_NAME } from './log-directory.ts';
import type { LogOwner } from './log-storage.ts';
import type { LogWrite } from './records.ts';
import { readWrites, SegmentReplay, type StoredSegments } from './segment-replay.ts';

/**
 * Reads all segments. Returns undefined if there are none. A corrupt segment is skipped, with all before it, if the newest
 * snapshot covers their entries. They stay in `segments`, so the next compaction removes them.
 * @throws GraftError `LOG_CORRUPT`, `LOG_OWNED_BY_OTHER_ID`, or the system's error.
 */
export async function readSegments(options: AnyLogDirectory): Promise<StoredSegments | undefined> {
  const { fs, directory, owner, shared } = options;
  const listing = [...(await fs.readdir(directory))].sort();
  const names = listing.filter((name) => SEGMENT_NAME.test(name));
  const snapshotIndex = numberInName(listing.findLast((name) => SNAPSHOT_NAME.test(name)) ?? '0');
  const segments: Segment[] = [];
  const corrupt: GraftError[] = [];
  let log: SegmentReplay | undefined;
  let storageId: number | undefined;
  for (const [at, name] of names.entries()) {
    const path = join(directory, name);
    const next = names[at + 1];
    const bytes = (await readIfThere(fs, path)) ?? new Uint8Array();
    const segment = { path, firstWrite: numberInName(name), bytes: bytes.length };
    segments.push(segment);
    try {
      const writes = readWrites(bytes, { ...segment, end: next === undefined ? undefined : numberInName(next) });
      storageId ??= writes[0].storageId;
      log ??= new SegmentReplay(writes[0], path, shared, storageId);
      if (owner !== undefined) checkKind(writes[0], options);
      if (owner !== undefined) checkOwner(writes[0], owner, path);
      log.read(writes, segment);
    } catch (error) {
      if (!isCorruption(error) || snapshotIndex === 0 || next === undefined) throw error;
      corrupt.push(error);
      log = undefined;
    }
  }
  const stored = log?.end(segments);
  // The snapshot's last entry has to remain. Only its term shows whether the later entries continue that snapshot.
  if (stored && corrupt.length > 0 && outlineOf(stored).firstIndex > snapshotIndex) throw corrupt.at(-1);
  if (shared === undefined && stored?.isShared !== true) checkEnd(stored, directory, listing);
  for (const error of corrupt) options.skipped?.(error);
  return stored;
}

/** False for an intact file that another release or another node has written. */
export function isCorruption(error: unknown): error is GraftError {
  return error instanceof GraftError && error.code === 'LOG_CORRUPT' && diagnosisOf(error).remedy === 'replaceData';
}

/** A log that has lost its end is valid by itself. Only the files beside it show that there was more. */
function checkEnd(stored: StoredSegments | undefined, directory: string, listing: readonly string[]): void {
  if (stored === undefined) {
    const witness = listing.find((name) => SNAPSHOT_NAME.test(name) || MARKER_NAME.test(name));
    if (witness === undefined) return;
    const text = `directory ${directory} has ${witness}, but all log segments are missing. Nothing was changed`;
    throw diagnose('LOG_CORRUPT', { text, remedy: 'replaceData' });
  }
  const [last, marked] = [stored.lastWrite.number, markedIndex(listing, stored.storageId)];
  if (last >= marked) return;
  const text =
    `the log in ${directory} ends with write ${last}, but write ${marked} was durable: its last segment is missing, ` +
    'or is an older copy. Nothing was changed';
  const note =
    'if no better copy exists, accept the loss: move the file *.durable out of the directory, and force a new cluster';
  throw diagnose('LOG_CORRUPT', { text, remedy: 'replaceData', note });
}

/** Describes the log with its last write. Call it before that write is applied to `places`. */
export function outlineOf({
  storageId,
  places,
  lastWrite,
}: StoredSegments): LogOutline & { readonly firstIndex: LogIndex } {
  const { records } = lastWrite;
  return {
    storageId,
    hardState: records.findLast((record) => record.kind === 'hardState') ?? places.hardState,
    voters: records.findLast((record) => record.kind === 'voters') ?? places.voters,
    firstIndex: records.findLast((record) => record.kind === 'restart')?.next ?? places.firstIndex,
    nextIndex: indexAfter(records, places.nextIndex) ?? places.nextIndex,
  };
}

function checkKind({ header }: LogWrite, { directory, shared }: AnyLogDirectory): void {
  if (header === undefined || (header.isShared === true) === (shared !== undefined)) return;
  throw otherKindError(directory, header.owner, header.isShared === true);
}

/** Creates the error for a host's directory that is taken for a replica's, or the reverse. */
export function otherKindError(directory: string, { id, cluster }: LogOwner, isShared: boolean): GraftError {
  const owner = `${id} of cluster ${cluster}`;
  const text = isShared
    ? `holds the groups of the ReplicaHost ${owner}, not the log of a single replica: open it with ReplicaHost`
    : `holds the log of the single replica ${owner}, not the groups of a ReplicaHost: open it with Replica`;
  return new GraftError('LOG_OWNED_BY_OTHER_ID', `directory ${directory} ${text}, or give another directory`);
}

function checkOwner({ header }: LogWrite, owner: LogOwner, path: string): void {
  if (header === undefined || (header.owner.cluster === owner.cluster && header.owner.id === owner.id)) return;
  const { cluster, id } = header.owner;
  throw new GraftError(
    'LOG_OWNED_BY_OTHER_ID',
    `log segment ${path} belongs to node ${id} of cluster ${cluster}, and not to ${owner.id} of ${owner.cluster}: ` +
      'give every node a directory of its own',
  );
}
