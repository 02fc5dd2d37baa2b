/** The budget for calls, and what each counts for besides its request. */
const CALLS = { bytes: 32 * 1_048_576, overheadBytes: 2_048 } as const;

/**
 * Bounds the calls that wait on a host, or those that run on it. It is separate from the budget for commands, or the accepted
 * calls would leave no room for their own writes.
 */
export class CallBudget {
  readonly #bytesOf = new Map<string, number>();
  #freeBytes: number = CALLS.bytes;
  #onEmpty: (() => void) | undefined;

  has(name: string): boolean {
    return this.#bytesOf.has(name);
  }

  /** A group may hold as much as is left free, so those without a quorum cannot block the others. */
  tryAdd(name: string, request: Uint8Array): boolean {
    const ownBytes = this.#bytesOf.get(name) ?? 0;
    const bytes = request.length + CALLS.overheadBytes;
    if (Math.max(ownBytes, bytes) > this.#freeBytes) return false;
    this.#bytesOf.set(name, ownBytes + bytes);
    this.#freeBytes -= bytes;
    return true;
  }

  remove(name: string, request: Uint8Array): void {
    const bytes = request.length + CALLS.overheadBytes;
    const ownBytes = (this.#bytesOf.get(name) ?? 0) - bytes;
    this.#freeBytes += bytes;
    if (ownBytes > 0) this.#bytesOf.set(name, ownBytes);
    else this.#bytesOf.delete(name);
    if (this.#bytesOf.size === 0) this.#onEmpty?.();
  }

  /** For one waiter only. */
  untilEmpty(): Promise<void> {
    return new Promise((resolve) => {
      this.#onEmpty = resolve;
      if (this.#bytesOf.size === 0) resolve();
    });
  }
}
