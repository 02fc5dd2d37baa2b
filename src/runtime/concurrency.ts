/** A semaphore that serves its callers in order. */
export class Permits {
  #free: number;
  readonly #waiting: (() => void)[] = [];

  constructor(count: number) {
    this.#free = count;
  }

  /** Resolves with a function that returns the permit. Calling that twice is harmless. */
  async acquire(place: 'first' | 'last' = 'last'): Promise<() => void> {
    if (this.#free > 0) this.#free -= 1;
    else await new Promise<void>((resolve) => this.#waiting[place === 'last' ? 'push' : 'unshift'](resolve));
    return this.#grant();
  }

  /** Like {@link acquire}, but returns undefined if no permit is free. */
  tryAcquire(): (() => void) | undefined {
    if (this.#free <= 0) return undefined;
    this.#free -= 1;
    return this.#grant();
  }

  #grant(): () => void {
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      const next = this.#waiting.shift();
      if (next === undefined) this.#free += 1;
      else next();
    };
  }
}

/** Calls `action` for each item, `limit` at a time. After a failure it begins no more, and rejects once the others have ended. */
export async function forEachAtOnce<Item>(
  items: readonly Item[],
  limit: number,
  action: (item: Item, at: number) => Promise<void>,
): Promise<void> {
  const queue = items.entries();
  const failures: unknown[] = [];
  const work = async (): Promise<void> => {
    for (const [at, item] of queue) {
      if (failures.length > 0) return;
      await action(item, at).catch((error: unknown) => failures.push(error));
    }
  };
  await Promise.all(Array.from({ length: limit }, work));
  if (failures.length > 0) throw failures[0];
}
