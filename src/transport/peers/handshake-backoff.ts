import type { Socket } from 'node:net';
import { TimeLimit } from '../../runtime/timeouts.ts';

/** The longest delay before a handshake, in milliseconds. */
export const MAX_BACKOFF_MS = 8_000;
/**
 * A retry counts as having taken at least this long, so that a peer that hangs up at once is not redialed in a loop. The
 * first attempt does not: a dying process may still accept one connection, and the next one shows that it is gone.
 */
const MIN_RETRY_MS = 50;
/** The backoff window doubles at most this many times. It stays short for attempts that fail quickly. */
const MAX_DOUBLINGS = 3;

/** Starts a TLS connection, and returns its socket; `undefined` if it could not be started. Must not throw. */
type Dial = () => Socket | undefined;

/**
 * Paces the TLS connections to one peer: one handshake at a time, and exponential backoff with full jitter after a failure.
 *
 * Handshakes share the CPU. When many start together they can all time out together, and retrying at once repeats that
 * forever. So the window starts at the duration of the failed attempt, which is the scale on which retries must spread.
 *
 * Only attempts that got a TCP connection count. A refused connection is how a dead peer is detected, and neither that nor
 * an unreachable host costs a handshake, so backing off there would only slow down failover and the end of a partition.
 */
export class HandshakeBackoff {
  readonly #random: () => number;
  /** At most one for each connection of the peer's pools. */
  readonly #waiting: Dial[] = [];
  #delay: TimeLimit | undefined;
  #isHandshaking = false;
  /** Counts the calls of {@link reset}. */
  #resets = 0;
  #failures = 0;
  #windowMs = 0;
  /** Whether a request of the peer has already cut one delay short since the failures began. */
  #wasWoken = false;
  #isClosed = false;

  /** @param random returns a number in [0, 1). */
  constructor(random: () => number = Math.random) {
    this.#random = random;
  }

  /** Calls `dial` when it is its turn. */
  schedule(dial: Dial): void {
    if (this.#isClosed) {
      dial();
      return;
    }
    this.#waiting.push(dial);
    this.#advance();
  }

  /** Ends the backoff: the peer has responded to a request. */
  reset(): void {
    this.#resets += 1;
    this.#failures = 0;
    this.#wasWoken = false;
    this.#skipDelay();
  }

  /**
   * Retries at once, because the peer has sent a request and so is back. This works once for each series of failures.
   * Otherwise a peer whose own connection works would cancel every backoff with its heartbeats.
   */
  wake(): void {
    if (this.#failures === 0 || this.#wasWoken) return;
    this.#wasWoken = true;
    this.#skipDelay();
  }

  /** Stops pacing, so that the last messages can leave and no timer keeps the process alive. */
  close(): void {
    this.#isClosed = true;
    this.#delay?.end();
    for (const dial of this.#waiting.splice(0)) dial();
  }

  #skipDelay(): void {
    this.#windowMs = 0;
    this.#delay?.end();
    this.#delay = undefined;
    this.#advance();
  }

  #advance(): void {
    if (this.#waiting.length === 0 || this.#isHandshaking || this.#delay !== undefined) return;
    if (this.#windowMs === 0) this.#dialNext();
    else this.#delay = new TimeLimit(this.#random() * this.#windowMs, () => this.#dialNext());
  }

  #dialNext(): void {
    this.#delay = undefined;
    const socket = this.#waiting.shift()?.();
    if (socket === undefined) this.#advance();
    else this.#watch(socket);
  }

  #watch(socket: Socket): void {
    const startedMs = performance.now();
    const resets = this.#resets;
    let reached: 'nothing' | 'tcp' | 'tls' = 'nothing';
    this.#isHandshaking = true;
    socket.once('connect', () => {
      reached = 'tcp';
    });
    socket.once('secureConnect', () => {
      reached = 'tls';
      this.#isHandshaking = false;
      this.#advance();
    });
    socket.once('close', () => {
      if (reached !== 'tls') this.#isHandshaking = false;
      // In TLS 1.3 the client finishes its part first, so a slow server shows as a first request without a response. But if
      // the peer has answered meanwhile, this was a spare connection, and its end must not delay noticing the peer's death.
      const hasFailed = socket.bytesRead === 0 && resets === this.#resets;
      if (reached === 'nothing') this.reset();
      else if (hasFailed) this.#widen(performance.now() - startedMs);
      this.#advance();
    });
  }

  #widen(attemptMs: number): void {
    const factor = 2 ** Math.min(this.#failures, MAX_DOUBLINGS);
    const baseMs = this.#failures === 0 ? attemptMs : Math.max(MIN_RETRY_MS, attemptMs);
    this.#windowMs = Math.min(MAX_BACKOFF_MS, baseMs * factor);
    this.#failures += 1;
  }
}
