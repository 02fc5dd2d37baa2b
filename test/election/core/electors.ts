import { expect } from 'vitest';
import type { GraftErrorCode } from '../../../src/base/errors.ts';
import type { Instant } from '../../../src/base/instants.ts';
import { leaseDurationMs } from '../../../src/base/lease.ts';
import type {
  Heartbeat,
  HeartbeatResponse,
  Message,
  Presence,
  PreVoteRequest,
  Term,
  TimeoutNow,
  VoteRequest,
  VoteResponse,
} from '../../../src/base/messages.ts';
import { parseNodeId } from '../../../src/base/names.ts';
import type { Rng } from '../../../src/base/random.ts';
import type { ChangeReason, State } from '../../../src/base/states.ts';
import type { Effect, Outcome } from '../../../src/election/core/effects.ts';
import { Elector, type ElectorOptions } from '../../../src/election/core/elector.ts';
import type { Input, InputContext } from '../../../src/election/core/inputs.ts';
import { type Cluster, type ElectionOptions, settle } from '../../../src/election/core/options.ts';

/** The lease of the default timings: a little more than 452 ms. */
export const LEASE_MS = leaseDurationMs(500, 0.05);
/** The wall time at which the monotonic clock reads 0. */
const WALL_ORIGIN_MS = 1_700_000_000_000;

export type MakeElector = (start: ElectorOptions) => Elector;

export interface SubjectOptions extends Partial<Omit<ElectionOptions, 'cluster'>> {
  /** Default `a`. */
  readonly id?: string;
  /** Default: the voters a, b and c by name. */
  readonly cluster?: Cluster;
  /** The contents of the vote file. Default: term 4, no vote, and not new. */
  readonly term?: Term;
  readonly votedFor?: string;
  readonly isNew?: boolean;
  /** Default: the vote file was written with the same timings. */
  readonly storedGrantMs?: number;
  readonly incarnation?: number;
  /**
   * The number that the random generator always returns, or a function that returns the next one. Default 0, which
   * gives the shortest waits.
   */
  readonly draw?: number | (() => number);
  /** By default the real class. */
  readonly make?: MakeElector;
}

/** An elector under test, with a manual clock. By default it is voter a in a cluster of a, b and c. */
export class Subject {
  readonly elector: Elector;
  nextDeadlineMs = Number.POSITIVE_INFINITY;
  /** The application's position, which comes with every input (rule 13). */
  position: InputContext['position'];
  #nowMs = 0;
  #wallAheadMs = 0;
  /** True if a write lasts until {@link writes} is called. Otherwise it ends before the next input. */
  isSlow = false;
  /** The number of the pending write, or 0 if there is none. */
  writing = 0;

  constructor(options: SubjectOptions = {}) {
    const {
      id = 'a',
      cluster = { name: 'test', voters: ['a', 'b', 'c'] },
      make = (start) => new Elector(start),
    } = options;
    this.elector = make({
      settings: settle(parseNodeId(id), { ...options, cluster }),
      rng: drawing(options.draw ?? 0),
      incarnation: options.incarnation ?? incarnationOf(id),
      recovered: {
        term: options.term ?? 4,
        votedFor: options.votedFor,
        isNew: options.isNew ?? false,
        grantMs: options.storedGrantMs ?? options.timings?.electionTimeoutMinMs ?? 500,
      },
    });
  }

