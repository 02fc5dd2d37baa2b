/** The state of a replica's log. An index is the place of an entry in the log, from 1. */
export interface ReplicaStatus {
  /**
   * True if this replica votes, and its copy counts for a majority. False until all have met at the first start, after a
   * lost disk until it has caught up (rule 22, lost disk), and while its log is closed after a failed write.
   */
  readonly counts: boolean;
  /** The last entry that it has. While its log is closed, the last one that it has applied. */
  readonly lastIndex: number;
  /** The last entry that it knows to be committed. While its log is closed, the last one that it has applied. */
  readonly commitIndex: number;
  /** The last entry that its state machine has worked on. */
  readonly appliedIndex: number;
}
