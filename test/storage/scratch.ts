import { mkdir, readFile, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { scratchDirectory } from '../support/temporary-files.ts';

/** A directory of this test alone whose resolved path has exactly `bytes` bytes. `letter` fills up its name. */
export async function directoryOfLength(bytes: number, letter = 'd'): Promise<string> {
  const parent = await realpath(scratchDirectory());
  const missing = bytes - Buffer.byteLength(`${parent}/`);
  const size = Buffer.byteLength(letter);
  const directory = join(parent, 'd'.repeat(missing % size) + letter.repeat(Math.floor(missing / size)));
  await mkdir(directory);
  return directory;
}

/** The bytes of a log that Go graft wrote, or that was made from one. */
export function goLog(name: string): Promise<Uint8Array> {
  return readFile(fileURLToPath(new URL(`../fixtures/go-graft/log-${name}.json`, import.meta.url)));
}
