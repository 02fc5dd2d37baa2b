import type { Term } from '../../base/messages.ts';
import { describe, type GroupNumber, type NodeId } from '../../base/names.ts';
import type { ReplicaSeat } from '../../election/core/seats.ts';
import type { MemberRole } from '../../replica/core/membership/membership-view.ts';

// What the catalogue stores, and its commands (docs/internals/groups.md, rules G2 and G20). All of it is stored as JSON, so
// the names are permanent.

/** The machine version that adds reports, pending restores, refills and `copies` (rule G31, upgrade). */
export const CATALOGUE_VERSION = 2;

/** Where a group is, according to its leader. */
export interface GroupReport {
  /** The committed configuration, and its version. */
  readonly members: readonly MemberRole[];
  readonly version: number;
  /** The revision of the target that the leader knew. No host outside that target has been admitted since. */
  readonly revision: number;
}

/** The most groups that a catalogue lists. Every host keeps all listings in memory. */
export const MAX_LISTED_GROUPS = 20_000;

/** What a host has registered about itself (rule G22, choosing). */
export interface HostProfile {
  readonly id: NodeId;
  readonly zone: string;
  /** Its `maxGroups`. A host with so many copies is not chosen for another one. */
  readonly limit: number;
}

/** Where a group should be. */
export interface Placement {
  /** The hosts on which it is placed. Undefined for all hosts, including future ones. */
  readonly voters?: readonly NodeId[] | undefined;
  /** Set if the catalogue chooses and changes `voters`. They are fewer than this only after a recovery. */
  readonly copies?: number | undefined;
  /** The preferred leader among `voters`. Without it, the group's turn decides (rule G13, balance). */
  readonly leader?: NodeId | undefined;
}

/** A group in the catalogue. */
export interface Listing extends Placement {
  readonly name: string;
  /** The index of the command that created it, so a re-created group gets another one. */
  readonly number: GroupNumber;
  /** Its offset in the rotation of preferred leaders (rule G13, balance). */
  readonly turn: number;
  /** The term in which its log begins. It is above those of earlier groups, so fencing tokens rise if the name is reused. */
  readonly firstTerm: Term;
  /** Its first configuration (rule G3, new groups). Empty in a restored group, which begins on one host. */
  readonly seats: readonly ReplicaSeat[];
  /** The `voters` that the user gave, if the removal of a host has shortened that list. */
  readonly policy?: readonly NodeId[] | undefined;
  /** The index of the last command that may have taken a host out of its target. See `CatalogueState.revisionOf`. */
  readonly revision?: number | undefined;
  readonly report?: GroupReport | undefined;
  /** The host that is out of the target until it has deleted its copy (rule G24, deleting a copy). */
  readonly refilling?: NodeId | undefined;
}

/** The number for a group that a host is restoring. The group exists only once the restore is committed. */
export interface Reservation extends Pick<Listing, 'name' | 'number' | 'turn' | 'firstTerm'>, Placement {
  readonly by: NodeId;
  /** Set once the first copy is written. The group then replicates, and the one that it replaces is stopped (rule G27). */
  readonly isPending?: true | undefined;
  /** The hosts that have stopped their replica of the old group. Undefined if the commit does not wait for that. */
  readonly stoppedOn?: readonly NodeId[] | undefined;
}

/** A name that awaits its restore, and the ticket of the call that may withdraw it, or 0 (rule G29, backups of a cluster). */
export type AwaitedGroup = readonly [name: string, ticket: number];

/** A host that is being removed (rule G18, removing a host). */
export interface Retirement {
  readonly id: NodeId;
  /** In version 1: the hosts that have confirmed that their groups no longer have it as a member. */
  readonly confirmedBy: readonly NodeId[];
  /** Set once no group has it. It may leave at any moment, so the removal cannot be cancelled any more. */
  readonly isDrained?: true | undefined;
}

/** A host whose removal has ended, and the index of that command. */
export interface Departure {
  readonly id: NodeId;
  readonly index: number;
}

/** Asks the catalogue to choose a group's hosts. It does that in order of the log, so simultaneous creations spread. */
export interface HostChoice {
  readonly copies: number;
  /** The candidates, and those among them that the proposer does not know to work, or that are short of disk space or heap. */
  readonly hosts: readonly NodeId[];
  readonly silent: readonly NodeId[];
  readonly full: readonly NodeId[];
}

/** A decision of the catalogue's leader. It takes effect only if the group still has this revision. */
export interface PlannedChange extends GroupId, Pick<Placement, 'leader'> {
  readonly revision: number;
  /** Absent if only the preferred leader changes. */
  readonly voters?: readonly NodeId[];
}

