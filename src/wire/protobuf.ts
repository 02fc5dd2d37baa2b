import protobuf from 'protobufjs/minimal.js';
import { GraftError } from '../base/errors.ts';

/** A uint64: a number if it is a safe integer, otherwise a bigint, so that an error can show the exact value. */
export type WireInteger = number | bigint;

/** A varint of up to 7 bytes has 49 bits, so it is always a safe integer. */
const SAFE_VARINT_BYTES = 7;

/** The longest string whose length takes one byte on the wire. Longer ones, which are rare, are left to protobufjs. */
const MAX_SHORT_STRING = 127;

/** protobufjs's reader, with allocation-free fast paths for safe integers and short ASCII strings. */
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

  /** Returns a view of the payload as a plain array, which is faster than `subarray`. */
  override raw(start: number, end: number): Uint8Array {
    this.#memory ??= this.buf.buffer;
    return new Uint8Array(this.#memory, this.buf.byteOffset + start, end - start);
  }

  /** Skips the value of an unknown field. */
  skipField(tag: number): void {
    this.skipType(tag & 7, 0, tag >>> 3);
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

  /**
   * Reads a string. Throws for invalid UTF-8. Most strings are short ASCII ids, for which this unrolled loop is faster
   * than `stringVerify`.
   */
  text(): string {
    const { buf, pos } = this;
    const length = pos < this.len ? (buf[pos] as number) : 0xff;
    let at = pos + 1;
    const end = at + length;
    if (length > MAX_SHORT_STRING || end > this.len) return this.stringVerify();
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

  /** Reads a length-prefixed submessage, merging it into `before`, an earlier occurrence of the same field. */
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

/**
 * Reads a whole payload with a generated reader. The error names it as `what`, and ends with `hint`.
 * @throws GraftError `MALFORMED_MESSAGE` if it is not valid protobuf.
 */
export function readPayload<Raw>(what: string, payload: Uint8Array, read: (reader: WireReader) => Raw, hint = ''): Raw {
  try {
    return read(new WireReader(payload));
  } catch (cause) {
    throw new GraftError(
      'MALFORMED_MESSAGE',
      `malformed ${what}: its ${payload.length} bytes are not valid protobuf${hint}`,
      { cause },
    );
  }
}

function longInteger(varint: Uint8Array): WireInteger {
  const bits = varint.reduceRight((value, byte) => (value << 7n) | BigInt(byte & 0x7f), 0n);
  const value = BigInt.asUintN(64, bits);
  return value > Number.MAX_SAFE_INTEGER ? value : Number(value);
}

/** A safe integer takes at most 8 bytes as a varint. */
const MAX_SAFE_VARINT_BYTES = 8;

/** protobufjs's writer, with an allocation-free fast path for safe integers. */
export class WireWriter extends protobuf.BufferWriter {
  /** Preallocates the buffer, to avoid repeated doubling and copying. Call it before the first write. */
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

  /** Begins a length-prefixed submessage. `ldelim` ends it. */
  begin(tag: number): this {
    this.tag(tag).fork();
    return this;
  }

  /** Writes a uint64. */
  integer(value: WireInteger): this {
    const { buf } = this;
    let at = this.pos;
    if (typeof value === 'bigint' || !isSafe(value) || at + MAX_SAFE_VARINT_BYTES > buf.length) {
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

  /** Returns the bytes written, without copying them. Nothing may be written afterwards. */
  payload(): Uint8Array {
    return this.buf.subarray(0, this.pos);
  }
}

function isSafe(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

/** The slow path, for any 64 bits. */
function varint(value: bigint): Uint8Array {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, value);
  for (; rest > 0x7fn; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Uint8Array.of(...bytes, Number(rest));
}
