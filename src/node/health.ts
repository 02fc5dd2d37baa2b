import { GraftError } from '../base/errors.js';
import { type Message, senderOf } from '../base/messages.js';
import type { NodeId } from '../base/names.js';
import { diagnose, type Remedy } from '../base/remedies.js';
import type { Timings } from '../base/timings.js';
import type { Elector } from '../core/election/elector.js';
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
import type { Eligibility } from './eligibility.js';

// Monitors of a node's health. They measure and warn, and never influence the election.

const WINDOW_MS = 3_600_000;

type RoundTrips = Pick<Elector, 'roundTripMs'>;

/** Measures the latencies that good timings depend on. It reads no clock, since every input carries the time. */
export class Measurements {
  /** The time of the newest input. */
  nowMs = 0;
  /** The number of round trips measured since the node was started. */
  roundTrips = 0;
  readonly #elector: RoundTrips;
  readonly #roundTrip = new SlidingHistogram(WINDOW_MS);
  readonly #eventLoopDelay = new SlidingHistogram(WINDOW_MS);
  readonly #persist = new SlidingHistogram(Number.POSITIVE_INFINITY);

  constructor(elector: RoundTrips) {
    this.#elector = elector;
  }

  /** The measurements as of the newest input. */
  get measured(): Measured {
    return {
      roundTrip: this.#roundTrip.spread(this.nowMs),
      eventLoopDelay: this.#eventLoopDelay.spread(this.nowMs),
      persist: this.#persist.spread(this.nowMs),
    };
  }

  /**
   * Must be called before the elector handles the input. Afterwards it would treat the response as a duplicate.
   * @returns the round-trip time, if the input is the first response to a heartbeat.
   */
  before(input: Input): number | undefined {
    this.nowMs = input.nowMs;
    if (input.kind !== 'message' || input.message.kind !== 'heartbeatResponse') return undefined;
    const roundTripMs = this.#elector.roundTripMs(input.message, input);
    if (roundTripMs === undefined) return undefined;
    this.roundTrips += 1;
    this.#roundTrip.note(roundTripMs, this.nowMs);
    return roundTripMs;
  }

  delayed(delayMs: number): void {
    this.#eventLoopDelay.note(delayMs, this.nowMs);
  }

  persisted(durationMs: number): void {
    this.#persist.note(durationMs, this.nowMs);
  }
}

export interface EventLoopDelayOptions {
  /**
   * A delay of more than a third of the lease is reported: one more such delay, or a lost heartbeat, ends leadership.
   */
  readonly leaseMs: number;
  readonly remedy: Remedy;
  readonly report: (error: GraftError) => void;
}

/** A block may be up to one tick longer than reported. */
const TICKS_PER_LEASE = 12;

/**
 * Tracks how late the event loop serves timers, and reports long delays. A blocked loop, a garbage collection, a paused
 * process and a starved machine all show up here. It is fed by the node's timer, and by late ticks between its
 * deadlines.
 */
export class EventLoopDelay {
  latestMs = 0;
  /** The maximum since the node was started. */
  longestMs = 0;
  readonly #options: EventLoopDelayOptions;
  #ticks: Timer | undefined;

  constructor(options: EventLoopDelayOptions) {
    this.#options = options;
  }

  /** Starts the ticks, if the clock supports them. */
  watch(clock: Clock, onLate: (lateMs: number) => void): void {
    this.#ticks = clock.watchDelay?.(this.#options.leaseMs / TICKS_PER_LEASE, onLate);
  }

  unwatch(): void {
    this.#ticks?.cancel();
  }

  note(delayMs: number): void {
    const { leaseMs, remedy, report } = this.#options;
    this.latestMs = delayMs;
    this.longestMs = Math.max(this.longestMs, delayMs);
    if (delayMs <= leaseMs / 3) return;
    const text =
      `the event loop was blocked, or the process stopped, for ${Math.round(delayMs)} ms or more, and the lease lasts ` +
      `${Math.round(leaseMs)} ms`;
    report(diagnose('EVENT_LOOP_BLOCKED', { text, remedy }));
  }
}

/** A verdict is reported only if two consecutive checks agree. */
const CHECK_INTERVAL_MS = 60_000;
/** Slack timings are reported only once, since they do no harm. */
const TIGHT_WARNING_INTERVAL_MS = 6 * 3_600_000;

export interface TimingsWatchOptions {
  readonly timings: Timings;
  readonly measurements: Pick<Measurements, 'nowMs' | 'roundTrips' | 'measured'>;
  readonly report: (error: GraftError) => void;
}

/** Warns if the timings do not fit the measurements. It never changes them. It runs when the node's timer fires. */
export class TimingsWatch {
  readonly #options: TimingsWatchOptions;
  /** The first check comes a minute after the start, since delays during startup are not typical. */
  #nextCheckMs: number | undefined;
  #roundTrips = 0;
  #verdict: TimingsVerdict = 'notEnoughSamples';
  #nextTightMs = Number.NEGATIVE_INFINITY;
  #hasReportedSlack = false;

  constructor(options: TimingsWatchOptions) {
    this.#options = options;
  }

