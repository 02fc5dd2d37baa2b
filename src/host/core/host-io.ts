import type { HostVitals } from '../../base/host-vitals.ts';
import type { Term } from '../../base/messages.ts';
import type { GroupNumber, NodeId } from '../../base/names.ts';
import type { RosterMember, StorageId } from '../../election/core/seats.ts';
import type { MemberStep, MembershipView } from '../../replica/core/membership/membership-view.ts';
import type { CatalogueCommand, HostProfile, Listing } from './catalogue-records.ts';
import type { CatalogueState } from './catalogue-state.ts';

// The inputs, state and effects of `HostCore`.

/** What the core reads while it handles an input. After any of it has changed, the shell posts a `changed` input. */
export interface HostFacts {
  readonly id: NodeId;
  /** The catalogue as far as this host has applied it. It may be any amount behind. */
  readonly catalogue: CatalogueState;
  /** Whether this process has completed a linearizable read of the catalogue. It changes no copy before that. */
  readonly isCurrent: boolean;
  /** A command index that the catalogue's snapshot includes. After a restart, the catalogue is at least this far. */
  readonly savedIndex: number;
  /** Whether version 2 of the catalogue is in effect (rule G31, upgrade). */
  readonly isUpgraded: boolean;
  readonly leadsCatalogue: boolean;
  /** Rises while clients use this host's groups. No `changed` input follows when it does. Default: 0. */
  readonly clientRequests?: number;
  /** The committed configuration of the catalogue, and its version. */
  readonly hosts: readonly Omit<RosterMember, 'address'>[];
  readonly hostsVersion: number;
  /** The shared log's storage id and high-water mark (rule G3, new groups). */
  readonly log: { readonly storageId: StorageId; readonly mark: GroupNumber };
  /** Since when a host has answered no beats. Undefined if it is reachable, or is this one. */
  silentSinceMs(id: NodeId): number | undefined;
  /** The directory on which a reachable host runs, if it says so. No `changed` input follows when this changes. */
  storageIdOf(id: NodeId): StorageId | undefined;
  /** Since when a host has been down without a break, for whichever reasons (rule G33, condition). */
  downSinceMs(id: NodeId): number | undefined;
  /**
   * What a host last measured about itself. A change of its `fault` or `stuck` is followed by a `changed` input without a name.
   * The names get one only if `preventsVoting` has changed.
   */
  vitalsOf(id: NodeId): HostVitals | undefined;
  /** False if a host is short of disk space or heap. No `changed` input follows when this changes. */
  hasRoom(id: NodeId): boolean;
  /** When all lease grants of this host's stopped replicas of that name have expired. */
  grantsEndMs(name: string): number;
  /** The local replica of a group, while it is open. */
  viewOf(number: GroupNumber): MembershipView | undefined;
}

export interface HostCoreOptions {
  readonly balance: boolean;
  /** How long the restoring host may be silent before its restore is abandoned. */
  readonly abandonAfterMs: number;
  /** Without it, the host neither registers nor plans. */
  readonly placement?: Omit<HostProfile, 'id'> & {
    readonly repairAfterMs: number;
    /** If false, the host registers only after another one has, so a cluster without `copies` writes nothing for them. */
    readonly usesCopies: boolean;
  };
}

/** What a host stores with each copy, so that it can start the group without the catalogue. */
export interface CopyLabel {
  readonly name: string;
  readonly turn: number;
  /** Set in a copy that was created before its restore was committed. It runs only if the catalogue knows it. */
  readonly isRestored?: true | undefined;
}

/** When a replica that has failed is started again. */
export type Retry =
  /** The shared log was being reopened. */
  | 'soon'
  | 'withBackoff'
  /** The same code would fail again on the same data. */
  | 'onRequest'
  /** It has diverged from its group. */
  | 'never';

