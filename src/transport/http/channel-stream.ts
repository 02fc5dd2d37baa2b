// A replica's messages as a request body that is written while they arise (docs/internals/transports.md). A request for each
// message would cost several times the processor time of the commit that it serves.
import { BackOff } from '../../base/backoff.ts';
import { TimeLimit } from '../../runtime/timeouts.ts';
import { type ChannelQueue, MAX_CHANNEL_FRAMES } from '../peers/queues.ts';
import type { PeerResponse } from './peer-connections.ts';
import { MAX_STREAM_BYTES, STREAM_OFFER } from './protocol.ts';

/** When a stream ends. */
interface StreamLimits {
  /** The longest time without a message. */
  readonly idleMs: number;
  readonly durationMs: number;
  readonly bytes: number;
}

type SentBody = Pick<OutgoingStream, 'bytes' | 'startMs'>;

/** Every stream begins with these limits. The times bound the delay at a gateway that holds a body back until it is complete. */
const SHORT_STREAM: StreamLimits = { idleMs: 5, durationMs: 50, bytes: 16_384 };
/** Only a response shows that the connection still works, so even these are short. */
const LONG_STREAM: StreamLimits = { idleMs: 50, durationMs: 250, bytes: MAX_STREAM_BYTES };

/** The sender's side of one streamed body. It ends when the queue stays empty, or the body is nearly full. */
export class OutgoingStream implements AsyncIterable<Buffer> {
  readonly limits: StreamLimits;
  readonly startMs = performance.now();
  readonly #queue: ChannelQueue;
  #first: Buffer | undefined;
  #bytes = 0;
  #frames = 0;
  #writtenAtMs = this.startMs;
  #isEnded = false;
  #waitsForMore = true;
  #wake: (() => void) | undefined;
  #timer: TimeLimit | undefined;

  constructor(queue: ChannelQueue, limits = SHORT_STREAM) {
    this.#queue = queue;
    this.limits = limits;
  }

  /** The length of the body so far. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether all queued messages fit. */
  get hasRoom(): boolean {
    const { bytes, length } = this.#queue;
    return this.#bytes + bytes <= this.limits.bytes && this.#frames + length <= MAX_CHANNEL_FRAMES;
  }

  /** Takes the queued messages at once. If bulk data left the body empty, it would have a length, and look buffered. */
  begin(): void {
    this.#first = this.#take();
  }

  /** Call it after a message has been queued. */
  wake(): void {
    this.#wake?.();
    this.#wake = undefined;
  }

  /** Ends as soon as the queue is empty. */
  finish(): void {
    this.#waitsForMore = false;
    this.wake();
  }

  /** Takes no more messages from the queue. */
  end(): void {
    this.#isEnded = true;
    this.#timer?.end();
    this.wake();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Buffer> {
    for (let chunk = this.#first ?? this.#take(); chunk !== undefined; chunk = this.#take()) {
      this.#writtenAtMs = performance.now();
      if (this.#timer === undefined) this.#endIfDue();
      yield chunk;
      // A message that does not fit waits a round trip for the response, so end while the peer still writes this one.
      if (this.#bytes + chunk.length > this.limits.bytes) break;
      if (this.#queue.length > 0 || this.#isEnded || !this.#waitsForMore) continue;
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    this.end();
  }

  #take(): Buffer | undefined {
    if (this.#isEnded || !this.hasRoom) return undefined;
    this.#frames += this.#queue.length;
    const chunk = this.#queue.take();
    this.#bytes += chunk?.length ?? 0;
    return chunk;
  }

  /** The timer is set again when it fires, which costs less than resetting it for each message. */
  #endIfDue(): void {
    const { idleMs, durationMs } = this.limits;
    const leftMs = Math.min(this.#writtenAtMs + idleMs, this.startMs + durationMs) - performance.now();
    if (leftMs < 1) this.end();
    else this.#timer = new TimeLimit(Math.round(leftMs), () => this.#endIfDue());
  }
}

/**
 * Decides whether to stream to one peer. The peer has to offer it, since its server may read a body to its end first. A
 * stream that fails or is buffered on the way pauses streaming, with exponential backoff.
 *
 * Streams begin short, and grow while the peer reports that they arrive piece by piece.
 */
export class StreamPolicy {
  readonly #backoff = new BackOff({ firstMs: 1_000, maxMs: 3_600_000, resetAfterMs: 1_000 });
  #isOffered = false;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** When the first stream after the last pause has ended. */
  #worksSinceMs: number | undefined;
  #limits = SHORT_STREAM;

  /** The limits for the next stream. */
  get limits(): StreamLimits {
    return this.#limits;
  }

  allows(nowMs: number): boolean {
    return this.#isOffered && nowMs >= this.#pausedUntilMs;
  }

  /** @param response undefined if the request has failed. */
  afterWholeBody(response: PeerResponse | undefined): void {
    this.#isOffered = response?.stream === STREAM_OFFER;
    if (!this.#isOffered) this.#limits = SHORT_STREAM;
  }

  /**
   * Sizes the next stream by the one that has just been answered. A gateway that buffers delivers a body all at once, so
   * streams through it stay short. The size follows the measured throughput, so that a slow link causes no timeout.
   */
  resize(last: SentBody, response: PeerResponse | undefined, nowMs: number): void {
    const spanMs = Number(response?.streamSpan);
    const [idleMs, durationMs] = [bounded('idleMs', 2 * spanMs), bounded('durationMs', 2 * spanMs)];
    this.#limits = spanMs >= 0 ? { idleMs, durationMs, bytes: bytesWithin(durationMs, last, nowMs) } : SHORT_STREAM;
  }

  /** A body that was too long for a stream has measured the link. If that is fast, such messages join the next stream. */
  grow(last: SentBody, nowMs: number): void {
    const { durationMs, bytes } = this.#limits;
    if (this.#isOffered)
      this.#limits = { ...this.#limits, bytes: Math.max(bytes, bytesWithin(durationMs, last, nowMs)) };
  }

  afterStream(response: PeerResponse | undefined, nowMs: number): void {
    this.afterWholeBody(response);
    this.#worksSinceMs ??= nowMs;
    if (this.#isOffered) return;
    this.#pausedUntilMs = nowMs + this.#backoff.next(nowMs - this.#worksSinceMs);
    this.#worksSinceMs = undefined;
  }
}

function bounded(limit: keyof StreamLimits, wanted: number): number {
  return Math.round(Math.max(SHORT_STREAM[limit], Math.min(wanted, LONG_STREAM[limit])));
}

/** What a stream of this duration may carry: twice the throughput of a body that has just been answered. */
function bytesWithin(durationMs: number, { bytes, startMs }: SentBody, nowMs: number): number {
  return bounded('bytes', (2 * durationMs * bytes) / Math.max(1, nowMs - startMs));
}
