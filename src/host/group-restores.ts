import type { GroupNumber, NodeId } from '../base/names.js';
import { type OpenBackup, openBackup } from '../replica/backup-reader.js';
import { restoreBackup, restoreSnapshot } from '../replica/recovery.js';
import type { Clock } from '../runtime/clock.js';
import { calendarMs } from '../runtime/clock.js';
import { forEachAtOnce, Permits } from '../runtime/concurrency.js';
import { timePassed, untilAborted } from '../runtime/timeouts.js';
import type { SharedLog } from '../storage/shared/host-storage.js';
import { BackupDirectory, type GroupFailure, type HostRestore } from './backup-directory.js';
import { byName, FILES_AT_ONCE, failureOf } from './group-backups.js';
import type { GroupCopy } from './group-copy.js';
import { assertOpen, type GroupFinder, type HostParts } from './group-finder.js';
import { parseGroupName, type RestoreAllOptions, type RestoreGroupOptions } from './options.js';
import { type HostPace, MAX_SLOTS } from './pace.js';

export interface RestoreHost<Group> extends HostParts<Group> {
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

/** How many restored groups are written at once. */
const WRITES_AT_ONCE = 16;
const POLL_MS = 100;

/** Restores the groups of a running host (docs/internals/groups.md, rule G19, backup and recovery). */
export class GroupRestores<Group> {
  readonly #host: RestoreHost<Group>;
  readonly #writes = new Permits(WRITES_AT_ONCE);
  /** The restores that have asked for a reservation, and have neither published it nor failed. */
  readonly #reserving = new Set<{ readonly name: string }>();
  #isCancelling = false;
  /** The restores that have begun, and those that wait for a turn. */
  #running = 0;
  #waiting = 0;

  constructor(host: RestoreHost<Group>) {
    this.#host = host;
  }

  get waiting(): number {
    return this.#waiting;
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

/** A recovery takes its term from the wall clock, which may be behind the terms that the catalogue has given out. */
function notBefore(wallMs: number, clock: Clock): Clock {
  return {
    nowMs: () => clock.nowMs(),
    wallMs: () => Math.max(wallMs, calendarMs(clock)),
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
    afterPendingInput: (callback) => clock.afterPendingInput(callback),
  };
}
