import { GraftError } from '../../base/errors.js';
import type { Timings } from '../../base/timings.js';
import {
  adviseTimings,
  type TimingsAdvice,
  type TimingsVerdict,
  timingsSetting,
} from '../../core/tuning/advise-timings.js';
import type { Measurements } from './measurements.js';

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
