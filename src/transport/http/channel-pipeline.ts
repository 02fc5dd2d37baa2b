import { BackOff } from '../../base/backoff.ts';
import type { ChannelQueue } from '../peers/queues.ts';
import { MAX_PIPELINED, type PeerResponse } from './peer-connections.ts';

/** Less than this waits for the requests in flight, and is batched with what is queued meanwhile. */
const BULK_BYTES = 128 * 1_024;
/** No request is added while this much is in flight. It lets the whole window of a snapshot pass. */
const MAX_PIPELINED_BYTES = 16 * 1_048_576;

/**
 * Sends bulk data behind a channel's request in flight, by HTTP/1.1 pipelining (docs/internals/transports.md). One request per round
 * trip would limit a link of 50 ms to 20 MB/s, and more connections would reorder the messages. A gateway may not support
 * pipelining, so a failure pauses it, with exponential backoff.
 */
export class ChannelPipeline {
  readonly #queue: ChannelQueue;
  readonly #post: (body: Buffer) => Promise<PeerResponse | undefined>;
  readonly #backoff = new BackOff({ firstMs: 1_000, maxMs: 3_600_000, resetAfterMs: 1_000 });
  /** The pipelined requests, the oldest first. */
  readonly #inFlight: { readonly bytes: number; readonly response: Promise<PeerResponse | undefined> }[] = [];
  #bytes = 0;
  #isOpen = false;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** When the first pipelined request after the last pause was accepted. */
  #worksSinceMs: number | undefined;

  /** @param post resolves with undefined if the request has failed, and never rejects. */
  constructor(queue: ChannelQueue, post: (body: Buffer) => Promise<PeerResponse | undefined>) {
    this.#queue = queue;
    this.#post = post;
  }

  /** Call it when a request has begun that others may follow. */
  open(): void {
    this.#isOpen = true;
    this.wake();
  }

  /** Call it after a message has been queued. */
  wake(): void {
    if (this.#isDue) queueMicrotask(() => this.#fill());
  }

  /**
   * Call it when the first request has ended. The pipeline continues until it runs empty or fails.
   * @returns whether all requests were accepted, including the first; undefined if none has followed it.
   */
  close(isAccepted: boolean): Promise<boolean> | undefined {
    this.#isOpen = isAccepted && this.#inFlight.length > 0;
    return this.#inFlight.length === 0 ? undefined : this.#drain();
  }

  /** One short request may follow a long one, so that the end of a snapshot does not wait for a round trip. */
  get #isDue(): boolean {
    const minBytes = (this.#inFlight.at(-1)?.bytes ?? 0) >= BULK_BYTES ? 1 : BULK_BYTES;
    const hasRoom = this.#inFlight.length + 1 < MAX_PIPELINED && this.#bytes < MAX_PIPELINED_BYTES;
    return this.#isOpen && hasRoom && this.#queue.bytes >= minBytes && performance.now() >= this.#pausedUntilMs;
  }

  #fill(): void {
    while (this.#isDue) {
      const body = this.#queue.take() ?? Buffer.of();
      this.#bytes += body.length;
      this.#inFlight.push({ bytes: body.length, response: this.#post(body) });
    }
  }

  async #drain(): Promise<boolean> {
    for (let [oldest] = this.#inFlight; oldest !== undefined; [oldest] = this.#inFlight) {
      const response = await oldest.response;
      this.#inFlight.shift();
      this.#bytes -= oldest.bytes;
      if (response === undefined || response.statusCode >= 300) this.#isOpen = false;
      else this.#worksSinceMs ??= performance.now();
      this.#fill();
    }
    const areAccepted = this.#isOpen;
    this.#isOpen = false;
    if (!areAccepted) this.#pause(performance.now());
    return areAccepted;
  }

  #pause(nowMs: number): void {
    this.#pausedUntilMs = nowMs + this.#backoff.next(nowMs - (this.#worksSinceMs ?? nowMs));
    this.#worksSinceMs = undefined;
  }
}
