import type { SnapshotStream } from '../base/backups.js';
import { causeText, GraftError } from '../base/errors.js';
import { invalidOption } from '../base/options.js';
import { diagnose } from '../base/remedies.js';
import { unknownGroup } from '../core/host/catalogue-state.js';
import type { Administered } from '../replica/admin.js';
import type { SnapshotOptions } from '../replica/backups.js';
import { forEachAtOnce } from '../runtime/concurrency.js';
import {
  BackupDirectory,
  type GroupFailure,
  type HostBackup,
  type IncompleteGroup,
  type SavedGroup,
} from './backup-directory.js';
import type { GroupCalls } from './group-calls.js';
import { assertOpen, type HostParts } from './host-parts.js';
import { notHere } from './local-groups.js';
import { type BackupOptions, parseGroupName } from './options.js';

export interface BackupHost<Group> extends HostParts<Group> {
  readonly calls: GroupCalls<Group>;
}

interface GroupSnapshot {
  readonly stream: SnapshotStream;
  /** Whether it is a stale one of a replica that had not caught up since it was created. */
  readonly isFilling: boolean;
}

/** A backup of all groups that is being written. */
interface PendingBackup {
  readonly directory: BackupDirectory;
  readonly options: SnapshotOptions;
  readonly saved: SavedGroup[];
  readonly missing: GroupFailure[];
  readonly incomplete: IncompleteGroup[];
}

/** How many files are encoded or verified at once. Each takes a time slice in every turn of the event loop. */
export const FILES_AT_ONCE = 8;

/** Backs up the groups of a running host (docs/internals/groups.md, rule G19, backup and recovery). */
export class GroupBackups<Group> {
  readonly #host: BackupHost<Group>;

  constructor(host: BackupHost<Group>) {
    this.#host = host;
  }

