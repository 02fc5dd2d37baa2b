import { access, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errnoOf } from '../../storage/files/file-system.js';
import { syncDirectory } from '../../storage/files/node-file-system.js';

/**
 * An empty file in the node's directory. It records that `#` always begins a comment in this node's token file.
 *
 * A file with the single line `#abc` may hold a token that begins with `#`, as release 0.2 allowed, or the last token,
 * commented out. Only the file's history tells them apart. Without this marker, the holder of the retired token `abc`
 * could send `#abc` after a restart.
 */
const MARKER = 'token-comments';

/** A marker that cannot be checked counts as present. */
export function hasCommentMarker(directory: string): Promise<boolean> {
  return access(join(directory, MARKER)).then(
    () => true,
    (error: unknown) => errnoOf(error) !== 'ENOENT',
  );
}

export async function writeCommentMarker(directory: string): Promise<void> {
  await writeFile(join(directory, MARKER), '', { flush: true });
  await syncDirectory(directory);
}
