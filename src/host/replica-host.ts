/// <reference lib="esnext.disposable" preserve="true" />

import type { SnapshotStream } from '../base/backups.ts';
import type { NodeId } from '../base/names.ts';
import type { NodeEvents } from '../base/node-events.ts';
import { notConstructible } from '../base/options.ts';
import type { GroupsStatus } from '../base/states.ts';
import type { ElectionNode } from '../election/node/election-node.ts';
import { defaultMaxBytes } from '../map/map-size.ts';
import { ReplicatedMap } from '../map/replicated-map.ts';
import { SNAPSHOT_OPTIONS, type SnapshotOptions } from '../replica/backup/backups.ts';
import type { ReplicaMembers } from '../replica/requests/members.ts';
import { bindContext } from '../runtime/async-context.ts';
import type { Listener } from '../runtime/events.ts';
import { checkWaiting, type Waiting } from '../runtime/timeouts.ts';
import type { HostBackup, HostRestore } from './backup/backup-directory.ts';
import type { GroupLocation } from './calls/call-router.ts';
import { assertOpen } from './host-parts.ts';
import { HostShell, type StartGroup } from './host-shell.ts';
import {
  BACKUP_OPTIONS,
  type BackupOptions,
  type HostOptions,
  MOVE_OPTIONS,
  type MoveOptions,
  OPEN_OPTIONS,
  type OpenOptions,
  parseGroupName,
  REMOVE_OPTIONS,
  RESTORE_ALL_OPTIONS,
  RESTORE_OPTIONS,
  type RemoveOptions,
  type RestoreAllOptions,
  type RestoreGroupOptions,
  type ServeOptions,
} from './options.ts';

/** The history of changes in each default map. That of a stand-alone map would be too much for thousands. */
const MAP_HISTORY_BYTES = 65_536;

/**
 * Runs many replicated groups in one process, such as one for each tenant. Each group is an ordinary replica with its own
 * log and leader. All share one driver and one directory, and a group that is idle costs only memory.
 */
export class ReplicaHost<Group, Request = unknown, Response = unknown> implements AsyncDisposable {
  readonly id: NodeId;
  readonly #shell: HostShell<Group>;

  /**
   * Opens the directory, connects, and joins the other hosts. The groups on the disk start in the background.
   * Rejects as `Replica.start` does, and leaves nothing running then.
   */
  static start<Group, Request = unknown, Response = unknown>(
    options: HostOptions<Group> & ServeOptions<Group, Request, Response> & { readonly start: StartGroup<Group> },
  ): Promise<ReplicaHost<Group, Request, Awaited<Response>>>;
  static start<Value, Request = unknown, Response = unknown>(
    options: HostOptions<ReplicatedMap<Value>> & ServeOptions<ReplicatedMap<Value>, Request, Response>,
  ): Promise<ReplicaHost<ReplicatedMap<Value>, Request, Awaited<Response>>>;
  static async start(options: HostOptions): Promise<unknown> {
    const limits = { maxBytes: defaultMaxBytes(), historyBytes: MAP_HISTORY_BYTES };
    const start: StartGroup<unknown> = options?.start ?? ((given) => ReplicatedMap.start({ ...given, ...limits }));
    return new ReplicaHost(await HostShell.start(options, bindContext(start)));
  }

