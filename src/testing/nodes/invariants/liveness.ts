import type { HeartbeatResponse, Incarnation } from '../../../base/messages.ts';
import { quorumSize } from '../../../base/quorum.ts';
import { WRITE_STEPS } from '../../engine/plan.ts';
import { instant } from '../../engine/report.ts';
import type { Invariant, WorldEvent, WorldView } from '../events.ts';
import type { Plan } from '../plan.ts';
import { clocksKeepTime, type GroundRules, quorumsOverlap, ROUNDING_MS, timingsOn } from './ground-rules.ts';
import { LeaseModel } from './lease-model.ts';

/** The maximum number of elections that a healed world may need to agree on a leader. */
const HEALING_ELECTIONS = 5;
/** The messages of an election: pre-vote, vote and first heartbeat, each with its response. */
const MESSAGES = 6;
/** The writes of an election, the candidate's and the voter's. Each has {@link WRITE_STEPS} steps at most. */
const WRITES = 2;

/** The longest time that a healed world with this plan may need to agree on a leader, in milliseconds. */
export function healingMs({ timings, network, disk }: Plan): number {
  const electionMs = MESSAGES * network.delayMs[1] + WRITES * WRITE_STEPS * disk.stepMs;
  return HEALING_ELECTIONS * (timings.electionTimeoutMaxMs + electionMs);
}

/**
 * Once no fault is left, a leader appears in time, and all running nodes know it. It may take {@link HEALING_ELECTIONS}
 * of the slowest elections, each with the longest election timeout. This holds if a quorum of voters runs and one of
 * them may lead. The leader must also be there at the end of the world.
 *
 * Nothing is guaranteed for clocks beyond the allowed drift. On a very fast one, an election timeout may end before a
 * round trip does.
 *
 * Source: diss. 3.9, availability; rules 5 to 7.
 */
export class ALeaderAfterHealing implements Invariant {
  readonly name = 'a leader after healing';
  readonly source = 'diss. 3.9; rules 5 to 7';
  readonly kind = 'liveness';
  readonly hears = ['step', 'end'] as const;
  readonly #quorum: number;
  readonly #withinMs: number;
  readonly #witnesses: ReadonlySet<string>;
  #agreed = false;

  constructor({ size, voters }: GroundRules, plan: Plan) {
    this.#quorum = quorumSize(size);
    this.#withinMs = healingMs(plan);
    this.#witnesses = new Set(voters.filter(({ priority }) => priority === 0).map(({ id }) => id));
  }

  holdsIn(plan: Plan): boolean {
    return quorumsOverlap(plan) && clocksKeepTime(plan);
  }

  observe(event: WorldEvent, world: WorldView): string | undefined {
    const { nowMs, quietSinceMs } = world;
    if (nowMs < quietSinceMs) return undefined;
    const isEnd = event.kind === 'end';
    if (this.#agreed && !isEnd) return undefined;
    const tookMs = nowMs - quietSinceMs;
    // A world that has agreed before ends now. No time is left in which a lost leader could be replaced.
    const isDue = this.#agreed || tookMs > this.#withinMs;
    this.#agreed = this.#agree(world);
    if (this.#agreed || !isDue || !this.#canElect(world)) return undefined;
    return `the nodes agree on no leader at ${instant(nowMs)}, ${instant(tookMs)} after the last fault`;
  }

  #canElect({ members }: WorldView): boolean {
    let voters = 0;
    let mayLead = false;
    for (const { id, observer, condition } of members.values()) {
      if (observer || condition !== 'running') continue;
      voters += 1;
      if (!this.#witnesses.has(id)) mayLead = true;
    }
    return mayLead && voters >= this.#quorum;
  }

  #agree({ members }: WorldView): boolean {
    let leader: string | undefined;
    for (const member of members.values()) if (member.isLeader()) leader = member.id;
    if (leader === undefined) return false;
    for (const member of members.values()) {
      if (member.condition === 'running' && member.leader !== leader) return false;
    }
    return true;
  }
}

/** A voter that acknowledges a leader's heartbeats. */
interface Follower {
  /** The least true duration of its lease grants. */
  readonly grantMs: number;
  lastResponseMs: number;
  /** The time since which it has responded without a gap as long as its lease grant. `Infinity` if it has not. */
  steadySinceMs: number;
}

/** A leadership in progress. */
interface LeadershipRecord {
  readonly term: number;
  readonly sinceMs: number;
  readonly followers: Map<string, Follower>;
  /** The newest heartbeat that a quorum has acknowledged in time, and the end of the lease that it grants. */
  sentAtMs: number;
  leaseEndMs: number;
  /** True if nothing disturbed the lease before this one, so that its end is known. */
  isSure: boolean;
}

type Loss = Extract<WorldEvent, { kind: 'stateChange' }>;

/** Reasons that come from the leader's own application or disk. */
const OWN_CAUSES: ReadonlySet<string> = new Set(['steppedDown', 'closed', 'persistFailed']);
/** Reasons that cannot occur in such a world. */
const NO_CAUSES: ReadonlySet<string> = new Set(['tooManyVoters', 'duplicateId']);

/**
 * A leader that a quorum acknowledges stays leader, whatever happens to the other nodes.
 *
 * Its lease lasts as long as the quorum's grants. While they last, no node enters a newer term, so a newer term that
 * deposes it must have begun earlier. Apart from that, only its own application or disk can end the leadership.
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
  readonly #model: LeaseModel;
  /** The time at which each term was first seen anywhere. */
  readonly #bornAtMs = new Map<number, number>();
  /** The process of each voter that was the last to respond to a leader, by leader and voter. */
  readonly #responders = new Map<string, Incarnation>();
  readonly #others: number;
  readonly #preVote: boolean;
  readonly #fastestRate: number;
  readonly #preVoteRoundMs: number;
  #newestTerm = 0;
  /**
   * The last time at which a clock was stopped or set, or a new process appeared. Earlier responses may count for less
   * than they seem to.
   */
  #disturbedAtMs = Number.NEGATIVE_INFINITY;

