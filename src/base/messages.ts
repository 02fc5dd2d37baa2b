import type { NodeId } from './names.js';

/**
 * Counts elections: a term has one leader at most (diss. 3.3). A safe integer from 0; a greater number is malformed.
 */
export type Term = number;

/**
 * A number from 1 to 2^48 - 1 that a process draws when it starts. Two live processes with one id differ in it (rule 4,
 * identity). `0` comes from a plain Go graft peer, which has none.
 */
export type Incarnation = number;

/** Asks every voter for its vote in `term` (diss. 3.4). */
export interface VoteRequest {
  readonly kind: 'voteRequest';
  readonly term: Term;
  readonly candidate: NodeId;
  /** The application's position (rule 13); absent when the candidate has none. */
  readonly position: Uint8Array | undefined;
  /**
   * The term of the outgoing leader that asked for this campaign (rule 9); `0` if none did. Voters need not keep what
   * they promised up to that term.
   */
  readonly transferTerm: Term;
  /**
   * Asks the voter to make its vote a promise as well, as if it had heard the candidate's heartbeat (rule 8, lease).
   */
  readonly standBy: boolean;
  readonly incarnation: Incarnation;
  /** The number of this question. Answers repeat it (rule 6, pre-vote). `0` from a plain Go graft peer. */
  readonly round: number;
}

/** Asks whether a vote in `term` would be given; changes nothing durable on either side (rule 6, diss. 9.6). */
export interface PreVoteRequest {
  readonly kind: 'preVoteRequest';
  /** The term asked about: the asker's own plus one. */
  readonly term: Term;
  readonly candidate: NodeId;
  readonly position: Uint8Array | undefined;
  readonly incarnation: Incarnation;
  readonly round: number;
  /** @deprecated Never set. Check `kind` before you read a field. */
  readonly leadershipTransfer?: undefined;
  /** @deprecated Never set. Check `kind` before you read a field. */
  readonly standBy?: undefined;
}

/** Answers a vote or pre-vote request. */
export interface VoteResponse {
  readonly kind: 'voteResponse';
  /** True when it answers a pre-vote request. */
  readonly preVote: boolean;
  /** In a grant, the term that was asked for. In a refusal, the voter's own term (rule 6, pre-vote). */
  readonly term: Term;
  readonly granted: boolean;
  /** The vote is a promise as well: no vote for anybody else for electionTimeoutMin (rules 7 and 8). */
  readonly standsBy: boolean;
  /**
   * The voter that answers. Undefined from a plain Go graft peer, whose answers are anonymous (rule 15, interop mode).
   */
  readonly voter: NodeId | undefined;
  readonly incarnation: Incarnation;
  /** The round of the request. `0` from a plain Go graft peer. */
  readonly round: number;
  /**
   * A hint in a refusal: to ask again makes sense after this many milliseconds. `0` says nothing (rule 7, stickiness).
   */
  readonly retryAfterMs: number;
  /**
   * In a refusal, the least term in which this voter votes if its log is new (rule 7, stickiness). `0` when its log is
   * not new, or says nothing.
   */
  readonly leastTerm: Term;
}

/** The machine and the process that a node runs in, for people who look for it. Undefined where it is not known. */
export interface ProcessLocation {
  readonly host: string | undefined;
  readonly pid: number | undefined;
}

/**
 * Tells the processes that have this id that one more is alive (rule 4, identity). A process sends it to its own id,
 * where all of them hear it. On the wire it is a refused vote with a mark, so it needs no channel of its own.
 */
export interface Presence extends ProcessLocation {
  readonly kind: 'presence';
  /** The sender's term. */
  readonly term: Term;
  /** The id that the processes share. */
  readonly voter: NodeId;
  /** The process that is alive. */
  readonly incarnation: Incarnation;
  /** The process that has been heard under this id; 0 for none. That process knows now that it is not alone. */
  readonly heard: Incarnation;
  /** @deprecated Never set. Check `kind` before you read a field. */
  readonly round?: undefined;
}

/** Says that the leader is alive, and asks for the answers that make its lease (rule 8). */
export interface Heartbeat {
  readonly kind: 'heartbeat';
  readonly term: Term;
  readonly leader: NodeId;
  /** Counts the leader's heartbeats in this term, from 1; `0` from a plain graft peer, which wants no answer. */
  readonly round: number;
  /** The voter that should campaign first if the leader falls silent (rule 10, heir). */
  readonly heir: NodeId | undefined;
  readonly incarnation: Incarnation;
}

/** Promises the leader of `term` to vote for nobody else; or tells a leader of an older term about the newer one. */
export interface HeartbeatResponse {
  readonly kind: 'heartbeatResponse';
  readonly term: Term;
  readonly voter: NodeId;
  /** The heartbeat's round, which makes this a promise (rule 8, lease). `0` promises nothing. */
  readonly round: number;
  readonly incarnation: Incarnation;
  /** The voter's priority as an heir, 0 to 255 (rule 10). */
  readonly priority: number;
  /**
   * The voter may have lost a log with a later term. Its response can renew a lease but cannot start one (rule 7). A
   * replica sets it while it is a learner, and the leader then ignores the response (rule 22).
   */
  readonly newLog: boolean;
  /** The directory of a replica (rule 22, lost disk). Absent from other nodes, and from replicas of release 03c27d7. */
  readonly storageId?: number | undefined;
}

/** The leader of `term` has given up its lease and asks the receiver to campaign at once (rule 9, diss. 3.10). */
export interface TimeoutNow {
  readonly kind: 'timeoutNow';
  readonly term: Term;
  readonly leader: NodeId;
  /** @deprecated Never set. Check `kind` before you read a field. */
  readonly round?: undefined;
  /** @deprecated Never set. Check `kind` before you read a field. */
  readonly heir?: undefined;
  /** @deprecated Never set. Check `kind` before you read a field. */
  readonly incarnation?: undefined;
}

/** Everything that nodes say to each other. Later versions may add kinds, so a driver carries any. */
export type Message =
  | VoteRequest
  | PreVoteRequest
  | VoteResponse
  | Presence
  | Heartbeat
  | HeartbeatResponse
  | TimeoutNow;

export type MessageKind = Message['kind'];

/** The reason for which a vote or a pre-vote is refused. */
export type VoteRefusal =
  /** Another live process has this voter's id, or more voters are alive than the cluster's size (rules 3, 4). */
  | 'inDoubt'
  /** This voter leads, and its lease holds (rule 7). */
  | 'leads'
  /** This voter has made a promise to a leader, or may have made one before it was restarted (rule 7, stickiness). */
  | 'promised'
  /** The term that was asked for is over (rule 1). */
  | 'oldTerm'
  /** This voter's log is new, and one that was lost may have voted in that term (rule 7). */
  | 'newLog'
  /** Its one vote of that term has gone to another candidate (rule 1). */
  | 'votedForOther'
  /** The application refused the candidate's position (rule 13). */
  | 'position';

/** @deprecated Use {@link VoteRefusal}. */
export type Refusal = VoteRefusal;

/** The number of a write to a disk, from 1 in each process. `0` stands for no write, which nobody has to wait for. */
export type WriteNumber = number;
