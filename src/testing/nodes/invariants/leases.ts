import type { Message, VoteResponse } from '../../../base/messages.js';
import type { Timings } from '../../../base/timings.js';
import { instant } from '../../engine/report.js';
import type { Invariant, MemberView, WorldEvent, WorldView } from '../events.js';
import type { Plan } from '../plan.js';
import { clocksKeepTime, type GroundRules, quorumsOverlap, ROUNDING_MS } from './ground-rules.js';
import { CampaignTimes, HeartbeatTimes, LeaseReckoning } from './lease-model.js';

/**
 * At no instant of true time do two nodes lead. A stopped node counts too, since it could go on at that very instant.
 * Time alone can only end leases, so a check after each event misses nothing.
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
 * present leader and refuses all former ones. This holds whatever disks are lost.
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
 * A node that shows LEADER holds a lease that a quorum has granted.
 *
 * The lease ends one lease duration, by the leader's clock, after the newest heartbeat that a quorum has answered was
 * *sent*. A request that a quorum has answered with promises counts as well. The lease is computed from the messages
 * alone, so that no leader is asked whether it is right about itself.
 *
 * Source: rule 8; diss. 6.4.1.
 */
export class LeaseWasGranted implements Invariant {
  readonly name = 'a shown LEADER holds a lease';
  readonly source = 'rule 8; diss. 6.4.1';
  readonly kind = 'safety';
  readonly hears = ['sent', 'delivered', 'stateChange', 'step'] as const;
  readonly messages = ['voteRequest', 'voteResponse', 'heartbeat', 'heartbeatResponse'] as const;
  readonly #reckoning: LeaseReckoning;
  readonly #leaseMs = new Map<string, number>();

  constructor({ size, voters, leaseMs }: GroundRules) {
    this.#reckoning = new LeaseReckoning(size);
    // A single voter needs no answers, and sends no heartbeats.
    if (size === 1) return;
    // A monotonic clock that stood still while its machine slept does not make a lease longer. Wall time, which runs at
    // the same rate, ends it.
    for (const { id, rate } of voters) this.#leaseMs.set(id, leaseMs / rate);
  }

  observe(event: WorldEvent, world: WorldView): string | undefined {
    switch (event.kind) {
      case 'sent':
      case 'delivered':
        this.#reckoning.observe(event, world.nowMs);
        return undefined;
      case 'step':
        return this.#look(world);
      case 'stateChange':
        return event.to === 'LEADER' && world.members.get(event.by)?.isLeader() !== true
          ? `${event.by} shows LEADER of term ${event.term} at ${instant(world.nowMs)} and holds no lease by its own clock`
          : undefined;
      default:
        return undefined;
    }
  }

