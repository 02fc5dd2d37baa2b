import type { GraftError } from '../../base/errors.js';
import type { Message, MessageKind } from '../../base/messages.js';
import { describe, type NodeId } from '../../base/names.js';
import { TimeLimit } from '../../runtime/timeouts.js';
import { encodeMessage } from '../../wire/election/codec.js';
import { isRefusedConnection, PeerHealth } from '../peers/peer-health.js';
import type { HttpPoolLike, HttpRequestLike } from './import-undici.js';
import { encodeJson } from './json-body.js';
import { exchange, type PeerReply } from './peer-connections.js';
import { ID_PATH, JSON_TYPE, PROTOBUF_TYPE, pathOf, REJECTION_STATUS } from './protocol.js';

/** One connection for messages, and a second one for when a request on the first is overdue. */
export const CONNECTIONS = 2;

/**
 * A request is given up after this many times `requestTimeoutMs`. Giving it up drops its connection. If that happened
 * after a single limit, a peer that is slow for a moment would be made slower by new handshakes, and might never catch
 * up. Until then, messages go on the second connection. If that one is held up too, nothing more is sent until one of
 * the two requests ends: both messages are with the peer's machine already, and more would make a slow peer slower.
 */
export const LIMITS_UNTIL_GIVEN_UP = 12;

/** A message may wait for its turn for this many times `requestTimeoutMs`. */
const LIMITS_UNTIL_STALE = 2;

/** A connection that was idle for this many milliseconds gets a question, so that it stays open. */
const IDLE_MS = 1_000;

export interface PeerLinkStart {
  readonly id: NodeId;
  /** The peer's address with the prefix, below which its routes are. */
  readonly base: URL;
  readonly pool: HttpPoolLike;
  /** Makes the headers of a request. The secret among them may be renewed. */
  readonly headers: () => Readonly<Record<string, string>>;
  /** Milliseconds for which a request may hold up the next one. */
  readonly requestTimeoutMs: number;
  readonly report: (error: GraftError) => void;
  /** Called for every response of the peer, whatever its status. */
  readonly answered: () => void;
  /** Hears that nothing listens at the peer's address: its process is gone. */
  readonly gone: () => void;
}

/** The counts of one peer, for `GET /status`. */
export interface PeerCounts {
  /** True if its last request was answered, whatever the answer said. */
  readonly isAnswering: boolean;
  /** The number of messages that the peer accepted. */
  readonly taken: number;
  /** The number of messages that the peer refused, or did not answer in time. */
  readonly failed: number;
  /** The number of messages that were replaced by newer ones, or were too old when their turn came. */
  readonly dropped: number;
  readonly queued: number;
}

/**
 * Sends messages to one peer, one request at a time on a connection that is kept open, so that they arrive in order.
 * Each peer has its own link, so none waits for another.
 */
export class PeerLink {
  readonly #start: PeerLinkStart;
  readonly #queue: SendQueue;
  readonly #health: PeerHealth;
  readonly #open = new Set<Promise<void>>();
  #isWorking = false;
  #isClosing = false;
  /** True if a connection has ended since the last request was sent. */
  #hasLostConnection = false;
  #whenIdle: (() => void) | undefined;
  #taken = 0;
  #failed = 0;
  #lastAskedMs = Number.NEGATIVE_INFINITY;
  #lastAskedIfGoneMs = Number.NEGATIVE_INFINITY;

  constructor(start: PeerLinkStart) {
    this.#start = start;
    this.#queue = new SendQueue(start.requestTimeoutMs * LIMITS_UNTIL_STALE);
    this.#health = new PeerHealth({ id: start.id, address: start.base.href, report: start.report });
    start.pool.on('disconnect', () => {
      this.#hasLostConnection = true;
      this.#askIfGone();
    });
  }

  get counts(): PeerCounts {
    return {
      isAnswering: this.#health.isAnswering,
      taken: this.#taken,
      failed: this.#failed,
      dropped: this.#queue.dropped,
      queued: this.#queue.length,
    };
  }

