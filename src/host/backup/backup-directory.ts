import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { SnapshotStream } from '../../base/backups.ts';
import { causeText, GraftError } from '../../base/errors.ts';
import {
  arrayOf,
  INVALID,
  isCount,
  matching,
  memberOf,
  objectWith,
  optional,
  parseJsonObject,
} from '../../base/json.ts';
import { describe, isNodeId, type NodeId } from '../../base/names.ts';
import { invalidOption } from '../../base/options.ts';
import { type BackupSummary, inspectBackup } from '../../replica/backup/backup-reader.ts';
import { hashOf } from '../../replica/backup/recovering-log.ts';
import { MAX_MEMBERS } from '../../replica/core/membership/roster.ts';
import { errnoOf, logFailure, unlessMissing } from '../../storage/files/file-system.ts';
import { makeDirectory, syncDirectory } from '../../storage/files/node-file-system.ts';
import { isGroupName } from '../options.ts';

/** A group in a backup of all groups. */
export interface SavedGroup {
  readonly name: string;
  /** The name of an ordinary backup in the directory. It is a number, since the name of a group may be any text. */
  readonly file: string;
  readonly bytes: number;
  /** Of the file, in hexadecimal. The file's own checksum cannot tell that it belongs to another group or backup. */
  readonly sha256: string;
  /** The hosts on which the group was placed. Absent for all hosts, and with `copies`. */
  readonly voters?: readonly NodeId[] | undefined;
  /** Set if the cluster chose its hosts. A restore chooses new ones. */
  readonly copies?: number | undefined;
}

/** The error of one group among many. */
export interface GroupFailure {
  readonly name: string;
  readonly code: string;
  readonly message: string;
}

/** What `ReplicaHost.backup` has saved. Its manifest has the same fields. */
export interface HostBackup {
  readonly groups: readonly SavedGroup[];
  /** The groups that the backup lacks. `NOT_HERE` means that all their hosts are down. */
  readonly missing: readonly GroupFailure[];
  /**
   * Set if it was taken with `stale: true`. It may then lack writes, placements and whole groups that the host did not know
   * of, and that `missing` and `incomplete` therefore cannot name. A stored manifest may not tell.
   */
  readonly isStale?: true | undefined;
  /** In a stale backup, the saved groups that are known to be behind. */
  readonly incomplete?:
    | readonly {
        readonly name: string;
        /** How many later entries the host had in its log. They may be acknowledged writes. */
        readonly unappliedEntries: number;
        /** Whether the host's replica was still catching up after it was created, and so may lack any amount. */
        readonly isFilling: boolean;
      }[]
    | undefined;
}

export type IncompleteGroup = NonNullable<HostBackup['incomplete']>[number];

/** What `ReplicaHost.restoreAll` has done, and what its backup lacked. */
export interface HostRestore extends Pick<HostBackup, 'missing' | 'isStale' | 'incomplete'> {
  readonly restored: readonly string[];
  /** The groups that were left alone, since they exist and `replace` was not given. Each is the saved group, or comes from a restore or a recovery. */
  readonly existing: readonly string[];
  /**
   * The groups whose replica cannot start on the backup, whose `voters` name a host that this cluster lacks, that no majority of
   * their hosts could take, or that a request has created empty.
   */
  readonly failed: readonly GroupFailure[];
}

export const MANIFEST = 'manifest.json';
const MANIFEST_VERSION = 1;

const text = matching((value): value is string => typeof value === 'string');
const count = matching(isCount);
const name = matching(isGroupName);
const readGroup = objectWith<SavedGroup>({
  name,
  file: matching((value): value is string => typeof value === 'string' && /^\d{1,16}\.snapshot$/.test(value)),
  bytes: count,
  sha256: text,
  voters: optional(arrayOf(matching(isNodeId), MAX_MEMBERS)),
  copies: optional(memberOf([1, 3, 5])),
});
const readIncomplete = objectWith<IncompleteGroup>({
  name,
  unappliedEntries: count,
  isFilling: memberOf([true, false]),
});
const readManifest = objectWith<HostBackup & { readonly version: number }>({
  version: memberOf([MANIFEST_VERSION]),
  groups: arrayOf(readGroup, Number.POSITIVE_INFINITY),
  missing: arrayOf(objectWith<GroupFailure>({ name, code: text, message: text }), Number.POSITIVE_INFINITY),
  isStale: optional(memberOf([true])),
  incomplete: optional(arrayOf(readIncomplete, Number.POSITIVE_INFINITY)),
});

/** The files of a backup of all groups (docs/internals/formats.md). The manifest comes last, so only a whole one has it. */
export class BackupDirectory {
  readonly #path: string;
  /** The files that this object has created. */
  readonly #written = new Set<string>();
  #isNew = false;

  /** @throws GraftError `INVALID_OPTION`. */
  constructor(directory: string) {
    if (typeof directory !== 'string' || directory === '') throw invalidOption('directory', directory, 'give a path');
    this.#path = resolve(directory);
  }

