// The two ways in which `ReplicatedMap` reads its history of changes: `watch()` and `changes()`.

import { GraftError } from '../base/errors.ts';
import { AsyncQueue } from '../runtime/async-queue.ts';
import { untilAborted } from '../runtime/timeouts.ts';
import type { MapWatcher } from './calls/map-calls.ts';
import type { ChangeCursor, MapChange, MapChanges } from './change-history.ts';
import type { WatchOptions } from './map-options.ts';
import type { MapStore } from './map-store.ts';

export type { MapWatcher } from './calls/map-calls.ts';

/** A consumer that never waits for I/O would otherwise read the whole history in one turn of the event loop. */
const CHANGES_PER_TURN = 2_000;

/** Pulls from the shared history, and buffers nothing. */
export class HistoryWatcher<Value> implements MapWatcher<Value> {
  readonly #store: MapStore<Value>;
  readonly #options: WatchOptions;
  readonly #after: number | undefined;
  #cursor: ChangeCursor<Value> | undefined;
  /** Settles after the newest call of `next()`, so that concurrent calls get the changes in order. */
  #turn: Promise<unknown> = Promise.resolve();
  #wake: (() => void) | undefined;
  #changesInTurn = 0;
  #isEnded = false;

  constructor(store: MapStore<Value>, options: WatchOptions) {
    this.#store = store;
    this.#options = { ...options };
    this.#after = options.after ?? startOfChanges(store);
  }

  get version(): number | undefined {
    return this.#cursor?.version ?? this.#after;
  }

  next(): Promise<IteratorResult<MapChanges<Value>, undefined>> {
    const result = this.#turn.then(() => this.#take());
    this.#turn = result.catch(() => this.return());
    return result;
  }

  return(): Promise<IteratorResult<MapChanges<Value>, undefined>> {
    this.#isEnded = true;
    this.#wake?.();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #take(): Promise<IteratorResult<MapChanges<Value>, undefined>> {
    const { history } = this.#store.machine;
    if (this.#cursor === undefined && !this.#isEnded) this.#cursor = await this.#open();
    if (this.#changesInTurn >= CHANGES_PER_TURN && !history.isClosed) {
      this.#changesInTurn = 0;
      await this.#store.pause();
    }
    while (this.#cursor !== undefined && !this.#isEnded) {
      this.#options.signal?.throwIfAborted();
      const value = this.#cursor.next();
      if (value !== undefined) {
        this.#changesInTurn += value.changes.length;
        return { done: false, value };
      }
      if (history.isClosed) break;
      await this.#untilChanged();
    }
    return await this.return();
  }

  /** Returns undefined if the map has closed. */
  async #open(): Promise<ChangeCursor<Value> | undefined> {
    const { prefix = '', signal } = this.#options;
    try {
      if (this.#after === undefined) await this.#store.catchUp({ signal });
      const after = this.#after ?? this.#store.caughtUpAt ?? 0;
      return await this.#store.follow({ after, prefixes: [prefix] }, { signal });
    } catch (error) {
      if (error instanceof GraftError && error.code === 'NODE_CLOSED') return undefined;
      throw error;
    }
  }

  async #untilChanged(): Promise<void> {
    const { listeners } = this.#store.machine.history;
    const { promise: changed, resolve: wake } = Promise.withResolvers<void>();
    this.#wake = wake;
    listeners.add(wake);
    try {
      await untilAborted(changed, this.#options.signal);
    } finally {
      listeners.delete(wake);
    }
  }
}

/** Undefined until the process has caught up: before that, it replays old changes. */
function startOfChanges<Value>({ caughtUpAt, machine }: MapStore<Value>): number | undefined {
  return caughtUpAt === undefined ? undefined : machine.version;
}

const MAX_BUFFERED_CHANGES = 10_000;

/** Returns the iterator of `changes()`, which has a buffer of its own and continues after a snapshot. */
export function openChangeFeed<Value>(store: MapStore<Value>): AsyncQueue<MapChange<Value>> {
  const { history } = store.machine;
  const start = startOfChanges(store);
  let cursor: ChangeCursor<Value> | undefined;
  const feed = new AsyncQueue<MapChange<Value>>({
    capacity: MAX_BUFFERED_CHANGES,
    overflow: { fail: () => changesMissed(`more than ${MAX_BUFFERED_CHANGES} changes waited to be read`) },
    onEnd: () => history.listeners.delete(pull),
  });
  function pull(): void {
    const after = start ?? store.caughtUpAt;
    try {
      if (after !== undefined) cursor ??= history.cursor({ after, prefixes: [''], acceptsGaps: true });
      for (let batch = cursor?.next(); batch !== undefined; batch = cursor?.next()) {
        for (const { key, value } of batch.changes) feed.push({ key, value });
      }
    } catch {
      feed.fail(changesMissed('a snapshot or a recovery has changed more keys than can be listed'));
    }
    if (history.isClosed) feed.end();
  }
  history.listeners.add(pull);
  pull();
  return feed;
}

function changesMissed(reason: string): GraftError {
  return new GraftError('CHANGES_MISSED', `${reason}: read the whole state, and then the changes again`);
}
