import type { SnapshotStream } from '../../base/backups.js';
import { causeText, GraftError } from '../../base/errors.js';
import type { GroupNumber, NodeId } from '../../base/names.js';
import type { Clock } from '../../runtime/clock.js';
import { calendarMs } from '../../runtime/clock.js';
import { timePassed, untilAborted } from '../../runtime/timeouts.js';
import type { SharedLog } from '../../storage/shared/host-storage.js';
import { type OpenBackup, openBackup } from '../backup-reader.js';
import type { SnapshotOptions } from '../backups.js';
import { forEachAtOnce, Permits } from '../host-limits.js';
import { restoreBackup, restoreSnapshot } from '../recovery.js';
import {
  BackupDirectory,
  type GroupFailure,
  type HostBackup,
  type HostRestore,
  type SavedGroup,
} from './backup-directory.js';
import { unknownGroup } from './catalogue-machine.js';
import type { GroupCopy } from './group-copy.js';
import { assertOpen, type GroupFinder, type HostParts } from './group-finder.js';
import { notHere } from './local-groups.js';
import { type BackupOptions, parseGroupName, type RestoreAllOptions, type RestoreGroupOptions } from './options.js';
import { type HostPace, MAX_SLOTS } from './pace.js';

export interface BackupHost<Group> extends HostParts<Group> {
  readonly log: SharedLog;
  readonly finder: GroupFinder<Group>;
  readonly pace: Pick<HostPace, 'slots'>;
  isReachable(id: NodeId): boolean;
}

interface RestorePlan {
  readonly voters: readonly NodeId[] | undefined;
  readonly replace: boolean;
  readonly signal: AbortSignal | undefined;
}

/** How many files are encoded or verified at once. Each takes a time slice in every turn of the event loop. */
const FILES_AT_ONCE = 8;
/** How many restored groups are written at once. */
const WRITES_AT_ONCE = 16;
const POLL_MS = 100;

/** Backs up and restores the groups of a running host (docs/internals/groups.md, rule G19, backup and recovery). */
export class GroupBackups<Group> {
  readonly #host: BackupHost<Group>;
  readonly #writes = new Permits(WRITES_AT_ONCE);
  /** The restores that have asked for a reservation, and have neither published it nor failed. */
  readonly #reserving = new Set<{ readonly name: string }>();
  #isCancelling = false;
  /** The restores that have begun, and those that wait for a turn. */
  #running = 0;
  #waiting = 0;

  constructor(host: BackupHost<Group>) {
    this.#host = host;
  }

  get waiting(): number {
    return this.#waiting;
  }

  /** See `ReplicaHost.snapshot`. */
  async snapshot(name: string, options: SnapshotOptions): Promise<SnapshotStream> {
    const { groups, finder } = this.#host;
    const { stale, signal } = options;
    const local = stale === true ? groups.get(name) : undefined;
    const copy = local ?? (await finder.find(parseGroupName(name), { signal }));
    // Opening would restart it, perhaps on a state that has diverged.
    if (copy.failure !== undefined) throw copy.failure;
    await copy.open(signal);
    if (copy.replica === undefined) throw unknownGroup(name);
    return await copy.replica.backups.create(options);
  }

