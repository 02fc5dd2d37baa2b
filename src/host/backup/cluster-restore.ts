import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import type { BackupSummary } from '../../replica/backup/backup-reader.ts';
import { drawStorageId } from '../../replica/log/replica-log.ts';
import { forEachAtOnce } from '../../runtime/concurrency.ts';
import { untilAborted } from '../../runtime/timeouts.ts';
import { warn } from '../../runtime/warnings.ts';
import { MAX_SLOTS } from '../capacity/pace.ts';
import { barrierNameOf } from '../core/awaited-groups.ts';
import type { Listing } from '../core/catalogue-records.ts';
import { capacityRefusal, keptPlacement, missingVoterRefusal } from '../core/restore-refusals.ts';
import { assertOpen, confirmReachability, type HostParts, lastingRefusal, settlingMs } from '../host-parts.ts';
import type { GroupCalls } from '../operations/group-calls.ts';
import type { RestoreAllOptions } from '../options.ts';
import {
  BackupDirectory,
  type GroupFailure,
  type HostBackup,
  type HostRestore,
  type SavedGroup,
} from './backup-directory.ts';
import { ForeignCopies } from './foreign-copies.ts';
import { byName, FILES_AT_ONCE, failureOf } from './group-backups.ts';

export interface ClusterRestoreHost<Group> extends HostParts<Group> {
  readonly calls: GroupCalls<Group>;
}

/** Restores one group, whose `file` is a path. @returns the error if it cannot be restored, though others may be. */
type RestoreOne = (group: SavedGroup) => Promise<unknown>;

/** With the longest names, a command has less than 128 KiB. */
const NAMES_PER_COMMAND = 128;
const COMMANDS_AT_ONCE = 32;

/** One call of `ReplicaHost.restoreAll` (docs/internals/groups.md, rule G29, backups of a cluster). */
export class ClusterRestore<Group> {
  readonly #host: ClusterRestoreHost<Group>;
  readonly #directory: BackupDirectory;
  readonly #options: RestoreAllOptions;
  /** The verified files, by the name of their group. */
  readonly #summaries = new Map<string, BackupSummary>();
  /** The names that this host must not create, and the catalogue does not protect. All, until the manifest has been read. */
  #unprotected: Set<string> | undefined;
  /** Set once names may have been marked in the catalogue. */
  #ticket: number | undefined;
  /** The catalogue's index when the call began. A host that has just started knows it only after its first read. */
  #startIndex = Number.POSITIVE_INFINITY;
  /** Stays false before the upgrade. */
  #hasBarrier = false;

  constructor(host: ClusterRestoreHost<Group>, path: string, options: RestoreAllOptions) {
    this.#host = host;
    this.#directory = new BackupDirectory(path);
    this.#options = options;
  }

