// A token file with the single line `#abc` may hold a token that begins with `#`, as release 0.2 allowed, or the last
// token, commented out. Only the node's history tells them apart. If it guessed wrong, the holder of the retired token
// `abc` could send `#abc` after a restart.
import { access, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { errnoOf } from '../../storage/files/file-system.js';
import { makeDirectory, nodeFileSystem, syncDirectory } from '../../storage/files/node-file-system.js';
import { readSegments } from '../../storage/segments/read-segments.js';

/**
 * An empty file in the node's directory. `token-literal` records that the node has accepted such a line as a token.
 * `token-comments` overrides it, and records that `#` always begins a comment.
 */
type Marker = 'token-comments' | 'token-literal';

/** Whether a lone `#` line may be a token for the node in `directory`. False if the directory cannot be read. */
export async function mayHaveLoneToken(directory: string): Promise<boolean> {
  try {
    if (await exists(join(directory, 'token-comments'))) return false;
    if (!(await exists(directory)) || (await exists(join(directory, 'token-literal')))) return true;
    // Release 0.2 cannot open format 2, and 0.3 does not start with such a token.
    return !(await hasFormat2(directory));
  } catch {
    return false;
  }
}

export async function writeMarker(directory: string, marker: Marker): Promise<void> {
  await makeDirectory(directory);
  const path = join(directory, marker);
  // Root would remove an existing marker before creating it, and a crash in between would lose it.
  if (!(await exists(path))) {
    const file = await nodeFileSystem(process.platform).open(path, 'w');
    await file.sync().finally(() => file.close());
  }
  await syncDirectory(directory);
  // Otherwise the loss of `token-comments` would make a retired token valid again.
  if (marker === 'token-comments') await rm(join(directory, 'token-literal'), { force: true });
}

/** Only a configuration of format 2 has a roster (rule 45, formats). */
async function hasFormat2(directory: string): Promise<boolean> {
  const stored = await readSegments({ fs: nodeFileSystem(process.platform), directory });
  if (stored === undefined) return false;
  const latest = stored.lastWrite.records.findLast((record) => record.kind === 'voters') ?? stored.places.voters;
  return latest?.roster !== undefined;
}

async function exists(path: string): Promise<boolean> {
  try {
    await access(path);
    return true;
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return false;
    throw error;
  }
}
