// The guest's data disk: an NBD server in memory. It records writes, flushes and the guest's acknowledgements in one order,
// from which it derives the disk that a power cut at any point would have left.
import { setTimeout as sleep } from 'node:timers/promises';

export const BLOCK_BYTES = 4_096;
const SECTOR_BYTES = 512;
export const DISK_BYTES = 512 * 2 ** 20;
const ZEROS = Buffer.alloc(BLOCK_BYTES);

/**
 * @typedef {Map<number, Buffer>} Image blocks by their number. They are never modified, so images can share them.
 * @typedef {Record<string, number>} Facts what the library has acknowledged: for each name, a number that only grows.
 * @typedef {{ image: Image, facts: Facts }} DiskState
 * @typedef {{ kind: 'write', offset: number, bytes: Buffer } | { kind: 'flush' }} DiskRequest
 * @typedef {DiskRequest | { kind: 'ack', facts: Facts }} DiskEvent
 * @typedef {{ base: DiskState, events: DiskEvent[] }} Recording
 * @typedef {(typeof SURVIVORS)[number]} Survivors
 */

/** What a power cut keeps of the writes since the last flush. */
export const SURVIVORS = /** @type {const} */ (['none', 'all', 'some writes', 'some sectors']);

/**
 * The disk and the acknowledged facts after a power cut just before `events[end]`.
 * @param {Recording} recording
 * @param {number} end
 * @param {Survivors} survivors
 * @returns {DiskState}
 */
export function afterCut({ base, events }, end, survivors) {
  const [image, facts, past] = [new Map(base.image), { ...base.facts }, events.slice(0, end)];
  const lastFlush = past.findLastIndex(({ kind }) => kind === 'flush');
  for (const [index, event] of past.entries()) {
    if (event.kind === 'ack') Object.assign(facts, event.facts);
    if (event.kind !== 'write') continue;
    const { offset, bytes } = event;
    // The first block is never torn, since ext4 does not mount without a repair if its superblock is.
    const kept = survivors === 'some sectors' && offset === 0 ? 'some writes' : survivors;
    if (index < lastFlush || kept === 'all' || (kept === 'some writes' && Math.random() < 0.5)) {
      writeImage(image, offset, bytes);
    } else if (kept === 'some sectors') {
      for (let at = 0; at < bytes.length; at += SECTOR_BYTES) {
        if (Math.random() < 0.7) writeImage(image, offset + at, bytes.subarray(at, at + SECTOR_BYTES));
      }
    }
  }
  return { image, facts };
}

export class RecordedDisk {
  /**
   * Decides which requests fail with EIO.
   * @type {((request: DiskRequest) => boolean) | undefined}
   */
  fails;
  /** @type {Recording} */
  recording;
  /** @type {Image} */
  #image;

  constructor() {
    this.load();
  }

  /**
   * Replaces the contents, and begins a new recording. The guest must not have the disk mounted.
   * @param {DiskState} base
   */
  load(base = { image: new Map(), facts: {} }) {
    this.#image = new Map(base.image);
    this.recording = { base, events: [] };
  }

  /** @param {Facts} facts */
  acknowledge(facts) {
    this.recording.events.push({ kind: 'ack', facts });
  }

  /**
   * @param {Survivors} survivors
   * @returns {DiskState} what a power cut would leave now.
   */
  cutNow(survivors) {
    return afterCut(this.recording, this.recording.events.length, survivors);
  }

  /**
   * Serves one connection of qemu, a request at a time. Rejects when the connection breaks.
   * @param {import('node:net').Socket} socket
   */
  async serve(socket) {
    const read = exactReader(socket);
    // The "oldstyle" handshake: a size, and flags that offer FLUSH but not FUA, so all durability comes from flushes.
    const greeting = Buffer.alloc(152);
    greeting.write('NBDMAGIC');
    greeting.writeBigUInt64BE(0x420281861253n, 8);
    greeting.writeBigUInt64BE(BigInt(DISK_BYTES), 16);
    greeting.writeUInt32BE(0b101, 24);
    socket.write(greeting);
    for (;;) {
      const header = await read(28);
      const kind = ['read', 'write', 'disconnect', 'flush'][header.readUInt16BE(6)];
      const [offset, length] = [Number(header.readBigUInt64BE(16)), header.readUInt32BE(24)];
      if (kind === 'disconnect') return void socket.end();
      if (kind === undefined) throw new Error(`unknown NBD request: ${header.toString('hex')}`);
      const reply = Buffer.concat([Buffer.from('6744669800000000', 'hex'), header.subarray(8, 16)]);
      if (kind === 'read') {
        socket.write(Buffer.concat([reply, readImage(this.#image, offset, length)]));
        continue;
      }
      const request = kind === 'write' ? { kind, offset, bytes: await read(length) } : { kind };
      // An acknowledgement that does not wait for this flush gets the time to overtake it.
      if (kind === 'flush') await sleep(2);
      if (this.fails?.(request)) {
        reply.writeUInt32BE(5, 4);
      } else {
        this.recording.events.push(request);
        if (kind === 'write') writeImage(this.#image, offset, request.bytes);
      }
      socket.write(reply);
    }
  }
}

/**
 * @param {Image} image
 * @param {number} offset
 * @param {Buffer} bytes
 */
function writeImage(image, offset, bytes) {
  for (let done = 0; done < bytes.length;) {
    const [number, at] = [Math.floor((offset + done) / BLOCK_BYTES), (offset + done) % BLOCK_BYTES];
    const part = bytes.subarray(done, done + BLOCK_BYTES - at);
    const isWhole = part.length === BLOCK_BYTES;
    image.set(number, isWhole ? part : Buffer.from(image.get(number) ?? ZEROS).fill(part, at, at + part.length));
    done += part.length;
  }
}

/**
 * @param {Image} image
 * @param {number} offset
 * @param {number} length
 */
export function readImage(image, offset, length) {
  const blocks = [];
  for (let number = Math.floor(offset / BLOCK_BYTES); number * BLOCK_BYTES < offset + length; number++) {
    blocks.push(image.get(number) ?? ZEROS);
  }
  return Buffer.concat(blocks).subarray(offset % BLOCK_BYTES, (offset % BLOCK_BYTES) + length);
}

/**
 * @param {AsyncIterable<Buffer>} stream
 * @returns {(length: number) => Promise<Buffer>}
 */
function exactReader(stream) {
  const chunks = stream[Symbol.asyncIterator]();
  let rest = Buffer.alloc(0);
  return async (length) => {
    const parts = [rest];
    for (let received = rest.length; received < length; received += parts.at(-1).length) {
      const { value, done } = await chunks.next();
      if (done) throw new Error('the connection has ended');
      parts.push(value);
    }
    const all = parts.length > 1 ? Buffer.concat(parts) : rest;
    rest = all.subarray(length);
    return all.subarray(0, length);
  };
}
