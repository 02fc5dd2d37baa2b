import type { Heartbeat, Message, VoteRequest, VoteResponse } from '../../../base/messages.js';
import { quorumSize } from '../../../base/quorum.js';
import type { WorldEvent } from '../events.js';

/** The newest round whose acknowledgement by one voter has arrived. */
interface Acks {
  readonly voter: string;
  ackedRound: number;
}

interface Leader {
  incarnation: number;
  term: number;
  quorumRound: number;
  quorumSentAtMs: number;
  readonly acks: Acks[];
}

/** The lease grants that a candidate has received together with votes. */
interface VoteGrants {
  readonly term: number;
  readonly sentAtMs: number;
  readonly voters: Set<string>;
}

/**
 * Computes leases independently of the production code, in true time, and only from messages: the heartbeats and vote
 * requests that were sent, and the responses that have arrived.
 */
export class LeaseModel {
  readonly #sent = new HeartbeatTimes();
  readonly #leaders = new Map<string, Leader>();
  /**
   * Responses that were sent before the heartbeat that they seem to acknowledge. They notify a stale leader of a newer
   * term, and grant nothing.
   */
  readonly #unsolicited = new WeakSet<Message>();
  readonly #campaigns = new CampaignTimes();
  /** By candidate, the voters that granted it a lease with their vote. */
  readonly #grants = new Map<string, VoteGrants>();
  readonly #others: number;

  /** @param size the number of voters in the cluster. */
  constructor(size: number) {
    this.#others = quorumSize(size) - 1;
  }

  observe(event: WorldEvent, nowMs: number): void {
    if (event.kind === 'sent') {
      const { message, to } = event;
      if (message.kind === 'heartbeat') {
        this.#sent.note(message, nowMs);
        this.#begin(message);
      } else if (message.kind === 'voteRequest') {
        this.#campaigns.note(message, nowMs);
      } else if (message.kind === 'heartbeatResponse') {
        if (this.#sent.sentAtMs(to, message.term, message.round) === Number.NEGATIVE_INFINITY)
          this.#unsolicited.add(message);
      }
    } else if (event.kind === 'delivered') {
      const { message, to } = event;
      if (message.kind === 'heartbeatResponse' && !this.#unsolicited.has(message))
        this.#onAck(to, message.term, message.round, message.voter);
      else if (message.kind === 'voteResponse') this.#onVote(to, message);
    }
  }

  /**
   * The time at which the newest heartbeat of `term` was sent that a quorum has acknowledged, or else the vote request
   * that a quorum has answered with lease grants. `-Infinity` before that.
   */
  quorumSentAtMs(id: string, term: number): number {
    const leader = this.#leaders.get(id);
    const ackedMs = leader === undefined || leader.term !== term ? Number.NEGATIVE_INFINITY : leader.quorumSentAtMs;
    const grants = this.#grants.get(id);
    const hasQuorum = grants?.term === term && grants.voters.size >= this.#others;
    return hasQuorum ? Math.max(ackedMs, grants.sentAtMs) : ackedMs;
  }

  #onVote(id: string, response: VoteResponse): void {
    const sentAtMs = this.#campaigns.sentAtMs(id, response);
    if (sentAtMs === Number.NEGATIVE_INFINITY || response.voter === undefined) return;
    const { term } = response;
    const known = this.#grants.get(id);
    const grants = known?.sentAtMs === sentAtMs ? known : { term, sentAtMs, voters: new Set<string>() };
    this.#grants.set(id, grants);
    grants.voters.add(response.voter);
  }

  #onAck(id: string, term: number, round: number, voter: string): void {
    const sentAtMs = this.#sent.sentAtMs(id, term, round);
    if (sentAtMs === Number.NEGATIVE_INFINITY) return;
    const leader = this.#leaders.get(id);
    if (leader === undefined) return;
    let acks = leader.acks.find((known) => known.voter === voter);
    if (acks === undefined) {
      acks = { voter, ackedRound: 0 };
      leader.acks.push(acks);
    }
    if (round <= acks.ackedRound) return;
    acks.ackedRound = round;
    const quorumRound = reachedBy(this.#others, leader.acks, leader.quorumRound);
    if (quorumRound <= leader.quorumRound) return;
    leader.quorumRound = quorumRound;
    leader.quorumSentAtMs = this.#sent.sentAtMs(id, term, quorumRound);
  }

  /** Begins a new record when a process leads a term for the first time. */
  #begin({ leader: id, term, incarnation }: Heartbeat): void {
    const leader = this.#leaders.get(id);
    if (leader?.term === term && leader.incarnation === incarnation) return;
    const quorumSentAtMs = Number.NEGATIVE_INFINITY;
    this.#leaders.set(id, { incarnation, term, quorumRound: 0, quorumSentAtMs, acks: [] });
  }
}

