import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { ElectionName, Epoch, FrameNumber, JournalId, Session, VoterSetId } from './ids.js';
import type { ShardGroup } from './shards.js';

/**
 * The only message that a member sends. It goes to all voters at once, for all elections of the member. Every frame
 * renews the promises of the voters that receive it (rule P4, promise).
 */
export interface Frame {
  readonly kind: 'frame';
  readonly session: Session;
  /** The member's name, for people and for the order in which members are invited. Two live members may share one. */
  readonly member: NodeId;
  /**
   * Rises by one with every frame of the session. Voters skip a frame that arrives after a newer one (rule P6, both
   * sides know the same).
   */
  readonly number: FrameNumber;
  /** The last epoch that each voter has named. A voter takes claims only if its own is correct. */
  readonly epochs: readonly VoterEpoch[];
  /** The claims that at least one voter has not acknowledged, at most {@link MAX_CLAIMS}. Most frames have none. */
  readonly claims: readonly Claim[];
  /**
   * All shard groups that the session wants a share of (rule P12, fair share); `undefined` if there are none. Each frame
   * replaces what the one before has said, so none of this has to be acknowledged.
   */
  readonly groups?: readonly ShardGroup[] | undefined;
}

export interface VoterEpoch {
  readonly voter: NodeId;
  readonly epoch: Epoch;
}

/**
 * The state of a session in one election. It replaces all earlier claims about that election. So a claim other than
 * `stands` or `leads` gives up a candidacy or a leadership (rule P6).
 */
export interface Claim {
  readonly election: ElectionName;
  readonly kind: ClaimKind;
  /** For `stands`, the term in which it asks for votes. For `leads`, the fencing token. For `waits` and `leaves`, 0. */
  readonly term: Term;
}

/**
 * - `waits`: would like to lead, and may be invited to stand.
 * - `stands`: asks for votes.
 * - `leads`: was elected, and asks every voter to stand by it.
 * - `leaves`: does not lead, and does not want to.
 */
export type ClaimKind = 'waits' | 'stands' | 'leads' | 'leaves';

/** A voter's answer to one frame, sent to the frame's session. */
export interface Answer {
  readonly kind: 'answer';
  readonly voter: NodeId;
  readonly session: Session;
  /**
   * The number of the frame that this answers. Members skip an answer that arrives after a newer one of the same voter
   * (rule P6). A frame may get two answers, if one part of the answer waits for the voter's disk.
   */
  readonly frame: FrameNumber;
  /**
   * The voter's present epoch with this session. This answer confirms everything that the voter has said in this epoch.
   * Everything from other epochs is void (rule P5, lease). `0` if the voter has no room for this session, and remembers
   * nothing about it (rule P11, limits).
   */
  readonly epoch: Epoch;
  /**
   * The newest list of voters that this voter knows (rule P9, list of voters). A member counts the voters on the newest
   * list that it has heard of.
   */
  readonly list: VoterList;
  /** The length of the promise that the frame has renewed, in milliseconds from the frame's arrival (rule P4). */
  readonly promiseMs: number;
  /**
   * The longest interval between frames of a session that neither stands nor leads, in milliseconds (rule P7,
   * invitations).
   */
  readonly idleMs: number;
  /** One stance for each claim in the frame that the voter has taken. A claim without a stance is not acknowledged. */
  readonly stances: readonly Stance[];
  /**
   * The groups of which the session has more than its share, and those that are refused (rule P12, fair share).
   * `undefined` if there are none, as nearly always.
   */
  readonly shares?: readonly GroupShare[] | undefined;
  /** True while this voter hears another voter set, whose answer may still be on its way (rule P13, voter sets). */
  readonly hearsForeignSet?: true | undefined;
}

/** The share of a session in a shard group, as one voter sees it. */
export interface GroupShare {
  readonly group: ElectionName;
  /** The number of shards that the session should lead. */
  readonly share: number;
  /** True if the voter has no room for so many elections (rule P11, limits). */
  readonly isRefused: boolean;
}

/** A voter's answer to one claim. */
export interface Stance {
  readonly election: ElectionName;
  readonly kind: StanceKind;
  /** The newest term that this voter knows in this election. A candidate has to ask for a greater one. */
  readonly term: Term;
}

/**
 * - `standsBy`: the voter votes for nobody else in this election while this epoch lasts. For a candidate this is also
 *   the vote, in the term of the claim.
 * - `declines`: the voter does not stand by this session now. Asking again may help.
 * - `termTooLow`: the voter would vote for this session, but only in a greater term.
 * - `noted`: the answer to `waits` and `leaves`.
 * - `full`: the voter has no room for this election, and remembers nothing about it (rule P11).
 */