export type CopyPhase =
  /** Its first records, or a backup, are being written. */
  | { readonly kind: 'creating' }
  /** `isRemoved`: the leader told its last replica that it is not a member. */
  | { readonly kind: 'stopped'; readonly isRemoved: boolean }
  | { readonly kind: 'queued' }
  /** From the call of the user's `start` on. `rejoins` holds until the replica is a member. */
  | { readonly kind: 'running'; readonly sinceMs: number; readonly rejoins: boolean; readonly isWithheld: boolean }
  | { readonly kind: 'stopping' }
  | { readonly kind: 'failed'; readonly retry: Retry; readonly retryAtMs: number }
  | { readonly kind: 'deleting' };

/** A group's data on this host. */
export interface LocalCopy {
  readonly number: GroupNumber;
  readonly isRestored: boolean;
  phase: CopyPhase;
  /** The number of consecutive failures, which sets the backoff. */
  failures: number;
}

/** Whether a stopped copy's log and snapshot can be read. */
export type LogCondition = 'intact' | 'corrupt';

/** A restore for which a local caller waits. */
export interface AwaitedRestore {
  readonly number: GroupNumber;
  /** From when a majority of the target is enough. */
  readonly majorityAtMs: number;
  readonly abandonAtMs: number;
}

/** An operation that involves other hosts. It may fail, and may take effect after it has failed or was cancelled. */
export type HostRequest =
  /** A linearizable read of the catalogue. `occasion` names the leadership or the stop that it has to follow. */
  | { readonly kind: 'read'; readonly occasion: string }
  | { readonly kind: 'propose'; readonly command: CatalogueCommand }
  /** Group 0 is the catalogue. */
  | { readonly kind: 'changeMember'; readonly number: GroupNumber; readonly step: MemberStep }
  | { readonly kind: 'transfer'; readonly number: GroupNumber; readonly to: NodeId };

export interface Requester {
  /** The latest request, for as long as it is wanted. `retryAtMs` is undefined while it is in flight. */
  attempt: { readonly request: HostRequest; readonly retryAtMs?: number } | undefined;
}

/** The destinations of one group. */
export interface MoveWatch {
  readonly waiting: readonly { readonly id: NodeId; readonly joinsAtMs: number; readonly votesAtMs: number }[];
  /** Those of `waiting` whose time is up, or whose host is down. */
  readonly stalled: readonly NodeId[];
  /** All that have stalled. The move is not redirected to them, so it comes to an end. */
  readonly tried: readonly NodeId[];
}

export interface Stalls {
  readonly moves: Readonly<Record<GroupNumber, MoveWatch>>;
  /** The hosts on which a move has stalled since all groups were last at rest. Repairs and removals choose them last. */
  readonly suspects: readonly NodeId[];
}

/** The timers of the catalogue's leader. A new leader starts them again. */
export interface PlannerState {
  stalls?: Stalls | undefined;
  planAtMs?: number | undefined;
  /** The last `clientRequests` seen, until when balancing is paced because of them, and when its next change is due. */
  pace?: { readonly requests: number; readonly untilMs: number; nextAtMs: number };
  /** Moves up to this revision should have been acknowledged by now, and those up to `awaited` will be next. */
  overdueRevision: number;
  awaited?: { readonly revision: number; readonly overdueAtMs: number } | undefined;
}

/** What the core keeps for the work that concerns no single name. */
export interface ClusterState extends Requester {
  planner?: PlannerState | undefined;
  /** Set while too many hosts are down for a repair. Every host keeps this time and the next, so a new leader can go on. */
  outageSinceMs?: number | undefined;
  /** No host counts as lost before this. */
  repairsAtMs?: number | undefined;
}

