import type { HeartbeatResponse, Incarnation } from '../../../base/messages.js';
import { quorumSize } from '../../../base/quorum.js';
import type { Invariant, WorldEvent, WorldView } from '../invariant.js';
import type { Plan } from '../plan/plan.js';
import { type GroundRules, instant, quorumsOverlap, ROUNDING_MS } from './ground-rules.js';
import { LeaseReckoning } from './lease-reckoning.js';

/** A voter that answers a leader. */
interface Follower {
  lastAnswerMs: number;
  /** The time since which it has answered without a pause as long as its promise. `Infinity` if it has not. */
  steadySinceMs: number;
}

/** A leadership that goes on. */
interface LeadershipRecord {
  readonly term: number;
  readonly sinceMs: number;
  readonly followers: Map<string, Follower>;
  /** The newest heartbeat that a quorum has answered in time, and the end of the lease that it grants. */
  sentAtMs: number;
  leaseEndMs: number;
  /** True if nothing disturbed the lease before this one, so that its end is known. */
  isSure: boolean;
}

type Loss = Extract<WorldEvent, { kind: 'stateChange' }>;

/** Reasons that lie with the leader's own user or disk. */
const OWN_CAUSES: ReadonlySet<string> = new Set(['steppedDown', 'closed', 'persistFailed']);
/** Reasons that cannot occur in such a world. */
const NO_CAUSES: ReadonlySet<string> = new Set(['tooManyVoters', 'duplicateId']);

/**
 * A leader that a quorum answers goes on leading, whatever happens to all others.
 *
 * Its lease does not end before the answers of the quorum run out. While a quorum stands by it, nobody enters a newer
 * term, so a newer term that ends the leadership must be older than that. Apart from this, only the leader's own user
 * and disk can end it.
 *
 * Source: rules 6 to 8, 11; diss. 9.6, 4.2.3; the partial partitions of Omni-Paxos, EuroSys 2023.
 */
export class NoChangeWithoutCause implements Invariant {
  readonly name = 'no leader change without cause';
  readonly source = 'rules 6 to 8, 11; diss. 9.6';
  readonly kind = 'liveness';
  readonly hears = [
    'started',
    'crashed',
    'closed',
    'stopped',
    'resumed',
    'wallClockSet',
    'sent',
    'delivered',
    'stateChange',
    'step',
  ] as const;
  readonly messages = ['heartbeat', 'heartbeatResponse'] as const;
  readonly #leaderships = new Map<string, LeadershipRecord>();
  readonly #reckoning: LeaseReckoning;
  readonly #leaseMs = new Map<string, number>();
  /** The time at which each term was first seen anywhere. */
  readonly #bornAtMs = new Map<number, number>();
  /** The process of each voter that was the last to answer a leader, by leader and voter. */
  readonly #answeredBy = new Map<string, Incarnation>();
  readonly #others: number;
  readonly #preVote: boolean;
  readonly #steadyGapMs: number;
  readonly #preVoteRoundMs: number;
  #newestTerm = 0;
  /**
   * The last time at which a clock was stopped or set, or a new process appeared. Answers from before may count for
   * less than they seem to.
   */
  #disturbedAtMs = Number.NEGATIVE_INFINITY;

  constructor({ size, preVote, voters, leaseMs, timings }: GroundRules) {
    const rates = voters.map(({ rate }) => rate);
    this.#others = quorumSize(size) - 1;
    this.#preVote = preVote;
    this.#reckoning = new LeaseReckoning(size);
    this.#steadyGapMs = timings.electionTimeoutMinMs / Math.max(...rates);
    this.#preVoteRoundMs = timings.electionTimeoutMinMs / Math.min(...rates);
    for (const { id, rate } of voters) this.#leaseMs.set(id, leaseMs / rate);
  }

  holdsIn(plan: Plan): boolean {
    return quorumsOverlap(plan);
  }