  pathOf(file: string): string {
    return join(this.#path, file);
  }

  /** @throws GraftError `DIRECTORY_NOT_EMPTY`, `LOG_WRITE_FAILED`. */
  async create(): Promise<void> {
    this.#isNew = (await unlessMissing(stat(this.#path)).catch(this.#unwritable)) === undefined;
    await makeDirectory(this.#path).catch(this.#unwritable);
    const names = await readdir(this.#path).catch(this.#unwritable);
    // The root of a volume has that folder.
    if (names.every((each) => each === 'lost+found')) return;
    throw new GraftError('DIRECTORY_NOT_EMPTY', `directory ${this.#path} is not empty: give each backup a new one`);
  }

  /** @throws GraftError `LOG_WRITE_FAILED`; the error of the stream. No file is left then. */
  async add(at: number, stream: SnapshotStream): Promise<Omit<SavedGroup, 'name' | 'voters' | 'copies'>> {
    const file = `${at}.snapshot`;
    return { file, bytes: stream.bytes, sha256: await this.#write(file, stream) };
  }

  /** Checks the checksum of a file that came from another host. @throws GraftError `BACKUP_CORRUPT`. No file is left then. */
  async checkAdded(file: string, signal: AbortSignal | undefined): Promise<void> {
    try {
      await inspectBackup(this.pathOf(file), signal);
    } catch (error) {
      await this.#remove(file);
      throw error;
    }
  }

  /** Makes the backup complete and durable. @throws GraftError `LOG_WRITE_FAILED`. The groups' files are kept then. */
  async finish(backup: HostBackup): Promise<void> {
    const temporary = `${MANIFEST}.part`;
    const manifest = Buffer.from(`${JSON.stringify({ version: MANIFEST_VERSION, ...backup }, null, 1)}\n`);
    const failures: unknown[] = [];
    try {
      await this.#write(temporary, [manifest]);
      // A restore verifies every file, so a manifest that outlasts one of them does no harm.
      await syncDirectory(this.#path).catch((error: unknown) => failures.push(error));
      await rename(this.pathOf(temporary), this.pathOf(MANIFEST));
    } catch (error) {
      const cause = error instanceof GraftError ? error.cause : error;
      throw this.#kept(`has no ${MANIFEST}, so only restore() can read its files`, cause);
    }
    await syncDirectory(this.#path).catch((error: unknown) => failures.push(error));
    await syncDirectory(dirname(this.#path)).catch((error: unknown) => {
      // The parent of a mount point may be read-only, and a service may be allowed to enter a parent but not to open it.
      if (this.#isNew && errnoOf(error) !== 'EACCES') failures.push(error);
    });
    if (failures.length > 0) throw this.#kept('is whole, but may not survive a power cut', failures[0]);
  }

  #kept(problem: string, cause: unknown): GraftError {
    const text = `backup ${this.#path} ${problem}: ${causeText(cause)}. It was kept. Take another in a new directory`;
    return new GraftError('LOG_WRITE_FAILED', text, { cause });
  }

  /** Removes what was written, so that the call can be repeated. Never rejects. */
  async discard(): Promise<void> {
    for (const file of [...this.#written].reverse()) await this.#remove(file);
  }

  /** @throws GraftError `BACKUP_CORRUPT`, `LOG_READ_FAILED`. */
  async read(): Promise<HostBackup> {
    if (!(await stat(this.#path).catch(this.#unreadable)).isDirectory()) {
      const advice = 'give the directory that host.backup() wrote, or restore one snapshot file with host.restore()';
      throw new GraftError('LOG_READ_FAILED', `backup ${this.#path} is not a directory: ${advice}`);
    }
    const bytes = await unlessMissing(readFile(this.pathOf(MANIFEST))).catch(this.#unreadable);
    if (bytes === undefined)
      throw this.#corrupt(
        `it has no ${MANIFEST}, so host.backup() has not finished it, or did not write this directory`,
      );
    const manifest = readManifest(parseJsonObject(bytes));
    if (manifest === INVALID) throw this.#corrupt(`its ${MANIFEST} is damaged, or is from a later release`);
    const { groups, missing, isStale, incomplete } = manifest;
    if (new Set(groups.map((group) => group.name)).size < groups.length) {
      throw this.#corrupt(`its ${MANIFEST} lists a group twice`);
    }
    return { groups, missing, ...(isStale && { isStale }), ...(incomplete && { incomplete }) };
  }

  /** Checks a file against its checksum and the manifest. @throws GraftError `BACKUP_CORRUPT`, `LOG_READ_FAILED`. */
  async verify(group: SavedGroup, signal?: AbortSignal): Promise<BackupSummary> {
    const path = this.pathOf(group.file);
    const what = `the file ${group.file} of group ${describe(group.name)}`;
    if ((await unlessMissing(stat(path)).catch(this.#unreadable)) === undefined)
      throw this.#corrupt(`${what} is missing`);
    const summary = await inspectBackup(path, signal);
    if ((await hashOf(createReadStream(path)).catch(this.#unreadable)) !== group.sha256) {
      throw this.#corrupt(`${what} is not the one that was saved`);
    }
    return summary;
  }

  /** @returns the SHA-256 of the file. */
  async #write(file: string, parts: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<string> {
    // A backup has all values, so only its owner may read it. Of two backups into one directory, one fails here.
    const handle = await open(this.pathOf(file), 'wx', 0o600).catch(this.#unwritable);
    this.#written.add(file);
    try {
      const hash = createHash('sha256');
      for await (const part of parts) {
        hash.update(part);
        await handle.writeFile(part).catch(this.#unwritable);
      }
      await handle.sync().catch(this.#unwritable);
      return hash.digest('hex');
    } catch (error) {
      await this.#remove(file);
      throw error;
    } finally {
      await handle.close().catch(this.#unwritable);
    }
  }

  async #remove(file: string): Promise<void> {
    await rm(this.pathOf(file), { force: true }).catch(() => undefined);
  }

  readonly #unwritable = (error: unknown): never => {
    throw logFailure('LOG_WRITE_FAILED', `backup ${this.#path} could not be written`, error);
  };

  readonly #unreadable = (error: unknown): never => {
    throw logFailure('LOG_READ_FAILED', `backup ${this.#path} cannot be read`, error);
  };

  #corrupt(reason: string): GraftError {
    const advice = 'Nothing was restored. Copy it again, use another one, or restore single files with restore()';
    return new GraftError('BACKUP_CORRUPT', `backup ${this.#path} is not whole: ${reason}. ${advice}`);
  }
}
