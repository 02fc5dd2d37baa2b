import type { Elector } from '../core/elector.ts';
import type { Input } from '../core/inputs.ts';
import { type Measured, SlidingHistogram } from '../core/tuning/measured.ts';
import { LeaseLosses, type LeaseSource } from './lease-losses.ts';

const WINDOW_MS = 3_600_000;

type RoundTrips = Pick<Elector, 'roundTripMs'>;

/** Measures the latencies that good timings depend on. It reads no clock, since every input carries the time. */
export class Measurements {
  /** The time of the newest input. */
  nowMs = 0;
  /** The number of round trips measured since the node was started. */
  roundTrips = 0;
  readonly leaseLosses: LeaseLosses;
  readonly #elector: RoundTrips;
  readonly #roundTrip = new SlidingHistogram(WINDOW_MS);
  readonly #eventLoopDelay = new SlidingHistogram(WINDOW_MS);
  readonly #persist = new SlidingHistogram(Number.POSITIVE_INFINITY);

  constructor(elector: RoundTrips & LeaseSource) {
    this.leaseLosses = new LeaseLosses(elector, WINDOW_MS);
    this.#elector = elector;
  }

  /** The measurements as of the newest input. */
  get measured(): Measured {
    return {
      roundTrip: this.#roundTrip.spread(this.nowMs),
      eventLoopDelay: this.#eventLoopDelay.spread(this.nowMs),
      persist: this.#persist.spread(this.nowMs),
      ...this.leaseLosses.measured(this.nowMs),
    };
  }

  /**
   * Must be called before the elector handles the input. Afterwards it would treat the response as a duplicate.
   * @returns the round-trip time, if the input is the first response to a heartbeat.
   */
  before(input: Input): number | undefined {
    this.nowMs = input.nowMs;
    const roundTripMs = this.#measureRoundTrip(input);
    this.leaseLosses.before(input, roundTripMs);
    return roundTripMs;
  }

  #measureRoundTrip(input: Input): number | undefined {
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
