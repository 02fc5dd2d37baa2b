import type { Timer } from './clock.js';

/** Hears how late a tick came, in milliseconds. */
type OnLate = (lateMs: number) => void;

/** Finds out when the event loop is late. All that watch it with the same interval share one timer. */
export class DelayWatch {
  readonly #ticks = new Map<number, DelayTicks>();

  /** {@inheritDoc Clock.watchDelay} */
  watch(everyMs: number, onLate: OnLate): Timer {
    const ticks = this.#ticks.get(everyMs) ?? new DelayTicks(everyMs);
    this.#ticks.set(everyMs, ticks);
    const watcher = { onLate };
    ticks.watchers.add(watcher);
    return {
      cancel: () => {
        ticks.watchers.delete(watcher);
        if (ticks.watchers.size > 0 || this.#ticks.get(everyMs) !== ticks) return;
        ticks.stop();
        this.#ticks.delete(everyMs);
      },
    };
  }
}

class DelayTicks {
  readonly watchers = new Set<{ readonly onLate: OnLate }>();
  readonly #everyMs: number;
  readonly #interval: NodeJS.Timeout;
  #dueMs: number;

  constructor(everyMs: number) {
    this.#everyMs = everyMs;
    this.#dueMs = performance.now() + everyMs;
    this.#interval = setInterval(() => this.#tick(), everyMs).unref();
  }

  stop(): void {
    clearInterval(this.#interval);
  }

  #tick(): void {
    const nowMs = performance.now();
    const lateMs = nowMs - this.#dueMs;
    this.#dueMs = nowMs + this.#everyMs;
    if (lateMs > this.#everyMs) for (const { onLate } of this.watchers) onLate(lateMs);
  }
}
