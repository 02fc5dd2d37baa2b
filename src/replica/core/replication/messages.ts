import type { FromCluster, Incarnation, Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { StorageId } from '../../../election/core/seats.ts';
import type { ChangeAnswer, ChangeRequest, Hello, HelloAnswer } from '../membership/messages.ts';
import type { SeatList } from '../membership/seats.ts';
import type { LogEntry, LogIndex, LogPosition } from './log.ts';

/** AppendEntries (diss. 3.5): the entries after `previous`, and the commit index. */
export interface AppendRequest {
  readonly kind: 'appendRequest';
  readonly term: Term;
  readonly leader: NodeId;
  /** The entry before the first of `entries`. A follower that does not have it rejects the request. */
  readonly previous: LogPosition;
  /** Consecutive. Empty in a probe, and in a request that only carries the commit index. */
  readonly entries: readonly LogEntry[];
  readonly commitIndex: LogIndex;
  /** The storage id that has acknowledged `previous` to this leader. Only sent after a timeout (rule 22, lost disk). */
  readonly acknowledgedBy?: StorageId | undefined;
}

/** Reports the durable entries of a follower (docs/internals/replication.md, rule 17, acknowledgement). */
export interface Acknowledgement {
  readonly kind: 'acknowledgement';
  readonly term: Term;
  readonly voter: NodeId;
  /** The last entry up to which the follower's log is durable and matches the leader's. */
  readonly matchIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly storageId: StorageId;
  /** Whether the follower is a voter, and has recorded that durably (rule 22, lost disk). */
  readonly isSeated: boolean;
  /** 2 if the follower knows format 2 (rule 45, formats). */
  readonly format?: number | undefined;
}

/** Rejects a request: the follower lacks the entry `previous`, or has a different one at that index. */
export interface Mismatch {
  readonly kind: 'mismatch';
  readonly term: Term;
  readonly voter: NodeId;
  /** The index of `previous` in the request. */
  readonly previousIndex: LogIndex;
  /** The last entry that may match. The leader probes it next. */
  readonly lastIndex: LogIndex;
  readonly storageId: StorageId;
}

/** Announces a replica's storage id and its durable configuration (rule 22, lost disk). */
export interface SeatNotice {
  readonly kind: 'seatNotice';
  readonly voter: NodeId;
  readonly storageId: StorageId;
  readonly voters: SeatList | undefined;
  /** 2 if the sender knows format 2 (rule 45, formats). Only then does it send the following properties. */
  readonly format?: number | undefined;
  readonly address?: string | undefined;
  readonly hello?: Hello | undefined;
  /** Together with `hasLeader`, it means that the sender is unsure whether its leader is alive (rule 43, recovery). */
  readonly answer?: HelloAnswer | undefined;
  /** In a notice to another cluster of the same name: whether the sender's has a leader (rule 43, recovery). */
  readonly hasLeader?: boolean | undefined;
}

/** The messages of a `Replicator`. */
export type LogMessage = FromCluster & (AppendRequest | Acknowledgement | Mismatch | SeatNotice);

/**
 * Identifies a request by the incarnation of the process that made it, and a serial number. The incarnation tells apart
 * responses that were meant for an earlier process of the same replica.
 */
export interface RequestId {
  readonly origin: Incarnation;
  readonly serial: number;
}

/** The payload of an entry: commands that were proposed together (rule 32, batches). */
export interface CommandBatch extends RequestId {
  /** An entry that was committed before the batch was first sent. All duplicates follow it (rule 26, exactly once). */
  readonly appliedIndex: LogIndex;
  /** The leader's wall time when it appended the batch, in milliseconds since 1970; 0 before (rule 27, applying). */
  readonly timeMs: number;
  /** In the order in which they are applied. */
  readonly commands: readonly Uint8Array[];
  /** Set by the leader: the checksum of outcomes begins again with this entry (rule 47, checksums). */
  readonly resetsChecksum?: boolean | undefined;
  /** Set by the leader: how far its clock was set forward, or is ahead of the former leader's (rule 49, expiry). */
  readonly clockStepMs?: number | undefined;
}

/** Asks the leader to append commands. The only response is the entry itself, which every replica applies. */
export interface Proposal {
  readonly kind: 'proposal';
  readonly from: NodeId;
  readonly batch: CommandBatch;
}

/** Rejects a proposal, because the leader is overloaded (rule 29, bounds) or the command is too large. */
export interface ProposalRefusal extends RequestId {
  readonly kind: 'refusal';
  /** The leader's size limit for a command, if this one exceeds it. */
  readonly longestCommand: number | undefined;
}

/** Asks the leader for the index up to which a read has to see the log (rule 24, reads). */
export interface ReadRequest extends RequestId {
  readonly kind: 'readRequest';
  readonly from: NodeId;
  /** Whether the leader has to confirm its leadership with a quorum, instead of relying on its lease. */
  readonly byQuorum: boolean;
}

/** A ReadIndex round: asks a voter whether it knows a newer term (rule 24, reads). */
export interface ReadRound {
  readonly kind: 'readRound';
  readonly term: Term;
  readonly leader: NodeId;
  /** The number of the round, from 1 in each term. */
  readonly round: number;
  /** 2 if the leader's configuration has format 2. Then every member answers (rule 36). */
  readonly format?: number | undefined;
}

/** Confirms that a voter knew no newer term when a {@link ReadRound} arrived. */
export interface ReadRoundAnswer {
  readonly kind: 'readRoundAnswer';
  readonly term: Term;
  readonly voter: NodeId;
  readonly storageId: StorageId;
  readonly round: number;
}

export interface ReadAnswer extends RequestId {
  readonly kind: 'readAnswer';
  readonly index: LogIndex;
}

/** Reports a shortage of disk space, or its end (rule 51, disk space). The values are those of `SHORTAGE`. */
export interface SpaceNotice {
  readonly kind: 'spaceNotice';
  readonly from: NodeId;
  readonly own: number;
  /** The shortage of the cluster. It counts only if the sender leads. */
  readonly quorum: number;
}

/** A replica's checksums after an entry (rule 47, checksums). */
export interface Checksum {
  readonly index: LogIndex;
  readonly outcomes: number;
  /** 0 if the state machine offers none. */
  readonly state: number;
}

/** Asks a member for its machine version and its checksums at the listed indexes, or answers that. */
export interface Comparison {
  readonly kind: 'comparison';
  readonly from: NodeId;
  readonly round: number;
  readonly isAnswer: boolean;
  /** The version of the sender's code (rule 46, machine versions). */
  readonly machineVersion: number;
  /** The entry with which the sender's checksum of outcomes began. */
  readonly since: LogIndex;
  /** In ascending order. An answer leaves out those that its sender does not have. */
  readonly checksums: readonly Checksum[];
  /** The name and version of the sender's database, if it runs the SQLite machine. */
  readonly engine?: string | undefined;
}

/**
 * A chunk of a snapshot, for a follower that lacks entries which the leader has compacted. The first message has no data,
 * and only probes whether the follower is reachable.
 */
export interface SnapshotPart {
  readonly kind: 'snapshotPart';
  readonly term: Term;
  readonly leader: NodeId;
  /** The last entry that the snapshot covers. */
  readonly last: LogPosition;
  /** The length of the whole snapshot, in bytes. */
  readonly length: number;
  readonly offset: number;
  readonly data: Uint8Array;
  /** In the last part, the CRC-32 of the whole snapshot. */
  readonly checksum?: number | undefined;
  /** Numbers the messages of one transfer, from 1. */
  readonly serial?: number | undefined;
}

/** Requests the next chunk of a snapshot. */
export interface SnapshotProgress {
  readonly kind: 'snapshotProgress';
  readonly term: Term;
  readonly voter: NodeId;
  readonly lastIndex: LogIndex;
  /** The offset of that chunk, or the length of the snapshot once it is installed. */
  readonly offset: number;
  /** That of the part to which this responds. A follower omits it to get one part at a time. */
  readonly serial?: number | undefined;
}

/** All messages between replicas, except those of the election. */
export type ReplicaMessage = FromCluster &
  (
    | LogMessage
    | Proposal
    | ProposalRefusal
    | ReadRequest
    | ReadAnswer
    | ReadRound
    | ReadRoundAnswer
    | SnapshotPart
    | SnapshotProgress
    | ChangeRequest
    | ChangeAnswer
    | Comparison
    | SpaceNotice
  );
