import { GraftError } from '../base/errors.ts';
import { MAX_NAME_LENGTH, type NodeId, parseClusterName, parseNodeId, parseVoters } from '../base/names.ts';
import {
  checkOptions,
  integerIn,
  invalidOption,
  milliseconds,
  type OptionRule,
  type OptionTable,
  ofType,
  oneOf,
  withMethods,
} from '../base/options.ts';
import { TIMINGS_GROUP } from '../base/timings.ts';
import {
  foundingOf,
  parseReplicaOptions,
  REPLICA_CLUSTER,
  REPLICATION_OPTIONS,
  type ReplicationOptions,
} from '../replica/options.ts';
import type { LogStorage } from '../replica/storage/log-storage.ts';
import { bindContext } from '../runtime/async-context.ts';
import type { Waiting, WaitingGroups } from '../runtime/timeouts.ts';
import type { CatalogueSettings } from './catalogue/catalogue.ts';
import type { CatalogueMachine } from './catalogue/catalogue-machine.ts';
import { MAX_LISTED_GROUPS } from './core/catalogue-records.ts';
import { DEFAULT_REPAIR_AFTER_MS } from './core/placement-stalls.ts';
import { DirectoryHostStorage } from './storage/directory-host-storage.ts';
import type { HostStorage } from './storage/host-storage.ts';

/** What a host gives to its `start` function. Pass all of it on to `Replica.start` or `ReplicatedMap.start`. */
export interface GroupOptions extends ReplicationOptions {}

/**
 * The options of `ReplicaHost.start`. `cluster`, `id`, `join`, `initialClusterState`, `role` and `rejoin` concern the host.
 * The other options of a replica apply to each of its groups.
 */
export interface HostOptions<Group = unknown>
  extends Omit<ReplicationOptions, 'storage' | 'keepSnapshots' | 'priority'> {
  /** A `SimulatedHostStorage`, instead of `directory`. */
  readonly storage?: HostStorage | undefined;
  /**
   * Starts this host's replica of a group, and resolves with what `open` returns. It is called for every group of the host,
   * also at each restart. Default: a `ReplicatedMap`.
   */
  readonly start?: ((options: GroupOptions, name: string) => Promise<Group>) | undefined;
  /**
   * On how many hosts a new group is placed: 1, 3 or 5. The cluster chooses them, keeps them balanced, and replaces those that
   * are lost. Default: a group is on all hosts.
   */
  readonly copies?: number | undefined;
  /** Hosts that may fail together share a zone. A group's `copies` are spread over as many as possible. Default: the id. */
  readonly zone?: string | undefined;
  /** How long a host may be down before its `copies` are replaced: at least 1000, or `Infinity` for never. Default 300 000. */
  readonly repairAfterMs?: number | undefined;
  /**
   * A host that has so many groups is not chosen for further `copies`. Creating any other group through this host fails with
   * `TOO_MANY_GROUPS` if the cluster has so many. 1 to 20 000. Default 5000.
   */
  readonly maxGroups?: number | undefined;
  /**
   * Deletes the database of a group's `PersistentStateMachine`, once this host has no further use for it. `id` is what its
   * `open` was given. The machine is closed, or was never opened. It is called again after an error or a crash.
   * Put `id` into the path: the call is skipped if the database may be another copy's (docs/guide/group-databases.md).
   * Without it, a persistent group fails to start with `INVALID_OPTION`. `() => {}` keeps all databases.
   */
  readonly deleteDatabase?: ((id: string, name: string) => unknown) | undefined;
  /** False to leave each group with its leader, instead of handing it to its preferred host. Default true. */
  readonly balance?: boolean | undefined;
}

// Not a part of HostOptions, or `HostOptions<Group>` would not be assignable to `HostOptions<unknown>`.
/** The option of `ReplicaHost.start` that `call` needs. */
export interface ServeOptions<Group = unknown, Request = unknown, Response = unknown> {
  /**
   * Handles a `call` of any host on this host's replica of the group, which need not be the leader. The request and the
   * response travel as JSON. Calls run concurrently. Give all hosts the same function.
   */
  readonly serve?: ((group: Group, request: Request, name: string) => Response) | undefined;
}

/** The options of `ReplicaHost.move`. */
export interface MoveOptions extends Waiting {
  /** The hosts that are to have the group. Without this and `copies`: all hosts, including future ones. */
  readonly voters?: readonly string[] | undefined;
  /** Instead of `voters`: lets the cluster choose 1, 3 or 5 hosts. Default: the host's option of that name. */
  readonly copies?: number | undefined;
}