  #look({ members, nowMs }: WorldView): string | undefined {
    for (const member of members.values()) {
      if (!member.isLeader()) continue;
      const { id, term } = member;
      const leaseMs = this.#leaseMs.get(id);
      if (leaseMs === undefined) continue;
      const endMs = this.#reckoning.quorumSentAtMs(id, term) + leaseMs;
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

/** The promises of one voter, in true time. They outlive its processes. */
interface PromiseRecord {
  /** The speed of the clock by which the voter measures them. */
  readonly rate: number;
  /**
   * The end of its promise to a leader, given with an answer to a heartbeat or with a vote. Until then it must vote for
   * nobody else.
   */
  promisedUntilMs: number;
  promisedTo: string;
  promisedInTerm: number;
  /** The request that it gave its last vote for. Giving the same vote again is no new vote. */
  vote: string;
  /** The end of the wait after a start. A former process may have promised something to a leader. */
  waitsUntilMs: number;
  /**
   * The end of the longer wait of a new log. The lost disk may have held a vote for anybody. `Infinity` until a process
   * has started with the new log.
   */
  settlesAtMs: number;
  /** The newest term on its disk, and the newest term that it has heard of from anybody but a candidate. */
  durableTerm: number;
  toldTerm: number;
}

/**
 * No voter breaks a promise by giving a vote or a pre-vote, not even to itself.
 *
 * - A voter that answered a leader's heartbeat, or gave it a promise with its vote, votes for nobody else as long as
 *   that leader may count on it.
 * - After a start, a voter waits as long as a former process may have promised something. With a new log it waits
 *   longer.
 * - A request in the name of the outgoing leader overrides these two. It overrides neither a promise of a later term
 *   than that leader's, nor the wait of a new log.
 * - A leader whose lease holds gives no vote at all.
 * - While its promise lasts, a voter does not take the term over from a candidate that asks for its vote.
 *
 * Source: rules 7 to 9; diss. 4.2.3, 6.4.1; TiKV 15035.
 */
export class PromisesAreKept implements Invariant {
  readonly name = 'promises are kept';
  readonly source = 'rules 7, 8; diss. 4.2.3';
  readonly kind = 'safety';
  readonly hears = ['started', 'diskReplaced', 'durable', 'sent', 'delivered'] as const;
  readonly messages = ['voteRequest', 'voteResponse', 'heartbeat', 'heartbeatResponse', 'timeoutNow'] as const;
  readonly #sent = new HeartbeatTimes();
  readonly #campaigns = new CampaignTimes();
  readonly #records = new Map<string, PromiseRecord>();
  /** The terms of outgoing leaders, by the candidate and term of the campaign that they asked for. */
  readonly #transfers = new Map<string, number>();
  readonly #timings: Timings;

  constructor({ timings, voters }: GroundRules) {
    this.#timings = timings;
    for (const { id, rate, logTerm } of voters) this.#records.set(id, newRecord(rate, logTerm));
  }

  observe(event: WorldEvent, world: WorldView): string | undefined {
    if (event.kind === 'sent') return this.#onSent(event, world);
    const { nowMs } = world;
    if (event.kind === 'delivered') {
      this.#hear(event.message, this.#records.get(event.to));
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
        record.waitsUntilMs = nowMs + this.#timings.electionTimeoutMinMs / record.rate;
        // The wait of a new log begins once. After the disk has been written, the log is no longer new.
        if (record.settlesAtMs === Number.POSITIVE_INFINITY) {
          record.settlesAtMs = nowMs + this.#timings.electionTimeoutMaxMs / record.rate;
        }
        return undefined;
      case 'durable':
        return this.#onDurable(event, record, nowMs);
      default:
        return undefined;
    }
  }

  /**
   * Notes the term of a message. Requests of candidates do not count, unless an outgoing leader asked for them: a
   * promise must withstand exactly these.
   */
  #hear(message: Message, record: PromiseRecord | undefined): void {
    if (record === undefined || message.kind === 'preVoteRequest') return;
    if (message.kind === 'voteRequest' && message.transferTerm === 0) return;
    record.toldTerm = Math.max(record.toldTerm, message.term);
  }

  #onDurable(
    event: Extract<WorldEvent, { kind: 'durable' }>,
    record: PromiseRecord,
    nowMs: number,
  ): string | undefined {
    const { by, found = false } = event;
    const { term, votedFor } = event.state;
    // A term that a process finds on its disk was taken by a former process. The wait after a start protects the
    // promises that came after it.
    const isTaken = !found && term > record.durableTerm && term > record.toldTerm && votedFor === undefined;
    record.durableTerm = term;
    const untilMs = Math.max(record.promisedUntilMs, record.waitsUntilMs);
    if (!isTaken || nowMs + ROUNDING_MS >= untilMs) return undefined;
    return `${by} takes term ${term} over from a candidate at ${instant(nowMs)}, and stands by what it promised until ${instant(untilMs)}`;
  }

