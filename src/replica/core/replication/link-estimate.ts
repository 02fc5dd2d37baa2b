/** How a {@link LinkEstimate} begins, and what it aims for. */
export interface LinkOptions {
  /** The timeout on a fast link. */
  readonly minTimeoutMs: number;
  /** How long the data in flight should take to arrive. Heartbeats may queue behind it. */
  readonly targetMs: number;
  readonly initialBytes: number;
  /** The round trip that is assumed until it has been measured. Default: none. */
  readonly assumedMs?: number | undefined;
}

/** The shortest of this many round trips counts, so that a pause of the follower or a loss does not raise the timeout. */
const SAMPLES = 3;
const MAX_TIMEOUT_FACTOR = 20;
export const MIN_WINDOW_BYTES = 16 * 1024;

/**
 * The measured round trip and throughput of the link to one follower, and the timeout and window that follow from them
 * (docs/internals/replication.md, rule 21, matching).
 */
export class LinkEstimate {
  readonly #minTimeoutMs: number;
  readonly #targetMs: number;
  readonly #recentMs: number[];
  /** The shortest round trip ever, which approximates the latency without any queue. */
  #latencyMs: number;
  #windowBytes: number;

  constructor({ minTimeoutMs, targetMs, initialBytes, assumedMs = Number.POSITIVE_INFINITY }: LinkOptions) {
    this.#minTimeoutMs = minTimeoutMs;
    this.#targetMs = targetMs;
    this.#recentMs = Array.from({ length: SAMPLES }, () => assumedMs);
    this.#latencyMs = assumedMs;
    this.#windowBytes = initialBytes;
  }

  get latencyMs(): number {
    return this.#latencyMs;
  }

  /** `Infinity` while it is unknown. */
  get roundTripMs(): number {
    return this.#recentMs.reduce((least, ms) => Math.min(least, ms));
  }

  /**
   * How long to wait before asking the follower what it has. The response to an earlier question arrives within one round
   * trip, and so cannot be mistaken for the response to this one.
   */
  get timeoutMs(): number {
    const { roundTripMs } = this;
    const least = this.#minTimeoutMs;
    return Number.isFinite(roundTripMs)
      ? Math.min(Math.max(least, 2 * roundTripMs), MAX_TIMEOUT_FACTOR * least)
      : least;
  }

  /** How many bytes may be in flight. */
  get windowBytes(): number {
    return this.#windowBytes;
  }

  /** Records a response after `elapsedMs`. `bytes` were in flight with the request, including its own. */
  delivered(bytes: number, elapsedMs: number): void {
    this.#recentMs.shift();
    this.#recentMs.push(elapsedMs);
    this.#latencyMs = Math.min(this.#latencyMs, elapsedMs);
    // A smaller window cannot shorten the latency.
    const targetMs = Math.max(this.#targetMs, 2 * this.#latencyMs);
    const fitting = Math.floor((bytes * targetMs) / Math.max(1, elapsedMs));
    // A few bytes that arrive in time do not show that more would be late.
    this.#windowBytes = Math.max(fitting, elapsedMs <= targetMs ? this.#windowBytes : MIN_WINDOW_BYTES);
  }

  /** Takes the latency from the recent round trips alone. */
  forgetLatency(): void {
    this.#latencyMs = this.roundTripMs;
  }

  /** Records that `bytes` turned out lost after `elapsedMs`. A transport gives up on a request that takes too long. */
  lost(bytes: number, elapsedMs: number): void {
    if (elapsedMs <= Math.max(this.#targetMs, 2 * this.timeoutMs)) return;
    this.#windowBytes = Math.max(MIN_WINDOW_BYTES, Math.floor(Math.min(bytes, this.#windowBytes) / 2));
  }
}
