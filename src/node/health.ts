import { GraftError } from '../base/errors.js';
import type { HeartbeatResponse, Message } from '../base/messages.js';
import type { NodeId } from '../base/names.js';
import type { WorkState } from '../base/states.js';
import type { Timings } from '../base/timings.js';
import type { Input } from '../core/election/inputs.js';
import type { Settings } from '../core/election/options.js';
import {
  adviseTimings,
  type TimingsAdvice,
  type TimingsVerdict,
  timingsSetting,
} from '../core/tuning/advise-timings.js';
import { type Measured, SlidingHistogram } from '../core/tuning/measured.js';
import type { Clock, Timer, Timers } from '../runtime/clock.js';

const WINDOW_MS = 3_600_000;

/** The part of an elector that knows the round trips of heartbeats. */
export interface RoundTrips {
  roundTripMs(response: HeartbeatResponse, at: Input): number | undefined;
}

/** Measures the delays that good timings depend on. It reads no clock, since every input carries its instant. */
export class Measurements {
  readonly #elector: RoundTrips;
  readonly #roundTrip = new SlidingHistogram(WINDOW_MS);
  readonly #eventLoopDelay = new SlidingHistogram(WINDOW_MS);
  readonly #persist = new SlidingHistogram(Number.POSITIVE_INFINITY);
  #nowMs = 0;
  #roundTrips = 0;

  constructor(elector: RoundTrips) {
    this.#elector = elector;
  }

  /** The instant of the newest input. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** The number of round trips that were measured since the node was started. */
  get roundTrips(): number {
    return this.#roundTrips;
  }

  /** The measurements as of the newest input. */
  get measured(): Measured {
    return {
      roundTrip: this.#roundTrip.spread(this.#nowMs),
      eventLoopDelay: this.#eventLoopDelay.spread(this.#nowMs),
      persist: this.#persist.spread(this.#nowMs),
    };
  }

  /**
   * Must be called before the elector takes an input. Afterwards the elector would take the answer for a repeated one.
   * @returns the round trip of the heartbeat that the input answers, if it answers one.
   */
  before(input: Input): number | undefined {
    this.#nowMs = input.nowMs;
    if (input.kind !== 'message' || input.message.kind !== 'heartbeatResponse') return undefined;
    const roundTripMs = this.#elector.roundTripMs(input.message, input);
    if (roundTripMs === undefined) return undefined;
    this.#roundTrips += 1;
    this.#roundTrip.note(roundTripMs, this.#nowMs);
    return roundTripMs;
  }

  /** Notes that the event loop was late by `delayMs`. */
  delayed(delayMs: number): void {
    this.#eventLoopDelay.note(delayMs, this.#nowMs);
  }

  /** Notes the duration of a write of term and vote. */
  persisted(durationMs: number): void {
    this.#persist.note(durationMs, this.#nowMs);
  }
}

/** Options of an {@link EventLoopDelay}. */
export interface EventLoopDelayOptions {
  /**
   * The length of the lease. A delay of more than a third of it is reported: one more such delay, or a lost heartbeat,
   * and leadership is lost.
   */
  readonly leaseMs: number;
  /** True if the event loop is a worker's, on which nothing but the node runs. The advice in reports depends on it. */
  readonly inThread: boolean;
  readonly report: (error: GraftError) => void;
}

const ADVICE =
  "break long work up, set timings: 'relaxed' on all nodes if a new leader may take 3 s, or start the node in a thread of " +
  'its own (graft-election/thread)';
const ADVICE_FOR_REPLICA = "break long work up, or set timings: 'relaxed' on all replicas if a new leader may take 3 s";
const ADVICE_IN_THREAD =
  'nothing but the node runs on it, so the machine has too few processors for what it does; give it more, or raise ' +
  'timings.electionTimeoutMinMs on all nodes';

/** The number of ticks in one lease. A block may be longer than its report says, by one tick at most. */
const TICKS_PER_LEASE = 12;

/**
 * Keeps the delay with which the event loop serves timers, and reports a long one. A blocked loop, a garbage
 * collection, a stopped process and a starved machine all show in it.
 *
 * Two sources feed it: the node's own timer, whenever it fires, and ticks between its deadlines that come late.
 */
export class EventLoopDelay {
  readonly #options: EventLoopDelayOptions;
  #advice: string;
  #latestMs = 0;
  #longestMs = 0;
  #ticks: Timer | undefined;

