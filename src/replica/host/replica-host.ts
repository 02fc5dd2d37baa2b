/// <reference lib="esnext.disposable" preserve="true" />

import type { SnapshotStream } from '../../base/backups.js';
import { GraftError } from '../../base/errors.js';
import { describe, type GroupNumber, type NodeId } from '../../base/names.js';
import type { GroupsStatus } from '../../base/states.js';
import type { ElectionNode } from '../../node/election-node.js';
import { checkWaiting, timePassed, untilAborted, type Waiting, within } from '../../runtime/timeouts.js';
import { SNAPSHOT_OPTIONS, type SnapshotOptions } from '../backups.js';
import { defaultMaxBytes } from '../map/map-size.js';
import { ReplicatedMap } from '../map/replicated-map.js';
import type { ReplicaMembers } from '../members.js';
import { restoreSnapshot, verifySnapshot } from '../recovery.js';
import { unknownGroup } from './catalogue-machine.js';
import type { GroupCopy } from './group-copy.js';
import { HostShell, type StartGroup } from './host-shell.js';
import { notHere } from './local-groups.js';
import {
  type HostOptions,
  MOVE_OPTIONS,
  type MoveOptions,
  OPEN_OPTIONS,
  type OpenOptions,
  parseGroupName,
  parsePlacement,
  RESTORE_OPTIONS,
  type RestoreGroupOptions,
} from './options.js';

/** The history of changes in each default map. That of a stand-alone map would be too much for thousands. */
const MAP_HISTORY_BYTES = 65_536;
const POLL_MS = 100;

/**
 * Runs many replicated groups in one process, such as one for each tenant. Each group is an ordinary replica with its own
 * log and leader. All share one driver and one directory, and a group that is idle costs only memory.
 */
export class ReplicaHost<Group> implements AsyncDisposable {
  readonly id: NodeId;
  readonly #shell: HostShell<Group>;

  /**
   * Opens the directory, connects, and joins the other hosts. The groups on the disk start in the background.
   * Rejects as `Replica.start` does, and leaves nothing running then.
   */
  static start<Group>(options: HostOptions<Group> & { readonly start: StartGroup<Group> }): Promise<ReplicaHost<Group>>;
  static start<Value>(options: HostOptions<ReplicatedMap<Value>>): Promise<ReplicaHost<ReplicatedMap<Value>>>;
  static async start(options: HostOptions): Promise<ReplicaHost<unknown>> {
    const limits = { maxBytes: defaultMaxBytes(), historyBytes: MAP_HISTORY_BYTES };
    const start: StartGroup<unknown> = options?.start ?? ((given) => ReplicatedMap.start({ ...given, ...limits }));
    return new ReplicaHost(await HostShell.start(options, start));
  }

  private constructor(shell: HostShell<Group>) {
    this.id = shell.id;
    this.#shell = shell;
  }

  /** The election of the catalogue, which stands for the host: its errors, its `status()` with the groups, its metrics. */
  get election(): Omit<ElectionNode, 'close' | typeof Symbol.asyncDispose> {
    return this.#shell.catalogue.replica.election;
  }

  /** Lists and changes the hosts. The groups follow, and `remove` resolves once they have. */
  get members(): ReplicaMembers {
    return this.#shell.members;
  }

  /**
   * Returns this host's replica of a group, and creates the group if there is none of that name. It asks the catalogue's
   * leader, so it never returns a group that was removed before the call. A replica that has failed is started again.
   *
   * The host owns the result: closing it only restarts the replica.
   * @throws GraftError `NOT_HERE`; `UNKNOWN_GROUP`; `TOO_MANY_GROUPS`; `UNKNOWN_MEMBER` for `voters`; as `Replica.propose`
   *   and `Replica.start`; whatever `start` throws.
   */
  async open(name: string, options: OpenOptions = {}): Promise<Group> {
    const signal = this.#check('open', options, OPEN_OPTIONS);
    const copy = await this.#find(parseGroupName(name), { ...options, create: options.create ?? true });
    return await copy.open(signal);
  }

  /** Returns this host's replica of a group without waiting, if it runs. The group may just have been removed. */
  peek(name: string): Group | undefined {
    return this.#shell.groups.get(name)?.handle;
  }

