import type { HeartbeatResponse } from '../../base/messages.js';
import type { Input } from '../../core/election/inputs.js';
import type { Measured } from '../../core/tuning/measured.js';
import { SlidingHistogram } from '../../core/tuning/measured.js';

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
