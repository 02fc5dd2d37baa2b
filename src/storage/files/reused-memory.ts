/** Larger buffers are not kept, so that a rare large write does not hold its memory forever. */
const MAX_KEPT_BYTES = 4 * 1_048_576;
/** What a quiet log keeps. */
const MAX_PINNED_BYTES = 64 * 1024;

/**
 * A buffer that consecutive writes reuse. V8 counts each new buffer toward its next full garbage collection, so a busy
 * log would otherwise trigger several per second. A large buffer is held weakly: a busy log allocates it once after each
 * full collection, and a quiet one gives it up without needing a timer.
 */
export class ReusedMemory {
  #small = Buffer.alloc(0);
  #large: WeakRef<ArrayBufferLike> | undefined;
  #pages: WeakRef<Uint8Array> | undefined;

  /** Returns `length` bytes, which may contain old data. They are valid until the next call. */
  take(length: number): Buffer {
    if (length <= this.#small.length) return this.#small.subarray(0, length);
    const large = length > MAX_PINNED_BYTES ? this.#large?.deref() : undefined;
    if (large !== undefined && length <= large.byteLength) return Buffer.from(large, 0, length);
    const bytes = Buffer.alloc(length);
    if (length <= MAX_PINNED_BYTES) this.#small = bytes;
    else if (length <= MAX_KEPT_BYTES) this.#large = new WeakRef(bytes.buffer);
    return bytes;
  }

  /**
   * Returns `length` zeros for a new file, valid until the next call of either method. Large ones have pages of their own,
   * since `malloc` would keep the memory from the system after a collection.
   */
  takeZeros(length: number): Uint8Array {
    if (length <= MAX_PINNED_BYTES) return this.take(length).fill(0);
    const kept = this.#pages?.deref();
    if (kept !== undefined && length <= kept.length) return kept.subarray(0, length).fill(0);
    const bytes = allocatePages(length);
    if (length <= MAX_KEPT_BYTES) this.#pages = new WeakRef(bytes);
    return bytes;
  }
}

/** Allocates page-aligned zeros. V8 gives a resizable buffer pages of its own, and other buffers come from `malloc`. */
export function allocatePages(length: number): Uint8Array {
  return new Uint8Array(new ArrayBuffer(length, { maxByteLength: length }));
}
