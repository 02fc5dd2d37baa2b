import { chmod, mkdir, mkdtemp, readFile, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';

/** A directory of this test alone, which other users may enter; removed when the test ends. */
export async function scratchDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'graft-log-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  await chmod(directory, 0o755);
  return directory;
}

/** A directory of this test alone whose resolved path has exactly `bytes` bytes. `letter` fills up its name. */
export async function directoryOfLength(bytes: number, letter = 'd'): Promise<string> {
  const parent = await realpath(await scratchDirectory());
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
