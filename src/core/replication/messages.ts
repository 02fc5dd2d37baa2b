import type { Incarnation, Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { SeatList, StorageId } from '../membership/seats.js';
import type { LogEntry, LogIndex, LogPosition } from './log.js';

/** Gives a follower the entries that come after `previous`, and tells what is committed (diss. 3.5). */
export interface AppendRequest {
  readonly kind: 'appendRequest';
  readonly term: Term;
  readonly leader: NodeId;
  /** The entry before the first of `entries`. The follower has to have it, or else the logs do not agree there. */
  readonly previous: LogPosition;
  /** Without gaps. May be empty: then it asks whether the logs agree, or only tells what is committed. */
  readonly entries: readonly LogEntry[];
  /** The last entry that the leader knows to be committed. */
  readonly commitIndex: LogIndex;
  /** The directory that has acknowledged `previous` to this leader. Only said to a follower that fell silent (rule 22). */
  readonly acknowledgedBy?: StorageId | undefined;
}

/** Tells the leader which entries a follower has on its disk (docs/internals/replication.md, rule 17, acknowledgement). */
export interface Acknowledgement {
  readonly kind: 'acknowledgement';
  readonly term: Term;
  readonly voter: NodeId;
  /** The last entry that is on the follower's disk and agrees with the leader's log, together with all before it. */
  readonly matchIndex: LogIndex;
  /** The last entry that the follower knows to be committed. */
  readonly commitIndex: LogIndex;
  /** The directory that has the entries. */
  readonly storageId: StorageId;
  /** True once the follower has written down that this directory counts (rule 22, lost disk). */
  readonly isSeated: boolean;
}

/** Tells the leader that a follower does not have the entry `previous` of a request, or has another one there. */
export interface Mismatch {
  readonly kind: 'mismatch';
  readonly term: Term;
  readonly voter: NodeId;
  /** The index of `previous` in the request. */
  readonly previousIndex: LogIndex;
  /** The last entry that may agree. The leader tries that one next. */
  readonly lastIndex: LogIndex;
  readonly storageId: StorageId;
}

/** Tells which directory a voter has, and which list of voters is on its disk (rule 22, lost disk). */
export interface SeatNotice {
  readonly kind: 'seatNotice';
  readonly voter: NodeId;
  readonly storageId: StorageId;
  readonly voters: SeatList | undefined;
}

/** The messages that copy a log from the leader to its followers, and those about the directories that count. */
export type LogMessage = AppendRequest | Acknowledgement | Mismatch | SeatNotice;

/**
 * Names a request: the process that has made it, as the random number that it drew when it started, and the number of the
 * request there. An answer to a former process of the same node is told apart by it.
 */
export interface RequestId {
  readonly origin: Incarnation;
  readonly serial: number;
}

/** Commands that were proposed together, as an entry of the log has them (rule 32, batches). */
export interface CommandBatch extends RequestId {
  /** An entry that was committed before the batch was first sent, so all copies follow it (rule 26, exactly once). */
  readonly appliedIndex: LogIndex;
  /** The leader's wall time when it appended the batch, in milliseconds since 1970; 0 before (rule 27, applying). */
  readonly timeMs: number;
  /** In the order in which they are applied. */
  readonly commands: readonly Uint8Array[];
}

/** Asks the leader to append commands. There is no answer but the entry itself, which every node applies. */
export interface Proposal {
  readonly kind: 'proposal';
  readonly from: NodeId;
  readonly batch: CommandBatch;
}

/** Says that a proposal was not appended, since too much waits already (rule 29, bounds), or since it is too long. */
export interface ProposalRefusal extends RequestId {
  readonly kind: 'refusal';
  /** The most bytes that the leader can send as a command, if this one has more. */
  readonly longestCommand: number | undefined;
}

/** Asks the leader up to which entry a read has to see the log (rule 24, reads). */
export interface ReadRequest extends RequestId {
  readonly kind: 'readRequest';
  readonly from: NodeId;
  /** True if the leader must not go by its lease, and has to ask a quorum. */
  readonly byQuorum: boolean;
}

/** Asks a voter whether it knows a newer term, for reads by quorum (rule 24, reads). */
export interface ReadRound {
  readonly kind: 'readRound';
  readonly term: Term;
  readonly leader: NodeId;
  /** The number of the round, from 1 in each term. */
  readonly round: number;
}

/** Says that a voter knew no newer term when a {@link ReadRound} arrived. */
export interface ReadRoundAnswer {
  readonly kind: 'readRoundAnswer';
  readonly term: Term;
  readonly voter: NodeId;
  readonly storageId: StorageId;
  readonly round: number;
}

/** Answers a {@link ReadRequest}. */
export interface ReadAnswer extends RequestId {
  readonly kind: 'readAnswer';
  readonly index: LogIndex;
}

/**
 * A part of a snapshot, for a follower that lacks entries which the leader has removed. The first message has no bytes, and
 * only asks whether the follower is there.
 */
export interface SnapshotPart {
  readonly kind: 'snapshotPart';
  readonly term: Term;
  readonly leader: NodeId;
  /** The last entry that the snapshot has. */
  readonly last: LogPosition;
  /** The length of the whole snapshot, in bytes. */
  readonly length: number;
  /** The place of `data` in it. */
  readonly offset: number;
  readonly data: Uint8Array;
}

/** Tells the leader which part of a snapshot the follower needs next. */
export interface SnapshotProgress {
  readonly kind: 'snapshotProgress';
  readonly term: Term;
  readonly voter: NodeId;
  readonly lastIndex: LogIndex;
  /** The place of that part. It is the length of the snapshot once that is installed. */
  readonly offset: number;
}

/** Everything that the nodes of a replicated log say to each other, beside the messages of the election. */
export type ReplicaMessage =
  | LogMessage
  | Proposal
  | ProposalRefusal
  | ReadRequest
  | ReadAnswer
  | ReadRound
  | ReadRoundAnswer
  | SnapshotPart
  | SnapshotProgress;
