/**
 * The directories that count in a cluster of replicas, as one of them knows it (docs/internals/replication.md, rule 22, lost
 * disk). A voter there is an id and a directory. A process that was replaced may still run behind a partition, so the id
 * alone does not say whose promise the lease rests on.
 */
export interface Seats {
  /** The directory of this process. */
  readonly storageId: number;
  /** True if this process may vote: it knows that a list with its directory is committed. */
  readonly isSeated: boolean;
  /** The directories in the newest list, committed or not. Empty until there is a list. */
  readonly listed: readonly number[];
}

/** Tells whether another directory has the seat of this process's id. False for a node that is no replica. */
export function isSeatTaken(seats: Seats | undefined): boolean {
  return seats !== undefined && seats.listed.length > 0 && !seats.listed.includes(seats.storageId);
}