  check(): void {
    const { measurements, timings } = this.#options;
    const { nowMs, roundTrips } = measurements;
    this.#nextCheckMs ??= nowMs + CHECK_INTERVAL_MS;
    if (nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = nowMs + CHECK_INTERVAL_MS;
    // Only leaders measure round trips. Without new ones, nothing has changed.
    if (roundTrips === this.#roundTrips) return;
    this.#roundTrips = roundTrips;
    const advice = adviseTimings(measurements.measured, timings);
    const isConfirmed = advice.verdict === this.#verdict;
    this.#verdict = advice.verdict;
    if (isConfirmed) this.#warn(advice, nowMs);
  }

  #warn(advice: TimingsAdvice, nowMs: number): void {
    if (advice.verdict === 'tooTight' && nowMs >= this.#nextTightMs) {
      this.#nextTightMs = nowMs + TIGHT_WARNING_INTERVAL_MS;
      this.#report('TIMINGS_TOO_TIGHT', 'are too tight for what was measured', advice);
    } else if (advice.verdict === 'needlesslySlack' && !this.#hasReportedSlack) {
      this.#hasReportedSlack = true;
      this.#report('TIMINGS_SLACK', 'are much longer than the measurements require', advice);
    }
  }

  #report(code: GraftError['code'], how: string, { recommended, reasons }: TimingsAdvice): void {
    if (recommended === undefined) return;
    const why = reasons.map(({ about, text }) => `${about}: ${text}`).join('; ');
    this.#options.report(
      new GraftError(
        code,
        `the timings ${how}; recommended, on all nodes alike (docs/operations/timings.md explains how to change them): ` +
          `${timingsSetting(recommended)}. ${why}`,
      ),
    );
  }
}

export interface LeaderWatchOptions {
  readonly settings: Settings;
  /** The voters of a replica change. */
  readonly elector: Pick<Elector, 'electorate'>;
  readonly eligibility: Eligibility;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly report: (error: GraftError) => void;
  readonly remedy: (() => Remedy | undefined) | undefined;
}

/** A missing leader is reported after this time, or after three election timeouts if that is longer. */
const NO_LEADER_TIMEOUT_MS = 30_000;
const ELECTIONS_PER_TIMEOUT = 3;

/**
 * Reports a long period without a leader, once per period. Otherwise a cluster in which every instance is configured as
 * an observer would fail silently.
 */
export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  readonly #timeoutMs: number;
  /** The voters from which a message has arrived since the leader was lost. */
  readonly #reachable = new Set<NodeId>();
  /** Undefined while a leader is known, and after the report. */
  #missingSinceMs: number | undefined;
  /**
   * There is at most one alarm. It is not cancelled when a leader appears, since gaps may be frequent and most are
   * short.
   */
  #isAlarmSet = false;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
    this.#timeoutMs = Math.max(
      NO_LEADER_TIMEOUT_MS,
      ELECTIONS_PER_TIMEOUT * options.settings.timings.electionTimeoutMaxMs,
    );
  }

  /** Must also be called at the start. */
  noteLeader(leader: NodeId | undefined): void {
    this.#missingSinceMs = leader === undefined ? this.#options.clock.nowMs() : undefined;
    this.#reachable.clear();
    if (leader === undefined) this.#setAlarm(this.#timeoutMs);
  }

  #setAlarm(delayMs: number): void {
    if (this.#isAlarmSet) return;
    this.#isAlarmSet = true;
    this.#options.timers.setTimer(delayMs, () => this.#check());
  }

  #check(): void {
    this.#isAlarmSet = false;
    if (this.#missingSinceMs === undefined) return;
    const leftMs = this.#missingSinceMs + this.#timeoutMs - this.#options.clock.nowMs();
    if (leftMs > 0) {
      this.#setAlarm(leftMs);
      return;
    }
    this.#missingSinceMs = undefined;
    this.#report();
  }

  /** Called for every message, so it returns at once while a leader is known. */
  noteMessage(message: Message): void {
    if (this.#missingSinceMs === undefined) return;
    const sender = senderOf(message);
    // Only configured voters are recorded, since unknown senders could grow the set without bound.
    if (sender !== undefined && this.#otherVoters.includes(sender)) this.#reachable.add(sender);
  }

  #report(): void {
    const text =
      `no leader was known for ${Math.round(this.#timeoutMs / 1000)} s${this.#silentVoters()}: a majority of the voters ` +
      `must run, reach each other, and have one among them that may lead${this.#ownReason()}`;
    this.#options.report(diagnose('NO_LEADER', { text, remedy: this.#options.remedy?.() }));
  }

  /** Empty if the cluster has a size and no list of voters. */
  get #otherVoters(): readonly NodeId[] {
    const { elector, settings } = this.#options;
    return elector.electorate.voters?.filter((voter) => voter !== settings.id) ?? [];
  }

  #silentVoters(): string {
    const silent = this.#otherVoters.filter((voter) => !this.#reachable.has(voter));
    return silent.length === 0 ? '' : `, and no message arrived from ${silent.join(', ')}`;
  }

  #ownReason(): string {
    const { observer, priority } = this.#options.settings;
    if (observer) return '; this node is an observer, and observers never vote or lead';
    if (priority === 0) return '; this node has priority 0, and so never leads';
    const { canLead, work } = this.#options.eligibility;
    if (canLead || (work !== 'failed' && work !== 'stopping')) return '';
    return `; this node does not campaign, since its work under lead() ${
      work === 'failed' ? 'has failed' : 'was aborted and has not returned'
    }`;
  }
}
