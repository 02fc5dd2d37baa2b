import type { Heartbeat, Message, VoteRequest, VoteResponse } from '../../../base/messages.js';
import { quorumSize } from '../../../base/quorum.js';
import type { WorldEvent } from '../events.js';

/** The newest round that one voter has answered, as far as its answers have arrived. */
interface Answers {
  readonly voter: string;
  answeredRound: number;
}

interface Leader {
  incarnation: number;
  term: number;
  quorumRound: number;
  quorumSentAtMs: number;
  readonly answers: Answers[];
}

/** The promises that a candidate has received together with votes. */
interface Standing {
  readonly term: number;
  readonly sentAtMs: number;
  readonly voters: Set<string>;
}

/**
 * Computes leases a second time, to check the leaders. It works in true time, and only with messages: the heartbeats
 * and the requests for promises that were sent, and the answers that have arrived.
 */
export class LeaseReckoning {
  readonly #sent = new HeartbeatTimes();
  readonly #leaders = new Map<string, Leader>();
  /**
   * Answers that were sent before the heartbeat that they seem to answer. They tell a stale leader of a newer term, and
   * promise nothing.
   */
  readonly #unasked = new WeakSet<Message>();
  readonly #campaigns = new CampaignTimes();
  /** By candidate, the voters that have given it their promise together with their vote. */
  readonly #standing = new Map<string, Standing>();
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
          this.#unasked.add(message);
      }
    } else if (event.kind === 'delivered') {
      const { message, to } = event;
      if (message.kind === 'heartbeatResponse' && !this.#unasked.has(message))
        this.#answer(to, message.term, message.round, message.voter);
      else if (message.kind === 'voteResponse') this.#stand(to, message);
    }
  }

  /**
   * The time at which the newest heartbeat of `term` was sent that a quorum has answered. If none was, the time of the
   * request that a quorum has answered with promises. `-Infinity` before that.
   */
  quorumSentAtMs(id: string, term: number): number {
    const leader = this.#leaders.get(id);
    const answeredMs = leader === undefined || leader.term !== term ? Number.NEGATIVE_INFINITY : leader.quorumSentAtMs;
    const standing = this.#standing.get(id);
    const stands = standing?.term === term && standing.voters.size >= this.#others;
    return stands ? Math.max(answeredMs, standing.sentAtMs) : answeredMs;
  }

  #stand(id: string, response: VoteResponse): void {
    const sentAtMs = this.#campaigns.sentAtMs(id, response);
    if (sentAtMs === Number.NEGATIVE_INFINITY || response.voter === undefined) return;
    const { term } = response;
    const known = this.#standing.get(id);
    const standing = known?.sentAtMs === sentAtMs ? known : { term, sentAtMs, voters: new Set<string>() };
    this.#standing.set(id, standing);
    standing.voters.add(response.voter);
  }

  #answer(id: string, term: number, round: number, voter: string): void {
    const sentAtMs = this.#sent.sentAtMs(id, term, round);
    if (sentAtMs === Number.NEGATIVE_INFINITY) return;
    const leader = this.#leaders.get(id);
    if (leader === undefined) return;
    let answers = leader.answers.find((known) => known.voter === voter);
    if (answers === undefined) {
      answers = { voter, answeredRound: 0 };
      leader.answers.push(answers);
    }
    if (round <= answers.answeredRound) return;
    answers.answeredRound = round;
    const quorumRound = reachedBy(this.#others, leader.answers, leader.quorumRound);
    if (quorumRound <= leader.quorumRound) return;
    leader.quorumRound = quorumRound;
    leader.quorumSentAtMs = this.#sent.sentAtMs(id, term, quorumRound);
  }

  /** Begins a new record when a process leads a term for the first time. */
  #begin({ leader: id, term, incarnation }: Heartbeat): void {
    const leader = this.#leaders.get(id);
    if (leader?.term === term && leader.incarnation === incarnation) return;
    const quorumSentAtMs = Number.NEGATIVE_INFINITY;
    this.#leaders.set(id, { incarnation, term, quorumRound: 0, quorumSentAtMs, answers: [] });
  }
}

/**
 * Finds the newest round that at least `count` voters have answered, if it is newer than `above`; otherwise returns
 * `above`. `Infinity` when `count` is 0.
 */
function reachedBy(count: number, values: readonly { readonly answeredRound: number }[], above: number): number {
  if (count <= 0) return Number.POSITIVE_INFINITY;
  let best = above;
  for (let index = 0; index < values.length; index++) {
    const candidate = values[index]?.answeredRound ?? 0;
    if (candidate > best && howManyReach(candidate, values) >= count) best = candidate;
  }
  return best;
}

function howManyReach(round: number, values: readonly { readonly answeredRound: number }[]): number {
  let reached = 0;
  for (let index = 0; index < values.length; index++) if ((values[index]?.answeredRound ?? 0) >= round) reached += 1;
  return reached;
}

/** The number of rounds that are remembered for each leader. It sends fewer in any lease. */
const ROUNDS_KEPT = 256;

interface SentRounds {
  /**
   * Tells two processes of one node apart. After the loss of a disk, a new process may lead the term of a former one,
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

  /** Notes a heartbeat when it is sent. The first one of a round counts. */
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
 * The times at which each candidate's newest campaign began, if it asks for promises (rule 8, lease). They are in true
 * time.
 */
export class CampaignTimes {
  readonly #campaigns = new Map<string, Campaign>();

  /** Notes a request when it is sent. The first one of a campaign counts. */
  note({ candidate, term, round, standBy }: VoteRequest, nowMs: number): void {
    const known = this.#campaigns.get(candidate);
    if (!standBy || (known?.term === term && known.round === round)) return;
    this.#campaigns.set(candidate, { term, round, sentAtMs: nowMs });
  }

  /**
   * The time at which the request was sent that `response` answers with a promise to `candidate`. `-Infinity` if the
   * response is no promise.
   */
  sentAtMs(candidate: string, { granted, standsBy, preVote, term, round }: VoteResponse): number {
    const campaign = this.#campaigns.get(candidate);
    const isPromise = granted && standsBy && !preVote && campaign?.term === term && campaign.round === round;
    return isPromise ? campaign.sentAtMs : Number.NEGATIVE_INFINITY;
  }
}