  send(message: EncodedMessage): void {
    if (this.#isClosing) return;
    this.#queue.push(message);
    if (!this.#isWorking) void this.#work();
  }

  /**
   * Opens the connection, or keeps it open, if it was idle for a while. Followers send each other nothing until their
   * leader dies, and the election after that must not wait for a handshake.
   */
  keepConnected(): void {
    if (this.#isClosing || this.#isWorking || performance.now() - this.#lastAskedMs < IDLE_MS) return;
    void this.#work(this.#question());
  }

  /**
   * Asks the peer something after its connection has ended. That may be the first sign of a dead process, long before
   * the next message is due, and its address then refuses at once. A peer that keeps ending connections is asked at
   * most once every `requestTimeoutMs`.
   */
  #askIfGone(): void {
    const nowMs = performance.now();
    if (this.#isClosing || this.#isWorking || nowMs - this.#lastAskedIfGoneMs < this.#start.requestTimeoutMs) return;
    this.#lastAskedIfGoneMs = nowMs;
    void this.#work(this.#question());
  }

  /** Waits until the peer has taken what was sent, or has failed to, then ends the connections. */
  async close(): Promise<void> {
    this.#isClosing = true;
    if (this.#isWorking) await new Promise<void>((resolve) => (this.#whenIdle = resolve));
    await this.#start.pool.destroy();
  }

  async #work(first?: HttpRequestLike): Promise<void> {
    this.#isWorking = true;
    if (first !== undefined) await this.#untilNextMayGo(this.#ask(first).then(() => undefined));
    const next = (): EncodedMessage | undefined => this.#queue.take(performance.now());
    for (let message = next(); message !== undefined; message = next()) await this.#untilNextMayGo(this.#post(message));
    this.#isWorking = false;
    this.#whenIdle?.();
    // A connection ended while this was at work. The failed request does not show whether the process is gone, so it is
    // asked.
    if (this.#hasLostConnection) this.#askIfGone();
  }

  /** Resolves when the next request may be sent: `request` has ended, or its time is up and a connection is free. */
  async #untilNextMayGo(request: Promise<void>): Promise<void> {
    this.#open.add(request);
    const ended = request.then(() => void this.#open.delete(request));
    await new Promise<void>((resolve) => {
      const limit = new TimeLimit(this.#start.requestTimeoutMs, resolve);
      void ended.then(() => {
        limit.end();
        resolve();
      });
    });
    while (this.#open.size >= CONNECTIONS) await Promise.race(this.#open);
  }

  async #post({ kind, contentType, body }: EncodedMessage): Promise<void> {
    const headers = { ...this.#start.headers(), 'content-type': contentType };
    const isTaken = await this.#ask({ method: 'POST', path: this.#pathTo(pathOf(kind)), headers, body });
    if (isTaken) this.#taken += 1;
    else this.#failed += 1;
  }

  /** A request that every node answers, and that changes nothing. */
  #question(): HttpRequestLike {
    return { method: 'GET', path: this.#pathTo(ID_PATH), headers: this.#start.headers() };
  }

  #pathTo(route: string): string {
    return `${this.#start.base.pathname}${route}`;
  }

  /**
   * Sends a request. Never rejects.
   * @returns whether the peer answered with success.
   */
  async #ask(request: HttpRequestLike): Promise<boolean> {
    const wasClosing = this.#isClosing;
    const { pool, requestTimeoutMs, gone } = this.#start;
    this.#hasLostConnection = false;
    try {
      return this.#judge(await exchange(pool, request, requestTimeoutMs * LIMITS_UNTIL_GIVEN_UP));
    } catch (cause) {
      if (isRefusedConnection(cause)) gone();
      this.#health.failed(cause, performance.now());
      // While closing, a silent peer gets one more attempt, and not one for each message: that would take too long.
      if (wasClosing) this.#queue.clear();
      return false;
    } finally {
      this.#lastAskedMs = performance.now();
    }
  }

  #judge({ statusCode, text }: PeerReply): boolean {
    this.#start.answered();
    const isWell = statusCode >= 200 && statusCode < 300;
    if (isWell) this.#health.answered();
    // The process runs, but its node does not: not yet, or not any more.
    else if (statusCode === REJECTION_STATUS.notServing)
      this.#health.failed(new Error(`status ${statusCode}`), performance.now());
    else this.#health.refused(statusCode, describe(text.trim()));
    return isWell;
  }
}

/** The longest queue. A peer that takes messages has few waiting, since nodes send it one thing at a time. */
const MAX_QUEUED = 32;

/**
 * The messages that wait for one peer. Their number is limited. Of several heartbeats only the newest is kept, since it
 * contains all that the older ones say. A message that has waited for too long is dropped: late is worse than lost.
 */
export class SendQueue {
  readonly #maxAgeMs: number;
  readonly #messages: EncodedMessage[] = [];
  #dropped = 0;

  constructor(maxAgeMs: number) {
    this.#maxAgeMs = maxAgeMs;
  }

  get length(): number {
    return this.#messages.length;
  }

  /** The number of messages that were never sent. */
  get dropped(): number {
    return this.#dropped;
  }

  push(message: EncodedMessage): void {
    const outdated = message.kind === 'heartbeat' ? this.#messages.findIndex(({ kind }) => kind === 'heartbeat') : -1;
    if (outdated !== -1) this.#drop(outdated);
    if (this.#messages.length === MAX_QUEUED) this.#drop(0);
    this.#messages.push(message);
  }

  /** Takes the oldest message that is not too old. */
  take(nowMs: number): EncodedMessage | undefined {
    for (let message = this.#messages.shift(); message !== undefined; message = this.#messages.shift()) {
      if (nowMs - message.sentAtMs <= this.#maxAgeMs) return message;
      this.#dropped += 1;
    }
    return undefined;
  }

  clear(): void {
    this.#dropped += this.#messages.length;
    this.#messages.length = 0;
  }

  #drop(index: number): void {
    this.#messages.splice(index, 1);
    this.#dropped += 1;
  }
}

/** A message that is ready to be posted. It is encoded once for all peers. */
export interface EncodedMessage {
  readonly kind: MessageKind;
  readonly contentType: string;
  readonly body: Uint8Array | string;
  /** The time of sending, in milliseconds of `performance.now()`. */
  readonly sentAtMs: number;
}

export function encodeForPost(message: Message, body: 'protobuf' | 'json'): EncodedMessage {
  const { kind } = message;
  const sentAtMs = performance.now();
  if (body === 'json') return { kind, contentType: JSON_TYPE, body: encodeJson(message), sentAtMs };
  return { kind, contentType: PROTOBUF_TYPE, body: encodeMessage(message), sentAtMs };
}