  constructor(options: EventLoopDelayOptions) {
    this.#options = options;
    this.#advice = options.inThread ? ADVICE_IN_THREAD : ADVICE;
  }

  /** Stops advising a thread, in which a replica cannot be started. */
  adviseReplica(): void {
    this.#advice = ADVICE_FOR_REPLICA;
  }

  /** Begins to tick, if the clock can. `onLate` is called when a tick comes late. */
  watch(clock: Clock, onLate: (lateMs: number) => void): void {
    this.#ticks = clock.watchDelay?.(this.#options.leaseMs / TICKS_PER_LEASE, onLate);
  }

  unwatch(): void {
    this.#ticks?.cancel();
  }

  /** The latest delay, in milliseconds. */
  get latestMs(): number {
    return this.#latestMs;
  }

  /** The longest delay since the node was started, in milliseconds. */
  get longestMs(): number {
    return this.#longestMs;
  }

  note(delayMs: number): void {
    const { leaseMs, report } = this.#options;
    this.#latestMs = delayMs;
    this.#longestMs = Math.max(this.#longestMs, delayMs);
    if (delayMs <= leaseMs / 3) return;
    report(
      new GraftError(
        'EVENT_LOOP_BLOCKED',
        `the event loop was blocked, or the process stopped, for ${Math.round(delayMs)} ms or more, and the lease lasts ` +
          `${Math.round(leaseMs)} ms: ${this.#advice}`,
      ),
    );
  }
}

/** The time between two verdicts on the timings. A verdict counts if it is the same twice in a row. */
const LOOK_MS = 60_000;
/**
 * The least time between two warnings that the timings are too tight. Needlessly slack timings are reported once, since
 * they do no harm.
 */
const AGAIN_MS = 6 * 3_600_000;

const CODES = { tooTight: 'TIMINGS_TOO_TIGHT', needlesslySlack: 'TIMINGS_SLACK' } as const satisfies Partial<
  Record<TimingsVerdict, string>
>;

/** Options of a {@link TimingsWatch}. */
export interface TimingsWatchOptions {
  readonly timings: Timings;
  readonly measurements: Pick<Measurements, 'nowMs' | 'roundTrips' | 'measured'>;
  readonly report: (error: GraftError) => void;
}

/**
 * Warns if the timings do not suit the measurements. It changes no timings. It has no timer of its own, and looks when
 * the node's timer fires.
 */
export class TimingsWatch {
  readonly #options: TimingsWatchOptions;
  /** The first look comes a minute after the start. Delays during the start are not typical. */
  #nextLookMs: number | undefined;
  #roundTrips = 0;
  #verdict: TimingsVerdict = 'notEnoughSamples';
  #nextTightMs = Number.NEGATIVE_INFINITY;
  #hasToldSlack = false;

  constructor(options: TimingsWatchOptions) {
    this.#options = options;
  }

  /** Judges the timings if a minute has passed since the last time. */
  look(): void {
    const { measurements, timings } = this.#options;
    const { nowMs, roundTrips } = measurements;
    this.#nextLookMs ??= nowMs + LOOK_MS;
    if (nowMs < this.#nextLookMs) return;
    this.#nextLookMs = nowMs + LOOK_MS;
    // Round trips are measured by leaders. Without new ones, nothing has changed.
    if (roundTrips === this.#roundTrips) return;
    this.#roundTrips = roundTrips;
    const advice = adviseTimings(measurements.measured, timings);
    const isConfirmed = advice.verdict === this.#verdict;
    this.#verdict = advice.verdict;
    if (isConfirmed) this.#warn(advice, nowMs);
  }

  #warn(advice: TimingsAdvice, nowMs: number): void {
    if (advice.verdict === 'tooTight' && nowMs >= this.#nextTightMs) {
      this.#nextTightMs = nowMs + AGAIN_MS;
      this.#report(CODES.tooTight, 'are too tight for what was measured', advice);
    } else if (advice.verdict === 'needlesslySlack' && !this.#hasToldSlack) {
      this.#hasToldSlack = true;
      this.#report(CODES.needlesslySlack, 'are much slacker than what was measured asks for', advice);
    }
  }

  #report(code: (typeof CODES)[keyof typeof CODES], how: string, { recommended, reasons }: TimingsAdvice): void {
    if (recommended === undefined) return;
    const why = reasons.map(({ about, text }) => `${about}: ${text}`).join('; ');
    this.#options.report(
      new GraftError(
        code,
        `the timings ${how}; recommended, on all nodes alike (docs/operations/timings.md has how to change them): ` +
          `${timingsSetting(recommended)}. ${why}`,
      ),
    );
  }
}

