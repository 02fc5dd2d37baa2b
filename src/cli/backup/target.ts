import { readdir } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import type { Pieces } from '../../replica/backup/backup-stream.ts';
import { isDataFile } from '../../storage/files/ownership.ts';
import { UsageError } from '../exit.ts';

/** Where `graft snapshot save` puts a backup. It is opened before a member is asked, so that a mistake costs nothing. */
export interface BackupTarget extends AsyncDisposable {
  /** False for a pipe, whose reader has to store the backup. */
  readonly isDurable: boolean;
  /** Whether the backup goes to the standard output, which then must get nothing else. */
  readonly isStandardOutput: boolean;
  /** Resolves once the whole backup is verified and delivered. Rejects with a GraftError, or with the system's error. */
  write(backup: Pieces): Promise<void>;
}

export interface TargetOptions {
  /** As on the command line. */
  readonly file: string;
  readonly isStale: boolean;
  /** How long a named pipe may have no reader. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly warn: (text: string) => void;
}

/** The names that a node reads, replaces or deletes in its directory. */
const RESERVED_NAME = /^(?:\d{16}\.|group-\d+-\d+\.|token-|\.graft-)|^(?:segment|snapshot)\b.*\.tmp$|\.(?:lock|spare)$/;

/** A lock is a dangling link, which must not be followed like that of a user. */
export async function checkNotLock(options: TargetOptions): Promise<void> {
  if (options.file.endsWith('.lock')) await checkDataDirectory(options.file, options);
}

/** @throws UsageError if the backup would replace a file of a node, or be taken for one. */
export async function checkDataDirectory(path: string, { file, warn }: TargetOptions): Promise<void> {
  const [directory, name] = [dirname(path), basename(path)];
  // A drop directory may be writable and not readable.
  if (!(await readdir(directory).catch(() => [])).some(isDataFile)) return;
  const text = `${file} is in the data directory ${directory}`;
  if (RESERVED_NAME.test(name)) {
    throw new UsageError(`${text}, whose node uses such names: save it elsewhere`);
  }
  warn(`${text}, and would be lost with it: copy it to another disk`);
}
