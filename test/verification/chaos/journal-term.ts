import { readFile } from 'node:fs/promises';
import { parseElectionName, parsePoolName } from '../../../src/pool/core/ids.ts';
import { decodeJournal } from '../../../src/pool/storage/directory-journal.ts';

/**
 * Reads the newest term in which a voter has voted, or can no longer vote, in the election of a run.
 * @throws GraftError `LOG_CORRUPT`.
 */
export async function votedTermIn(path: string): Promise<number> {
  const durable = decodeJournal(await readFile(path), path);
  return durable.newestTerm(parsePoolName('chaos'), parseElectionName('chaos'));
}