/** Options of a {@link LeaderWatch}. */
export interface LeaderWatchOptions {
  readonly settings: Settings;
  /** The state of the work under `lead()`, if that keeps this node from campaigning. */
  readonly unfitWork: () => WorkState | undefined;
  readonly nowMs: () => number;
  readonly timers: Timers;
  readonly report: (error: GraftError) => void;
}

/** A missing leader is reported after this time, or after three election timeouts if that is longer. */
const LIMIT_MS = 30_000;
const ELECTIONS_PER_LIMIT = 3;

/**
 * Reports that no leader has been heard of for a long time, once for each such time. Without it, a cluster in which
 * every copy is set up as an observer would say nothing at all.
 */
export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  readonly #limitMs: number;
  /** Empty if the cluster has a size and no list of voters. */
  readonly #otherVoters: readonly NodeId[];
  /** The voters that were heard since the leader is missing. */
  readonly #heard = new Set<NodeId>();
  /** The instant since which no leader is known. Undefined while one is known, and after the report. */
  #missingSinceMs: number | undefined;
  /**
   * True while an alarm is set. There is one alarm at most. It is not cancelled when somebody leads again: most gaps
   * are short, and there may be many.
   */
  #isAlarmSet = false;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
    const { id, membership } = options.settings;
    this.#otherVoters = membership.voters?.filter((voter) => voter !== id) ?? [];
    this.#limitMs = Math.max(LIMIT_MS, ELECTIONS_PER_LIMIT * options.settings.timings.electionTimeoutMaxMs);
  }

  /** Notes the leader that is known from now on. Must also be called at the start. */
  note(leader: NodeId | undefined): void {
    this.#missingSinceMs = leader === undefined ? this.#options.nowMs() : undefined;
    this.#heard.clear();
    if (leader === undefined) this.#setAlarm(this.#limitMs);
  }

  #setAlarm(delayMs: number): void {
    if (this.#isAlarmSet) return;
    this.#isAlarmSet = true;
    this.#options.timers.setTimer(delayMs, () => this.#look());
  }

  #look(): void {
    this.#isAlarmSet = false;
    if (this.#missingSinceMs === undefined) return;
    const leftMs = this.#missingSinceMs + this.#limitMs - this.#options.nowMs();
    if (leftMs > 0) {
      this.#setAlarm(leftMs);
      return;
    }
    this.#missingSinceMs = undefined;
    this.#report();
  }

  /** Notes the sender of a message. Returns at once while somebody leads, since it is called for every message. */
  hear(message: Message): void {
    if (this.#missingSinceMs === undefined) return;
    const sender = senderOf(message);
    // Only listed voters are noted. Strangers could make the set grow without bound.
    if (sender !== undefined && this.#otherVoters.includes(sender)) this.#heard.add(sender);
  }

  #report(): void {
    this.#options.report(
      new GraftError(
        'NO_LEADER',
        `no leader was heard of for ${Math.round(this.#limitMs / 1000)} s${this.#whoIsSilent()}: a majority of the voters ` +
          `must run, reach each other, and have one among them that may lead${this.#ownPart()}`,
      ),
    );
  }

  #whoIsSilent(): string {
    const silent = this.#otherVoters.filter((voter) => !this.#heard.has(voter));
    return silent.length === 0 ? '' : `, and nothing of ${silent.join(', ')}`;
  }

  #ownPart(): string {
    const { observer, priority } = this.#options.settings;
    if (observer) return '; this node is an observer, and observers never vote or lead';
    if (priority === 0) return '; this node has priority 0, and so never leads';
    const work = this.#options.unfitWork();
    if (work !== 'failed' && work !== 'stopping') return '';
    return `; this node does not stand for election, since its work under lead() ${
      work === 'failed' ? 'has failed' : 'was told to end and has not returned'
    }`;
  }
}

function senderOf(message: Message): NodeId | undefined {
  switch (message.kind) {
    case 'voteRequest':
    case 'preVoteRequest':
      return message.candidate;
    case 'voteResponse':
    case 'presence':
    case 'heartbeatResponse':
      return message.voter;
    case 'heartbeat':
    case 'timeoutNow':
      return message.leader;
    default:
      return message satisfies never;
  }
}
