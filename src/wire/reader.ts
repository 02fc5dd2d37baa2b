import protobuf from 'protobufjs/minimal.js';

/** A uint64. Safe integers are numbers. Greater values are bigints, so that an error can show exactly what was sent. */
export type WireInteger = number | bigint;

/** The number of bytes of a varint that always hold a safe integer: 7 bytes carry 49 bits. */
const SAFE_VARINT_BYTES = 7;

/** The longest string whose length takes one byte on the wire. Longer ones, which are rare, are left to protobufjs. */
const LONGEST_SHORT_STRING = 127;

/**
 * Reads protobuf as protobufjs does, but quicker for the values in every message: safe integers, without an object for
 * each, and short ASCII strings. Everything else is left to protobufjs.
 */
export class WireReader extends protobuf.Reader {
  #memory: ArrayBufferLike | undefined;

  constructor(payload: Uint8Array) {
    // An ArrayBuffer has no `length`, and would be read as an empty message. Jest runs tests in a context with a
    // `Uint8Array` of its own, and there only `Buffer.isBuffer` recognises a Buffer.
    const isBytes = payload instanceof Uint8Array || Buffer.isBuffer(payload);
    if (!isBytes) throw new TypeError('a payload is a Uint8Array');
    super(payload);
  }

  override tag(): number {
    const { buf, pos } = this;
    const byte = pos < this.len ? (buf[pos] as number) : 0xff;
    if (byte > 0x7f) return super.tag();
    this.pos = pos + 1;
    return byte;
  }

  /** Returns a part of the payload, as a plain array. That takes less time than `subarray`. */
  override raw(start: number, end: number): Uint8Array {
    this.#memory ??= this.buf.buffer;
    return new Uint8Array(this.#memory, this.buf.byteOffset + start, end - start);
  }

  /** Reads a uint64. */
  integer(): WireInteger {
    const { buf, pos } = this;
    const end = Math.min(this.len, pos + SAFE_VARINT_BYTES);
    let value = 0;
    let weight = 1;
    for (let at = pos; at < end; at++) {
      const byte = buf[at] as number;
      value += (byte & 0x7f) * weight;
      if (byte < 0x80) {
        this.pos = at + 1;
        return value;
      }
      weight *= 0x80;
    }
    // protobufjs checks that this is a varint. The value is computed from the bytes, since protobufjs would round it
    // where the package `long` is not installed.
    this.uint64();
    return longInteger(buf.subarray(pos, this.pos));
  }

  /** Reads a string. Bytes that are no UTF-8 are an error. */
  text(): string {
    const { buf, pos } = this;
    const length = pos < this.len ? (buf[pos] as number) : 0xff;
    let at = pos + 1;
    const end = at + length;
    if (length > LONGEST_SHORT_STRING || end > this.len) return this.stringVerify();
    let text = '';
    let bits = 0;
    for (; end - at >= 4; at += 4) {
      const a = buf[at] as number;
      const b = buf[at + 1] as number;
      const c = buf[at + 2] as number;
      const d = buf[at + 3] as number;
      bits |= a | b | c | d;
      text += String.fromCharCode(a, b, c, d);
    }
    if (end - at >= 2) {
      const a = buf[at++] as number;
      const b = buf[at++] as number;
      bits |= a | b;
      text += String.fromCharCode(a, b);
    }
    if (end - at === 1) {
      const a = buf[at] as number;
      bits |= a;
      text += String.fromCharCode(a);
    }
    if (bits > 0x7f) return this.stringVerify();
    this.pos = end;
    return text;
  }

  /**
   * Reads a length-prefixed submessage with `read`. `before` is an earlier one of the same field, into which it is
   * merged.
   */
  nested<Fields>(read: (reader: this, before: Fields | undefined) => Fields, before: Fields | undefined): Fields {
    const length = this.size();
    const end = this.pos + length;
    const outer = this.len;
    if (end > outer) throw new RangeError(`index out of range: ${this.pos} + ${length} > ${outer}`);
    this.len = end;
    const fields = read(this, before);
    this.len = outer;
    return fields;
  }
}

function longInteger(varint: Uint8Array): WireInteger {
  const bits = varint.reduceRight((value, byte) => (value << 7n) | BigInt(byte & 0x7f), 0n);
  const value = BigInt.asUintN(64, bits);
  return value > Number.MAX_SAFE_INTEGER ? value : Number(value);
}
