/** The role of a node in its term (diss. 3.4, 9.6). A `leader` may still wait for its first lease. */
export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/**
 * The state that a node shows. `LEADER` means that it has won the vote *and* holds the lease (rule 8, lease). A node
 * that has won and waits for its first lease still shows `CANDIDATE`. `CLOSED` is the last state.
 */
export type State = 'FOLLOWER' | 'PRE_CANDIDATE' | 'CANDIDATE' | 'LEADER' | 'CLOSED';

/** The reason for a change of state. */
export type ChangeReason =
  /** A vote, or a pre-vote, was won; for `LEADER`, the lease with it. */
  | 'won'
  /** No leader was heard for the election timeout (rule 5), or the candidacy lasted as long. */
  | 'electionTimeout'
  /** The outgoing leader asked for a campaign (rule 9), or the node campaigns as a last resort (rule 10). */
  | 'asked'
  /** Too many votes of this term went to others. The node goes on asking for the next term. */
  | 'lostElection'
  /** A leader of this term or a newer one was heard. */
  | 'heardLeader'
  /** A newer term was heard of (diss. 3.3). */
  | 'newerTerm'
  /** This voter gave its vote to another candidate. */
  | 'votedForOther'
  /** No quorum answered in time (rule 8). */
  | 'leaseExpired'
  /** Leadership was given up on purpose (rule 9, leadership transfer). */
  | 'steppedDown'
  /** The application cannot do a leader's work for the time being (rule 10, heir). */
  | 'unfit'
  /** A second leader of the same term was heard (rule 14). */
  | 'secondLeader'
  /** Another live process has this node's id (rule 4). */
  | 'duplicateId'
  /** More voters are alive than the cluster's size (rule 3). */
  | 'tooManyVoters'
  /** Term and vote could not be made durable (docs/internals/election.md, section 5). */
  | 'persistFailed'
  | 'closed';

/** The state that a role shows. A leader that is not `leading` yet waits for its first lease. */
export function shownAs(role: Role, leading: boolean): State {
  switch (role) {
    case 'follower':
      return 'FOLLOWER';
    case 'preCandidate':
      return 'PRE_CANDIDATE';
    case 'candidate':
      return 'CANDIDATE';
    case 'leader':
      return leading ? 'LEADER' : 'CANDIDATE';
    default:
      return role satisfies never;
  }
}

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

/** The states of the work under `lead()`. Of several calls of `lead()`, the state that stands first here is shown. */
export const WORK_STATES = [
  /** It threw. The node leaves leadership to healthy ones until `lead()` is called again. */
  'failed',
  /** Its `signal` has aborted, and it has not returned. Until it has, the node leaves leadership to healthy ones. */
  'stopping',
  /** It runs and says that it gets nothing done; see `Leadership.setFailing`. */
  'failing',
  'running',
  /** It has returned by itself, and so is done for this term. The node leads on. */
  'done',
  /** It will run when this node leads. */
  'waiting',
  /** No `lead()` is pending, so a leader does only what its listeners do. */
  'none',
] as const;

export type WorkState = (typeof WORK_STATES)[number];