/** A placement whose hosts the proposer has checked. */
export interface CheckedPlacement extends Pick<Listing, 'voters'> {
  /** Instead of `voters`. It needs version 2. */
  readonly choice?: HostChoice | undefined;
  /** The index of the proposer's catalogue at that check. Stored commands may lack it. */
  readonly seenIndex?: number | undefined;
}

export type GroupId = Pick<Listing, 'name' | 'number'>;
type Placed = Pick<Listing, 'name'> & CheckedPlacement;
export type Restored = GroupId &
  Placed &
  Pick<Listing, 'firstTerm'> & {
    readonly replace: boolean;
    /** Whether an old group with `copies` must have stopped before the commit. `force` turns it off. */
    readonly awaitsStop?: boolean;
  };

/** `limit` is the proposer's `maxGroups`, so all hosts decide alike whatever their own is. */
export type CatalogueCommand =
  | ({ readonly op: 'create'; readonly seats: readonly ReplicaSeat[]; readonly limit: number } & Placed)
  | { readonly op: 'remove'; readonly name: string }
  | ({ readonly op: 'move' } & Placed)
  | {
      readonly op: 'reserve';
      readonly name: string;
      readonly by: NodeId;
      readonly replace: boolean;
      readonly limit: number;
    }
  /** Lists a restored group at once. Version 2 uses `stage` and `commit` instead. */
  | ({ readonly op: 'publish' } & Restored)
  /** Abandons a restore. */
  | ({ readonly op: 'cancel' } & GroupId)
  /** `voters` are the voting hosts, of which one must stay. */
  | { readonly op: 'retire'; readonly ids: readonly NodeId[]; readonly voters: readonly NodeId[] }
  | { readonly op: 'confirm'; readonly id: NodeId; readonly by: NodeId }
  /** Ends a retirement, because the host is gone or is to stay. */
  | { readonly op: 'release'; readonly id: NodeId; readonly stays?: true }
  /** Only in the entry of a recovery, which leaves the host `id` alone (rule G19, backup and recovery). */
  | { readonly op: 'recover'; readonly id: NodeId; readonly lost: readonly GroupNumber[] }
  // The remaining commands need version 2.
  | ({ readonly op: 'report'; readonly report: GroupReport } & GroupId)
  | ({ readonly op: 'stage' } & Restored)
  /** Host `id` runs no replica of the group that this pending restore replaces. */
  | ({ readonly op: 'stopped'; readonly id: NodeId } & GroupId)
  | ({ readonly op: 'commit' } & GroupId)
  /** `revision` is the one that the proposer saw. If it has changed, so has the situation that the proposer checked. */
  | ({ readonly op: 'refill' | 'emptied'; readonly id: NodeId; readonly revision: number } & GroupId)
  | ({ readonly op: 'register'; readonly seenIndex: number } & HostProfile)
  | { readonly op: 'place'; readonly changes: readonly PlannedChange[]; readonly seenIndex: number }
  /** `ticket` is a positive random number, which identifies a call of `restoreAll`. */
  | { readonly op: 'await'; readonly names: readonly string[]; readonly ticket: number }
  | { readonly op: 'withdraw'; readonly ticket: number }
  | { readonly op: 'drained'; readonly id: NodeId };

export type CommandOf<Op extends CatalogueCommand['op']> = Extract<CatalogueCommand, { readonly op: Op }>;

/** The group that the command has dealt with, if there is one. */
export type CatalogueResult = Listing | Reservation | undefined;

/** The log entry of a command. */
export interface CatalogueEntry {
  readonly index: number;
  readonly timeMs: number;
  readonly machineVersion?: number | undefined;
}

/** Everything in the catalogue except the listings. */
export interface CatalogueHead {
  readonly index: number;
  readonly leastTerm: Term;
  readonly reservations: readonly Reservation[];
  readonly retirements: readonly Retirement[];
  readonly hostsRevision?: number | undefined;
  readonly profiles?: readonly HostProfile[] | undefined;
  readonly departures?: readonly Departure[] | undefined;
  readonly awaited?: readonly AwaitedGroup[] | undefined;
}

/** How many groups an error names. */
const MAX_NAMED = 5;

/** Lists the first few of these groups, for an error message. */
export function nameSome(names: readonly string[], format: (name: string) => string = describe): string {
  const shown = names.slice(0, MAX_NAMED).map((name) => format(name));
  return shown.join(', ') + (names.length > MAX_NAMED ? ', …' : '');
}

export function hasReports({ machineVersion = 1 }: CatalogueEntry): boolean {
  return machineVersion >= CATALOGUE_VERSION;
}

export function reportedVoters({ report }: Listing): readonly NodeId[] {
  return report?.members.filter(({ role }) => role === 'voter').map(({ id }) => id) ?? [];
}