/** All that the core keeps for one name. A crash loses it, and it is rebuilt from the labels on the disk. */
export interface NameState extends Requester {
  readonly name: string;
  /** There are several while a group is being re-created or restored. At most one has a replica. */
  copies: readonly LocalCopy[];
  /** The occasion of the last completed read. */
  readAfter: string | undefined;
  /** The number of local calls that are restoring this name. */
  restoreCalls: number;
  restore: AwaitedRestore | undefined;
  /** Set while this name is reserved as a barrier. Every host keeps the time, so a new leader does not extend it. */
  barrier?: { readonly number: GroupNumber; readonly expiresAtMs: number } | undefined;
  /** When this host hands the leadership to a preferred one. */
  balanceAtMs: number | undefined;
  /** Set once a transfer for balancing has been tried. It also applies to a leadership that returns soon. */
  balanceBackoffMs: number | undefined;
  /** This host's latest leadership, and when that ended. It is recorded once the host has had a better successor. */
  led?: { readonly term: Term; untilMs?: number };
}

export type RequestEvent =
  /** Some of the {@link HostFacts} may have changed, or the deadline has come. */
  | { readonly kind: 'changed' }
  /** The request in flight has ended. Not posted for one that was cancelled. */
  | { readonly kind: 'requestEnded'; readonly isDone: boolean };

export type NameEvent =
  | RequestEvent
  /** The copies that are on the disk when the process starts. */
  | { readonly kind: 'found'; readonly copies: readonly Pick<LocalCopy, 'number' | 'isRestored'>[] }
  /** A caller needs the replica now. */
  | { readonly kind: 'opened' }
  /** `filling`: a restore begins to write a copy, and posts `created` however that ends. `slot`: a queued copy may start. */
  | { readonly kind: 'filling' | 'created' | 'slot' | 'deleted'; readonly number: GroupNumber }
  /** The replica has closed or could not start. `retry` is undefined unless it has failed. */
  | {
      readonly kind: 'closed';
      readonly number: GroupNumber;
      readonly isRemoved: boolean;
      readonly retry: Retry | undefined;
    }
  /** Posted before the reservation is proposed. */
  | { readonly kind: 'restoreBegun' }
  | { readonly kind: 'restoreStaged'; readonly restore: AwaitedRestore }
  | { readonly kind: 'restoreEnded'; readonly number: GroupNumber | undefined };

/** An input concerns one name, or without a name the hosts and the placement of all groups. */
export type HostInput = (NameEvent & { readonly name: string }) | (RequestEvent & { readonly name: undefined });

export interface StartEffect {
  readonly kind: 'start';
  readonly number: GroupNumber;
  /** How the replica asks to become a member, if it is none. */
  readonly role: 'voter' | 'learner';
  readonly rejoin: boolean;
  /** If so, it serves no local caller until `release`. */
  readonly isWithheld: boolean;
}

/** The shell retries `create` and `delete` until they succeed. It writes new copies in the order of their numbers. */
export type HostEffect =
  /** With `founding`, the copy is a voter of the first configuration, and raises the high-water mark. */
  | {
      readonly kind: 'create';
      readonly number: GroupNumber;
      readonly label: CopyLabel;
      readonly founding: Listing | undefined;
    }
  | { readonly kind: 'queue' | 'release' | 'delete'; readonly number: GroupNumber }
  | StartEffect
  /** `transfers` is false if the whole group stops, so that a leader has no successor. */
  | { readonly kind: 'stop'; readonly number: GroupNumber; readonly transfers: boolean }
  | { readonly kind: 'request'; readonly request: HostRequest }
  | { readonly kind: 'cancelRequest' };

export interface HostOutcome {
  readonly effects: readonly HostEffect[];
  /** When to post `changed` for the input's name. It replaces that name's previous deadline. */
  readonly nextDeadlineMs: number;
}

/** Collects the outcome of one input. */
export class HostStep implements HostOutcome {
  readonly effects: HostEffect[] = [];
  nextDeadlineMs = Number.POSITIVE_INFINITY;
  readonly nowMs: number;

  constructor(nowMs: number) {
    this.nowMs = nowMs;
  }

  /** Whether that time has come. If not, it becomes a deadline. */
  isDue(atMs: number): boolean {
    if (this.nowMs < atMs) this.nextDeadlineMs = Math.min(this.nextDeadlineMs, atMs);
    return this.nowMs >= atMs;
  }
}
