import type { Term } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { ElectionName, Epoch, FrameNumber, JournalId, Session, VoterSetId } from './ids.ts';
import type { MemberProfile } from './profile.ts';
import type { ShardOffer } from './shards.ts';

/**
 * A member's heartbeat, the only message it sends. One goes to all voters and covers all of the member's elections. It
 * renews the grants of every voter that receives it (rule P4, promise).
 */
export interface Frame {
  readonly kind: 'frame';
  readonly session: Session;
  /** For operators, and for the invitation order. Need not be unique. */
  readonly member: NodeId;
  /** Voters ignore a heartbeat that arrives after a newer one (rule P6, both sides know the same). */
  readonly number: FrameNumber;
  /** The latest epoch that each voter has reported. A voter accepts claims only if its own entry is current. */
  readonly epochs: readonly VoterEpoch[];
  /** The claims that some voter has not acknowledged, at most `MAX_CLAIMS`. Usually empty. */
  readonly claims: readonly Claim[];
  /**
   * All shard groups in which the session wants a share (rule P12, fair share). Each heartbeat replaces the previous
   * value, so it needs no acknowledgement.
   */
  readonly groups?: readonly ShardOffer[] | undefined;
  /** The same for groups with named shards. Voters expect them in a field of their own. */
  readonly namedGroups?: readonly ShardOffer[] | undefined;
  /** Replaces the previous one. The runtime adds it to some heartbeats, if there is something to tell. */
  readonly profile?: MemberProfile | undefined;
  /** The status of some schedules as JSON, for operators. The rules ignore it. */
  readonly schedules?: string | undefined;
}

export interface VoterEpoch {
  readonly voter: NodeId;
  readonly epoch: Epoch;
}

/**
 * A session's request for one election. It replaces all earlier ones, so any claim other than `stands` or `leads` ends
 * a candidacy or a leadership (rule P6).
 */
export interface Claim {
  readonly election: ElectionName;
  readonly kind: ClaimKind;
  /** For `stands`, the term in which it requests votes. For `leads`, the fencing token. Otherwise 0. */
  readonly term: Term;
}

/**
 * - `waits`: wants to lead, and may be invited to campaign.
 * - `stands`: is a candidate, and requests votes.
 * - `leads`: was elected, and requests a lease from every voter.
 * - `leaves`: does not lead, and does not want to.
 */
export type ClaimKind = 'waits' | 'stands' | 'leads' | 'leaves';

/** A voter's response to one heartbeat. */
export interface Answer {
  readonly kind: 'answer';
  readonly voter: NodeId;
  readonly session: Session;
  /**
   * Members ignore a response that arrives after a newer one from the same voter (rule P6). A heartbeat may get two
   * responses, if part of the response waits for the voter's disk.
   */
  readonly frame: FrameNumber;
  /**
   * This response confirms all of the voter's responses in this epoch, and voids those in any other (rule P5, lease).
   * `0` if the voter has no room for the session (rule P11, limits).
   */
  readonly epoch: Epoch;
  /** The latest list that this voter knows. Members count the voters on the latest one they have seen (rule P9). */
  readonly list: VoterList;
  /** How long the renewed grant lasts from the heartbeat's arrival (rule P4). */
  readonly promiseMs: number;
  /** The maximum heartbeat interval of a session that neither campaigns nor leads (rule P7, invitations). */
  readonly idleMs: number;
  /** One for each claim that the voter has processed. A claim without one is not acknowledged. */
  readonly stances: readonly Stance[];
  /** The groups in which the session exceeds its share, and rejected groups (rule P12, fair share). Usually absent. */
  readonly shares?: readonly GroupShare[] | undefined;
  /** Set while this voter sees another voter set, whose response may still be in flight (rule P13, voter sets). */
  readonly hearsForeignSet?: true | undefined;
  /** A group of which this voter does not know the session's list of names. */
  readonly neededNames?: ElectionName | undefined;
}

export interface GroupShare {
  readonly group: ElectionName;
  readonly share: number;
  /** The voter has no room for this many elections (rule P11, limits). */
  readonly isRefused: boolean;
  /** The shards to hand over, if members differ in which shards they can take. Otherwise any will do. */
  readonly movable?: readonly string[] | undefined;
}

/** A voter's response to one claim. */
export interface Stance {
  readonly election: ElectionName;
  readonly kind: StanceKind;
  /** The highest term that this voter knows in this election. A candidate must request a higher one. */
  readonly term: Term;
}