  constructor(rules: GroundRules) {
    const { size, preVote, voters, timings } = rules;
    const rates = voters.map(({ rate }) => rate);
    this.#others = quorumSize(size) - 1;
    this.#preVote = preVote;
    this.#model = new LeaseModel(rules);
    this.#fastestRate = Math.max(...rates);
    this.#preVoteRoundMs = timings.electionTimeoutMinMs / Math.min(...rates);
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
        this.#model.observe(event, world);
        if (event.kind === 'delivered' && event.message.kind === 'heartbeatResponse') {
          this.#onProcess(event.to, event.message, nowMs);
          this.#extendLease(event.to, nowMs);
        }
        if (event.kind === 'sent' && event.message.kind === 'heartbeatResponse' && event.message.round > 0) {
          this.#onResponse(event.to, event.message.term, event.from, world);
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
        return event.from === 'LEADER' && leadership !== undefined
          ? this.#checkLoss(event, leadership, world)
          : undefined;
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

  #onResponse(leader: string, term: number, voter: string, world: WorldView): void {
    const { nowMs } = world;
    const leadership = this.#leaderships.get(leader);
    if (leadership === undefined || leadership.term !== term) return;
    const follower = leadership.followers.get(voter);
    if (follower === undefined) {
      const grantMs = timingsOn(world, voter).electionTimeoutMinMs / this.#fastestRate;
      // The first response of a term may have waited for the disk. Steady responses are counted from the second one.
      leadership.followers.set(voter, { grantMs, lastResponseMs: nowMs, steadySinceMs: Number.POSITIVE_INFINITY });
      return;
    }
    if (nowMs - follower.lastResponseMs >= follower.grantMs) follower.steadySinceMs = Number.POSITIVE_INFINITY;
    else if (follower.steadySinceMs === Number.POSITIVE_INFINITY) follower.steadySinceMs = nowMs;
    follower.lastResponseMs = nowMs;
  }

  /**
   * Records which process responds for a voter. If it has changed, either may be the former process, whose message came
   * late. Then the leader cannot tell which of them has acknowledged its earlier heartbeats (rule 4, identity).
   */
  #onProcess(leader: string, { voter, incarnation }: HeartbeatResponse, nowMs: number): void {
    const key = `${leader} ${voter}`;
    const former = this.#responders.get(key);
    if (former === incarnation) return;
    if (former !== undefined) this.#disturbedAtMs = nowMs;
    this.#responders.set(key, incarnation);
  }

  #begin({ by, term }: { readonly by: string; readonly term: number }, sinceMs: number): LeadershipRecord {
    return { term, sinceMs, followers: new Map(), ...this.#model.leastLease(by, term), isSure: true };
  }

  /** Extends the lease when a response arrives. An expired lease stays expired (rule 8, lease). */
  #extendLease(leader: string, nowMs: number): void {
    const leadership = this.#leaderships.get(leader);
    if (leadership === undefined || nowMs >= leadership.leaseEndMs) return;
    // A clock that was set may have ended the last lease. In that case the leader reports it right after this event.
    leadership.isSure = leadership.sentAtMs > this.#disturbedAtMs;
    Object.assign(leadership, this.#model.leastLease(leader, leadership.term));
  }

