import { leaseDurationMs } from '../../../base/lease.ts';
import type {
  Heartbeat,
  HeartbeatResponse,
  Incarnation,
  Message,
  VoteRequest,
  VoteResponse,
} from '../../../base/messages.ts';
import { quorumSize } from '../../../base/quorum.ts';
import type { WorldEvent, WorldView } from '../events.ts';
import { type GroundRules, timingsOn } from './ground-rules.ts';

/** The lease grants that one process has received in one term, with votes or with heartbeat responses. */
interface Grants {
  readonly incarnation: Incarnation;
  readonly term: number;
  /** The process's own `electionTimeoutMinMs`, which limits what it may take from a grant. */
  readonly ownMs: number;
  /** The shortest of `ownMs` and all grants so far. */
  shortestMs: number;
  /** By voter, when the newest heartbeat was sent that it has acknowledged. */
  readonly ackedSentAtMs: Map<string, number>;
  /** By voter, the latest end of a lease that its heartbeat responses support, and that its vote supports. */
  readonly byHeartbeat: Map<string, number>;
  readonly byVote: Map<string, number>;
  endMs: number;
}

const NEVER = Number.NEGATIVE_INFINITY;

/**
 * Computes leases independently of the production code, in true time: from the heartbeats and vote requests that were
 * sent, the responses that have arrived, and the timings that the plan gives their senders.
 */
export class LeaseModel {
  readonly #sent = new HeartbeatTimes();
  readonly #campaigns = new CampaignTimes();
  /** By leader or candidate. */
  readonly #grants = new Map<string, Grants>();
  /**
   * Responses that were sent before the heartbeat that they seem to acknowledge. They notify a stale leader of a newer
   * term, and grant nothing.
   */
  readonly #unsolicited = new WeakSet<Message>();
  /** How long each process grants. Its responses may arrive after the next process has started. */
  readonly #grantMs = new Map<Incarnation, number>();
  /** By leader, the true duration of the lease that one millisecond of a grant supports. */
  readonly #shares: ReadonlyMap<string, number>;
  readonly #others: number;

  constructor({ size, voters, timings }: GroundRules) {
    this.#others = quorumSize(size) - 1;
    // A monotonic clock that stopped while its machine slept does not make a lease longer. Wall time, which runs at the
    // same rate, ends it.
    this.#shares = new Map(voters.map(({ id, rate }) => [id, leaseDurationMs(1, timings.maxClockDrift) / rate]));
  }

  observe(event: WorldEvent, world: WorldView): void {
    if (event.kind !== 'sent' && event.kind !== 'delivered') return;
    const { message, from, to } = event;
    if (message.kind === 'heartbeatResponse' || message.kind === 'voteResponse') {
      if (event.kind === 'delivered') this.#onResponse(from, to, message);
      else if (this.#requestedAtMs(to, message) === NEVER) this.#unsolicited.add(message);
      else this.#grantMs.set(message.incarnation, timingsOn(world, from).electionTimeoutMinMs);
    } else if (event.kind === 'sent' && (message.kind === 'heartbeat' || message.kind === 'voteRequest')) {
      if (message.kind === 'heartbeat') this.#sent.note(message, world.nowMs);
      else this.#campaigns.note(message, world.nowMs);
      this.#begin(from, message, timingsOn(world, from).electionTimeoutMinMs);
    }
  }

  /** The end of the longest lease that a quorum's grants support. `-Infinity` before a quorum has answered. */
  latestEndMs(id: string, term: number): number {
    const grants = this.#grants.get(id);
    return grants?.term === term ? grants.endMs : NEVER;
  }

  /**
   * The lease that a leader must take at least. It counts from the newest heartbeat that a quorum has acknowledged, and
   * follows the shortest grant of the term, in the whole milliseconds that messages carry.
   */
  leastLease(id: string, term: number): { readonly sentAtMs: number; readonly leaseEndMs: number } {
    const grants = this.#grants.get(id);
    if (grants?.term !== term) return { sentAtMs: NEVER, leaseEndMs: NEVER };
    const sentAtMs = this.#reachedByQuorum(grants.ackedSentAtMs);
    return { sentAtMs, leaseEndMs: sentAtMs + this.#leaseMs(id, Math.floor(grants.shortestMs)) };
  }

  #onResponse(voter: string, id: string, response: HeartbeatResponse | VoteResponse): void {
    const grants = this.#grants.get(id);
    const sentAtMs = this.#requestedAtMs(id, response);
    if (grants?.term !== response.term || sentAtMs === NEVER || this.#unsolicited.has(response)) return;
    const grantMs = Math.min(grants.ownMs, this.#grantMs.get(response.incarnation) ?? 0);
    const ends = response.kind === 'voteResponse' ? grants.byVote : grants.byHeartbeat;
    raise(ends, voter, sentAtMs + this.#leaseMs(id, grantMs));
    if (response.kind === 'heartbeatResponse') raise(grants.ackedSentAtMs, voter, sentAtMs);
    grants.shortestMs = Math.min(grants.shortestMs, grantMs);
    grants.endMs = Math.max(grants.endMs, this.#reachedByQuorum(ends));
  }

  #requestedAtMs(id: string, response: HeartbeatResponse | VoteResponse): number {
    return response.kind === 'voteResponse'
      ? this.#campaigns.sentAtMs(id, response)
      : this.#sent.sentAtMs(id, response.term, response.round);
  }

  #leaseMs(id: string, grantMs: number): number {
    return grantMs * (this.#shares.get(id) ?? 0);
  }

  /** The latest time that enough other voters have reached to form a quorum with the leader. */
  #reachedByQuorum(times: ReadonlyMap<string, number>): number {
    return [...times.values()].sort((one, other) => other - one)[this.#others - 1] ?? NEVER;
  }

  /** Begins a new record when a process campaigns in a term, or leads it, for the first time. */
  #begin(id: string, { term, incarnation }: Heartbeat | VoteRequest, ownMs: number): void {
    const known = this.#grants.get(id);
    if (known?.term === term && known.incarnation === incarnation) return;
    const none = { ackedSentAtMs: new Map(), byHeartbeat: new Map(), byVote: new Map(), endMs: NEVER };
    this.#grants.set(id, { incarnation, term, ownMs, shortestMs: ownMs, ...none });
  }
}

function raise(times: Map<string, number>, voter: string, atMs: number): void {
  times.set(voter, Math.max(atMs, times.get(voter) ?? NEVER));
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
