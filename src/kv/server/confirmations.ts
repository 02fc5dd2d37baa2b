import type { MapStore } from '../../map/map-store.ts';
import { pause } from '../../runtime/timeouts.ts';
import { KvError } from './kv-error.ts';

/** The most reads in one interval, however many watchers there are. */
const MAX_COHORTS = 50;

interface ConfirmedWatcher {
  confirm(version: number): void;
  endAfterChanges(error: KvError): void;
}

interface Cohort {
  readonly watchers: Set<ConfirmedWatcher>;
  readonly ended: AbortController;
}

/**
 * Confirms with periodic linearizable reads that change streams are up to date, and ends them if the replica is partitioned.
 * Their readers would mistake the silence for an unchanged map. Watchers that began at the same point of the interval share
 * a read. With one read for all, a change could have to wait behind thousands of confirmations.
 */
export class Confirmations {
  readonly #store: MapStore<string>;
  readonly #everyMs: number;
  readonly #cohorts = new Map<number, Cohort>();

  constructor(store: MapStore<string>, everyMs: number) {
    this.#store = store;
    this.#everyMs = everyMs;
  }

  /** Returns a function that removes the watcher. */
  add(watcher: ConfirmedWatcher): () => void {
    const phase = Math.floor((MAX_COHORTS * performance.now()) / this.#everyMs) % MAX_COHORTS;
    const cohort = this.#cohorts.getOrInsertComputed(phase, () => ({
      watchers: new Set(),
      ended: new AbortController(),
    }));
    if (cohort.watchers.add(watcher).size === 1) void this.#keepConfirming(cohort);
    return () => {
      cohort.watchers.delete(watcher);
      if (cohort.watchers.size > 0) return;
      cohort.ended.abort();
      this.#cohorts.delete(phase);
    };
  }

  async #keepConfirming({ watchers, ended: { signal } }: Cohort): Promise<void> {
    for (;;) {
      await pause(this.#everyMs, signal);
      if (signal.aborted) return;
      // The read says nothing about a watcher that begins after it.
      const present = [...watchers];
      try {
        await this.#store.catchUp({ signal });
        for (const watcher of present) watcher.confirm(this.#store.machine.version);
      } catch (cause) {
        const error = KvError.of(cause);
        for (const watcher of present) watcher.endAfterChanges(error);
      }
    }
  }
}
