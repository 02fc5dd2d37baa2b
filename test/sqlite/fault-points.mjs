// Stands in for node:fs/promises in a copy of the entry point. It does the real I/O, and reports the steps of a restore.
import * as fs from 'node:fs/promises';
import { basename } from 'node:path';

export * from 'node:fs/promises';

/** `writer` is the writing connection that was opened last. */
export const faults = { at: (_point) => undefined, writer: undefined };

export async function rename(from, to) {
  faults.at('before rename');
  await fs.rename(from, to);
  faults.at('after rename');
}

export async function open(path, flags) {
  const file = await fs.open(path, flags);
  const name = { wx: 'scratch file', 'r+': basename(path) }[flags] ?? 'folder';
  for (const [method, verb] of Object.entries({ appendFile: 'write', sync: 'sync', datasync: 'sync' })) {
    const original = file[method].bind(file);
    file[method] = (...args) => original(...args).then(() => faults.at(`${verb} ${name}`));
  }
  return file;
}

export async function access(path, mode) {
  if (faults.isRootReadOnly && mode & fs.constants.W_OK) throw new Error('EROFS');
  await fs.access(path, mode);
}
