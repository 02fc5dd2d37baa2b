import type { NodeId } from '../../../base/names.ts';
import type { ReplicaSeat, RosterMember, StorageId } from '../../../election/core/seats.ts';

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
