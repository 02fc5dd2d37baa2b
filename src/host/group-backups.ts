import type { SnapshotStream } from '../base/backups.js';
import { causeText, GraftError } from '../base/errors.js';
import { invalidOption } from '../base/options.js';
import { unknownGroup } from '../core/host/catalogue-state.js';
import type { Administered } from '../replica/admin.js';
import type { SnapshotOptions } from '../replica/backups.js';
import { forEachAtOnce } from '../runtime/concurrency.js';
import { BackupDirectory, type GroupFailure, type HostBackup, type SavedGroup } from './backup-directory.js';
import type { GroupCalls } from './group-calls.js';
import { assertOpen, type HostParts } from './host-parts.js';
import { notHere } from './local-groups.js';
import { type BackupOptions, parseGroupName } from './options.js';

export interface BackupHost<Group> extends HostParts<Group> {
  readonly calls: GroupCalls<Group>;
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
    const { groups, calls } = this.#host;
    const { stale, signal } = options;
    const local = stale === true ? groups.get(name) : undefined;
    const copy = local ?? (await calls.find(parseGroupName(name), { signal }));
    // Opening would restart it, perhaps on a state that has diverged.
    if (copy.failure !== undefined) throw copy.failure;
    await copy.open(signal);
    if (copy.replica === undefined) throw unknownGroup(name);
    return await copy.replica.backups.create(options);
  }

  /** A host never serves its catalogue, which would pass for a backup of its groups and has none of their data. */
  async snapshotForOperator(group: unknown, options: SnapshotOptions): ReturnType<Administered['snapshot']> {
    if (group === undefined) {
      const text = `${this.#host.id} is a host of many groups: name one with --group or the option group`;
      throw new GraftError('INVALID_OPTION', `${text}, or back up all of them with host.backup(directory)`);
    }
    if (typeof group !== 'string') throw invalidOption('group', group, 'give a string');
    // The status of a host does not show this for a group.
    const filling = options.stale === true && { isFilling: this.isFilling(group) };
    return { stream: await this.snapshot(group, options), ...filling };
  }

  /** Whether the local replica of this group has not caught up since it was created. */
  isFilling(name: string): boolean {
    return this.#host.groups.get(name)?.replica?.isFilling === true;
  }

  /** See `ReplicaHost.backup`. */
  async backup(path: string, options: BackupOptions): Promise<HostBackup> {
    const { catalogue, groups } = this.#host;
    const { stale, signal, onProgress } = options;
    const directory = new BackupDirectory(path);
    if (stale !== true) await catalogue.read({ signal });
    // A catalogue without a leader may not have applied anything.
    const local = catalogue.isCurrent ? [] : Array.from(groups.copies.values(), ({ name }) => name);
    const names = [...new Set([...catalogue.machine.listings.keys(), ...local])].sort();
    const [saved, missing]: [SavedGroup[], GroupFailure[]] = [[], []];
    await directory.create();
    try {
      await forEachAtOnce(names, FILES_AT_ONCE, async (name, at) => {
        const voters = catalogue.machine.listings.get(name)?.voters;
        try {
          const file = await directory.add(at, await this.#snapshotOfListed(name, { stale, signal }));
          saved.push({ name, ...file, ...(voters && { voters }) });
        } catch (error) {
          if (error instanceof GraftError && error.code === 'LOG_WRITE_FAILED') throw error;
          missing.push(failureOf(name, error));
        }
        this.#checkRunning('backup', signal);
        onProgress?.({ name, groups: saved.length + missing.length, totalGroups: names.length });
      });
      const backup = { groups: saved.sort(byName), missing: missing.sort(byName) };
      await directory.finish(backup);
      return backup;
    } catch (error) {
      await directory.discard();
      throw error;
    }
  }

  /** Without a leader, each group that is elsewhere would otherwise wait for the catalogue until its timeout. */
  async #snapshotOfListed(name: string, options: SnapshotOptions): Promise<SnapshotStream> {
    const { catalogue, groups, id } = this.#host;
    const placement = catalogue.placementOf(catalogue.machine.listings.get(name) ?? {});
    if (groups.get(name) === undefined && !placement.has(id)) throw notHere(name, placement.keys());
    return await this.snapshot(name, options);
  }

  #checkRunning(call: string, signal: AbortSignal | undefined): void {
    signal?.throwIfAborted();
    assertOpen(this.#host, call);
  }
}

export function failureOf(name: string, error: unknown): GroupFailure {
  return { name, code: error instanceof GraftError ? error.code : 'HANDLER_FAILED', message: causeText(error) };
}

export function byName(one: { readonly name: string }, other: { readonly name: string }): number {
  return one.name < other.name ? -1 : 1;
}
