import { type GroupNumber, type NodeId, parseNodeId } from '../../../src/base/names.ts';
import type { HostRequest } from '../../../src/host/core/host-io.ts';
import type { MemberRole } from '../../../src/replica/core/membership/membership-view.ts';

// The state of the host model. A step works on shallow copies of its parts, so everything inside a part is immutable.

export const NAME = 'group';
/** A configuration uses the first few. */
export const HOSTS: readonly NodeId[] = idsOf('abcd');
/** The storage id of each host's shared log, and so of its founding voters. Other copies get higher ones. */
export const FOUNDING_STORAGE = 1;

export interface Member extends MemberRole {
  readonly storageId: number;
}

export interface Configuration {
  readonly members: readonly Member[];
  readonly version: number;
}

/** A group's Raft state, and the history that the invariants need. */
export interface Group {
  readonly number: GroupNumber;
  readonly origin: 'created' | 'backup' | 'unreadable backup';
  /** The first configuration, the committed one and the one in flight, as ids in `Machines.configurations`. */
  readonly first: number;
  readonly committed: number;
  readonly inFlight: number | undefined;
  readonly removed: readonly NodeId[];
  readonly leader: NodeId | undefined;
  readonly term: number;
  /** The members that have every committed entry. */
  readonly holders: readonly NodeId[];
  /** The hosts that have created their founding voter. */
  readonly founded: readonly NodeId[];
  /** The copy that a disk fault has destroyed. */
  readonly lost: Pick<Member, 'id' | 'storageId'> | undefined;
}

export interface StoredCopy {
  readonly number: GroupNumber;
  readonly isRestored: boolean;
  readonly storageId: number;
  /** The id of the newest configuration that it knows to be committed. */
  readonly known: number;
  readonly isCorrupt?: true;
}

export interface Replica {
  readonly number: GroupNumber;
  readonly role: 'voter' | 'learner';
  readonly rejoin: boolean;
  readonly isWithheld: boolean;
  readonly isRemoved: boolean;
  readonly hasApplied: boolean;
}

/** An effect that the shell has not completed yet. */
export interface Task {
  readonly kind: 'create' | 'queue' | 'stop' | 'delete';
  readonly number: GroupNumber;
  readonly isFounding?: boolean;
  readonly isRestored?: boolean;
}

/** Who waits for a request: the core for the name or for removals, a user's call, or the start of the process. */
export type Owner = 'name' | 'removal' | 'call' | 'startup';

export interface Flight {
  readonly owner: Owner;
  /** An id in `Machines.requests`. */
  readonly request: number;
  /** How many entries the host has to apply before it resolves. Undefined until it has taken effect. */
  readonly lag: number | undefined;
  readonly isRefused: boolean;
}

export interface Call {
  /** Its position in the script. */
  readonly operation: number;
  readonly stage: 'reading' | 'proposing' | 'reserving' | 'filling' | 'staging' | 'waiting';
  readonly number?: GroupNumber | undefined;
  readonly seenIndex?: number;
}

export interface Host {
  readonly id: NodeId;
  status: 'up' | 'down' | 'gone';
  copies: readonly StoredCopy[];
  mark: GroupNumber;
  /** The index of the catalogue's snapshot. */
  savedIndex: number;
  // A crash loses the rest.
  /** An id in `Machines.cores`. */
  core: number;
  /** The id of the facts at the last `changed` input. */
  seen: number | undefined;
  isCurrent: boolean;
  replica: Replica | undefined;
  tasks: readonly Task[];
  flights: readonly Flight[];
  call: Call | undefined;
  diverged: GroupNumber | undefined;
  /** The copy that has failed and not started again. Only configurations with `hasVitals` record it. */
  failed: GroupNumber | undefined;
}

export interface Shared {
  /** The catalogue after each entry that a host may still need, as ids in `Machines.catalogues`. */
  log: readonly number[];
  /** For each host, the number of committed entries that it has not applied. */
  lags: readonly number[];
  /** Requests that have failed for their sender, and may still take effect. */
  strays: readonly number[];
  /** A running host that the others consider silent. */
  suspected: NodeId | undefined;
}

/** What a run has used of its bounds. */
export interface Schedule {
  operations: number;
  faults: number;
  delayed: readonly string[];
}

export const READ: HostRequest = { kind: 'read', occasion: 'a call' };

export function newProcess({
  id,
  status,
  copies,
  mark,
  savedIndex,
}: Pick<Host, 'id' | 'status' | 'copies' | 'mark' | 'savedIndex'>): Host {
  return {
    id,
    status,
    copies,
    mark,
    savedIndex,
    core: 0,
    seen: undefined,
    isCurrent: false,
    replica: undefined,
    tasks: [],
    flights: [],
    call: undefined,
    diverged: undefined,
    failed: undefined,
  };
}

export function idsOf(letters: string): readonly NodeId[] {
  return [...letters].map((letter) => parseNodeId(letter));
}

export function including(ids: readonly NodeId[], id: NodeId): readonly NodeId[] {
  return HOSTS.filter((each) => each === id || ids.includes(each));
}

export function votersOf({ members }: Configuration): readonly Member[] {
  return members.filter(({ role }) => role === 'voter');
}

export function holdsForMajority<T>(all: readonly T[], holds: (one: T) => boolean): boolean {
  return 2 * all.filter(holds).length > all.length;
}

export function required<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('the host model refers to something that does not exist');
  return value;
}
