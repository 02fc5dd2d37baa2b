import type { Message, VoteResponse } from '../../../base/messages.ts';
import { instant } from '../../engine/report.ts';
import type { Invariant, MemberView, WorldEvent, WorldView } from '../events.ts';
import type { Plan } from '../plan.ts';
import { clocksKeepTime, type GroundRules, quorumsOverlap, ROUNDING_MS, timingsOn } from './ground-rules.ts';
import { CampaignTimes, HeartbeatTimes, LeaseModel } from './lease-model.ts';

/**
 * At no instant of true time do two nodes lead. A stopped node counts too, since it could resume at that instant. Time
 * alone can only end leases, so a check after each event misses nothing.
 *
 * Source: rule 8; diss. 6.4.1.
 */
export class LeasesNeverOverlap implements Invariant {
  readonly name = 'leases never overlap';
  readonly source = 'rule 8; diss. 6.4.1';
  readonly kind = 'safety';
  readonly hears = ['stateChange', 'step'] as const;

  holdsIn(plan: Plan): boolean {
    return quorumsOverlap(plan) && clocksKeepTime(plan);
  }

  observe(event: WorldEvent, world: WorldView): string | undefined {
    if (event.kind !== 'step' && event.kind !== 'stateChange') return undefined;
    let leader: MemberView | undefined;
    for (const member of world.members.values()) {
      if (!member.isLeader()) continue;
      if (leader !== undefined) {
        const one = `${leader.id} (term ${leader.term}, ${leader.condition})`;
        return `${one} and ${member.id} (term ${member.term}, ${member.condition}) lead at ${instant(world.nowMs)}`;
      }
      leader = member;
    }
    return undefined;
  }
}

/**
 * Every leadership has a greater term than all earlier ones. So a resource that compares fencing tokens accepts the
 * current leader and rejects all former ones. This holds whatever disks are lost.
 *
 * Source: rules 7 and 8; Burrows, *The Chubby lock service*, 2006, section 2.4.
 */
export class TokensRise implements Invariant {
  readonly name = 'fencing tokens rise';
  readonly source = 'rule 8; Chubby 2.4';
  readonly kind = 'safety';
  readonly hears = ['stateChange'] as const;
  #newestTerm = -1;
  #newestLeader = '';

  holdsIn(plan: Plan): boolean {
    return quorumsOverlap(plan) && clocksKeepTime(plan);
  }

  observe(event: WorldEvent, { nowMs }: WorldView): string | undefined {
    if (event.kind !== 'stateChange' || event.to !== 'LEADER') return undefined;
    const { by, term } = event;
    if (term > this.#newestTerm) {
      this.#newestTerm = term;
      this.#newestLeader = by;
      return undefined;
    }
    return `${by} leads term ${term} at ${instant(nowMs)}, after ${this.#newestLeader} has led term ${this.#newestTerm}`;
  }
}

/**
 * A node that reports LEADER holds a lease that a quorum has granted.
 *
 * Each acknowledgement supports a lease from when its heartbeat was *sent*, by the shorter of the voter's and the leader's
 * timings. A vote request that a quorum has answered with lease grants counts as well. The lease is computed
 * independently of the leader's own arithmetic.
 *
 * Source: rule 8; diss. 6.4.1.
 */
export class LeaseWasGranted implements Invariant {
  readonly name = 'a shown LEADER holds a lease';
  readonly source = 'rule 8; diss. 6.4.1';
  readonly kind = 'safety';
  readonly hears = ['sent', 'delivered', 'stateChange', 'step'] as const;
  readonly messages = ['voteRequest', 'voteResponse', 'heartbeat', 'heartbeatResponse'] as const;
  readonly #model: LeaseModel;
  /** A single voter needs no acknowledgements, and sends no heartbeats. */
  readonly #isAlone: boolean;

  constructor(rules: GroundRules) {
    this.#model = new LeaseModel(rules);
    this.#isAlone = rules.size === 1;
  }