  /** Whether the local replica of this group has not caught up since it was created. */
  isFilling(name: string): boolean {
    const configuration = this.#host.groups.get(name)?.replica?.group.replicator?.configuration;
    return configuration !== undefined && !configuration.isVoter && configuration.ownMember?.role !== 'learner';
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

  /** See `ReplicaHost.restore`. */
  async restore(name: string, file: string | Uint8Array, options: RestoreGroupOptions): Promise<void> {
    const { replace = false, signal } = options;
    parseGroupName(name);
    const voters = await this.#host.finder.checkHosts(options);
    await using backup = await openBackup(file);
    const failure = await this.#restore(name, backup, { voters, replace, signal });
    if (failure !== undefined) throw failure;
  }

  /** See `ReplicaHost.restoreAll`. */
  async restoreAll(path: string, { replace = false, signal, onProgress }: RestoreAllOptions): Promise<HostRestore> {
    const { catalogue } = this.#host;
    const directory = new BackupDirectory(path);
    const { groups, missing } = await directory.read();
    await forEachAtOnce(groups, FILES_AT_ONCE, async (group) => {
      this.#checkRunning('restoreAll', signal);
      await directory.verify(group);
    });
    const { listings } = await catalogue.read({ signal });
    const [restored, existing, unpinned, failed]: [string[], string[], string[], GroupFailure[]] = [[], [], [], []];
    await forEachAtOnce(groups, MAX_SLOTS, async ({ name, file, voters: pinned }) => {
      const hasHosts =
        pinned === undefined || (pinned.length > 0 && catalogue.placementOf({ voters: pinned }).size === pinned.length);
      if (!replace && listings.has(name)) existing.push(name);
      else {
        const plan = { voters: hasHosts ? pinned : undefined, replace, signal };
        const failure = await this.#restore(name, directory.pathOf(file), plan);
        if (failure === undefined) restored.push(name);
        else failed.push(failureOf(name, failure));
        if (!hasHosts) unpinned.push(name);
      }
      this.#checkRunning('restoreAll', signal);
      onProgress?.({ name, groups: restored.length + existing.length + failed.length, totalGroups: groups.length });
    });
    for (const names of [restored, existing, unpinned]) names.sort();
    return { restored, existing, failed: failed.sort(byName), unpinned, missing };
  }

  /**
   * Cancels the reservations that nobody will publish: those of this host's failed restores and former processes, and those
   * of removed hosts. Each would keep its copy on the disk, and count toward `maxGroups`. Call it periodically.
   */
  cancelAbandoned(): void {
    const { catalogue, id } = this.#host;
    const { reservations } = catalogue.machine;
    if (this.#isCancelling || reservations.size === 0 || !catalogue.isCurrent) return;
    const inUse = new Set(Array.from(this.#reserving, ({ name }) => name));
    const leads = catalogue.replica.election.isLeader();
    const cancels = [...reservations.values()]
      .filter(({ name, by }) =>
        by === id ? !inUse.has(name) : leads && !catalogue.hosts.some((host) => host.id === by),
      )
      // If the group is published after all, this changes nothing.
      .map(({ name, number }) => catalogue.propose({ op: 'cancel', name, number }));
    this.#isCancelling = true;
    void Promise.allSettled(cancels).then(() => {
      this.#isCancelling = false;
    });
  }

  /** Without a leader, each group that is elsewhere would otherwise wait for the catalogue until its timeout. */
  async #snapshotOfListed(name: string, options: SnapshotOptions): Promise<SnapshotStream> {
    const { catalogue, groups, id } = this.#host;
    const placement = catalogue.placementOf(catalogue.machine.listings.get(name) ?? {});
    if (groups.get(name) === undefined && !placement.has(id)) throw notHere(name, placement.keys());
    return await this.snapshot(name, options);
  }

  /** @returns the error of the replica, if the group was created and cannot start. */
  async #restore(name: string, file: string | OpenBackup, plan: RestorePlan): Promise<unknown> {
    await this.#takeTurn(plan.signal);
    try {
      const release = await this.#writes.acquire();
      const number = await this.#publish(name, file, plan).finally(release);
      await this.#host.groups.sync(plan.signal);
      return await this.#untilCopied(number, plan.signal);
    } finally {
      this.#running -= 1;
    }
  }

  /**
   * A restored group is awake for the second or two until its members have joined. Many have to overlap, but a fixed number
   * would overload a slow machine, whose groups then never finish (rule G11, rationing).
   */
  async #takeTurn(signal: AbortSignal | undefined): Promise<void> {
    this.#waiting += 1;
    try {
      while (this.#running >= this.#host.pace.slots) {
        await untilAborted(timePassed(this.#host.clock, POLL_MS), signal);
        assertOpen(this.#host, 'restore');
      }
      this.#running += 1;
    } finally {
      this.#waiting -= 1;
    }
  }

  /** Fills a copy that nobody knows of, and then lists it in one step. */
  async #publish(
    name: string,
    file: string | OpenBackup,
    { voters, replace, signal }: RestorePlan,
  ): Promise<GroupNumber> {
    const { catalogue, groups, log, settings, id } = this.#host;
    const { clock, rng, settings: election } = settings.catalogue;
    const claim = { name };
    this.#reserving.add(claim);
    try {
      const reserve = { op: 'reserve', name, by: id, replace, limit: settings.maxGroups } as const;
      const { number = 0, turn = 0, firstTerm = 0 } = (await catalogue.propose(reserve, { signal })) ?? {};
      const target = { storage: log.storageOf(number), id, name: election.membership.name };
      const options = { ...target, clock: notBefore(firstTerm, clock), rng };
      const fill = () =>
        typeof file === 'string' ? restoreSnapshot({ file, ...options }) : restoreBackup(file, options);
      const { term } = await groups.createUnpublished(number, { name, turn }, fill);
      await catalogue.propose({ op: 'publish', name, number, firstTerm: term, voters, replace }, { signal });
      return number;
    } finally {
      this.#reserving.delete(claim);
    }
  }

  /** Until then, the loss of this host would lose a restored group. @returns as {@link #restore}. */
  async #untilCopied(number: GroupNumber, signal: AbortSignal | undefined): Promise<unknown> {
    const { groups, clock, settings } = this.#host;
    const endsAtMs = clock.nowMs() + settings.catalogue.timeoutMs;
    for (let copy = groups.copies.get(number); copy !== undefined; copy = groups.copies.get(number)) {
      if (copy.failure !== undefined) return copy.failure;
      if (!this.#lacksVoter(copy) || clock.nowMs() >= endsAtMs || !this.#host.isOpen) break;
      await untilAborted(timePassed(clock, POLL_MS), signal);
    }
    return undefined;
  }

  #lacksVoter({ name, replica }: GroupCopy<Group>): boolean {
    const { catalogue } = this.#host;
    const seats = replica?.group.replicator?.configuration.saved?.seats ?? [];
    return [...catalogue.placementOf(catalogue.machine.listings.get(name) ?? {})].some(
      ([id, role]) => role === 'voter' && this.#host.isReachable(id) && !seats.some(({ voter }) => voter === id),
    );
  }

  #checkRunning(call: string, signal: AbortSignal | undefined): void {
    signal?.throwIfAborted();
    assertOpen(this.#host, call);
  }
}

function failureOf(name: string, error: unknown): GroupFailure {
  return { name, code: error instanceof GraftError ? error.code : 'HANDLER_FAILED', message: causeText(error) };
}

function byName(one: { readonly name: string }, other: { readonly name: string }): number {
  return one.name < other.name ? -1 : 1;
}

/** A recovery takes its term from the wall clock, which may be behind the terms that the catalogue has given out. */
function notBefore(wallMs: number, clock: Clock): Clock {
  return {
    nowMs: () => clock.nowMs(),
    wallMs: () => Math.max(wallMs, calendarMs(clock)),
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
    afterPendingInput: (callback) => clock.afterPendingInput(callback),
  };
}