/** The options of `ReplicaHost.open` and `call`. `voters` and `copies` apply only if the group is new. */
export interface OpenOptions extends MoveOptions {
  /** False to reject with `UNKNOWN_GROUP` instead of creating the group. Default true. */
  readonly create?: boolean | undefined;
}

/** The options of `ReplicaHost.remove`. */
export interface RemoveOptions extends Waiting {
  /**
   * True to remove or replace a group although no majority of its hosts answers. Stop those hosts first: if they
   * are only cut off, they go on acknowledging writes, which are lost. Default false.
   */
  readonly force?: boolean | undefined;
}

/** The options of `ReplicaHost.restore`. */
export interface RestoreGroupOptions extends MoveOptions, RemoveOptions {
  /**
   * True to replace a group of that name, which is lost then. It keeps its `copies` or `voters` unless either is given. A group
   * with `voters` takes another placement only with `force`. Default false.
   */
  readonly replace?: boolean | undefined;
}

/** How far a backup or a restore of all groups has come. */
export interface GroupsProgress {
  /** The group that has just been dealt with. */
  readonly name: string;
  readonly groups: number;
  readonly totalGroups: number;
}

/** The options of `ReplicaHost.backup`. */
export interface BackupOptions extends Waiting {
  /** True to take what one host of each group has applied, without asking any leader. Default false. */
  readonly stale?: boolean | undefined;
  /** Called after each group. */
  readonly onProgress?: ((progress: GroupsProgress) => void) | undefined;
}

/** The options of `ReplicaHost.restoreAll`. */
export interface RestoreAllOptions extends Omit<BackupOptions, 'stale'>, RemoveOptions {
  /**
   * Places all groups with so many copies, except those that have `voters`. Default: as in the backup, but a group that
   * is replaced keeps its `copies` or `voters`.
   */
  readonly copies?: number | undefined;
  /** True to replace the groups that exist, which are lost then. Default false. */
  readonly replace?: boolean | undefined;
}

/** {@link HostOptions}, checked and complete. */
export interface HostSettings {
  /** Those of the catalogue, except for its storage, which exists only once the shared log is open. */
  readonly catalogue: CatalogueSettings;
  readonly storage: HostStorage;
  readonly deleteDatabase: HostOptions['deleteDatabase'];
  readonly maxGroups: number;
  readonly balance: boolean;
  readonly copies: number | undefined;
  readonly zone: string;
  readonly repairAfterMs: number;
  /** The user's options that apply to each group. */
  readonly forGroups: Partial<ReplicationOptions>;
}

const DEFAULT_MAX_GROUPS = 5_000;
const REPAIR_DELAY = milliseconds(1_000);

const COPIES: OptionRule = { accepts: (value) => value === 1 || value === 3 || value === 5, advice: 'give 1, 3 or 5' };

const { keepSnapshots: _keepSnapshots, priority: _priority, ...INHERITED_OPTIONS } = REPLICATION_OPTIONS;
const HOST_OPTIONS: OptionTable<HostOptions & ServeOptions> = {
  ...INHERITED_OPTIONS,
  storage: withMethods(['open'], 'give a SimulatedHostStorage, or a directory'),
  start: ofType('function', 'give (options, name) => Replica.start({ ...options, machine })'),
  serve: ofType('function', 'give (group, request) => response'),
  deleteDatabase: ofType('function', 'give (id) => rm(pathOf(id), { force: true })'),
  maxGroups: integerIn(1, MAX_LISTED_GROUPS),
  balance: oneOf(true, false),
  copies: COPIES,
  zone: { accepts: isGroupName, advice: `give 1 to ${MAX_NAME_LENGTH} characters, and no control character` },
  repairAfterMs: {
    accepts: (given) => given === Number.POSITIVE_INFINITY || REPAIR_DELAY.accepts(given),
    advice: `${REPAIR_DELAY.advice}, or Infinity`,
  },
};

const MOVE_TABLE: OptionTable<MoveOptions> = { voters: true, copies: COPIES, signal: true };
export const MOVE_OPTIONS: WaitingGroups = { group: { prefix: '', names: MOVE_TABLE } };
export const OPEN_OPTIONS: WaitingGroups = {
  group: { prefix: '', names: { ...MOVE_TABLE, create: oneOf(true, false) } satisfies OptionTable<OpenOptions> },
};
const REMOVE_TABLE: OptionTable<RemoveOptions> = { force: oneOf(true, false), signal: true };
export const REMOVE_OPTIONS: WaitingGroups = { group: { prefix: '', names: REMOVE_TABLE } };
export const RESTORE_OPTIONS: WaitingGroups = {
  group: {
    prefix: '',
    names: { ...MOVE_TABLE, ...REMOVE_TABLE, replace: oneOf(true, false) } satisfies OptionTable<RestoreGroupOptions>,
  },
};