  async run(restoreOne: RestoreOne): Promise<HostRestore> {
    const { calls, reconciler } = this.#host;
    const isBlocked = (name: string): boolean => this.#unprotected?.has(name) ?? true;
    calls.creationBlocks.add(isBlocked);
    try {
      const { groups, ...gaps } = await this.#prepare();
      return { ...(await this.#restoreGroups(groups, restoreOne)), ...gaps };
    } finally {
      calls.creationBlocks.delete(isBlocked);
      reconciler.wakeAll();
    }
  }

  /** A backup that is rejected changes nothing. After an interruption, in contrast, the names go on awaiting their restore. */
  async #prepare(): Promise<HostBackup> {
    const { catalogue } = this.#host;
    const { signal } = this.#options;
    let backup: HostBackup;
    try {
      const saved = await this.#readAndProtect();
      // A group that exists keeps its `copies` or `voters`, which may be newer than the backup.
      const { listings } = catalogue.machine;
      const groups = saved.groups.map((group) => ({ ...group, ...keptPlacement(listings.get(group.name)) }));
      backup = { ...saved, groups };
      await this.#checkCapacity(backup.groups);
      await forEachAtOnce(backup.groups, FILES_AT_ONCE, async (group) => {
        this.#checkRunning();
        this.#summaries.set(group.name, await this.#directory.verify(group));
      });
    } catch (error) {
      if (this.#ticket !== undefined && this.#host.isOpen && !signal?.aborted) {
        // If this fails too, the error of open() says how to release a name.
        await catalogue.propose({ op: 'withdraw', ticket: this.#ticket }, { signal }).catch(() => undefined);
      }
      throw error;
    }
    await catalogue.read({ signal });
    return backup;
  }

  async #readAndProtect(): Promise<HostBackup> {
    const { id, reconciler } = this.#host;
    const name = barrierNameOf(id);
    reconciler.post({ kind: 'restoreBegun', name });
    try {
      const reading = untilAborted(this.#directory.read(), this.#options.signal);
      const [backup] = await Promise.all([reading, this.#reserveBarrier(name)]);
      await this.#protect(this.#namesIn(backup));
      return backup;
    } finally {
      reconciler.post({ kind: 'restoreEnded', name, number: undefined });
    }
  }

  async #reserveBarrier(name: string): Promise<void> {
    const { catalogue, facts, id, reconciler, settings } = this.#host;
    const { signal } = this.#options;
    if (!catalogue.isCurrent) await catalogue.read({ signal });
    this.#startIndex = catalogue.machine.index;
    // A cluster that has just been founded needs a moment for its upgrade.
    if (!(await reconciler.until(undefined, () => facts.isUpgraded, { signal, timeoutMs: settlingMs(settings) })))
      return;
    const command = { op: 'reserve', name, by: id, replace: false, limit: Number.MAX_SAFE_INTEGER } as const;
    this.#hasBarrier = (await catalogue.propose(command, { signal })) !== undefined;
  }

  /** Another backup may have the `missing` groups. A cluster without `copies` is left free to create them. */
  #namesIn({ groups, missing }: HostBackup): readonly string[] {
    const usesCopies = [this.#host.settings, this.#options, ...groups].some(({ copies }) => copies !== undefined);
    // That code means that the group was removed during the backup.
    const lacking = usesCopies ? missing.filter(({ code }) => code !== 'UNKNOWN_GROUP') : [];
    return [...groups, ...lacking].map(({ name }) => name);
  }

  async #protect(names: readonly string[]): Promise<void> {
    const { catalogue, reconciler, settings } = this.#host;
    const { signal } = this.#options;
    this.#unprotected = new Set(names);
    reconciler.wakeAll();
    if (!this.#hasBarrier) {
      this.#checkRunning();
      const text =
        'until all hosts have been up together, a request to another host can create a group before it is restored';
      warn(new GraftError('UPGRADE_NEEDED', `${text}: admit requests only after restoreAll() has resolved`));
      return;
    }
    const ticket = drawStorageId(settings.catalogue.rng);
    this.#ticket = ticket;
    const batches: (readonly string[])[] = [];
    for (let at = 0; at < names.length; at += NAMES_PER_COMMAND) batches.push(names.slice(at, at + NAMES_PER_COMMAND));
    await forEachAtOnce(batches, COMMANDS_AT_ONCE, async (batch) => {
      await catalogue.propose({ op: 'await', names: batch, ticket }, { signal });
    });
    this.#unprotected.clear();
    reconciler.wakeAll();
  }

  async #checkCapacity(groups: readonly SavedGroup[]): Promise<void> {
    const { calls, facts } = this.#host;
    const { signal } = this.#options;
    const wanted = groups.filter((group) => !this.#isSkipped(group)).map((group) => this.placed(group));
    if (wanted.every(({ copies }) => copies === undefined)) return;
    await calls.untilRegistered(signal);
    // A call is often repeated because its host has died. A group that is placed on that host could not be committed.
    await confirmReachability(this.#host, { signal });
    const refusal = await lastingRefusal(this.#host, () => capacityRefusal(facts, wanted), { signal });
    if (refusal !== undefined) throw refusal;
  }

  async #restoreGroups(groups: readonly SavedGroup[], restoreOne: RestoreOne): Promise<Omit<HostRestore, 'missing'>> {
    const { signal, onProgress } = this.#options;
    const [restored, existing, failed]: [string[], string[], GroupFailure[]] = [[], [], []];
    const foreign = new ForeignCopies(this.#host);
    const failures: unknown[] = [];
    let handled = 0;
    const restore = async (saved: SavedGroup): Promise<void> => {
      const { name, file } = saved;
      const group = { ...this.placed(saved), file: this.#directory.pathOf(file) };
      // The groups that are waiting for room must not begin once the call is bound to reject.
      const begin = (): Promise<unknown> => (failures.length > 0 ? Promise.reject(failures[0]) : restoreOne(group));
      const failure =
        missingVoterRefusal(this.#host.facts, group) ??
        (await (group.copies === undefined ? begin() : foreign.admit(name, signal, begin)));
      if (failure === undefined) restored.push(name);
      else failed.push(failureOf(name, failure));
    };
    const handle = async (saved: SavedGroup): Promise<void> => {
      const { name } = saved;
      try {
        if (this.#wasCreatedEmpty(name)) failed.push(failureOf(name, createdEmpty(name)));
        else if (this.#isSkipped(saved)) existing.push(name);
        else await restore(saved);
      } catch (error) {
        // Another call has restored or created it while this one waited for its slot.
        if (!(error instanceof GraftError && error.code === 'GROUP_EXISTS')) throw error;
        if (this.#wasCreatedEmpty(name)) failed.push(failureOf(name, createdEmpty(name)));
        else existing.push(name);
      }
      this.#checkRunning();
      onProgress?.({ name, groups: ++handled, totalGroups: groups.length });
    };
    const hasCopies = (group: SavedGroup): boolean => this.placed(group).copies !== undefined;
    // Only groups with `copies` can be added to a cluster that has `maxGroups`, and their hosts depend on the load of the others.
    for (const phase of [groups.filter((group) => !hasCopies(group)), groups.filter(hasCopies)]) {
      await forEachAtOnce(phase, MAX_SLOTS, (group) =>
        handle(group).catch((error: unknown) => {
          failures.push(error);
          throw error;
        }),
      );
    }
    for (const names of [restored, existing]) names.sort();
    return { restored, existing, failed: failed.sort(byName) };
  }

  /**
   * A creation can commit before the call, before the barrier, or after that was cancelled because this host seemed dead or
   * was too slow. `replace` covers only the first case. A group without a first configuration was restored.
   */
  #wasCreatedEmpty(name: string): boolean {
    const listing = this.#host.catalogue.machine.listings.get(name);
    if (listing === undefined || listing.seats.length === 0) return false;
    if (listing.number > this.#startIndex) return true;
    const summary = this.#summaries.get(name);
    return this.#options.replace !== true && summary !== undefined && !isBackupOf(summary, listing);
  }

  #isSkipped({ name }: SavedGroup): boolean {
    return this.#options.replace !== true && this.#host.catalogue.machine.listings.has(name);
  }

  /** The group with the policy that it gets in this cluster. Its `voters` may be all that keeps its data from other hosts. */
  protected placed(group: SavedGroup): SavedGroup {
    return { ...group, copies: group.voters === undefined ? (this.#options.copies ?? group.copies) : undefined };
  }

  #checkRunning(): void {
    this.#options.signal?.throwIfAborted();
    assertOpen(this.#host, 'restoreAll');
  }
}

/**
 * A created group has its number as its cluster id. Another cluster may have given out the same number, but the terms of a
 * group begin at the date of its creation.
 */
function isBackupOf({ list, place }: BackupSummary, { number, firstTerm }: Listing): boolean {
  return list?.roster?.clusterId === number && place.term >= firstTerm;
}

function createdEmpty(name: string): GraftError {
  const text = `group ${describe(name)} was created empty before it could be restored, and may have acknowledged writes since`;
  const advice = 'save those, and then call restore() with replace: true';
  return new GraftError('GROUP_EXISTS', `${text}: ${advice}. Admit requests only after restoreAll() has resolved`);
}