  #checkLoss(loss: Loss, leadership: LeadershipRecord, world: WorldView): string | undefined {
    const { by, term, reason } = loss;
    const what = `${by} loses term ${term} at ${instant(world.nowMs)} (${reason})`;
    if (OWN_CAUSES.has(reason)) return undefined;
    if (NO_CAUSES.has(reason)) return what;
    if (reason === 'leaseExpired') {
      const { sentAtMs, leaseEndMs, isSure } = leadership;
      const isCaused = !isSure || sentAtMs <= this.#disturbedAtMs || leaseEndMs <= world.nowMs + ROUNDING_MS;
      if (this.#others === 0 || isCaused) return undefined;
      return `${what}, and a quorum's grants last until ${instant(leaseEndMs)}`;
    }
    if (!this.#preVote) return undefined;
    const steadySinceMs = this.#steadySinceMs(leadership, world.nowMs);
    const newer = world.members.get(by)?.term ?? term;
    const bornAtMs = this.#bornAtMs.get(newer) ?? world.nowMs;
    // A quorum that has been steady since then has granted no younger pre-vote, and older ones no longer count.
    if (bornAtMs <= steadySinceMs + this.#preVoteRoundMs) return undefined;
    return `${what}, and a quorum has acknowledged it steadily since ${instant(steadySinceMs)}; term ${newer} began at ${instant(bornAtMs)}`;
  }

  /** The time since which a quorum, with the leader in it, has responded without a gap. `Infinity` if none has. */
  #steadySinceMs({ followers, sinceMs }: LeadershipRecord, nowMs: number): number {
    const steady: number[] = [sinceMs];
    for (const { grantMs, lastResponseMs, steadySinceMs } of followers.values()) {
      if (nowMs - lastResponseMs < grantMs) steady.push(steadySinceMs);
    }
    steady.sort((a, b) => a - b);
    return Math.max(sinceMs, steady[this.#others] ?? Number.POSITIVE_INFINITY);
  }
}

/** The newest heartbeat that has reached a process. */
interface LastHeartbeat {
  incarnation: number;
  term: number;
  round: number;
  atMs: number;
}

/**
 * A follower campaigns only after its leader has been silent for the election timeout. A heartbeat that arrives while
 * the process is stopped counts too: the process must read it first when it resumes. The exception is a leader that
 * has stepped down, which the vote request of its successor proves.
 *
 * Source: rules 5, 9 and 10; docs/internals/election.md, section 2; diss. 3.4.
 */
export class NoElectionWhileLeaderIsAlive implements Invariant {
  readonly name = 'leader heard, no election';
  readonly source = 'rule 5; docs/internals/election.md, section 2';
  readonly kind = 'liveness';
  readonly hears = ['started', 'durable', 'saveFailed', 'delivered', 'stateChange'] as const;
  readonly messages = ['heartbeat', 'voteRequest'] as const;
  readonly #heartbeats = new Map<string, LastHeartbeat>();
  /** By node, the newest term whose leader it knows to have stepped down. */
  readonly #transferred = new Map<string, number>();
  /** The time at which the last write of each disk has ended. */
  readonly #writtenAtMs = new Map<string, number>();
  readonly #rates = new Map<string, number>();

  constructor({ voters }: GroundRules) {
    for (const { id, rate } of voters) this.#rates.set(id, rate);
  }

  /** Waived where a term may have two leaders: neither is followed then (rule 14, impossible things). */
  holdsIn(plan: Plan): boolean {
    return quorumsOverlap(plan);
  }

  observe(event: WorldEvent, world: WorldView): string | undefined {
    switch (event.kind) {
      case 'started':
        this.#heartbeats.delete(event.by);
        return undefined;
      case 'durable':
      case 'saveFailed':
        this.#writtenAtMs.set(event.by, world.nowMs);
        return undefined;
      case 'delivered': {
        const { message, to } = event;
        if (message.kind === 'heartbeat') this.#onHeartbeat(to, message, world);
        if (message.kind === 'voteRequest' && message.transferTerm > (this.#transferred.get(to) ?? 0)) {
          this.#transferred.set(to, message.transferTerm);
        }
        return undefined;
      }
      case 'stateChange': {
        const { by, from, to, reason } = event;
        if (from !== 'FOLLOWER' || reason !== 'electionTimeout') return undefined;
        const last = this.#heartbeats.get(by);
        const rate = this.#rates.get(by);
        if (last === undefined || rate === undefined) return undefined;
        const silenceMs = timingsOn(world, by).electionTimeoutMinMs / rate;
        if (last.term <= (this.#transferred.get(by) ?? 0)) return undefined;
        const { nowMs } = world;
        // If a write had to end first, the node may have decided to campaign long before.
        if (nowMs - last.atMs + ROUNDING_MS >= silenceMs || this.#writtenAtMs.get(by) === nowMs) return undefined;
        return `${by} shows ${to} at ${instant(nowMs)}, and was sent a heartbeat of term ${last.term} at ${instant(last.atMs)}`;
      }
      default:
        return undefined;
    }
  }

  #onHeartbeat(
    id: string,
    message: { readonly term: number; readonly round: number; readonly incarnation: number },
    { members, nowMs }: WorldView,
  ): void {
    const { term, round, incarnation } = message;
    if (term < (members.get(id)?.term ?? 0)) return;
    const last = this.#heartbeats.get(id);
    if (last === undefined) {
      this.#heartbeats.set(id, { incarnation, term, round, atMs: nowMs });
      return;
    }
    const isOld = term < last.term || (term === last.term && incarnation === last.incarnation && round <= last.round);
    if (isOld) return;
    last.incarnation = incarnation;
    last.term = term;
    last.round = round;
    last.atMs = nowMs;
  }
}
