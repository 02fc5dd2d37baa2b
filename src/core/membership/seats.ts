import type { NodeId } from '../../base/names.js';
import type { ReplicaRole } from '../../base/states.js';
import type { Electorate } from './electorate.js';

/** A random number that identifies a directory. A new directory gets a new one. */
export type StorageId = number;

/** A voter, and the directory that holds its log (docs/internals/replication.md, rule 22, lost disk). */
export interface ReplicaSeat {
  readonly voter: NodeId;
  readonly storageId: StorageId;
}

/** A member is an id and a directory (rule 33, members). */
export interface RosterMember {
  readonly id: NodeId;
  /** 0 for a member that was added by name, until its directory has said hello. */
  readonly storageId: StorageId;
  readonly role: ReplicaRole;
  readonly address: string | undefined;
}

/** A directory that was a member (rule 38, a lost disk). */
export interface FormerMember {
  readonly id: NodeId;
  readonly storageId: StorageId;
  /** Whether another directory has had its id since. */
  readonly isReplaced: boolean;
}

/** What a configuration of format 2 has beyond its voters (rule 45, formats). */
export interface Roster {
  /** Random, and the same in all configurations of a cluster. 0 if the cluster began in format 1 (rule 40, founding). */
  readonly clusterId: number;
  /** The wall time of the recovery that has made this cluster, in milliseconds since 1970; 0 if there was none. */
  readonly recoveredAtMs: number;
  readonly members: readonly RosterMember[];
  /** The ids that were removed most recently, the oldest first (rule 39, removal). */
  readonly removed: readonly NodeId[];
  /** The directories that have left most recently, the oldest first. Absent if there is none. */
  readonly former?: readonly FormerMember[] | undefined;
  /** Whether an id has been added or removed since the cluster was founded. */
  readonly isChanged: boolean;
  /** Set in the last record of a replica whose cluster a recovery has replaced (rule 43, recovery). */
  readonly isReplaced?: boolean | undefined;
  /** Set by a recovered replica that has seen a working cluster of its name, and must not lead (rule 43, recovery). */
  readonly isHeld?: boolean | undefined;
  /** What a recovered cluster was made from. A stored list of a recovered cluster may lack it. */
  readonly lineage?:
    | {
        /** The id of its oldest known ancestor. */
        readonly originId: number;
        /** The id of the cluster that it replaces. */
        readonly formerId: number;
        /** The members of that cluster. */
        readonly members: readonly RosterMember[];
      }
    | undefined;
  /** Set with `isReplaced` in the records of a replica that has disagreed with its cluster (rule 47, checksums). */
  readonly quarantine?: Quarantine | undefined;
}

/** Why a replica must not start. */
export interface Quarantine {
  /** The entry at which it has disagreed. */
  readonly index: number;
  /** The checksums of the majority at that entry. Absent if the logs have disagreed, and not the states. */
  readonly majority?: Readonly<Record<'since' | 'machineVersion' | 'outcomes' | 'state', number>> | undefined;
  /** True if the roster exists only to hold this verdict. */
  readonly wasFormat1?: boolean | undefined;
}

export type Lineage = NonNullable<Roster['lineage']>;

/** A configuration of the cluster: all voters with their storage ids. */
export interface SeatList {
  /** Increases with each configuration, from 1. */
  readonly version: number;
  readonly seats: readonly ReplicaSeat[];
  /** False while the voters are still agreeing on it, when a cluster starts for the first time. */
  readonly isInForce: boolean;
  /** Present in format 2. `seats` then repeats the voters among its members. */
  readonly roster?: Roster | undefined;
}

/**
 * The part of a replica's configuration that its election reads (rule 22, lost disk). A voter is an id and a directory: a
 * process that was replaced may still run behind a partition, so the id alone does not say who has granted a lease.
 */
export interface Seats {
  /** The directory of this process. */
  readonly storageId: StorageId;
  /** Whether this process is a voter: it knows that a configuration with its directory is committed. */
  readonly isSeated: boolean;
  /** The directories in the newest configuration, committed or not. Empty until there is one. */
  readonly listed: readonly StorageId[];
  /** The voters of that configuration. Default: those that the elector has. */
  readonly electorate?: Electorate | undefined;
  /** Its members of all roles, if it has format 2. */
  readonly members?: readonly RosterMember[] | undefined;
  /** While the change to format 2 is uncommitted: the voters of format 1, any of which may still be elected. */
  readonly formerVoters?: readonly ReplicaSeat[] | undefined;
}

/** Whether the configuration lists another directory under this process's id. False for a node that is no replica. */
export function isSeatTaken(seats: Seats | undefined, id: NodeId): boolean {
  if (seats?.members !== undefined) {
    return seats.members.some((member) => member.id === id && member.storageId !== seats.storageId);
  }
  return seats !== undefined && seats.listed.length > 0 && !seats.listed.includes(seats.storageId);
}
