import { describe } from '../../base/names.ts';
import { TimeLimit } from '../../runtime/timeouts.ts';
import { isRefusedConnection, PeerHealth, type PeerObserver } from '../peers/peer-health.ts';
import type { Peer } from '../peers/peer-table.ts';
import { ElectionQueue, type PeerCounts, type QueuedMessage } from '../peers/queues.ts';
import type { PeerConnections, PeerRequest, PeerResponse } from './peer-connections.ts';
import { ID_PATH, pathOf, REJECTION_STATUS } from './protocol.ts';

/** One connection for messages, and a second for when a request on the first is overdue. */
export const CONNECTIONS = 2;
/**
 * A request is aborted after this many times `requestTimeoutMs`. Aborting drops its connection, so doing it after a
 * single timeout would burden a briefly slow peer with new handshakes, and it might never catch up. Until then, messages
 * use the second connection. If that stalls too, nothing more is sent until one of the two requests ends: both messages
 * have reached the peer's machine, and more would only slow it further.
 */
export const TIMEOUTS_UNTIL_ABORT = 12;
/** A queued message is dropped after this many times `requestTimeoutMs`: a late message is worse than a lost one. */
const TIMEOUTS_UNTIL_STALE = 2;
/** A connection that has been idle this long is probed, to keep it open. */
const IDLE_MS = 1_000;

/** Encoded once for all peers. */
export interface EncodedMessage extends QueuedMessage {
  readonly type: string;
  readonly body: Uint8Array | string;
}

/**
 * Sends election messages to one peer, one request at a time on a keep-alive connection, so that they arrive in order.
 * Each peer has its own link, so none waits for another.
 */
export class PeerLink {
  readonly #connections: PeerConnections<Peer>;
  readonly #timeoutMs: number;
  readonly #observer: PeerObserver;
  readonly #health: PeerHealth;
  readonly #queue: ElectionQueue<EncodedMessage>;
  readonly #inFlight = new Set<Promise<unknown>>();
  readonly #counts = { taken: 0, failed: 0 };
  #isSending = false;
  #isClosing = false;
  /** Whether a connection has ended since the last request was sent. */
  #hasLostConnection = false;
  #onIdle: (() => void) | undefined;
  #lastRequestMs = Number.NEGATIVE_INFINITY;
  #lastDisconnectProbeMs = Number.NEGATIVE_INFINITY;

  /** @param requestTimeoutMs how long a request may delay the next one. */
  constructor(connections: PeerConnections<Peer>, requestTimeoutMs: number, observer: PeerObserver) {
    this.#connections = connections;
    this.#timeoutMs = requestTimeoutMs;
    this.#observer = observer;
    this.#queue = new ElectionQueue(requestTimeoutMs * TIMEOUTS_UNTIL_STALE);
    this.#health = new PeerHealth(connections, observer);
    connections.onDisconnect = () => {
      this.#hasLostConnection = true;
      this.#probeAfterDisconnect();
    };
  }

  get counts(): PeerCounts {
    return { isAnswering: this.#health.isResponding, ...this.#counts, ...this.#queue.counts };
  }

  send(message: EncodedMessage): void {
    if (this.#isClosing) return;
    this.#queue.push(message);
    if (!this.#isSending) void this.#drain({ probe: false });
  }

  /**
   * Opens the connection, or keeps an idle one open. Followers send each other nothing until their leader dies, and the
   * election after that must not wait for a handshake.
   */
  keepConnected(): void {
    if (this.#isClosing || this.#isSending || performance.now() - this.#lastRequestMs < IDLE_MS) return;
    void this.#drain({ probe: true });
  }

  /** Waits until the queued messages have been delivered or have failed, then ends the connections. */
  async close(): Promise<void> {
    this.#isClosing = true;
    if (this.#isSending) await new Promise<void>((resolve) => (this.#onIdle = resolve));
    await this.#connections.destroy();
  }

  /**
   * A disconnect may be the first sign of a dead process, long before the next message is due, and a probe is then
   * refused at once. A peer that keeps disconnecting is probed at most once per `requestTimeoutMs`.
   */
  #probeAfterDisconnect(): void {
    const nowMs = performance.now();
    if (this.#isClosing || this.#isSending || nowMs - this.#lastDisconnectProbeMs < this.#timeoutMs) return;
    this.#lastDisconnectProbeMs = nowMs;
    void this.#drain({ probe: true });
  }

  async #drain({ probe }: { readonly probe: boolean }): Promise<void> {
    this.#isSending = true;
    if (probe) await this.#untilNextMayGo(this.#request({ path: ID_PATH }));
    for (let message = this.#queue.shift(); message !== undefined; message = this.#queue.shift()) {
      await this.#untilNextMayGo(this.#post(message));
    }
    this.#isSending = false;
    this.#onIdle?.();
    // A request that failed with its connection does not show whether the process is gone.
    if (this.#hasLostConnection) this.#probeAfterDisconnect();
  }

  /** Resolves when `request` has ended, or when it is overdue and a connection is free. */
  async #untilNextMayGo(request: Promise<unknown>): Promise<void> {
    this.#inFlight.add(request);
    await new Promise<void>((resolve) => {
      const timer = new TimeLimit(this.#timeoutMs, resolve);
      void request.then(() => {
        this.#inFlight.delete(request);
        timer.end();
        resolve();
      });
    });
    while (this.#inFlight.size >= CONNECTIONS) await Promise.race(this.#inFlight);
  }

  async #post(message: EncodedMessage): Promise<void> {
    const isAccepted = await this.#request({ path: pathOf(message.kind), content: message });
    this.#counts[isAccepted ? 'taken' : 'failed'] += 1;
  }

  /** Resolves with whether the peer responded with success. Never rejects. */
  async #request(request: PeerRequest): Promise<boolean> {
    const wasClosing = this.#isClosing;
    this.#hasLostConnection = false;
    try {
      return this.#onResponse(await this.#connections.request(request, this.#timeoutMs * TIMEOUTS_UNTIL_ABORT));
    } catch (cause) {
      if (isRefusedConnection(cause)) this.#observer.peerGone(this.#connections.peer.id);
      this.#health.failed(cause, performance.now());
      // While closing, a silent peer gets one more attempt in all. One for each message would take too long.
      if (wasClosing) this.#queue.clear();
      return false;
    } finally {
      this.#lastRequestMs = performance.now();
    }
  }

  #onResponse({ statusCode, text }: PeerResponse): boolean {
    this.#connections.peer.backoff.reset();
    const isSuccess = statusCode >= 200 && statusCode < 300;
    // The process runs, but its node has not started or has closed.
    const isNotServing = statusCode === REJECTION_STATUS.notServing;
    if (isSuccess) this.#health.succeeded();
    else if (isNotServing) this.#health.failed(new Error(`status ${statusCode}`), performance.now());
    else this.#health.rejected(statusCode, describe(text.trim()));
    return isSuccess;
  }
}
