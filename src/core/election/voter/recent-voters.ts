/** The times at which a voter was heard. */
interface Sighting {
  firstMs: number;
  lastMs: number;
}

/**
 * Remembers the voters that were heard lately, in a cluster that is known by its size alone. They are the evidence that
 * more voters are alive than the size (rule 3, cluster). Two voters count as alive together only when the older one was
 * heard again after the newer one was first heard. So a process and its replacement do not count as two.
 */
export class RecentVoters {
  readonly #self: string;
  readonly #size: number;
  readonly #windowMs: number;
  readonly #heard = new Map<string, Sighting>();

  /** @param windowMs a voter that was silent for longer is forgotten. */
  constructor(self: string, size: number, windowMs: number) {
    this.#self = self;
    this.#size = size;
    this.#windowMs = windowMs;
  }

  /** Notes that `voter` was heard. Returns true when more voters than the size are alive. */
  hear(voter: string, nowMs: number): boolean {
    if (voter === this.#self) return false;
    const sighting = this.#heard.get(voter);
    if (sighting !== undefined && nowMs - sighting.lastMs <= this.#windowMs) {
      sighting.lastMs = nowMs;
    } else {
      this.#heard.delete(voter);
      this.#heard.set(voter, { firstMs: nowMs, lastMs: nowMs });
      this.#bound();
    }
    // Below the size even together with this voter itself: nothing to compare, and nothing allocated.
    return this.#heard.size >= this.#size && this.hasSurplus(nowMs);
  }

  /** Tells whether more voters than the size, this node included, were alive at one instant within the window. */
  hasSurplus(nowMs: number): boolean {
    for (const { firstMs: instantMs, lastMs } of this.#heard.values()) {
      if (nowMs - lastMs > this.#windowMs) continue;
      let alive = 1;
      for (const other of this.#heard.values()) {
        if (nowMs - other.lastMs <= this.#windowMs && other.firstMs <= instantMs && instantMs <= other.lastMs)
          alive += 1;
      }
      if (alive > this.#size) return true;
    }
    return false;
  }

  /** The ids that were heard within the window. The one that was first heard longest ago comes first. */
  alive(nowMs: number): string[] {
    return [...this.#heard].filter(([, { lastMs }]) => nowMs - lastMs <= this.#windowMs).map(([voter]) => voter);
  }

  /** Forgets the longest known voters first: a flood of made-up ids must not grow memory. */
  #bound(): void {
    if (this.#heard.size <= this.#size * 2 + 8) return;
    const oldest = this.#heard.keys().next();
    if (!oldest.done) this.#heard.delete(oldest.value);
  }
}
