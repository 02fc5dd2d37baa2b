/** The most bytes that are kept. A rare long write must not hold its memory for ever. */
const MOST_BYTES = 4 * 1_048_576;

/**
 * Memory for one write after the other. V8 counts each new buffer towards its next full garbage collection. With new
 * buffers, a busy log has several of those a second.
 */
export class ReusedMemory {
  #kept = Buffer.alloc(0);

  /** Returns `length` bytes, which may still hold an earlier write. They belong to the caller until the next call. */
  take(length: number): Buffer {
    if (length <= this.#kept.length) return this.#kept.subarray(0, length);
    const bytes = Buffer.alloc(length);
    if (length <= MOST_BYTES) this.#kept = bytes;
    return bytes;
  }
}
