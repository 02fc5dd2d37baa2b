import { GraftError } from '../../base/errors.ts';
import type { Timings } from '../../base/timings.ts';
import {
  adviseTimings,
  type TimingsAdvice,
  type TimingsVerdict,
  timingsSetting,
} from '../core/tuning/advise-timings.ts';
import type { Measurements } from './measurements.ts';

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
        `the timings ${how}; recommended for all nodes (docs/operations/timings.md explains how to change them): ` +
          `${timingsSetting(recommended)}. ${why}`,
      ),
    );
  }
}