  private constructor(shell: HostShell<Group>) {
    if (!(shell instanceof HostShell)) throw notConstructible('ReplicaHost');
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
   * leader, so it returns no group that was removed before the call, unless that leader is out of reach for two election
   * timeouts. A replica that has failed is started again, unless it has diverged.
   *
   * The host owns the result: closing it only restarts the replica.
   * @throws GraftError `NOT_HERE`; `UNKNOWN_GROUP`; `TOO_MANY_GROUPS`; as {@link move}
   *   and `Replica.start`; whatever `start` throws; `BUSY` if a restore of the group takes longer than `timeoutMs`.
   */
  async open(name: string, options: OpenOptions = {}): Promise<Group> {
    this.#check('open', options, OPEN_OPTIONS);
    return await this.#shell.calls.open(parseGroupName(name), { ...options, create: options.create ?? true });
  }

  /** Returns this host's replica of a group without waiting, if it runs. The group may just have been removed. */
  peek(name: string): Group | undefined {
    return this.#shell.groups.get(name)?.handle;
  }

  /**
   * Runs the option `serve` on a host that has the group, and resolves with its response. Creates the group as {@link open}
   * does. It goes by this host's catalogue, so the group may just have been removed. **A call never runs twice.**
   * @throws GraftError `CALL_FAILED` if it ran, and `serve` threw or its response cannot be delivered: see `cause`.
   *   `OUTCOME_UNKNOWN` if it may have run, which includes an abort after it was sent. After any other error it did not run:
   *   `NO_LEADER` if no host accepted it within `timeoutMs`; `BUSY`; `COMMAND_TOO_LARGE`; `INVALID_VALUE`; as {@link open}.
   */
  async call(name: string, request: Request, options?: OpenOptions): Promise<Response> {
    if (options === undefined) assertOpen(this.#shell, 'call');
    else this.#check('call', options, OPEN_OPTIONS);
    return (await this.#shell.router.call(parseGroupName(name), request, options ?? {})) as Response;
  }

  /**
   * Tells where a group is according to this host's catalogue, for programs that route requests by themselves. It asks the
   * catalogue's leader only for a name that it does not know.
   * @throws GraftError `UNKNOWN_GROUP`; as `Replica.read`.
   */
  async locate(name: string, options: Waiting = {}): Promise<GroupLocation> {
    const signal = this.#check('locate', options);
    return await this.#shell.router.locate(parseGroupName(name), signal);
  }

  /** Lists all groups, wherever they are, in the order of `<`. @throws GraftError as `Replica.read`. */
  async names(options: Waiting = {}): Promise<readonly string[]> {
    const signal = this.#check('names', options);
    return [...(await this.#shell.catalogue.read({ signal })).listings.keys()].sort();
  }

  /**
   * Deletes a group with its data, on all hosts. Those that are down do it when they return. The name may be used again
   * afterwards: the call waits until the group has no leader and cannot elect one, provided that a majority of its hosts responds.
   * @returns whether there was such a group, or the name awaited a restore.
   * @throws GraftError `UNSAFE_CHANGE` if it needs `force`; `OUTCOME_UNKNOWN` if the group was removed without
   *   `force`, but its hosts have not confirmed that in time; as `Replica.propose`.
   */
  async remove(name: string, options: RemoveOptions = {}): Promise<boolean> {
    this.#check('remove', options, REMOVE_OPTIONS);
    return await this.#shell.calls.remove(parseGroupName(name), options);
  }

  /**
   * Places a group on other hosts. Resolves when that is decided. The group stays available while its members follow.
   * @throws GraftError `UNKNOWN_GROUP`; `UNKNOWN_MEMBER` for `voters`; for `copies`, `UNSAFE_CHANGE` with too few hosts,
   *   `TOO_MANY_GROUPS` or `BUSY` if they have no room, and `UPGRADE_NEEDED`; as `Replica.propose`.
   */
  async move(name: string, options: MoveOptions = {}): Promise<void> {
    this.#check('move', options, MOVE_OPTIONS);
    await this.#shell.calls.move(parseGroupName(name), options);
  }

  /**
   * Replaces this host's copy of a group, which is corrupt or has diverged. The group's leader removes the member, the copy is
   * deleted, and a new one joins. Resolves when that has caught up.
   * @throws GraftError `UNSAFE_CHANGE` unless the group has two other voters, a quorum of them answers, and no other copy is
   *   being filled; `UPGRADE_NEEDED`; `OUTCOME_UNKNOWN` after `timeoutMs`, when the refill goes on; as {@link open}.
   */
  async refill(name: string, options: Waiting = {}): Promise<void> {
    const signal = this.#check('refill', options);
    await this.#shell.calls.refill(parseGroupName(name), signal);
  }

  /**
   * Makes a backup of one group, as `Replica.snapshot` does.
   * @throws GraftError as that, and as {@link open}; the error of a replica that has failed.
   */
  async snapshot(name: string, options: SnapshotOptions = {}): Promise<SnapshotStream> {
    this.#check('snapshot', options, SNAPSHOT_OPTIONS);
    return await this.#shell.backups.snapshot(name, options);
  }

  /**
   * Creates a group from the backup of a group or of a stand-alone replica, given as a path or as bytes. The group serves, and
   * replaces an existing one, only once its state machine has read the backup and a majority of its hosts have it. Fencing
   * tokens and versions keep rising.
   * @throws GraftError `GROUP_EXISTS`; `TOO_MANY_GROUPS`; `UPGRADE_NEEDED`; `UNSAFE_CHANGE` without such a majority, or for
   *   other hosts than the replaced group's `voters`; as `restoreSnapshot` and `Replica.propose`; the error of a replica that cannot start on the backup. Nothing is replaced
   *   then, except perhaps after `OUTCOME_UNKNOWN` or an abort.
   */
  async restore(name: string, file: string | Uint8Array, options: RestoreGroupOptions = {}): Promise<void> {
    this.#check('restore', options, RESTORE_OPTIONS);
    await this.#shell.restores.restore(name, file, options);
  }

  /**
   * Backs up all groups of the cluster into an empty directory, which is made if it is missing. Each group is consistent by
   * itself, but there is no common instant. **Check `missing`**, which names the groups that no host could deliver.
   * With `stale`, check `incomplete` too.
   * @throws GraftError `DIRECTORY_NOT_EMPTY`; `LOG_WRITE_FAILED`; as `Replica.read`. Its files are removed then, unless all
   *   groups were written or the host has closed.
   */
  async backup(directory: string, options: BackupOptions = {}): Promise<HostBackup> {
    this.#check('backup', options, BACKUP_OPTIONS);
    return await this.#shell.backups.backup(directory, options);
  }

  /**
   * Verifies a whole {@link backup}, and then restores its groups. Without `replace` it leaves existing groups alone, so after
   * an interruption it can be repeated. The hosts may differ from those of the backup, but a group with `voters` needs all of
   * those, or is reported in `failed`.
   *
   * **Admit requests, on any host, only after this call has resolved.** An earlier request can create its group empty. Such a
   * group is kept, and is reported in `failed` with `GROUP_EXISTS`. `replace` replaces it only if it was created before the
   * call, or before this host first reached the cluster.
   * @throws GraftError `BACKUP_CORRUPT`, `LOG_READ_FAILED`, or as {@link move} for `copies`, before anything has changed; as
   *   {@link restore}.
   */
  async restoreAll(directory: string, options: RestoreAllOptions = {}): Promise<HostRestore> {
    this.#check('restoreAll', options, RESTORE_ALL_OPTIONS);
    return await this.#shell.restores.restoreAll(directory, options);
  }

  /** Summarises this host's groups, and names the unhealthy ones. */
  status(): GroupsStatus {
    return this.#shell.status();
  }

  /**
   * Adds a listener. `asyncError` has the errors of the host and of all its groups. The other events are those of the
   * catalogue's {@link election}, not of any group. An error that the listener throws is reported as `HANDLER_FAILED`.
   */
  on<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.election.on(name, listener);
    return this;
  }

  /** Like {@link on}, for the next event only. */
  once<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.election.once(name, listener);
    return this;
  }

  /** Removes a listener. */
  off<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.election.off(name, listener);
    return this;
  }

  /** The name by which `once()` and `on()` of `node:events` call {@link off}. */
  removeListener<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    return this.off(name, listener);
  }

  /**
   * Lets calls finish, transfers the leadership of its groups, and closes them, the driver and the log. Idempotent, and never
   * rejects.
   */
  close(): Promise<void> {
    return this.#shell.close();
  }

  /** Closes the host when an `await using` block ends. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #check(call: string, ...[options, groups]: [Waiting, Parameters<typeof checkWaiting>[2]?]): AbortSignal | undefined {
    const signal = checkWaiting(call, options, groups);
    assertOpen(this.#shell, call);
    return signal;
  }
}