export type StanceKind = 'standsBy' | 'declines' | 'termTooLow' | 'noted' | 'full';

/**
 * A proposal of a voter to a session, to stand for these elections (rule P7). The voter could vote in them. This is a
 * hint: a wrong one costs time and never safety.
 */
export interface Invitation {
  readonly kind: 'invitation';
  readonly voter: NodeId;
  readonly session: Session;
  readonly elections: readonly InvitedElection[];
}

export interface InvitedElection {
  readonly election: ElectionName;
  /** The newest term that the voter knows in this election. */
  readonly term: Term;
}

/** The message with which a voter introduces itself to the others, and names the list that it has written (rule P9). */
export interface Introduction {
  readonly kind: 'introduction';
  readonly voter: NodeId;
  readonly journal: JournalId;
  /** The time at which the journal was created, in milliseconds of wall time. Terms begin at the greatest of these. */
  readonly createdMs: number;
  /** The list in this voter's journal; `undefined` until it has heard every other voter. */
  readonly list: VoterList | undefined;
  /** True if this voter knows that every voter on the list has written it. From then on it may vote. */
  readonly hasBegun: boolean;
  /** Identifies the process, in the introductions that a voter with a seat repeats for as long as it runs. */
  readonly presence?: VoterPresence | undefined;
}

/** The data by which two processes with copies of one directory notice each other (rule P14, clones). */
export interface VoterPresence {
  /** A random number that is different in each life of the voter. */
  readonly incarnation: number;
  /** Another incarnation of the same journal that the sender has heard; 0 for none. */
  readonly heard: number;
  /** The length of the sender's promises, in milliseconds. */
  readonly promiseMs: number;
}

/**
 * The list of voters, the same for all pools. Two lists with the same number are the same list, once a majority has
 * accepted it.
 */
export interface VoterList {
  /**
   * A safe integer. For the first list, it is the greatest `createdMs` of its seats. Every later one has a greater number
   * than all terms before it. Terms begin there anew.
   */
  readonly number: number;
  /** Sorted by name. */
  readonly seats: readonly Seat[];
  /** The id of the voter set (rule P13, voter sets). A first list has none, and implies one: see `setIdOf`. */
  readonly set?: VoterSetId | undefined;
}

export interface Seat {
  readonly voter: NodeId;
  readonly journal: JournalId;
}

/** One attempt to change the list of voters. A voter gives the number of a round to one proposer only. */
export interface ListRound {
  /** From 1. A voter that has given a round to somebody takes nothing more from earlier ones. */
  readonly number: number;
  /** A random number that identifies whoever wants the change. */
  readonly proposer: number;
}

/**
 * The message of somebody who wants to change the list of voters, to all voters (rule P9, change of the list). It is
 * repeated until enough of them have answered.
 */
export interface ListRequest {
  readonly kind: 'listRequest';
  readonly round: ListRound;
  /** The newest list that the proposer knows. Voters with an older one take it over. `undefined` at the beginning. */
  readonly list: VoterList | undefined;
  /** The list that should follow. `undefined` as long as the proposer asks for the round. */
  readonly next: VoterList | undefined;
}

/** A voter's answer to a {@link ListRequest}. Only voters that have begun answer. */
export interface ListReply {
  readonly kind: 'listReply';
  /** The proposer that has asked. */
  readonly to: number;
  readonly voter: NodeId;
  readonly journal: JournalId;
  /** The newest round that this voter has given to anybody; the one that was asked for, unless that came too late. */
  readonly round: ListRound;
  readonly list: VoterList;
  readonly accepted: AcceptedList | undefined;
  /** The greatest term in which this voter has voted, in any election of any pool. */
  readonly greatestTerm: Term;
  /** The length of its promises, in milliseconds (rule P4). */
  readonly promiseMs: number;
}

/** A list that a voter has accepted as the next one. It counts as soon as a majority has accepted it. */
export interface AcceptedList {
  /** The number of the round in which it was accepted. */
  readonly round: number;
  readonly list: VoterList;
}

/** The messages between voters about their list. */
export type ListMessage = ListRequest | ListReply;

/** The messages between members and voters. */
export type PoolMessage = Frame | Answer | Invitation | Introduction | ListMessage;

/** The most claims in a frame (rule P11, limits). Further ones go into the next frames, which follow at once. */
export const MAX_CLAIMS = 1_000;