  observe(event: WorldEvent, world: WorldView): string | undefined {
    switch (event.kind) {
      case 'sent':
      case 'delivered':
        this.#model.observe(event, world);
        return undefined;
      case 'step':
        return this.#isAlone ? undefined : this.#checkLeaders(world);
      case 'stateChange':
        return event.to === 'LEADER' && world.members.get(event.by)?.isLeader() !== true
          ? `${event.by} shows LEADER of term ${event.term} at ${instant(world.nowMs)} and holds no lease by its own clock`
          : undefined;
      default:
        return undefined;
    }
  }

  #checkLeaders({ members, nowMs }: WorldView): string | undefined {
    for (const member of members.values()) {
      if (!member.isLeader()) continue;
      const { id, term } = member;
      const endMs = this.#model.latestEndMs(id, term);
      if (nowMs < endMs + ROUNDING_MS) continue;
      const since =
        endMs === Number.NEGATIVE_INFINITY ? 'no quorum ever answered it' : `its lease ended at ${instant(endMs)}`;
      return `${id} leads term ${term} at ${instant(nowMs)}, and ${since}`;
    }
    return undefined;
  }
}

interface Vote {
  readonly voter: string;
  readonly candidate: string;
  readonly term: number;
  readonly preVote: boolean;
  /** The round of the request that this vote answers. */
  readonly round: number;
}

/** The lease grants of one voter, in true time. They outlive its processes. */
interface GrantRecord {
  /** The speed of the clock by which the voter measures them. */
  readonly rate: number;
  /**
   * The end of the lease that it granted with a heartbeat response or a vote. Until then it must not vote for another
   * node.
   */
  grantedUntilMs: number;
  grantedTo: string;
  grantedInTerm: number;
  /** The newest term whose grants a leadership transfer has ended. */
  releasedTerm: number;
  /** The request that it last voted for. Repeating that vote does not count as a new one. */
  vote: string;
  /** The end of the startup wait. An earlier process may have granted a lease. */
  waitsUntilMs: number;
  /**
   * The end of the longer wait of a new log. The lost disk may have held a vote for any node. `Infinity` until a
   * process has started with the new log.
   */
  settlesAtMs: number;
  /** The newest term on its disk, and the newest term that it has received from any node other than a candidate. */
  durableTerm: number;
  receivedTerm: number;
}

/**
 * No voter violates a lease grant by casting a vote or a pre-vote, not even to itself.
 *
 * - A voter that granted a lease, with a heartbeat response or a vote, votes for no other node while the leader may
 *   rely on it.
 * - After a start, a voter waits as long as a lease granted by an earlier process may last. With a new log it waits
 *   longer.
 * - A vote request for a leadership transfer overrides these two. It overrides neither a grant of a later term than the
 *   outgoing leader's, nor the wait of a new log.
 * - Such a request also ends the grants up to the outgoing leader's term, for the voters that receive it, and for its
 *   sender once that has lost.
 * - A leader whose lease holds never votes.
 * - While its grant lasts, a voter does not adopt the term of a candidate that requests its vote.
 *
 * Source: rules 7 to 9; diss. 4.2.3, 6.4.1; TiKV 15035.
 */
export class LeaseGrantsAreKept implements Invariant {
  readonly name = 'promises are kept';
  readonly source = 'rules 7, 8; diss. 4.2.3';
  readonly kind = 'safety';
  readonly hears = ['started', 'diskReplaced', 'durable', 'sent', 'delivered', 'stateChange'] as const;
  readonly messages = ['voteRequest', 'voteResponse', 'heartbeat', 'heartbeatResponse', 'timeoutNow'] as const;
  readonly #sent = new HeartbeatTimes();
  readonly #campaigns = new CampaignTimes();
  readonly #records = new Map<string, GrantRecord>();
  /** The terms of outgoing leaders, by the candidate and term of the transfer's campaign. */
  readonly #transfers = new Map<string, number>();

  constructor({ voters }: GroundRules) {
    for (const { id, rate, logTerm } of voters) this.#records.set(id, newRecord(rate, logTerm));
  }

