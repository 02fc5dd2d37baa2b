import { channelFrame, LONGEST_CHANNEL_BODY, MOST_CHANNEL_FRAMES } from './frames.js';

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