/**
 * Finds the newest round that at least `count` voters have acknowledged, if it is newer than `above`; otherwise returns
 * `above`. `Infinity` when `count` is 0.
 */
function reachedBy(count: number, values: readonly { readonly ackedRound: number }[], above: number): number {
  if (count <= 0) return Number.POSITIVE_INFINITY;
  let best = above;
  for (let index = 0; index < values.length; index++) {
    const candidate = values[index]?.ackedRound ?? 0;
    if (candidate > best && howManyReach(candidate, values) >= count) best = candidate;
  }
  return best;
}

function howManyReach(round: number, values: readonly { readonly ackedRound: number }[]): number {
  let reached = 0;
  for (let index = 0; index < values.length; index++) if ((values[index]?.ackedRound ?? 0) >= round) reached += 1;
  return reached;
}

/** The number of rounds that are remembered for each leader. It sends fewer in any lease. */
const ROUNDS_KEPT = 256;

interface SentRounds {
  /**
   * Distinguishes two processes of one node. After the loss of a disk, a new process may lead the term of a former one,
   * and counts its rounds from 1 again.
   */
  incarnation: number;
  term: number;
  newestRound: number;
  readonly sentAtMs: Float64Array;
}

/** The times at which the recent heartbeats of each leader were sent, in true time. */
export class HeartbeatTimes {
  readonly #leaders = new Map<string, SentRounds>();

  /** Records a heartbeat when it is sent. The first one of a round counts. */
  note({ leader: id, term, round, incarnation }: Heartbeat, nowMs: number): void {
    let leader = this.#leaders.get(id);
    if (leader === undefined) {
      leader = { incarnation, term, newestRound: 0, sentAtMs: new Float64Array(ROUNDS_KEPT) };
      this.#leaders.set(id, leader);
    }
    if (leader.term !== term || leader.incarnation !== incarnation) {
      leader.term = term;
      leader.incarnation = incarnation;
      leader.newestRound = 0;
    }
    if (round <= leader.newestRound) return;
    leader.newestRound = round;
    leader.sentAtMs[round % ROUNDS_KEPT] = nowMs;
  }

  /** The time at which this round was sent. `-Infinity` if it never was, or too long ago. */
  sentAtMs(id: string, term: number, round: number): number {
    const leader = this.#leaders.get(id);
    if (leader === undefined || leader.term !== term) return Number.NEGATIVE_INFINITY;
    if (round < 1 || round > leader.newestRound || round <= leader.newestRound - ROUNDS_KEPT) {
      return Number.NEGATIVE_INFINITY;
    }
    return leader.sentAtMs[round % ROUNDS_KEPT] ?? Number.NEGATIVE_INFINITY;
  }
}

interface Campaign {
  readonly term: number;
  readonly round: number;
  readonly sentAtMs: number;
}

/**
 * The times at which each candidate's newest campaign began, if it requests lease grants (rule 8, lease). They are in
 * true time.
 */
export class CampaignTimes {
  readonly #campaigns = new Map<string, Campaign>();

  /** Records a request when it is sent. The first one of a campaign counts. */
  note({ candidate, term, round, standBy }: VoteRequest, nowMs: number): void {
    const known = this.#campaigns.get(candidate);
    if (!standBy || (known?.term === term && known.round === round)) return;
    this.#campaigns.set(candidate, { term, round, sentAtMs: nowMs });
  }

  /**
   * The time at which the request was sent that `response` answers with a lease grant to `candidate`. `-Infinity` if
   * the response grants no lease.
   */
  sentAtMs(candidate: string, { granted, standsBy, preVote, term, round }: VoteResponse): number {
    const campaign = this.#campaigns.get(candidate);
    const isGrant = granted && standsBy && !preVote && campaign?.term === term && campaign.round === round;
    return isGrant ? campaign.sentAtMs : Number.NEGATIVE_INFINITY;
  }
}