  observe(event: WorldEvent, world: WorldView): string | undefined {
    if (event.kind === 'sent') return this.#onSent(event, world);
    const { nowMs } = world;
    if (event.kind === 'delivered') {
      this.#onDelivered(event.message, this.#records.get(event.to));
      return undefined;
    }
    const record = 'by' in event ? this.#records.get(event.by) : undefined;
    if (record === undefined) return undefined;
    switch (event.kind) {
      case 'diskReplaced':
        record.settlesAtMs = Number.POSITIVE_INFINITY;
        record.durableTerm = 0;
        return undefined;
      case 'started':
        record.waitsUntilMs = nowMs + timingsOn(world, event.by).electionTimeoutMinMs / record.rate;
        // A log is new until one process has waited for its own timeout. The grants of a lost log are checked separately.
        record.settlesAtMs = Math.min(
          record.settlesAtMs,
          nowMs + timingsOn(world, event.by).electionTimeoutMaxMs / record.rate,
        );
        return undefined;
      case 'durable':
        return this.#onDurable(event, record, nowMs);
      case 'stateChange':
        if (event.reason === 'lostElection') release(record, this.#transfers.get(`${event.by} ${event.term}`) ?? 0);
        return undefined;
      default:
        return undefined;
    }
  }

  /**
   * Records the term of a message. Vote requests do not count, except for transfers: they are what a grant must
   * withstand.
   */
  #onDelivered(message: Message, record: GrantRecord | undefined): void {
    if (record === undefined || message.kind === 'preVoteRequest') return;
    if (message.kind === 'voteRequest' && message.transferTerm === 0) return;
    if (message.kind === 'voteRequest') release(record, message.transferTerm);
    record.receivedTerm = Math.max(record.receivedTerm, message.term);
  }

  #onDurable(event: Extract<WorldEvent, { kind: 'durable' }>, record: GrantRecord, nowMs: number): string | undefined {
    const { by, found = false } = event;
    const { term, votedFor } = event.state;
    // A term that a process finds on its disk was adopted by an earlier process. The startup wait protects the leases
    // granted since.
    const isTaken = !found && term > record.durableTerm && term > record.receivedTerm && votedFor === undefined;
    record.durableTerm = term;
    const untilMs = Math.max(record.grantedUntilMs, record.waitsUntilMs);
    if (!isTaken || nowMs + ROUNDING_MS >= untilMs) return undefined;
    return `${by} takes term ${term} over from a candidate at ${instant(nowMs)}, and its lease grant lasts until ${instant(untilMs)}`;
  }

  #onSent({ message, from, to }: Extract<WorldEvent, { message: Message }>, world: WorldView): string | undefined {
    switch (message.kind) {
      case 'heartbeat':
        this.#sent.note(message, world.nowMs);
        return undefined;
      case 'heartbeatResponse':
        this.#recordGrant(from, to, message.term, this.#sent.sentAtMs(to, message.term, message.round), world);
        return undefined;
      case 'voteRequest':
        this.#campaigns.note(message, world.nowMs);
        if (message.transferTerm > 0) this.#transfers.set(`${from} ${message.term}`, message.transferTerm);
        return this.#vote(
          { voter: from, candidate: from, term: message.term, preVote: false, round: message.round },
          world,
        );
      case 'voteResponse':
        if (!message.granted) return undefined;
        return this.#onGranted(message, from, to, world);
      default:
        return undefined;
    }
  }

  /** Checks a vote, and records the lease grant that comes with it. */
  #onGranted(response: VoteResponse, from: string, to: string, world: WorldView): string | undefined {
    const { term, preVote, round } = response;
    const violation = this.#vote({ voter: from, candidate: to, term, preVote, round }, world);
    this.#recordGrant(from, to, term, this.#campaigns.sentAtMs(to, response), world);
    return violation;
  }

  #recordGrant(from: string, to: string, term: number, sentAtMs: number, world: WorldView): void {
    const record = this.#records.get(from);
    if (record === undefined) return;
    const untilMs = sentAtMs + timingsOn(world, from).electionTimeoutMinMs / record.rate;
    if (untilMs <= record.grantedUntilMs || term <= record.releasedTerm) return;
    record.grantedUntilMs = untilMs;
    record.grantedTo = to;
    record.grantedInTerm = term;
  }

  #vote(vote: Vote, { nowMs, members }: WorldView): string | undefined {
    const { voter, candidate, term, preVote, round } = vote;
    const record = this.#records.get(voter);
    if (record === undefined) return undefined;
    const soon = nowMs + ROUNDING_MS;
    const request = `${candidate} ${term} ${round}`;
    const isRepeated = !preVote && record.vote === request;
    if (!preVote) record.vote = request;
    const isLeader = members.get(voter)?.isLeader() === true;
    if (!isLeader && soon >= record.grantedUntilMs && soon >= record.waitsUntilMs && soon >= record.settlesAtMs) {
      return undefined;
    }
    const transferTerm = preVote ? 0 : (this.#transfers.get(`${candidate} ${term}`) ?? 0);
    const what = `${voter} gives ${candidate} a ${preVote ? 'pre-vote' : 'vote'} in term ${term} at ${instant(nowMs)}`;
    if (isLeader) return `${what}, and leads`;
    if (soon < record.settlesAtMs) return `${what}, with a new log that waits until ${instant(record.settlesAtMs)}`;
    if (soon < record.grantedUntilMs && transferTerm < record.grantedInTerm && !isRepeated) {
      return `${what}, and has granted ${record.grantedTo} a lease until ${instant(record.grantedUntilMs)}`;
    }
    if (transferTerm > 0 || soon >= record.waitsUntilMs) return undefined;
    return `${what}, and has to wait until ${instant(record.waitsUntilMs)} after its start`;
  }
}