  get instant(): Instant {
    return { nowMs: this.#nowMs, wallMs: WALL_ORIGIN_MS + this.#nowMs + this.#wallAheadMs };
  }

  get isLeader(): boolean {
    return this.elector.isLeader(this.instant);
  }

  at(nowMs: number): this {
    this.#nowMs = nowMs;
    return this;
  }

  /** Suspends the machine: wall time advances, and the monotonic clock does not. */
  suspended(forMs: number): this {
    this.#wallAheadMs += forMs;
    return this;
  }

  start(): readonly Effect[] {
    return this.#take({ ...this.instant, kind: 'start' });
  }

  hears(message: Message, { grantVote = true }: { readonly grantVote?: boolean } = {}): readonly Effect[] {
    return this.#take({ ...this.instant, kind: 'message', message, grantVote });
  }

  wakes(): readonly Effect[] {
    return this.#take({ ...this.instant, kind: 'deadline' });
  }

  /** Fires each deadline up to `nowMs`, in order, and returns all their effects. */
  wakesUntil(nowMs: number): Effect[] {
    const effects: Effect[] = this.isSlow ? [] : [...this.writes()];
    for (let wakes = 0; this.nextDeadlineMs <= nowMs; wakes++) {
      if (wakes > 10_000) throw new Error(`never rests at ${this.#nowMs} ms`);
      this.#nowMs = Math.max(this.#nowMs, this.nextDeadlineMs);
      effects.push(...this.wakes());
    }
    this.#nowMs = nowMs;
    return effects;
  }

  /** Whether there is a voter to transfer leadership to. */
  mayHandOver(to?: string): boolean {
    return this.elector.mayHandOver(to === undefined ? undefined : parseNodeId(to));
  }

  persistFails(): readonly Effect[] {
    this.writing = 0;
    return this.#take({ ...this.instant, kind: 'persistFailed' });
  }

  /** Completes the pending write. */
  writes(): readonly Effect[] {
    const write = this.writing;
    this.writing = 0;
    return write === 0 ? [] : this.#take({ ...this.instant, kind: 'persisted', write });
  }

  campaigns(): readonly Effect[] {
    return this.#take({ ...this.instant, kind: 'campaign' });
  }

  /** Delivers the transport's hint that the process `id` is gone. */
  isToldGone(id: string): readonly Effect[] {
    return this.#take({ ...this.instant, kind: 'peerGone', id: parseNodeId(id) });
  }

  transfers(to?: string): readonly Effect[] {
    return this.#take({ ...this.instant, kind: 'transfer', to: to === undefined ? undefined : parseNodeId(to) });
  }

  stepsDown(): readonly Effect[] {
    return this.#take({ ...this.instant, kind: 'stepDown' });
  }

  /** Sets whether the application can do a leader's work. */
  becomes({ canLead }: { readonly canLead: boolean }): readonly Effect[] {
    return this.#take({ ...this.instant, kind: 'canLead', canLead });
  }

  closes(): readonly Effect[] {
    return this.#take({ ...this.instant, kind: 'close' });
  }

  #take(input: Input): readonly Effect[] {
    const before = this.isSlow ? [] : this.writes();
    const outcome: Outcome = this.elector.handle({ ...input, position: this.position });
    this.nextDeadlineMs = outcome.nextDeadlineMs;
    for (const effect of outcome.effects) if (effect.kind === 'persist') this.writing = effect.write;
    return [...before, ...outcome.effects];
  }
}

/**
 * A node that has started at 0 and sent its duplicate-id probe. With an existing vote file, its startup wait ends at
 * 500.
 */
export function started(options: SubjectOptions = {}): Subject {
  const subject = new Subject(options);
  subject.start();
  subject.wakes();
  return subject;
}

/**
 * A follower that receives the second heartbeat of `leader` in term 5 at 500, just as its startup wait ends. It rejects
 * votes until 1000. Its election timeout ends at 1100, or at 1000 if it is the designated successor.
 */
export function follower({ leader = 'b', heir, ...options }: SubjectOptions & FollowerOptions = {}): Subject {
  const subject = started(options);
  subject.hears(heartbeat({ term: 5, leader, round: 1 }));
  subject.wakesUntil(500);
  subject.hears(heartbeat({ term: 5, leader, round: 2, heir }));
  return subject;
}

export interface FollowerOptions {
  readonly leader?: string;
  readonly heir?: string | undefined;
}

/**
 * A pre-candidate in term 4 at 500, free to vote. It has been requesting pre-votes for term 5 since 100, in round 1,
 * without a response.
 */
export function preCandidate(options: SubjectOptions = {}): Subject {
  const subject = started(options);
  subject.wakesUntil(500);
  return subject;
}

/** A candidate of term 5 at 500, in round 2. It has only its own vote, and its candidacy ends at 952.4. */
export function candidate(options: SubjectOptions = {}): Subject {
  const subject = preCandidate(options);
  subject.hears(preVoteGrant({ term: 5, voter: 'b', round: 1 }));
  return subject;
}

/** A node that has won term 5 with b's vote at 500, and sent its first heartbeat. Nobody has acknowledged it yet. */
export function elected(options: SubjectOptions = {}): Subject {
  const subject = candidate(options);
  subject.hears(voteGrant({ term: 5, voter: 'b', round: 2 }));
  return subject;
}

/** The leader of term 5 at 500. b has acknowledged its first heartbeat, so its lease ends at 500 + LEASE_MS. */
export function leader(options: SubjectOptions = {}): Subject {
  const subject = elected(options);
  subject.hears(heartbeatResponse({ term: 5, voter: 'b', round: 1 }));
  return subject;
}

// ------------------------------------------------------------------ messages

/** 1001 for a, 1002 for b, and so on. */
export function incarnationOf(id: string): number {
  return 1000 + id.charCodeAt(0) - 96;
}

export function voteRequest(fields: {
  readonly term: Term;
  readonly candidate?: string;
  readonly round?: number;
  readonly transferTerm?: Term;
  readonly standBy?: boolean;
  readonly incarnation?: number;
}): VoteRequest {
  const { term, candidate: candidateId = 'b', round = 7, transferTerm = 0, standBy = false } = fields;
  const { incarnation = incarnationOf(candidateId) } = fields;
  return {
    kind: 'voteRequest',
    term,
    candidate: parseNodeId(candidateId),
    position: undefined,
    transferTerm,
    standBy,
    incarnation,
    round,
  };
}

export function preVoteRequest(fields: {
  readonly term: Term;
  readonly candidate?: string;
  readonly round?: number;
  readonly incarnation?: number;
}): PreVoteRequest {
  const { term, candidate: candidateId = 'b', round = 7, incarnation = incarnationOf(candidateId) } = fields;
  return { kind: 'preVoteRequest', term, candidate: parseNodeId(candidateId), position: undefined, incarnation, round };
}

