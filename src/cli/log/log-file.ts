import { readFile } from 'node:fs/promises';
import { decodeLog } from '../../storage/vote-file/image.js';
import { lockHolderOf, lockText } from './lock-holder.js';
import { type ShownLog, unreadable } from './shown-log.js';

/**
 * Reads the file in which a node keeps its term and vote.
 * @param path the path as it was given.
 * @param file the real path. Links are resolved once, since the lock is beside the real file, and a save may replace it.
 * @throws GraftError `LOG_CORRUPT`, `LOG_READ_FAILED`, `LOG_TERM_TOO_LARGE`.
 */
export async function readLogFile(path: string, file: string): Promise<ShownLog> {
  const { term, votedFor: vote, nodeId: id, isNew } = decodeLog(await readFile(file).catch(unreadable(path)), path);
  const owner = await lockHolderOf(file);
  return {
    content: { file: path, id, term, vote, isNew, owner },
    rows: [
      ['file', path],
      ['node', id ?? 'unknown: a new log, or one that Go graft wrote'],
      ['term', String(term)],
      ['vote', vote === undefined ? 'none in this term' : JSON.stringify(vote)],
      ['new', isNew ? 'yes: its node waits longer before it votes' : 'no'],
      ['in use', lockText(owner)],
    ],
    checked: 'the digest is right',
  };
}