function release(record: GrantRecord, transferTerm: number): void {
  if (transferTerm <= record.releasedTerm) return;
  record.releasedTerm = transferTerm;
  if (record.grantedInTerm <= transferTerm) record.grantedUntilMs = Number.NEGATIVE_INFINITY;
}

/** @param logTerm the term in the log at the start; undefined for a new log. */
function newRecord(rate: number, logTerm: number | undefined): GrantRecord {
  return {
    rate,
    grantedUntilMs: Number.NEGATIVE_INFINITY,
    grantedTo: '',
    grantedInTerm: 0,
    releasedTerm: 0,
    vote: '',
    waitsUntilMs: Number.NEGATIVE_INFINITY,
    settlesAtMs: logTerm === undefined ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY,
    durableTerm: logTerm ?? 0,
    receivedTerm: 0,
  };
}

/**
 * A heartbeat response with a round answers a heartbeat of the same term. A node that only reports a newer term must
 * not include a round: the receiver may lead that term by then, and would take the message for a lease grant.
 *
 * Source: rules 8 and 11.
 */
export class ResponsesMatchHeartbeats implements Invariant {
  readonly name = 'answers are asked for';
  readonly source = 'rules 8, 11';
  readonly kind = 'safety';
  readonly hears = ['sent'] as const;
  readonly messages = ['heartbeat', 'heartbeatResponse'] as const;
  /** The newest round that was sent, by leader and term. */
  readonly #newest = new Map<string, Map<number, number>>();

  observe(event: WorldEvent, { nowMs }: WorldView): string | undefined {
    if (event.kind !== 'sent') return undefined;
    const { message, from, to } = event;
    if (message.kind === 'heartbeat') {
      this.#note(from, message.term, message.round);
    } else if (message.kind === 'heartbeatResponse') {
      const { term, round } = message;
      if (round <= (this.#newest.get(to)?.get(term) ?? 0)) return undefined;
      return `${from} answers round ${round} of term ${term} at ${instant(nowMs)}, and ${to} has sent no such heartbeat`;
    }
    return undefined;
  }

  #note(leader: string, term: number, round: number): void {
    let newest = this.#newest.get(leader);
    if (newest === undefined) {
      newest = new Map();
      this.#newest.set(leader, newest);
    }
    if (round > (newest.get(term) ?? 0)) newest.set(term, round);
  }
}