  #onSent({ message, from, to }: Extract<WorldEvent, { message: Message }>, world: WorldView): string | undefined {
    switch (message.kind) {
      case 'heartbeat':
        this.#sent.note(message, world.nowMs);
        return undefined;
      case 'heartbeatResponse': {
        const record = this.#records.get(from);
        if (record === undefined) return undefined;
        this.#promise(record, to, message.term, this.#sent.sentAtMs(to, message.term, message.round));
        return undefined;
      }
      case 'voteRequest':
        this.#campaigns.note(message, world.nowMs);
        if (message.transferTerm > 0) this.#transfers.set(`${from} ${message.term}`, message.transferTerm);
        return this.#vote(
          { voter: from, candidate: from, term: message.term, preVote: false, round: message.round },
          world,
        );
      case 'voteResponse':
        if (!message.granted) return undefined;
        return this.#give(message, from, to, world);
      default:
        return undefined;
    }
  }

  /** Checks a vote, and notes the promise that comes with it. */
  #give(response: VoteResponse, from: string, to: string, world: WorldView): string | undefined {
    const { term, preVote, round } = response;
    const breach = this.#vote({ voter: from, candidate: to, term, preVote, round }, world);
    const record = this.#records.get(from);
    if (record !== undefined) this.#promise(record, to, term, this.#campaigns.sentAtMs(to, response));
    return breach;
  }

  #promise(record: PromiseRecord, to: string, term: number, askedAtMs: number): void {
    const untilMs = askedAtMs + this.#timings.electionTimeoutMinMs / record.rate;
    if (untilMs <= record.promisedUntilMs) return;
    record.promisedUntilMs = untilMs;
    record.promisedTo = to;
    record.promisedInTerm = term;
  }

  #vote(vote: Vote, { nowMs, members }: WorldView): string | undefined {
    const { voter, candidate, term, preVote, round } = vote;
    const record = this.#records.get(voter);
    if (record === undefined) return undefined;
    const soon = nowMs + ROUNDING_MS;
    const question = `${candidate} ${term} ${round}`;
    const isGivenAgain = !preVote && record.vote === question;
    if (!preVote) record.vote = question;
    const isLeader = members.get(voter)?.isLeader() === true;
    if (!isLeader && soon >= record.promisedUntilMs && soon >= record.waitsUntilMs && soon >= record.settlesAtMs) {
      return undefined;
    }
    const transferTerm = preVote ? 0 : (this.#transfers.get(`${candidate} ${term}`) ?? 0);
    const what = `${voter} gives ${candidate} a ${preVote ? 'pre-vote' : 'vote'} in term ${term} at ${instant(nowMs)}`;
    if (isLeader) return `${what}, and leads`;
    if (soon < record.settlesAtMs) return `${what}, with a new log that waits until ${instant(record.settlesAtMs)}`;
    if (soon < record.promisedUntilMs && transferTerm < record.promisedInTerm && !isGivenAgain) {
      return `${what}, and has promised ${record.promisedTo} none until ${instant(record.promisedUntilMs)}`;
    }
    if (transferTerm > 0 || soon >= record.waitsUntilMs) return undefined;
    return `${what}, and has to wait until ${instant(record.waitsUntilMs)} after its start`;
  }
}

/** @param logTerm the term in the log at the start; undefined for a new log. */
function newRecord(rate: number, logTerm: number | undefined): PromiseRecord {
  return {
    rate,
    promisedUntilMs: Number.NEGATIVE_INFINITY,
    promisedTo: '',
    promisedInTerm: 0,
    vote: '',
    waitsUntilMs: Number.NEGATIVE_INFINITY,
    settlesAtMs: logTerm === undefined ? Number.POSITIVE_INFINITY : Number.NEGATIVE_INFINITY,
    durableTerm: logTerm ?? 0,
    toldTerm: 0,
  };
}

/**
 * An answer with a round belongs to a heartbeat that was sent in the same term. A node that only tells of a newer term
 * must not name a round: the receiver may lead that term by then, and would take the message for a promise.
 *
 * Source: rules 8 and 11.
 */
export class AnswersAreAskedFor implements Invariant {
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