  /** See `ReplicaHost.snapshot`. */
  async snapshot(name: string, options: SnapshotOptions): Promise<SnapshotStream> {
    return (await this.#take(name, options)).stream;
  }

  async #take(name: string, options: SnapshotOptions): Promise<GroupSnapshot> {
    const { groups, calls } = this.#host;
    const { stale, signal } = options;
    const local = stale === true ? groups.get(name) : undefined;
    const copy = local ?? (await calls.find(parseGroupName(name), { signal }));
    // Opening would restart it, perhaps on a state that has diverged.
    if (copy.failure !== undefined) throw copy.failure;
    if ((await copy.tryOpen(signal)) === undefined) {
      assertOpen(this.#host, 'snapshot');
      // A restore or a refill has replaced the copy meanwhile, or else this throws.
      await calls.find(name, { signal });
      return await this.#take(name, options);
    }
    if (copy.replica === undefined) throw unknownGroup(name);
    const isFilling = stale === true && this.isFilling(name);
    return { stream: await copy.replica.backups.create(options), isFilling };
  }

  /** A host never serves its catalogue, which would pass for a backup of its groups and has none of their data. */
  async snapshotForOperator(group: unknown, options: SnapshotOptions): ReturnType<Administered['snapshot']> {
    if (group === undefined) {
      const text = `${this.#host.id} is a host of many groups: name one with --group or the option group`;
      throw new GraftError('INVALID_OPTION', `${text}, or back up all of them with host.backup(directory)`);
    }
    if (typeof group !== 'string') throw invalidOption('group', group, 'give a string');
    const { stream, isFilling } = await this.#take(group, options);
    // The status of a host does not show this for a group.
    return { stream, ...(options.stale === true && { isFilling }) };
  }

  /** Whether the local replica of this group has not caught up since it was created. */
  isFilling(name: string): boolean {
    return this.#host.groups.get(name)?.replica?.isFilling === true;
  }

  /** See `ReplicaHost.backup`. */
  async backup(path: string, options: BackupOptions): Promise<HostBackup> {
    const { stale, signal, onProgress } = options;
    const directory = new BackupDirectory(path);
    if (stale !== true) await this.#host.catalogue.read({ signal });
    const names = this.#knownNames();
    const pending: PendingBackup = { directory, options: { stale, signal }, saved: [], missing: [], incomplete: [] };
    const { saved, missing, incomplete } = pending;
    await directory.create();
    try {
      await forEachAtOnce(names, FILES_AT_ONCE, async (name, at) => {
        await this.#save(pending, name, at);
        signal?.throwIfAborted();
        if (this.#host.isOpen) onProgress?.({ name, groups: saved.length + missing.length, totalGroups: names.length });
      });
      if (saved.length === 0) assertOpen(this.#host, 'backup');
    } catch (error) {
      // The caller has given up, or the volume is full, which may be that of the log. The call can be repeated.
      await directory.discard();
      throw error;
    }
    // A host may close because its log is corrupt, so what it has saved until then may be the last good copy.
    const isCutShort = !this.#host.isOpen && missing.length > 0;
    const staleness = stale === true && { isStale: stale, incomplete: incomplete.sort(byName) };
    const backup = { groups: saved.sort(byName), missing: missing.sort(byName), ...staleness };
    await directory.finish(backup);
    if (!isCutShort) return backup;
    const text = `host ${this.#host.id} closed after saving ${saved.length} of ${names.length} groups in ${path}`;
    throw new GraftError('NODE_CLOSED', `${text}. They were kept, and the manifest names the others as missing`);
  }

  /** A catalogue without a leader may not have applied anything. */
  #knownNames(): readonly string[] {
    const { catalogue, groups } = this.#host;
    const stored = catalogue.isCurrent ? [] : Array.from(groups.copies.values(), ({ name }) => name);
    return [...new Set([...catalogue.machine.listings.keys(), ...stored])].sort();
  }

  /** @throws GraftError `LOG_WRITE_FAILED` of the backup's directory. A group that has failed with that code is only missing. */
  async #save(
    { directory, options, saved, missing, incomplete }: PendingBackup,
    name: string,
    at: number,
  ): Promise<void> {
    const listing = this.#host.catalogue.machine.listings.get(name);
    // A list that the removal of hosts has shortened would be restored as if the user had asked for so few copies.
    const voters = listing?.policy ?? listing?.voters;
    let isWriting = false;
    try {
      const { stream, isFilling } = await this.#takeKnown(name, options);
      const { unappliedEntries } = stream;
      isWriting = true;
      saved.push({ name, ...(await directory.add(at, stream)), ...(voters && { voters }) });
      if (isFilling || unappliedEntries > 0) incomplete.push({ name, unappliedEntries, isFilling });
    } catch (error) {
      if (isWriting && error instanceof GraftError && error.code === 'LOG_WRITE_FAILED') throw error;
      missing.push(failureOf(name, error));
    }
  }

  /** Without a leader, each group that does not run here would otherwise wait for the catalogue until its timeout. */
  async #takeKnown(name: string, options: SnapshotOptions): Promise<GroupSnapshot> {
    const { catalogue, groups, id } = this.#host;
    assertOpen(this.#host, 'backup');
    if (groups.get(name) === undefined) {
      const placement = catalogue.placementOf(catalogue.machine.listings.get(name) ?? {});
      if (!placement.has(id)) throw notHere(name, placement.keys());
      if (!catalogue.isCurrent) {
        const text = `host ${id} cannot start this group until the catalogue has a leader. Back it up on another host`;
        throw diagnose('NO_LEADER', { text, remedy: 'recoverCluster' });
      }
    }
    return await this.#take(name, options);
  }
}

export function failureOf(name: string, error: unknown): GroupFailure {
  return { name, code: error instanceof GraftError ? error.code : 'HANDLER_FAILED', message: causeText(error) };
}

export function byName(one: { readonly name: string }, other: { readonly name: string }): number {
  return one.name < other.name ? -1 : 1;
}
