import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { pause, TimeLimit } from '../../runtime/timeouts.js';
import { exchange, type PeerReply } from './peer-connections.js';
import type { PeerLinkStart } from './peer-link.js';
import { CHANNEL_PATH, channelFrame, LONGEST_CHANNEL_BODY, MOST_CHANNEL_FRAMES, REJECTION_STATUS } from './protocol.js';

/** The milliseconds after a failed request until the next one. Otherwise each message to a dead peer would connect. */
const REST_MS = 20;
/** The milliseconds for which messages may still leave when the link closes. */
const CLOSING_MS = 1_000;
/** The most bytes of a short request. It takes hardly longer than a heartbeat, since a peer answers before it writes. */
const SHORT_BYTES = 16_384;

export interface ChannelLinkStart extends Pick<PeerLinkStart, 'id' | 'base' | 'pool' | 'headers' | 'report'> {
  /** The milliseconds after which a request is given up. */
  readonly limitMs: number;
  /** The same for a short request. Otherwise a connection that died in silence would hold up the log for seconds. */
  readonly shortLimitMs: number;
}

/** The traffic from a replica to one peer. */
export interface ChannelCounts {
  /** The number of requests that the peer refused, or did not answer in time. */
  readonly failed: number;
  /** The number of messages that were not sent: too many waited, a copy waited, or the request before them failed. */
  readonly dropped: number;
  readonly queuedBytes: number;
}

/**
 * Sends the messages of a replica to one peer. It shares neither queue nor connection with the election, so no heartbeat
 * waits behind a snapshot. One request is under way at a time, and the next one takes what has come meanwhile.
 */
export class ChannelLink {
  readonly #start: ChannelLinkStart;
  readonly #queue = new ChannelQueue();
  readonly #reportedStatuses = new Set<number>();
  #working: Promise<void> | undefined;
  #failed = 0;

  constructor(start: ChannelLinkStart) {
    this.#start = start;
  }

  get counts(): ChannelCounts {
    return { failed: this.#failed, dropped: this.#queue.dropped, queuedBytes: this.#queue.bytes };
  }

  send(payload: Uint8Array): void {
    this.#queue.push(payload);
    // Begins after the present turn, so that its messages share a request.
    this.#working ??= Promise.resolve().then(() => this.#work());
  }

  /** Waits a moment for the peer to take what was sent, then ends the connection. */
  async close(): Promise<void> {
    let limit: TimeLimit | undefined;
    await Promise.race([this.#working, new Promise<void>((resolve) => (limit = new TimeLimit(CLOSING_MS, resolve)))]);
    limit?.end();
    this.#queue.clear();
    await this.#start.pool.destroy();
  }

  async #work(): Promise<void> {
    for (let body = this.#queue.take(); body !== undefined; body = this.#queue.take()) {
      if (await this.#post(body)) continue;
      this.#failed += 1;
      // The entries that wait follow those that were lost, so the peer would refuse them.
      this.#queue.clear();
      await pause(REST_MS);
    }
    this.#working = undefined;
  }

  /** Tells whether the peer has taken the messages. Never rejects. The link of the election reports an outage. */
  async #post(body: Buffer): Promise<boolean> {
    const { pool, base } = this.#start;
    const limitMs = body.length <= SHORT_BYTES ? this.#start.shortLimitMs : this.#start.limitMs;
    const headers = { ...this.#start.headers(), 'content-type': 'application/octet-stream' };
    const request = { method: 'POST', path: base.pathname + CHANNEL_PATH, headers, body } as const;
    const reply = await exchange(pool, request, limitMs).catch(() => undefined);
    if (reply === undefined || reply.statusCode === REJECTION_STATUS.notServing) return false;
    if (reply.statusCode < 300) return true;
    this.#reportRefusal(reply, body.length);
    return false;
  }

  /** Reports each status once. A gateway that refuses only long bodies would otherwise be reported without end. */
  #reportRefusal({ statusCode, text }: PeerReply, bytes: number): void {
    if (this.#reportedStatuses.has(statusCode)) return;
    this.#reportedStatuses.add(statusCode);
    const { id, base, report } = this.#start;
    const what = `peer ${id} at ${base.href} has refused ${bytes} bytes of this replica`;
    report(new GraftError('DRIVER_FAILED', `${what}: status ${statusCode}, ${describe(text.trim())}`));
  }
}

/** The most bytes that wait for one peer. A leader usually has half as many under way to a follower, at most. */
const MOST_BYTES = 8 * 1_048_576;
/** The most messages that wait for one peer. A short one takes more memory than its bytes. */
const MOST_MESSAGES = 16_384;
/** A message of so many bytes is long. */
const LONG_BYTES = 16_384;

/** The messages of a replica that wait for one peer, in order. Those beyond the bounds are lost, and repeated later. */
export class ChannelQueue {
  readonly #frames: Buffer[] = [];
  #bytes = 0;
  #dropped = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** The number of messages that were never taken. */
  get dropped(): number {
    return this.#dropped;
  }

  push(payload: Uint8Array): void {
    const frame = channelFrame(payload);
    const isFull = this.#bytes + frame.length > MOST_BYTES || this.#frames.length >= MOST_MESSAGES;
    if (isFull || frame.length > LONGEST_CHANNEL_BODY || this.#waitsAlready(frame)) {
      this.#dropped += 1;
      return;
    }
    this.#frames.push(frame);
    this.#bytes += frame.length;
  }

  /** Removes the oldest messages that fit into one request, and returns its body; undefined if none waits. */
  take(): Buffer | undefined {
    let count = 0;
    let bytes = 0;
    for (const { length } of this.#frames) {
      if (count === MOST_CHANNEL_FRAMES || bytes + length > LONGEST_CHANNEL_BODY) break;
      count += 1;
      bytes += length;
    }
    this.#bytes -= bytes;
    return count <= 1 ? this.#frames.shift() : Buffer.concat(this.#frames.splice(0, count), bytes);
  }

  clear(): void {
    this.#dropped += this.#frames.splice(0).length;
    this.#bytes = 0;
  }

  /** A part of a snapshot is repeated while its answer is late. On a slow link, the copies would make it later still. */
  #waitsAlready(frame: Buffer): boolean {
    return frame.length >= LONG_BYTES && this.#frames.some((other) => other.equals(frame));
  }
}