/**
 * - `standsBy`: grants a lease. The voter votes for nobody else in this election while this epoch lasts. For a
 *   candidate this is also the vote, in the term of the claim.
 * - `declines`: no grant for now. A retry may succeed.
 * - `termTooLow`: the voter would vote for this session in a higher term.
 * - `noted`: acknowledges `waits` and `leaves`.
 * - `full`: the voter has no room for this election, and stores nothing about it (rule P11).
 */
export type StanceKind = 'standsBy' | 'declines' | 'termTooLow' | 'noted' | 'full';

/**
 * Invites a session to campaign in elections in which the voter is free to vote (rule P7). It is only a hint: a wrong
 * one costs time, never safety.
 */
export interface Invitation {
  readonly kind: 'invitation';
  readonly voter: NodeId;
  readonly session: Session;
  readonly elections: readonly InvitedElection[];
}

export interface InvitedElection {
  readonly election: ElectionName;
  /** The highest term that the voter knows in this election. */
  readonly term: Term;
  /** Another member refuses this shard, so a failure on it says nothing about the invited member. */
  readonly isFailing?: boolean | undefined;
}

/** Introduces a voter to the other voters, with the list that it has stored (rule P9). */
export interface Introduction {
  readonly kind: 'introduction';
  readonly voter: NodeId;
  readonly journal: JournalId;
  /** The wall time at which the journal was created. Terms start at the highest of these. */
  readonly createdMs: number;
  /** `undefined` until this voter has received an introduction from every other one. */
  readonly list: VoterList | undefined;
  /** Whether this voter is bootstrapped: it knows that every voter on the list has stored it, and may vote. */
  readonly hasBegun: boolean;
  /** Set in the introductions that a listed voter repeats for as long as it runs. */
  readonly presence?: VoterPresence | undefined;
}

/** Lets two processes that run on copies of one directory detect each other (rule P14, clones). */
export interface VoterPresence {
  /** A random number, drawn at every start. */
  readonly incarnation: number;
  /** Another incarnation of the same journal that the sender has seen; 0 for none. */
  readonly heard: number;
  /** The duration of the sender's grants. */
  readonly promiseMs: number;
}

/** The voter configuration, shared by all pools. Once a majority has accepted a list, no other list has its number. */
export interface VoterList {
  /**
   * A safe integer at which terms start. For the first list, it is the highest `createdMs` of its journals. Every later
   * list has a number above all earlier terms.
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

/** A Paxos ballot for changing the voter list. A voter promises each round number to one proposer only. */
export interface ListRound {
  /** From 1. A voter that has promised a round ignores earlier ones. */
  readonly number: number;
  /** A random number that identifies the proposer. */
  readonly proposer: number;
}

/** A proposer's prepare or accept request to all voters (rule P9, change of the list), resent until enough reply. */
export interface ListRequest {
  readonly kind: 'listRequest';
  readonly round: ListRound;
  /** The latest list that the proposer knows, if any. Voters with an older one adopt it. */
  readonly list: VoterList | undefined;
  /** The proposed list; `undefined` in the prepare phase. */
  readonly next: VoterList | undefined;
}

/** A voter's reply to a {@link ListRequest}. Only bootstrapped voters reply. */
export interface ListReply {
  readonly kind: 'listReply';
  /** The proposer. */
  readonly to: number;
  readonly voter: NodeId;
  readonly journal: JournalId;
  /** The latest round that this voter has promised: the requested one, unless the request came too late. */
  readonly round: ListRound;
  readonly list: VoterList;
  readonly accepted: AcceptedList | undefined;
  /** The highest term in which this voter has voted, across all elections and pools. */
  readonly greatestTerm: Term;
  /** The duration of its grants (rule P4). */
  readonly promiseMs: number;
}

/** A list that a voter has accepted as the next one. It is chosen once a majority has accepted it. */
export interface AcceptedList {
  /** The number of the round in which it was accepted. */
  readonly round: number;
  readonly list: VoterList;
}

export type ListMessage = ListRequest | ListReply;

export type PoolMessage = Frame | Answer | Invitation | Introduction | ListMessage;

/** The maximum number of claims in a heartbeat (rule P11, limits). The rest follow immediately in further ones. */
export const MAX_CLAIMS = 1_000;
