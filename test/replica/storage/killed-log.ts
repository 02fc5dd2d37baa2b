import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseClusterName, parseNodeId } from '../../../src/base/names.ts';
import { DirectoryLogStorage } from '../../../src/replica/storage/directory-log-storage.ts';
import { entry, hardState, LogUser } from '../../../src/testing/log-storage-suite/bench.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';

export const owner = { cluster: parseClusterName('owners'), id: parseNodeId('a') };
/** The length of a block on the disk, and of a small write. */
export const BLOCK = 4_096;

/** Makes a log of nine entries in three segments, one entry in a write, and leaves it as a killed process would. */
export async function killedLog(): Promise<{
  directory: string;
  storage: DirectoryLogStorage;
  segments: readonly string[];
}> {
  const directory = join(scratchDirectory(), 'log');
  const written = new DirectoryLogStorage({ directory, owner, segmentBytes: 4 * BLOCK });
  const user = await LogUser.open(written);
  for (let index = 1; index <= 9; index++) await user.write(hardState(index), entry(index, index));
  const copy = join(scratchDirectory(), 'log');
  await mkdir(copy);
  const segments = (await readdir(directory)).filter((name) => name.endsWith('.log')).sort();
  for (const name of segments) await writeFile(join(copy, name), await readFile(join(directory, name)));
  await user.log.close();
  return {
    directory: copy,
    storage: new DirectoryLogStorage({ directory: copy, owner, segmentBytes: 4 * BLOCK }),
    segments: segments.map((name) => join(copy, name)),
  };
}

/** Flips a bit of a file. */
export async function flip(path: string, at: number): Promise<void> {
  const bytes = await readFile(path);
  bytes[at] = (bytes[at] ?? 0) ^ 0x10;
  await writeFile(path, bytes);
}
