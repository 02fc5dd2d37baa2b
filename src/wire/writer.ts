import protobuf from 'protobufjs/minimal.js';
import type { WireInteger } from './reader.js';

/** The number of bytes that a safe integer may take as a varint, with 7 bits in each. */
const SAFE_VARINT_BYTES = 8;

/** Writes protobuf as protobufjs does, but quicker for safe integers, without an object for each. */
export class WireWriter extends protobuf.BufferWriter {
  /** Makes room before anything is written. Otherwise the memory doubles again and again, and is copied each time. */
  reserve(bytes: number): void {
    if (bytes > this.buf.length) this.buf = Buffer.allocUnsafe(bytes);
  }

  /** Writes a tag: a field's number and wire type. */
  tag(tag: number): this {
    if (tag > 0x7f || this.pos >= this.buf.length) {
      this.uint32(tag);
    } else {
      this.buf[this.pos++] = tag;
    }
    return this;
  }

  /** Writes a uint64. */
  integer(value: WireInteger): this {
    const { buf } = this;
    let at = this.pos;
    if (typeof value === 'bigint' || !isSafe(value) || at + SAFE_VARINT_BYTES > buf.length) {
      this.raw(varint(BigInt(value)));
      return this;
    }
    let rest = value;
    // JavaScript shifts 32 bits at most, so greater numbers are divided.
    for (; rest > 0xffff_ffff; rest = Math.floor(rest / 0x80)) buf[at++] = (rest % 0x80) | 0x80;
    for (; rest > 0x7f; rest >>>= 7) buf[at++] = (rest & 0x7f) | 0x80;
    buf[at++] = rest;
    this.pos = at;
    return this;
  }

  /**
   * Returns everything that was written. It is the writer's own memory and no copy, so nothing may be written after
   * this.
   */
  payload(): Uint8Array {
    return this.buf.subarray(0, this.pos);
  }
}

function isSafe(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

/** Encodes any 64 bits. This is the slow way, for values that are rare. */
function varint(value: bigint): Uint8Array {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, value);
  for (; rest > 0x7fn; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Uint8Array.of(...bytes, Number(rest));
}
