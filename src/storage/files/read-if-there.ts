import { unlessMissing } from './errno.js';
import type { LogFileSystem } from './log-file-system.js';

/** Reads a whole file. Resolves with undefined if there is none, and rejects with the system's error otherwise. */
export async function readIfThere(fs: LogFileSystem, path: string): Promise<Uint8Array | undefined> {
  const handle = await unlessMissing(fs.open(path, 'r'));
  if (handle === undefined) return undefined;
  try {
    return await handle.readFile();
  } finally {
    await handle.close();
  }
}
