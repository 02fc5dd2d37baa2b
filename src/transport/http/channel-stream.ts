// A replica's messages as a request body that is written while they arise (docs/reference/http.md). A request for each
// message would cost several times the processor time of the commit that it serves.
import { BackOff } from '../../base/backoff.js';
import { TimeLimit } from '../../runtime/timeouts.js';
import { type ChannelQueue, MAX_CHANNEL_FRAMES } from '../peers/queues.js';
import type { PeerResponse } from './peer-connections.js';
import { MAX_STREAM_BYTES, STREAM_OFFER } from './protocol.js';

// A gateway may hold a body back until it is complete. These two times bound the delay if that goes unnoticed.
const IDLE_MS = 5;
export const MAX_STREAM_MS = 50;

/** The sender's side of one streamed body. It ends when the queue stays empty, or has more than fits. */
export class OutgoingStream implements AsyncIterable<Buffer> {
  readonly #queue: ChannelQueue;
  #bytes = 0;
  #frames = 0;
  #isEnded = false;
  #wake: (() => void) | undefined;

  constructor(queue: ChannelQueue) {
    this.#queue = queue;
  }

  /** Whether all queued messages fit. */
  get hasRoom(): boolean {
    const { bytes, length } = this.#queue;
    return this.#bytes + bytes <= MAX_STREAM_BYTES && this.#frames + length <= MAX_CHANNEL_FRAMES;
  }

  /** Call it after a message has been queued. */
  wake(): void {
    this.#wake?.();
  }

  /** Takes no more messages from the queue. */
  end(): void {
    this.#isEnded = true;
    this.wake();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Buffer> {
    const endsAtMs = performance.now() + MAX_STREAM_MS;
    while (!this.#isEnded && this.hasRoom) {
      this.#frames += this.#queue.length;
      const chunk = this.#queue.take();
      if (chunk === undefined) return;
      this.#bytes += chunk.length;
      yield chunk;
      if (performance.now() + IDLE_MS >= endsAtMs) return;
      if (this.#queue.length === 0 && !this.#isEnded) await this.#nextMessage();
    }
  }

  #nextMessage(): Promise<void> {
    return new Promise((resolve) => {
      const idle = new TimeLimit(IDLE_MS, () => this.wake());
      this.#wake = () => {
        this.#wake = undefined;
        idle.end();
        resolve();
      };
    });
  }
}

/**
 * Decides whether to stream to one peer. The peer has to offer it, since an older release reads a body to its end first. A
 * stream that fails or is buffered on the way pauses streaming, with exponential backoff.
 */
export class StreamPolicy {
  readonly #backoff = new BackOff({ firstMs: 1_000, maxMs: 3_600_000, resetAfterMs: 1_000 });
  #isOffered = false;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** When the first stream after the last pause has ended. */
  #worksSinceMs: number | undefined;

  allows(nowMs: number): boolean {
    return this.#isOffered && nowMs >= this.#pausedUntilMs;
  }

  /** @param response undefined if the request has failed. */
  afterWholeBody(response: PeerResponse | undefined): void {
    this.#isOffered = response?.stream === STREAM_OFFER;
  }

  afterStream(response: PeerResponse | undefined, nowMs: number): void {
    this.afterWholeBody(response);
    this.#worksSinceMs ??= nowMs;
    if (this.#isOffered) return;
    this.#pausedUntilMs = nowMs + this.#backoff.next(nowMs - this.#worksSinceMs);
    this.#worksSinceMs = undefined;
  }
}