export interface AnswerFields {
  readonly term: Term;
  readonly voter?: string;
  readonly round?: number;
  readonly retryAfterMs?: number;
  readonly leastTerm?: Term;
  readonly standsBy?: boolean;
  readonly grantMs?: number;
  readonly incarnation?: number;
}

export function voteGrant(fields: AnswerFields): VoteResponse {
  return voteResponse(fields, { preVote: false, granted: true });
}

export function voteRefusal(fields: AnswerFields): VoteResponse {
  return voteResponse(fields, { preVote: false, granted: false });
}

export function preVoteGrant(fields: AnswerFields): VoteResponse {
  return voteResponse(fields, { preVote: true, granted: true });
}

export function preVoteRefusal(fields: AnswerFields): VoteResponse {
  return voteResponse(fields, { preVote: true, granted: false });
}

function voteResponse(
  fields: AnswerFields,
  verdict: { readonly preVote: boolean; readonly granted: boolean },
): VoteResponse {
  const { term, voter = 'a', round = 7, retryAfterMs = 0, leastTerm = 0, standsBy = false } = fields;
  const { incarnation = incarnationOf(voter) } = fields;
  return {
    kind: 'voteResponse',
    ...verdict,
    standsBy,
    ...(standsBy && { grantMs: fields.grantMs ?? 500 }),
    term,
    voter: parseNodeId(voter),
    incarnation,
    round,
    retryAfterMs,
    leastTerm,
  };
}

/** The vote response of a plain Go graft peer, which does not name its voter. */
export function anonymousAnswer({ term, granted }: { readonly term: Term; readonly granted: boolean }): VoteResponse {
  const nothing = { voter: undefined, incarnation: 0, round: 0, retryAfterMs: 0, leastTerm: 0 };
  return { kind: 'voteResponse', preVote: false, term, granted, standsBy: false, ...nothing };
}

/** A presence message (rule 4, identity): incarnation `speaker` is alive, and echoes incarnation `heard`. */
export function wordToOwnId(fields: {
  readonly term: Term;
  readonly speaker: number;
  readonly heard: number;
  readonly id?: string;
}): Presence {
  const { term, id = 'a', speaker, heard } = fields;
  const voter = parseNodeId(id);
  return { kind: 'presence', term, voter, incarnation: speaker, heard, host: undefined, pid: undefined };
}

export function heartbeat(fields: {
  readonly term: Term;
  readonly leader?: string;
  readonly round?: number;
  readonly heir?: string | undefined;
  readonly incarnation?: number;
}): Heartbeat {
  const { term, leader: of = 'b', round = 1, heir, incarnation = incarnationOf(of) } = fields;
  const named = heir === undefined ? undefined : parseNodeId(heir);
  return { kind: 'heartbeat', term, leader: parseNodeId(of), round, heir: named, incarnation };
}

export function heartbeatResponse(fields: {
  readonly term: Term;
  readonly voter?: string;
  readonly round?: number;
  readonly priority?: number;
  readonly incarnation?: number;
  readonly newLog?: boolean;
  readonly grantMs?: number;
}): HeartbeatResponse {
  const { term, voter = 'a', round = 1, priority = 1, newLog = false, incarnation = incarnationOf(voter) } = fields;
  const { grantMs = 500 } = fields;
  return { kind: 'heartbeatResponse', term, voter: parseNodeId(voter), round, incarnation, priority, newLog, grantMs };
}

export function timeoutNow(fields: { readonly term: Term; readonly leader?: string }): TimeoutNow {
  return { kind: 'timeoutNow', term: fields.term, leader: parseNodeId(fields.leader ?? 'b') };
}

// ------------------------------------------------------------------ effects

export function persist(term: Term, votedFor?: string, { isNew = false, grantMs = 500 } = {}): Effect {
  return { kind: 'persist', write: expect.any(Number), term, votedFor, isNew, grantMs };
}

export function broadcast(message: Message): Effect {
  return { kind: 'broadcast', message, after: expect.any(Number) };
}

export function send(to: string, message: Message): Effect {
  return { kind: 'send', to: parseNodeId(to), message, after: expect.any(Number) };
}

export function change(from: State, to: State, term: Term, reason: ChangeReason): Effect {
  return { kind: 'stateChange', from, to, term, reason };
}

/** A change of the known leader. `undefined` means that none is known. */
export function leaderKnown(name: string | undefined, term: Term): Effect {
  return { kind: 'leaderChange', leader: name === undefined ? undefined : parseNodeId(name), term };
}

export function report(code: GraftErrorCode, text: string): Effect {
  return { kind: 'report', code, text };
}

export function drawing(draw: number | (() => number)): Rng {
  return { next: typeof draw === 'number' ? () => draw : draw };
}

/** The end of the report about a sender whose messages are ignored. */
export const NOT_LISTENED_TO = "its messages are ignored. Another service may use this cluster's name";
