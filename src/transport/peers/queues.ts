// The bounded queues of a node's messages to one peer: one for the election, and one for each peer channel.

import type { MessageKind } from '../../base/messages.ts';
import { areSameBytes } from '../../base/same-bytes.ts';

/** The counts of one peer, for the node's status. */
export interface PeerCounts {
  /** Whether its last request got a response, whatever the status. */
  readonly isAnswering: boolean;
  /** Messages that the peer accepted. Over gRPC: that were written to its stream. */
  readonly taken: number;
  /** Messages that the peer rejected, or that timed out. */
  readonly failed: number;
  /** Messages that were replaced by newer ones, or were stale when their turn came. */
  readonly dropped: number;
  readonly queued: number;
}

/** The traffic on one peer channel to one peer. */
export interface ChannelCounts {
  /** Requests that the peer rejected, or that timed out. */
  readonly failed: number;
  /** Messages that were not sent: the queue was full or held a duplicate, or the request before them failed. */
  readonly dropped: number;
  readonly queuedBytes: number;
}

/** The queue of a responsive peer is short, since nodes send it one thing at a time. */
const MAX_QUEUED = 32;

export interface QueuedMessage {
  readonly kind: MessageKind;
  /** By `performance.now()`. */
  readonly sentAtMs: number;
}

/** Election messages to one peer, in order. It drops the oldest first, since a late message is worse than a lost one. */
export class ElectionQueue<Message extends QueuedMessage> {
  readonly #staleMs: number;
  readonly #messages: Message[] = [];
  #dropped = 0;

  /** @param staleMs how long a message may wait. */
  constructor(staleMs: number) {
    this.#staleMs = staleMs;
  }

  get counts(): Pick<PeerCounts, 'dropped' | 'queued'> {
    return { dropped: this.#dropped, queued: this.#messages.length };
  }

  push(message: Message): void {
    // A heartbeat supersedes the previous one.
    const outdated = message.kind === 'heartbeat' ? this.#messages.findIndex(({ kind }) => kind === 'heartbeat') : -1;
    if (outdated !== -1) this.#drop(outdated, 1);
    if (this.#messages.length === MAX_QUEUED) this.#drop(0, 1);
    this.#messages.push(message);
  }

  /** Removes and returns the oldest message that is not stale. */
  shift(): Message | undefined {
    const oldestMs = performance.now() - this.#staleMs;
    while ((this.#messages[0]?.sentAtMs ?? oldestMs) < oldestMs) this.#drop(0, 1);
    return this.#messages.shift();
  }

  clear(): void {
    this.#drop(0, MAX_QUEUED);
  }

  #drop(start: number, count: number): void {
    this.#dropped += this.#messages.splice(start, count).length;
  }
}

/** The default limit of a NATS server, so that the same commands fit on every transport. */
export const MAX_CHANNEL_PAYLOAD = 1_048_576;
/** The longest message, with its prefix. */
export const MAX_CHANNEL_BODY = 4 + MAX_CHANNEL_PAYLOAD;
/** The receiver handles a request's messages in one turn of the event loop, which delays heartbeats. */
export const MAX_CHANNEL_FRAMES = 1_024;
/** A leader usually has at most half as much in flight to a follower. */
const MAX_QUEUED_BYTES = 8 * 1_048_576;
/** Bounded separately, since a short message takes more memory than its bytes. */
const MAX_QUEUED_MESSAGES = 16_384;
const MIN_DEDUPLICATED_BYTES = 16_384;

/** A replica's messages to one peer, in order. Those beyond the bounds are dropped, and the replica resends them. */
export class ChannelQueue {
  readonly #frame: (payload: Uint8Array) => Buffer;
  readonly #frames: Buffer[] = [];
  #bytes = 0;
  #dropped = 0;

  /** @param frame copies a message behind a prefix of at most four bytes. Joined frames make up a request's body. */
  constructor(frame: (payload: Uint8Array) => Buffer) {
    this.#frame = frame;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The number of queued messages. */
  get length(): number {
    return this.#frames.length;
  }

  get dropped(): number {
    return this.#dropped;
  }

  push(payload: Uint8Array): void {
    const frame = this.#frame(payload);
    const isFull = this.#bytes + frame.length > MAX_QUEUED_BYTES || this.#frames.length >= MAX_QUEUED_MESSAGES;
    if (isFull || frame.length > MAX_CHANNEL_BODY || this.#isQueued(frame)) {
      this.#dropped += 1;
      return;
    }
    this.#frames.push(frame);
    this.#bytes += frame.length;
  }

  /** Removes the oldest messages that fit into one request, and returns its body. */
  take(): Buffer | undefined {
    let count = 0;
    let bytes = 0;
    for (const { length } of this.#frames) {
      if (count === MAX_CHANNEL_FRAMES || bytes + length > MAX_CHANNEL_BODY) break;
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

  /** A snapshot chunk is resent while its response is late. On a slow link, the duplicates would delay it further. */
  #isQueued(frame: Buffer): boolean {
    return frame.length >= MIN_DEDUPLICATED_BYTES && this.#frames.some((other) => areSameBytes(other, frame));
  }
}
