import { stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { describe } from '../../base/names.ts';
import { printable } from '../../base/printable.ts';
import { BackupDirectory, type HostBackup, MANIFEST } from '../../host/backup/backup-directory.ts';
import { FILES_AT_ONCE } from '../../host/backup/group-backups.ts';
import type { BackupProgress } from '../../replica/index.ts';
import { forEachAtOnce } from '../../runtime/concurrency.ts';
import type { CommandCall } from '../command.ts';
import { EXIT } from '../exit.ts';

const MAX_LINES = 20;

/** Returns the directory that `file` names, by itself or by its manifest. Undefined for anything else. */
export async function backupDirectoryOf(file: string): Promise<string | undefined> {
  if (file !== '-' && (await stat(file).catch(() => undefined))?.isDirectory()) return file;
  return basename(file) === MANIFEST ? dirname(file) : undefined;
}

/** Runs `graft snapshot verify` on the directory of a `host.backup()`. @returns the exit code. */
export async function verifyBackupDirectory(
  { terminal, signal }: CommandCall,
  file: string,
  onProgress: (progress: BackupProgress) => void,
): Promise<number> {
  const directory = new BackupDirectory(file);
  const { groups, ...gaps } = await directory.read();
  const totalBytes = groups.reduce((sum, group) => sum + group.bytes, 0);
  let bytes = 0;
  await forEachAtOnce(groups, FILES_AT_ONCE, async (group) => {
    await directory.verify(group, signal);
    bytes += group.bytes;
    onProgress({ bytes, totalBytes });
  });
  const { missing, incomplete = [] } = gaps;
  const headline =
    missing.length === 0
      ? `${file} is intact: ${groups.length} groups, ${bytes} bytes`
      : `${file} lacks ${missing.length} of ${groups.length + missing.length} groups. The others are intact: ${bytes} bytes`;
  const warnings = describeGaps(gaps).map((text) => terminal.paint('yellow', `! ${text}`));
  terminal.result({ file, groups: groups.length, bytes, ...gaps }, [headline, ...warnings]);
  return missing.length + incomplete.length === 0 ? EXIT.done : EXIT.degraded;
}

function describeGaps({ missing, incomplete = [], isStale }: Omit<HostBackup, 'groups'>): readonly string[] {
  const lines = [
    ...(isStale ? ['it was taken with stale: true, so it may lack recent writes and groups'] : []),
    ...missing.map(({ name, code, message }) => printable(`${describe(name)} is missing (${code}): ${message}`)),
    ...incomplete.map(({ name, isFilling, unappliedEntries }) =>
      isFilling
        ? `${describe(name)} comes from a copy that was still being filled`
        : `${describe(name)} lacks ${unappliedEntries} entries`,
    ),
  ];
  if (lines.length <= MAX_LINES) return lines;
  return [...lines.slice(0, MAX_LINES), `and ${lines.length - MAX_LINES} more; --json lists all`];
}
