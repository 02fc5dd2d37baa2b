import type { NodeId } from '../../base/names.js';

/** A random number that identifies a directory. A new directory gets a new one. */
export type StorageId = number;

/** A voter, and the directory that holds its log (docs/internals/replication.md, rule 22, lost disk). */
export interface ReplicaSeat {
  readonly voter: NodeId;
  readonly storageId: StorageId;
}

/** A configuration of the cluster: all voters with their storage ids. */
export interface SeatList {
  /** Increases with each configuration, from 1. */
  readonly version: number;
  readonly seats: readonly ReplicaSeat[];
  /** False while the voters are still agreeing on it, when a cluster starts for the first time. */
  readonly isInForce: boolean;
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
}

/** Whether the configuration lists another directory under this process's id. False for a node that is no replica. */
export function isSeatTaken(seats: Seats | undefined): boolean {
  return seats !== undefined && seats.listed.length > 0 && !seats.listed.includes(seats.storageId);
}
