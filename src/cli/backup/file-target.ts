import { randomBytes } from 'node:crypto';
import { copyFile, type FileHandle, link, lstat, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { GraftError } from '../../base/errors.ts';
import { type BackupSummary, inspectBackup, peekBackup } from '../../replica/backup/backup-reader.ts';
import type { Pieces } from '../../replica/backup/backup-stream.ts';
import { errnoOf, unlessMissing } from '../../storage/files/file-system.ts';
import { isSameFile, type NamedFile } from '../../storage/files/named-files.ts';
import { syncDirectory } from '../../storage/files/node-file-system.ts';
import { UsageError } from '../exit.ts';
import { type BackupTarget, checkDataDirectory, type TargetOptions } from './target.ts';

/** Gives the backup its name only when it is durable and verified, so that a failure never replaces a good one. */
export class FileTarget implements BackupTarget {
  readonly isDurable = true;
  readonly isStandardOutput = false;
  readonly #target: NamedFile;
  readonly #options: TargetOptions;
  readonly #temporary: string;
  readonly #handle: FileHandle;

  static async open(target: NamedFile, options: TargetOptions): Promise<FileTarget> {
    if (/\.(?:gz|zst|xz|bz2)$/.test(options.file)) {
      const advice = 'give another name, or pipe graft snapshot save - into a compressor';
      throw new UsageError(
        `${options.file} is the name of a compressed file, and this command does not compress: ${advice}`,
      );
    }
    await checkDataDirectory(target.path, options);
    // Not the pid, which is the same in two containers that share a volume.
    const temporary = `${target.path}.${randomBytes(4).toString('hex')}.part`;
    // A backup has all values, so only its owner may read it.
    return new FileTarget(target, options, temporary, await open(temporary, 'wx', 0o600));
  }

  private constructor(target: NamedFile, options: TargetOptions, temporary: string, handle: FileHandle) {
    this.#target = target;
    this.#options = options;
    this.#temporary = temporary;
    this.#handle = handle;
  }

  async write(backup: Pieces): Promise<void> {
    const { path, stats } = this.#target;
    const { file, signal, warn } = this.#options;
    for await (const part of backup) await this.#handle.writeFile(part);
    const [summary] = await Promise.all([inspectBackup(this.#temporary), this.#handle.sync()]);
    await this.#handle.close();
    await this.#protectPrevious(summary);
    signal.throwIfAborted();
    await rename(this.#temporary, path);
    await syncDirectory(dirname(path));
    if ((stats?.nlink ?? 1) > 1) warn(`the other hard links of ${file} keep their previous content`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // An error here would hide the one that has ended the save.
    await this.#handle.close().catch(() => undefined);
    await rm(this.#temporary, { force: true }).catch(() => undefined);
  }

  /** Deals with a backup at the target that may have writes which the new one lacks. */
  async #protectPrevious(next: BackupSummary): Promise<void> {
    const { path, stats: atStart } = this.#target;
    const { file, isStale, signal } = this.#options;
    let stats = await unlessMissing(lstat(path));
    while (stats?.isFile() && !signal.aborted) {
      const previous = await inspectUnlessSuperseded(path, next);
      const isConcurrent = !isSameFile(stats, atStart) || stats.mtimeMs !== atStart?.mtimeMs;
      if (previous?.name === next.name) {
        const isKeptAnyway = isOtherCluster(previous, next);
        if ((isStale || isConcurrent) && !isKeptAnyway && isNewer(previous, next)) {
          const text = `${file} has a newer backup, up to entry ${previous.place.index} instead of ${next.place.index}`;
          const why = isConcurrent ? 'another save has written it meanwhile' : 'ask another member with --from';
          throw new GraftError('UNSAFE_CHANGE', `${text}, and was kept: ${why}. To have both, give another FILE`);
        }
        if (isOtherHistory(previous, next)) await this.#keep(previous);
      }
      // Verifying a large file takes long enough for another save to finish.
      const checked = stats;
      stats = await unlessMissing(lstat(path));
      if (isSameFile(stats, checked)) return;
    }
  }

  /**
   * After all disks were lost, or a group was removed and created again, the nightly job would otherwise replace the last
   * backup with an empty one.
   */
  async #keep({ place }: BackupSummary): Promise<void> {
    const { path } = this.#target;
    const kept = `${path}.${place.term}-${place.index}.kept`;
    try {
      await link(path, kept);
    } catch (error) {
      // Some file systems have no hard links. Copying a file onto another link to itself changes nothing.
      if (errnoOf(error) === 'ENOENT') return;
      await copyFile(path, kept);
      await using copy = await open(kept, 'r');
      await copy.sync();
    }
    await syncDirectory(dirname(path));
    const text = 'the previous backup is of another cluster or group, or from before a recovery';
    this.#options.warn(`${text}, and is kept as ${kept}`);
  }
}

/** An earlier backup of the same history is replaced whether it is intact or not, so only its start is read. */
async function inspectUnlessSuperseded(path: string, next: BackupSummary): Promise<BackupSummary | undefined> {
  const claimed = await peekBackup(path);
  if (claimed !== undefined && !isNewer(claimed, next) && !isOtherHistory(claimed, next)) return undefined;
  return await inspectBackup(path).catch(() => undefined);
}

function isNewer({ place: one }: BackupSummary, { place: other }: BackupSummary): boolean {
  return one.term === other.term ? one.index > other.index : one.term > other.term;
}

function isOtherHistory(previous: BackupSummary, next: BackupSummary): boolean {
  return previous.place.index > next.place.index || isOtherCluster(previous, next);
}

/** The terms and indexes of two clusters do not tell which backup is newer. */
function isOtherCluster(previous: BackupSummary, next: BackupSummary): boolean {
  const clusterId = previous.list?.roster?.clusterId ?? 0;
  return clusterId !== 0 && clusterId !== next.list?.roster?.clusterId;
}
