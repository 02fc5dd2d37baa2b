import { onAbort, pause } from '../runtime/timeouts.ts';
import type { AdminMessage } from '../transport/control/admin.ts';
import { STREAM_WINDOW_PARTS } from '../transport/control/reply-stream.ts';

/** The connection to the replica that serves a stream. */
export interface StreamPeer {
  /** Rejects if no response arrives. */
  exchange(op: string, args: object, limitMs: number, signal: AbortSignal | undefined): Promise<Uint8Array>;
  /** Throws the error in a response, if it has one. */
  unwrap(payload: Uint8Array): AdminMessage;
}

interface DownloadOptions {
  readonly stream: string;
  /** The replica's limit for the window, unchecked. Unless it allows several parts, as it does not over NATS, they are read by offset. */
  readonly window: unknown;
  /** The timeout for each part. */
  readonly limitMs: number;
  readonly signal: AbortSignal | undefined;
}

interface PartRequest {
  readonly args: object;
  /** The outcome of the first attempt. Never rejects. */
  readonly outcome: Promise<AdminMessage | { readonly error: unknown }>;
}

/** A part is requested again after this long, since NATS loses messages during a reconnect. */
const PART_TIMEOUT_MS = 5_000;
const RETRY_DELAY_MS = 100;
const CLOSE_TIMEOUT_MS = 1_000;
/** How much longer than an empty response a part may take. More means that parts are queueing on the link. */
const TARGET_DELAY_MS = 50;

/**
 * Downloads a long reply with a delay-based window (docs/internals/replication.md, rule 42, backups). The window grows by
 * one part for each that arrives in time and shrinks for each that is late, so a slow link carries one part at a time.
 */
export class StreamDownload {
  readonly #peer: StreamPeer;
  readonly #options: DownloadOptions;
  readonly #isNumbered: boolean;
  readonly #requests: PartRequest[] = [];
  readonly #ended = new AbortController();
  /** Limits the parts that are requested and not yet consumed, and thereby the memory. */
  #maxParts: number;
  #window = 1;
  #inFlight = 0;
  #nextNumber = 0;
  #offset = 0;
  #roundTripMs = 0;

  constructor(peer: StreamPeer, options: DownloadOptions) {
    const { window } = options;
    this.#peer = peer;
    this.#options = options;
    this.#maxParts = typeof window === 'number' && window > 1 ? Math.min(Math.floor(window), STREAM_WINDOW_PARTS) : 1;
    this.#isNumbered = this.#maxParts > 1;
  }

  async *parts(): AsyncGenerator<Uint8Array, void> {
    const { stream, signal } = this.#options;
    const stopListening = onAbort(signal, () => this.#ended.abort(signal?.reason));
    try {
      signal?.throwIfAborted();
      if (this.#isNumbered) await this.#measureRoundTrip();
      for (;;) {
        const { fields, bytes } = await this.#receive(this.#requests.shift() ?? this.#request());
        signal?.throwIfAborted();
        if (fields['isDone'] === true) return;
        this.#offset += bytes.length;
        // Buffered parts do not count toward the window, so even a slow consumer keeps the stream from expiring.
        while (this.#inFlight < this.#window && this.#requests.length < this.#maxParts) {
          this.#requests.push(this.#request());
        }
        yield bytes;
      }
    } finally {
      stopListening();
      // If this is lost, the stream expires.
      await this.#peer.exchange('stream.close', { stream }, CLOSE_TIMEOUT_MS, undefined).catch(() => undefined);
      this.#ended.abort();
    }
  }

  /** The time that a part takes cannot tell a distant replica from a slow link. Closing no stream is an empty request. */
  async #measureRoundTrip(): Promise<void> {
    const sentAtMs = performance.now();
    this.#roundTripMs = await this.#peer.exchange('stream.close', {}, CLOSE_TIMEOUT_MS, this.#ended.signal).then(
      () => performance.now() - sentAtMs,
      () => 0,
    );
  }

  #request(): PartRequest {
    const { stream } = this.#options;
    const args = this.#isNumbered ? { stream, part: this.#nextNumber++ } : { stream, offset: this.#offset };
    return { args, outcome: this.#attempt(args) };
  }

  async #attempt(args: object): PartRequest['outcome'] {
    const sentAtMs = performance.now();
    // A window that was not filled says nothing about a larger one.
    const fillsWindow = ++this.#inFlight >= this.#window;
    try {
      const response = this.#peer.unwrap(await this.#read(args, Math.min(PART_TIMEOUT_MS, this.#options.limitMs)));
      const elapsedMs = performance.now() - sentAtMs;
      this.#roundTripMs = Math.min(this.#roundTripMs, elapsedMs);
      if (elapsedMs > this.#roundTripMs + TARGET_DELAY_MS) this.#window = Math.max(1, this.#window - 1);
      else if (fillsWindow) this.#window = Math.min(this.#maxParts, this.#window + 1);
      return response;
    } catch (error) {
      this.#window = 1;
      return { error };
    } finally {
      this.#inFlight -= 1;
    }
  }

  /** Retries until `limitMs` has passed. Each attempt may take twice as long as the one before, for slow links. */
  async #receive({ args, outcome }: PartRequest): Promise<AdminMessage> {
    const { signal } = this.#ended;
    const endsAtMs = performance.now() + this.#options.limitMs;
    const first = await outcome;
    if (!('error' in first)) return first;
    // A proxy may limit concurrent requests, so an error response is final only for a request that was sent alone.
    await Promise.all(this.#requests.map((request) => request.outcome));
    // Each retry costs a pause, so a path that keeps rejecting or losing requests ends up with one at a time.
    this.#maxParts = Math.max(1, this.#maxParts - 1);
    let { error } = first;
    for (let timeoutMs = 2 * PART_TIMEOUT_MS; performance.now() + RETRY_DELAY_MS < endsAtMs; timeoutMs *= 2) {
      await pause(RETRY_DELAY_MS, signal);
      signal.throwIfAborted();
      const leftMs = Math.max(1, Math.round(endsAtMs - performance.now()));
      const payload = await this.#read(args, Math.min(leftMs, timeoutMs)).catch((cause: unknown) => {
        error = cause;
      });
      if (payload !== undefined) return this.#peer.unwrap(payload);
    }
    throw error;
  }

  #read(args: object, limitMs: number): Promise<Uint8Array> {
    return this.#peer.exchange('stream.read', args, limitMs, this.#ended.signal);
  }
}