  observe(event: WorldEvent, world: WorldView): string | undefined {
    const { nowMs } = world;
    switch (event.kind) {
      case 'step':
        this.#noteTerms(world);
        return undefined;
      case 'sent':
      case 'delivered':
        this.#reckoning.observe(event, nowMs);
        if (event.kind === 'delivered' && event.message.kind === 'heartbeatResponse') {
          this.#onProcess(event.to, event.message, nowMs);
          this.#prolong(event.to, nowMs);
        }
        if (event.kind === 'sent' && event.message.kind === 'heartbeatResponse' && event.message.round > 0) {
          this.#onAnswer(event.to, event.message.term, event.from, nowMs);
        }
        return undefined;
      case 'stopped':
      case 'resumed':
      case 'wallClockSet':
      case 'started':
        this.#disturbedAtMs = nowMs;
        for (const { followers } of this.#leaderships.values()) followers.delete(event.by);
        return undefined;
      case 'crashed':
      case 'closed':
        this.#leaderships.delete(event.by);
        return undefined;
      case 'stateChange': {
        const leadership = this.#leaderships.get(event.by);
        this.#leaderships.delete(event.by);
        if (event.to === 'LEADER') {
          this.#leaderships.set(event.by, this.#begin(event, nowMs));
        }
        return event.from === 'LEADER' && leadership !== undefined ? this.#judge(event, leadership, world) : undefined;
      }
      default:
        return undefined;
    }
  }

  #noteTerms({ members, nowMs }: WorldView): void {
    for (const { term } of members.values()) {
      if (term <= this.#newestTerm) continue;
      this.#newestTerm = term;
      this.#bornAtMs.set(term, nowMs);
    }
  }

  #onAnswer(leader: string, term: number, voter: string, nowMs: number): void {
    const leadership = this.#leaderships.get(leader);
    if (leadership === undefined || leadership.term !== term) return;
    const follower = leadership.followers.get(voter);
    if (follower === undefined) {
      // The first answer of a term may have waited for the disk. Steady answers are counted from the second one.
      leadership.followers.set(voter, { lastAnswerMs: nowMs, steadySinceMs: Number.POSITIVE_INFINITY });
      return;
    }
    if (nowMs - follower.lastAnswerMs >= this.#steadyGapMs) follower.steadySinceMs = Number.POSITIVE_INFINITY;
    else if (follower.steadySinceMs === Number.POSITIVE_INFINITY) follower.steadySinceMs = nowMs;
    follower.lastAnswerMs = nowMs;
  }

  /**
   * Notes which process answers for a voter. If it is another one than before, either may be the former process, whose
   * message came late. Then the leader cannot tell which of them has answered its earlier questions (rule 4, identity).
   */
  #onProcess(leader: string, { voter, incarnation }: HeartbeatResponse, nowMs: number): void {
    const key = `${leader} ${voter}`;
    const former = this.#answeredBy.get(key);
    if (former === incarnation) return;
    if (former !== undefined) this.#disturbedAtMs = nowMs;
    this.#answeredBy.set(key, incarnation);
  }

  #begin({ by, term }: { readonly by: string; readonly term: number }, sinceMs: number): LeadershipRecord {
    const sentAtMs = this.#reckoning.quorumSentAtMs(by, term);
    return {
      term,
      sinceMs,
      followers: new Map(),
      sentAtMs,
      leaseEndMs: sentAtMs + (this.#leaseMs.get(by) ?? 0),
      isSure: true,
    };
  }

  /** Prolongs the lease when an answer arrives. A lease that has ended meanwhile stays so (rule 8, lease). */
  #prolong(leader: string, nowMs: number): void {
    const leadership = this.#leaderships.get(leader);
    if (leadership === undefined || nowMs >= leadership.leaseEndMs) return;
    // A clock that was set may have ended the last lease. In that case the leader reports it right after this event.
    leadership.isSure = leadership.sentAtMs > this.#disturbedAtMs;
    leadership.sentAtMs = this.#reckoning.quorumSentAtMs(leader, leadership.term);
    leadership.leaseEndMs = leadership.sentAtMs + (this.#leaseMs.get(leader) ?? 0);
  }

  #judge(loss: Loss, leadership: LeadershipRecord, world: WorldView): string | undefined {
    const { by, term, reason } = loss;
    const what = `${by} loses term ${term} at ${instant(world.nowMs)} (${reason})`;
    if (OWN_CAUSES.has(reason)) return undefined;
    if (NO_CAUSES.has(reason)) return what;
    if (reason === 'leaseExpired') {
      const { sentAtMs, leaseEndMs, isSure } = leadership;
      const isCaused = !isSure || sentAtMs <= this.#disturbedAtMs || leaseEndMs <= world.nowMs + ROUNDING_MS;
      if (this.#others === 0 || isCaused) return undefined;
      return `${what}, and a quorum's answers last until ${instant(leaseEndMs)}`;
    }
    if (!this.#preVote) return undefined;
    const steadySinceMs = this.#steadySinceMs(leadership, world.nowMs);
    const newer = world.members.get(by)?.term ?? term;
    const bornAtMs = this.#bornAtMs.get(newer) ?? world.nowMs;
    // A quorum that has been steady since then has granted no younger pre-vote, and older ones no longer count.
    if (bornAtMs <= steadySinceMs + this.#preVoteRoundMs) return undefined;
    return `${what}, and a quorum answers it steadily since ${instant(steadySinceMs)}; term ${newer} began at ${instant(bornAtMs)}`;
  }

  /** The time since which a quorum, with the leader in it, has answered without a pause. `Infinity` if none has. */
  #steadySinceMs({ followers, sinceMs }: LeadershipRecord, nowMs: number): number {
    const steady: number[] = [sinceMs];
    for (const { lastAnswerMs, steadySinceMs } of followers.values()) {
      if (nowMs - lastAnswerMs < this.#steadyGapMs) steady.push(steadySinceMs);
    }
    steady.sort((a, b) => a - b);
    return Math.max(sinceMs, steady[this.#others] ?? Number.POSITIVE_INFINITY);
  }
}
