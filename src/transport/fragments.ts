// Carries pool messages that exceed the server's `max_payload` in several payloads. A message that fits is sent as it
// is. The layout is in docs/internals/formats.md.

import { createHash } from 'node:crypto';
import { areSameBytes } from '../base/same-bytes.ts';
import type { ChannelDriver } from './channel-driver.ts';

/** Neither protobuf nor JSON can start with a zero byte. */
const MAGIC = Buffer.from('\0GF1');
const DIGEST_AT = 4;
const COUNT_AT = 12;
const INDEX_AT = 14;
const HEADER_BYTES = 16;
const MAX_FRAGMENTS = 0xffff;

/** The size limit of a fragmented message. */
export const MAX_FRAGMENTED_BYTES = 8 * 2 ** 20;
/** The memory for incomplete messages. Beyond it, the oldest is dropped. */
const MAX_PENDING_BYTES = 2 * MAX_FRAGMENTED_BYTES;
/** What each stored fragment counts for at least, so that tiny ones cannot pile up. */
const MIN_STORED_BYTES = 512;

/** Splits a message into payloads of at most `maxBytes`. One that cannot be split stays whole, for the driver to report. */
export function toFragments(message: Uint8Array, maxBytes = Number.POSITIVE_INFINITY): readonly Uint8Array[] {
  if (message.length <= maxBytes) return [message];
  const room = maxBytes - HEADER_BYTES;
  const count = Math.ceil(message.length / room);
  if (room <= 0 || count > MAX_FRAGMENTS || message.length > MAX_FRAGMENTED_BYTES) return [message];
  const header = Buffer.concat([MAGIC, digestOf(message)], HEADER_BYTES);
  header.writeUInt16BE(count, COUNT_AT);
  return Array.from({ length: count }, (_, index) => {
    header.writeUInt16BE(index, INDEX_AT);
    return Buffer.concat([header, message.subarray(index * room, (index + 1) * room)]);
  });
}

/**
 * Reassembles messages from fragments in any order. Nothing is retransmitted: a lost fragment is a lost message, which
 * the protocols tolerate. Fragments are matched by the message's digest, so those of different senders cannot mix.
 */
export class Reassembler {
  /** The fragments of each incomplete message by index, the oldest message first. */
  readonly #pending = new Map<string, Map<number, Uint8Array>>();
  #pendingBytes = 0;

  /** Returns the message that `payload` is or completes, if any. Keeps no reference to `payload`. */
  receive(subject: string, payload: Uint8Array): Uint8Array | undefined {
    if (payload[0] !== 0 || payload.length <= HEADER_BYTES) return payload;
    const header = Buffer.from(payload.buffer, payload.byteOffset, HEADER_BYTES);
    const [count, index] = [header.readUInt16BE(COUNT_AT), header.readUInt16BE(INDEX_AT)];
    if (!areSameBytes(MAGIC, header.subarray(0, DIGEST_AT)) || index >= count) return payload;
    const key = `${subject} ${header.toString('hex', DIGEST_AT, INDEX_AT)}`;
    const parts = this.#pending.get(key) ?? new Map<number, Uint8Array>();
    if (parts.has(index)) return undefined;
    const part = new Uint8Array(payload.subarray(HEADER_BYTES));
    this.#pending.set(key, parts.set(index, part));
    this.#pendingBytes += Math.max(part.length, MIN_STORED_BYTES);
    if (parts.size < count) {
      this.#evict();
      return undefined;
    }
    this.#drop(key);
    const message = Buffer.concat([...parts].sort(([one], [other]) => one - other).map(([, bytes]) => bytes));
    return areSameBytes(digestOf(message), header.subarray(DIGEST_AT, COUNT_AT)) ? message : undefined;
  }

  #evict(): void {
    for (const oldest of this.#pending.keys()) {
      if (this.#pendingBytes <= MAX_PENDING_BYTES) return;
      this.#drop(oldest);
    }
  }

  #drop(key: string): void {
    for (const { length } of this.#pending.get(key)?.values() ?? []) {
      this.#pendingBytes -= Math.max(length, MIN_STORED_BYTES);
    }
    this.#pending.delete(key);
  }
}

/** Adds fragmentation to a driver's channels. Their `longestPayload` remains the limit for a message that stays whole. */
export function withFragments(driver: ChannelDriver): ChannelDriver {
  return {
    async openChannel(context, signal) {
      const reassembler = new Reassembler();
      const receive = (subject: string, payload: Uint8Array): void => {
        const message = reassembler.receive(subject, payload);
        if (message !== undefined) context.receive(subject, message);
      };
      const channel = await driver.openChannel({ ...context, receive }, signal);
      return {
        get longestPayload() {
          return channel.longestPayload;
        },
        publish(subject, message) {
          for (const payload of toFragments(message, channel.longestPayload)) channel.publish(subject, payload);
        },
        close: () => channel.close(),
      };
    },
  };
}

function digestOf(message: Uint8Array): Buffer {
  const digest = createHash('sha256').update(message).digest();
  return digest.subarray(0, COUNT_AT - DIGEST_AT);
}
