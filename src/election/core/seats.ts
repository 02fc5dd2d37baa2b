import type { NodeId } from '../../base/names.ts';
import type { ReplicaRole } from '../../base/states.ts';
import type { Electorate } from './electorate.ts';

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
