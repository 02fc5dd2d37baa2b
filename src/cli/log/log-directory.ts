import { join } from 'node:path';
import { GraftError } from '../../base/errors.js';
import { nodeFileSystem } from '../../storage/files/node-file-system.js';
import { LOCKED_NAME } from '../../storage/segments/directory-log-storage.js';
import { inspectLog, type LogInspection } from '../../storage/segments/log-inspection.js';
import { lockHolderOf, lockText } from './lock-holder.js';
import { type ShownLog, unreadable } from './shown-log.js';

/** The number of times that a log is read while its replica runs. */
const ATTEMPTS = 10;

/**
 * Reads the directory in which a replica keeps its log.
 * @param path the path as it was given.
 * @param directory the real path.
 * @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`.
 */
export async function readLogDirectory(path: string, directory: string): Promise<ShownLog> {
  const {
    owner: of,
    storageId,
    hardState,
    isSeated,
    entries,
    snapshots,
    segments,
  } = await inspect(directory).catch(unreadable(path));
  const owner = await lockHolderOf(join(directory, LOCKED_NAME));
  const { term, votedFor: vote } = hardState;
  const snapshot = snapshots.at(-1);
  const bytes = segments.reduce((sum, segment) => sum + segment.bytes, 0);
  return {
    content: { directory: path, ...of, storageId, counts: isSeated, term, vote, entries, snapshots, segments, owner },
    rows: [
      ['directory', path],
      ['replica', `${of.id} of cluster ${of.cluster}`],
      ['storage id', String(storageId)],
      ['counts', isSeated ? 'yes' : 'not yet: its replica does not vote, and learns from the others'],
      ['term', String(term)],
      ['vote', vote ?? 'none in this term'],
      [
        'entries',
        entries === undefined ? 'none' : `${entries.first} to ${entries.last}, the last of term ${entries.lastTerm}`,
      ],
      ['snapshot', snapshot === undefined ? 'none' : `of entry ${snapshot.index}, with ${snapshot.bytes} bytes`],
      ['segments', `${segments.length}, with ${bytes} bytes`],
      ['in use', lockText(owner)],
    ],
    checked: 'every segment and snapshot is whole',
  };
}

/**
 * Reads a log, several times if need be. While its replica runs, a file may be written, or removed, between two steps of
 * the reading, which looks like damage.
 */
async function inspect(directory: string): Promise<LogInspection> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await inspectLog(nodeFileSystem(process.platform), directory);
    } catch (error) {
      const isDamaged = error instanceof GraftError && error.code === 'LOG_CORRUPT';
      const isInUse = (await lockHolderOf(join(directory, LOCKED_NAME))) !== undefined;
      if (!isDamaged || !isInUse || attempt === ATTEMPTS) throw error;
    }
  }
}