  /** Lists all groups, wherever they are, in the order of `<`. @throws GraftError as `Replica.read`. */
  async names(options: Waiting = {}): Promise<readonly string[]> {
    const signal = this.#check('names', options);
    return [...(await this.#shell.catalogue.read({ signal })).listings.keys()].sort();
  }

  /**
   * Deletes a group with its data, on all hosts. Those that are down do it when they return. The name may be used again.
   * @returns whether there was such a group.
   * @throws GraftError as `Replica.propose`.
   */
  async remove(name: string, options: Waiting = {}): Promise<boolean> {
    const signal = this.#check('remove', options);
    const removed = await this.#shell.catalogue.propose({ op: 'remove', name: parseGroupName(name) }, { signal });
    await this.#shell.groups.sync(signal);
    return removed !== undefined;
  }

  /**
   * Places a group on other hosts. Resolves when that is decided. The group stays available while its members follow.
   * @throws GraftError `UNKNOWN_GROUP`; `UNKNOWN_MEMBER`; as `Replica.propose`.
   */
  async move(name: string, options: MoveOptions = {}): Promise<void> {
    const signal = this.#check('move', options, MOVE_OPTIONS);
    const command = { op: 'move', name: parseGroupName(name), voters: await this.#checkHosts(options) } as const;
    await this.#shell.catalogue.propose(command, { signal });
  }

  /**
   * Deletes this host's copy of a group, which the leader then fills again. It is for a copy that has failed.
   * @throws GraftError `UNSAFE_CHANGE` if no other host has the group; `NOT_HERE`; `UNKNOWN_GROUP`; as `Replica.read`.
   */
  async refill(name: string, options: Waiting = {}): Promise<void> {
    const signal = this.#check('refill', options);
    const { catalogue, groups } = this.#shell;
    const copy = await this.#find(parseGroupName(name), { signal });
    const listing = catalogue.machine.listings.get(name);
    const others = [...(listing ? catalogue.placementOf(listing) : [])].filter(
      ([id, role]) => id !== this.id && role === 'voter',
    );
    if (others.length < 2) {
      const text = `group ${describe(name)} would have no quorum without this copy, so nobody could fill it again`;
      throw new GraftError('UNSAFE_CHANGE', `${text}. Restore the group from a backup instead`);
    }
    await groups.discard(copy, signal);
  }

  /** Makes a backup of one group, as `Replica.snapshot` does. @throws GraftError as that, and as {@link open}. */
  async snapshot(name: string, options: SnapshotOptions = {}): Promise<SnapshotStream> {
    const signal = this.#check('snapshot', options, SNAPSHOT_OPTIONS);
    const local = options.stale === true ? this.#shell.groups.get(name) : undefined;
    const copy = local ?? (await this.#find(parseGroupName(name), { signal }));
    await copy.open(signal);
    if (copy.replica === undefined) throw unknownGroup(name);
    return await copy.replica.backups.create(options);
  }

  /**
   * Creates a group from the backup of a group or of a stand-alone replica, given as a path or as bytes. It begins on this
   * host, and resolves when the reachable hosts have joined it, or after `timeoutMs`. Fencing tokens and versions are greater than those before the backup was restored.
   * @throws GraftError `GROUP_EXISTS`; `TOO_MANY_GROUPS`; as `restoreSnapshot` and `Replica.propose`.
   */
  async restore(name: string, file: string | Uint8Array, options: RestoreGroupOptions = {}): Promise<void> {
    const signal = this.#check('restore', options, RESTORE_OPTIONS);
    const { catalogue, groups, log, settings } = this.#shell;
    const { clock, rng, settings: election } = settings.catalogue;
    const { replace = false } = options;
    parseGroupName(name);
    const voters = await this.#checkHosts(options);
    await verifySnapshot(file);
    const reserve = { op: 'reserve', name, by: this.id, replace, limit: settings.maxGroups } as const;
    const { number, turn } = (await catalogue.propose(reserve, { signal })) ?? { number: 0, turn: 0 };
    try {
      await groups.createUnpublished(number, { name, turn });
      const owner = { id: this.id, name: election.membership.name };
      await restoreSnapshot({ file, storage: log.storageOf(number), ...owner, clock, rng });
      await catalogue.propose({ op: 'publish', name, number, voters, replace }, { signal });
    } catch (error) {
      // If the group was published after all, this changes nothing.
      catalogue.propose({ op: 'cancel', name, number }).catch(() => undefined);
      throw error;
    }
    await groups.sync(signal);
    await this.#untilCopied(number, signal);
  }

  /** Summarises this host's groups, and names the unhealthy ones. */
  status(): GroupsStatus {
    return this.#shell.status();
  }

  /** Transfers the leadership of its groups, and closes them, the driver and the log. Idempotent, and never rejects. */
  close(): Promise<void> {
    return this.#shell.close();
  }

  /** Closes the host when an `await using` block ends. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #check(call: string, ...[options, groups]: [Waiting, Parameters<typeof checkWaiting>[2]?]): AbortSignal | undefined {
    const signal = checkWaiting(call, options, groups);
    if (this.#shell.isOpen) return signal;
    throw new GraftError('NODE_CLOSED', `${call} was called on host ${this.id}, which is closed or closing`);
  }

  /** @throws GraftError `UNKNOWN_MEMBER` unless all of `voters` are hosts. */
  async #checkHosts(options: MoveOptions): Promise<readonly NodeId[] | undefined> {
    const { catalogue } = this.#shell;
    const voters = parsePlacement(options);
    if (voters !== undefined || !catalogue.isCurrent) await catalogue.read({ signal: options.signal });
    catalogue.seatsFor(voters);
    return voters;
  }

  /** Until then, the loss of this host would lose a restored group. */
  async #untilCopied(number: GroupNumber, signal: AbortSignal | undefined): Promise<void> {
    const { catalogue, groups, clock, settings } = this.#shell;
    const endsAtMs = clock.nowMs() + settings.catalogue.timeoutMs;
    for (let copy = groups.copies.get(number); copy !== undefined; copy = groups.copies.get(number)) {
      const placement = catalogue.placementOf(catalogue.machine.listings.get(copy.name) ?? {});
      const seats = copy.replica?.group.replicator?.configuration.saved?.seats ?? [];
      const isMissing = ([id, role]: readonly [NodeId, string]): boolean =>
        role === 'voter' && this.#shell.isReachable(id) && !seats.some(({ voter }) => voter === id);
      if (![...placement].some(isMissing) || clock.nowMs() >= endsAtMs || !this.#shell.isOpen) return;
      await untilAborted(timePassed(clock, POLL_MS), signal);
    }
  }

  /** Returns this host's copy of the group that has this name now. */
  async #find(name: string, options: OpenOptions): Promise<GroupCopy<Group>> {
    const { catalogue, groups, settings } = this.#shell;
    const { signal, create } = options;
    parsePlacement(options);
    if (!create || !catalogue.isCurrent || catalogue.machine.listings.has(name)) {
      const survivor = await this.#readCatalogue(name, signal);
      if (survivor !== undefined) return survivor;
    }
    if (create && !catalogue.machine.listings.has(name)) {
      const voters = await this.#checkHosts(options);
      const seats = catalogue.seatsFor(voters);
      await catalogue.propose({ op: 'create', name, seats, voters, limit: settings.maxGroups }, { signal });
    }
    for (let isSynced = false; ; isSynced = true) {
      const listing = catalogue.machine.listings.get(name);
      if (listing === undefined) throw unknownGroup(name);
      const copy = groups.copies.get(listing.number);
      const placement = catalogue.placementOf(listing);
      if (!placement.has(this.id) && (copy === undefined || copy.isRemoved)) throw notHere(name, placement.keys());
      if (copy !== undefined) return copy;
      if (isSynced) this.#check('open', {});
      await groups.sync(signal);
    }
  }

  /**
   * Waits until the catalogue is current. If it has no leader for long, a group that has one cannot have been removed, and is
   * returned instead (rule G2, catalogue).
   */
  async #readCatalogue(name: string, signal: AbortSignal | undefined): Promise<GroupCopy<Group> | undefined> {
    const { catalogue, groups, clock, settings } = this.#shell;
    const reading = catalogue.read({ signal });
    const patienceMs = 2 * settings.catalogue.settings.timings.electionTimeoutMaxMs;
    const ended = reading.catch(() => undefined);
    while (!(await within(clock, patienceMs, ended))) {
      const copy = groups.get(name);
      if (copy?.replica?.leader !== undefined) return copy;
    }
    await reading;
    return undefined;
  }
}
