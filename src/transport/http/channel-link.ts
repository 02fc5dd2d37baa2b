import { GraftError } from '../../base/errors.js';
import { MAX_TIMER_MS } from '../../base/instants.js';
import { describe } from '../../base/names.js';
import { systemClock } from '../../runtime/clock.js';
import { pause, within } from '../../runtime/timeouts.js';
import { destinationText, type PeerObserver } from '../peers/peer-health.js';
import { type ChannelCounts, ChannelQueue } from '../peers/queues.js';
import { MAX_STREAM_MS, OutgoingStream, StreamPolicy } from './channel-stream.js';
import type { PeerConnections, PeerResponse } from './peer-connections.js';
import { CHANNEL_PATH, CHANNEL_TYPE, channelFrame, REJECTION_STATUS } from './protocol.js';

/** The delay after a failed request. Without it, each message to a dead peer would attempt a connection. */
const BACKOFF_MS = 20;
const CLOSE_TIMEOUT_MS = 1_000;
/** A request of up to this size takes hardly longer than a heartbeat, since a peer responds before it writes. */
const SHORT_BYTES = 16_384;

interface RequestTimeouts {
  readonly longMs: number;
  /** For short requests. Otherwise a connection that died silently would stall replication for seconds. */
  readonly shortMs: number;
}

/**
 * Sends a replica's messages to one peer. It shares neither queue nor connection with the election, so no heartbeat
 * waits behind a snapshot. One request is in flight at a time, and the next one batches what was queued meanwhile.
 * Short messages join the request in flight, if that is a stream.
 */
export class ChannelLink {
  readonly #connections: PeerConnections;
  readonly #timeouts: RequestTimeouts;
  readonly #observer: PeerObserver;
  readonly #queue = new ChannelQueue(channelFrame);
  readonly #reportedStatuses = new Set<number>();
  readonly #policy = new StreamPolicy();
  #stream: OutgoingStream | undefined;
  #draining: Promise<void> | undefined;
  #failed = 0;

  constructor(connections: PeerConnections, timeouts: RequestTimeouts, observer: PeerObserver) {
    this.#connections = connections;
    this.#timeouts = timeouts;
    this.#observer = observer;
  }

  get counts(): ChannelCounts {
    return { failed: this.#failed, dropped: this.#queue.dropped, queuedBytes: this.#queue.bytes };
  }

  send(payload: Uint8Array): void {
    this.#queue.push(payload);
    this.#stream?.wake();
    // Start in a microtask, so that the messages of the current step share a request.
    this.#draining ??= Promise.resolve().then(() => this.#drain());
  }

  /** Waits briefly for the queue to drain, then ends the connection. */
  async close(): Promise<void> {
    if (this.#draining !== undefined) await within(systemClock, CLOSE_TIMEOUT_MS, this.#draining);
    this.#queue.clear();
    await this.#connections.destroy();
  }

  async #drain(): Promise<void> {
    while (this.#queue.length > 0) {
      const stream = this.#policy.allows(performance.now()) ? new OutgoingStream(this.#queue) : undefined;
      if (await (stream?.hasRoom ? this.#postStream(stream) : this.#post(this.#queue.take() ?? Buffer.of()))) continue;
      this.#failed += 1;
      // The queued entries follow those that were lost, so the peer would reject them.
      this.#queue.clear();
      await pause(BACKOFF_MS);
    }
    this.#draining = undefined;
  }

  /** Resolves with whether the peer accepted the body. Never rejects: outages are reported by the election's link. */
  async #post(body: Buffer): Promise<boolean> {
    const timeoutMs = body.length <= SHORT_BYTES ? this.#timeouts.shortMs : this.#timeouts.longMs;
    const response = await this.#request(body, timeoutMs);
    this.#policy.afterWholeBody(response);
    if (response === undefined || response.statusCode === REJECTION_STATUS.notServing) return false;
    if (response.statusCode < 300) return true;
    this.#reportRejection(response, body.length);
    return false;
  }

  /** As {@link #post}, but reports no rejection: a gateway may refuse only streams, and whole bodies come next. */
  async #postStream(stream: OutgoingStream): Promise<boolean> {
    this.#stream = stream;
    const response = await this.#request(stream, Math.min(MAX_TIMER_MS, this.#timeouts.shortMs + MAX_STREAM_MS));
    this.#stream = undefined;
    stream.end();
    this.#policy.afterStream(response, performance.now());
    return response !== undefined && response.statusCode < 300;
  }

  #request(body: Buffer | OutgoingStream, timeoutMs: number): Promise<PeerResponse | undefined> {
    const request = { path: CHANNEL_PATH, content: { type: CHANNEL_TYPE, body } };
    return this.#connections.request(request, timeoutMs).catch(() => undefined);
  }

  /** Reports each status only once, since a gateway that rejects only long bodies alternates with successes. */
  #reportRejection({ statusCode, text }: PeerResponse, bytes: number): void {
    if (this.#reportedStatuses.has(statusCode)) return;
    this.#reportedStatuses.add(statusCode);
    const what = `${destinationText(this.#connections)} has refused ${bytes} bytes of this replica`;
    this.#observer.report(new GraftError('DRIVER_FAILED', `${what}: status ${statusCode}, ${describe(text.trim())}`));
  }
}