const ALL_GROUPS_TABLE = { signal: true, onProgress: ofType('function', 'give a function') } as const;
export const BACKUP_OPTIONS: WaitingGroups = {
  group: { prefix: '', names: { ...ALL_GROUPS_TABLE, stale: oneOf(true, false) } satisfies OptionTable<BackupOptions> },
};
export const RESTORE_ALL_OPTIONS: WaitingGroups = {
  group: {
    prefix: '',
    names: {
      ...ALL_GROUPS_TABLE,
      ...REMOVE_TABLE,
      copies: COPIES,
      replace: oneOf(true, false),
    } satisfies OptionTable<RestoreAllOptions>,
  },
};

/** Stands in while the options are checked. */
const UNOPENED: LogStorage = {
  format: 2,
  open: () => Promise.reject(new GraftError('INTERNAL', 'the shared log is not open')),
};

/** Validates all options before anything is opened. */
export function parseHostOptions(options: HostOptions & ServeOptions<never>, machine: CatalogueMachine): HostSettings {
  checkOptions(options, { call: 'start', prefix: '', names: HOST_OPTIONS }, [TIMINGS_GROUP, REPLICA_CLUSTER]);
  const { start: _start, maxGroups = DEFAULT_MAX_GROUPS, balance = true, directory, storage, ...rest } = options;
  const {
    serve: _serve,
    copies,
    zone = options.id,
    repairAfterMs = DEFAULT_REPAIR_AFTER_MS,
    deleteDatabase: unbound,
    ...replication
  } = rest;
  const { timings, timeoutMs, snapshotAfterBytes, reads, forward, compareChecksums, drainTimeoutMs } = replication;
  const forGroups = { timings, timeoutMs, snapshotAfterBytes, reads, forward, compareChecksums, drainTimeoutMs };
  // Any host may create a group, wherever the catalogue's leader is.
  const parsed = parseReplicaOptions({
    ...replication,
    forward: true,
    storage: UNOPENED,
    machine,
  });
  const { rpc } = parsed;
  if (rpc.format !== 2 || ('openPeerChannel' in rpc && rpc.namedChannels !== true)) {
    const text = `rpc does not declare ${rpc.format === 2 ? 'namedChannels' : 'format: 2'}, which a host needs`;
    throw new GraftError('INVALID_OPTION', `${text}. Declare it once it passes its conformance suite`);
  }
  if (directory !== undefined && storage !== undefined) {
    throw new GraftError('INVALID_OPTION', 'directory and storage are both given: give one of them');
  }
  const owner = { cluster: parseClusterName(options.cluster.name), id: parseNodeId(options.id) };
  const shared = storage ?? new DirectoryHostStorage({ directory: directory ?? '', owner });
  const catalogue = { ...parsed, ...foundingOf(options, shared) };
  const deleteDatabase = unbound && bindContext(unbound);
  return { catalogue, storage: shared, deleteDatabase, maxGroups, balance, copies, zone, repairAfterMs, forGroups };
}

/** Control characters and unpaired surrogates. */
const NOT_IN_NAMES = /[\p{Cc}\p{Cs}]/u;

export function isGroupName(name: unknown): name is string {
  return typeof name === 'string' && name !== '' && name.length <= MAX_NAME_LENGTH && !NOT_IN_NAMES.test(name);
}

/** @throws GraftError `INVALID_OPTION`. */
export function parseGroupName(name: unknown, what = 'the name of the group'): string {
  if (isGroupName(name)) return name;
  throw invalidOption(what, name, `give 1 to ${MAX_NAME_LENGTH} characters, and no control character`);
}

/** @throws GraftError `INVALID_CLUSTER`, `INVALID_ID`, `INVALID_OPTION`. */
export function parsePlacement({ voters, copies }: MoveOptions): readonly NodeId[] | undefined {
  if (voters !== undefined && copies !== undefined) {
    throw new GraftError('INVALID_OPTION', 'voters and copies are both given: give one of them');
  }
  return voters === undefined ? undefined : parseVoters(voters, 'voters');
}
