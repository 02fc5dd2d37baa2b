/// <reference lib="esnext.disposable" preserve="true" />

import type { SnapshotStream } from '../base/backups.ts';
import { GraftError } from '../base/errors.ts';
import { describe } from '../base/names.ts';
import type { NodeEvents } from '../base/node-events.ts';
import { notConstructible } from '../base/options.ts';
import type { NodeStatus } from '../election/node/status.ts';
import type { SnapshotOptions } from '../replica/backup/backups.ts';
import { stringifyChecked } from '../replica/machine/json-codec.ts';
import { DEFAULT_TIMEOUT_MS } from '../replica/options.ts';
import { Replica } from '../replica/replica.ts';
import type { Listener } from '../runtime/events.ts';
import { Runtime } from '../runtime/runtime.ts';
import { checkWaiting, type Waiting } from '../runtime/timeouts.ts';
import { KeyUpdates } from './calls/key-updates.ts';
import {
  checkKey,
  LIST_OPTIONS,
  type ListOptions,
  type MapTransaction,
  parseTransaction,
  RENEW_OPTIONS,
  type RenewOptions,
  SET_OPTIONS,
  type SetOptions,
  type TransactionResult,
  WATCH_OPTIONS,
  type WatchOptions,
} from './calls/map-calls.ts';
import type { MapChange } from './change-history.ts';
import { HistoryWatcher, type MapWatcher, openChangeFeed } from './change-readers.ts';
import { type KeyCommand, MAP_LIMITS, type TransactionCommand } from './commands.ts';
import type { MapOptions } from './map-options.ts';
import type { MapUsage } from './map-size.ts';
import type { MapEntry, MapPage } from './map-state.ts';
import { MapStore } from './map-store.ts';

/**
 * A map that several processes share. Each has all of it in memory. A change is committed once a majority has it on disk.
 *
 * Keys are strings. Values are whatever JSON keeps, but not `null` or `undefined`. They come back frozen. A value
 * with a part that JSON would lose, such as a `Map` or a promise, is rejected with `INVALID_VALUE`.
 */
export class ReplicatedMap<Value> implements AsyncDisposable {
  /** The replica below: `map.replica.lead(...)`, `map.replica.election.isLeader()`. */
  readonly replica: Pick<
    Replica<unknown, unknown>,
    'id' | 'election' | 'lead' | 'schedule' | 'trigger' | 'snapshot' | 'members' | 'leave'
  >;
  readonly #store: MapStore<Value>;
  readonly #updates: KeyUpdates;

  /** Starts a replica of the map, as {@link Replica.start} does. */
  static async start<Value>(options: MapOptions): Promise<ReplicatedMap<Value>> {
    const map = new ReplicatedMap(await MapStore.start<Value>(options), options);
    // A host would take an earlier read for one that its `start` function waits for, and commit a restore (rule G27).
    Replica.whenReleased(map.#store.replica, () => void map.#catchUp());
    return map;
  }

  private constructor(store: MapStore<Value>, options: MapOptions) {
    if (store?.replica === undefined) throw notConstructible('ReplicatedMap');
    const { clock, rpc, rng, timeoutMs } = options;
    this.replica = store.replica;
    this.#store = store;
    this.#updates = new KeyUpdates({
      clock: Runtime.of(clock, rpc.shared).clock,
      rng: rng ?? { next: Math.random },
      timeoutMs: timeoutMs ?? DEFAULT_TIMEOUT_MS,
    });
  }

  /**
   * Sets the value of a key. Resolves when a majority has it on disk, and this process has it in memory. Without `ttlMs`
   * the key never expires, even if its former value would have.
   * @throws GraftError as {@link Replica.propose} and {@link Replica.read}; `MAP_FULL`; with `ttlMs`, `UPGRADE_NEEDED`.
   */
  async set(key: string, value: Value, options?: SetOptions): Promise<void> {
    const write = { key: checkKey(key), value: this.#copyValue(value) };
    const { ttlMs, waiting } = parseSetOptions('set', options);
    await this.#store.write(ttlMs === undefined ? write : { conditions: [], writes: [{ ...write, ttlMs }] }, waiting);
  }

  /**
   * Removes a key.
   * @returns whether it was there.
   * @throws GraftError as {@link Replica.propose} and {@link Replica.read}.
   */
  async delete(key: string, options?: Waiting): Promise<boolean> {
    return (await this.#store.write({ key: checkKey(key) }, options)).outcome === 'changed';
  }

  /**
   * Returns the newest value of a key: everything that was set before this call, by any process, is seen.
   * @throws GraftError as {@link Replica.read}.
   */
  async get(key: string, options?: Waiting): Promise<Value | undefined> {
    return (await this.#store.get(checkKey(key), options))?.value;
  }

  /** Reads as {@link get} does, and also returns the key's version and when it expires. */
  async getEntry(key: string, options?: Waiting): Promise<MapEntry<Value> | undefined> {
    return await this.#store.get(checkKey(key), options);
  }

  /**
   * Returns a page of keys in the order of `<`. Each page is a linearizable read of its own.
   * @throws GraftError as {@link Replica.read}.
   */
  async list(options: ListOptions = {}): Promise<MapPage<Value>> {
    const signal = checkWaiting('list', options, LIST_OPTIONS);
    const { prefix = '', after, limit = MAP_LIMITS.defaultPageKeys } = options;
    return await this.#store.list({ prefixes: [prefix], after, limit }, { signal });
  }

  /** Returns the local value without waiting. It may be a moment old, or older where no leader is reached. */
  peek(key: string): Value | undefined {
    return typeof key === 'string' ? this.#store.machine.get(key)?.value : undefined;
  }

  /**
   * Lists all local keys and values, as {@link peek} returns them, in the order in which the keys were created. It copies
   * and sorts them in one step, so use {@link list} for a large map.
   */
  peekAll(): readonly (readonly [key: string, value: Value])[] {
    const entries = [...this.#store.machine.view().stored()];
    return entries.sort((one, other) => one.created - other.created).map(({ key, value }) => [key, value]);
  }

  /** Returns the local number of keys, their size and its limit, without waiting. */
  usage(): MapUsage {
    return this.#store.usage;
  }

  /**
   * Replaces a value by one that is computed from it, so that no change by others is lost. `change` is called again with the
   * newest value whenever somebody else was quicker. It gets undefined for a key that is not there, and returns undefined
   * to remove it. It may be async. Without `ttlMs` the key expires when it would have before.
   *
   * Nothing is written if it returns the same value, so `ttlMs` does not renew the key then: use {@link renew}. Otherwise
   * those who wait for a lock with `(now) => now ?? me` would keep it alive after its holder has died.
   *
   * Concurrent updates of one key queue up for their writes. `timeoutMs` limits each read and write, not the whole call.
   * A call first runs `change` without waiting, and runs it again in its turn if the value has changed. It overtakes a
   * `change` that hangs or is much slower than its own, and does not wait at all if it changes nothing. After repeated
   * conflicts with other processes, the queue backs off for a random time of up to a second. A waiting call fails, and
   * is not applied, if the requests ahead of it have kept failing for `timeoutMs`, or if 100,000 calls wait for its key.
   *
   * @returns the value that the key has now.
   * @throws GraftError as {@link set}; `BUSY` if the key's queue is full or keeps failing; whatever `change` throws.
   */
  async update(
    key: string,
    change: (now: Value | undefined) => Value | undefined | PromiseLike<Value | undefined>,
    options?: SetOptions,
  ): Promise<Value | undefined> {
    if (typeof change !== 'function') {
      throw new GraftError(
        'INVALID_OPTION',
        'the second argument of update() is not a function: use set() to give a value',
      );
    }
    const { ttlMs, waiting } = parseSetOptions('update', options);
    return await this.#updates.run<Value>(checkKey(key), {
      change,
      signal: waiting?.signal,
      read: () => this.#store.get(key, waiting),
      prepare: (now, value) => {
        const command = replacement(key, now, value === undefined ? undefined : this.#copyValue(value), ttlMs);
        return async () => (await this.#store.write(command, waiting)).outcome === 'changed';
      },
    });
  }

  /**
   * Makes a key expire `ttlMs` from now. Its value and version stay, and readers of changes are not told.
   * @returns false if the key does not exist, has expired, or does not have `version`.
   * @throws GraftError as {@link set}.
   */
  async renew(key: string, options: RenewOptions): Promise<boolean> {
    const signal = checkWaiting('renew', options, RENEW_OPTIONS);
    const { ttlMs, version } = options;
    const conditions = version === undefined ? [] : [{ key, version }];
    const writes = [{ key: checkKey(key), ttlMs }];
    return (await this.#store.write({ conditions, writes }, { signal })).outcome === 'changed';
  }

  /**
   * Makes all writes atomically if all conditions hold, and otherwise none.
   *
   * @example
   * const job = await map.getEntry('queued/7');
   * if (job !== undefined) await map.transaction({
   *   conditions: [{ key: job.key, version: job.version }],
   *   writes: [{ key: job.key, delete: true }, { key: 'running/7', value: job.value }],
   * });
   * @throws GraftError as {@link Replica.propose} and {@link Replica.read}; `MAP_FULL`; `UPGRADE_NEEDED`.
   */
  async transaction(transaction: MapTransaction<Value>, options?: Waiting): Promise<TransactionResult> {
    const command = parseTransaction(transaction, (value) => this.#copyValue(value));
    const { version = 0, conflicts } = await this.#store.write(command, options);
    return conflicts === undefined ? { succeeded: true, version } : { succeeded: false, conflicts };
  }

  /**
   * Returns the changes after a version, in order and without gaps, with those of one transaction together. They end when
   * the map closes. The iteration fails with `VERSION_TOO_OLD` if this replica does not have all of them, at the start or
   * because the reader has fallen behind, and at the start as {@link Replica.read} does.
   *
   * @example
   * const { entries, version } = await map.list({ prefix: 'flags/' });
   * for await (const { changes } of map.watch({ prefix: 'flags/', after: version })) console.log(changes);
   */
  watch(options: WatchOptions = {}): MapWatcher<Value> {
    checkWaiting('watch', options, WATCH_OPTIONS);
    return new HistoryWatcher(this.#store, options);
  }

  /**
   * Returns all changes from now on, in order. After a start, they begin when this process has caught up with the others.
   * They end when the map closes, for whatever reason. A reader that falls behind by more than 10 000 changes gets the
   * error `CHANGES_MISSED`.
   *
   * @example
   * for await (const { key, value } of owners.changes()) console.log(key, value);
   */
  changes(): AsyncIterableIterator<MapChange<Value>> {
    return openChangeFeed(this.#store);
  }

  /** The status of the replica, as {@link Replica.status} returns it. */
  status(): NodeStatus {
    return this.#store.replica.election.status();
  }

  /** Adds a listener, as {@link Replica.on} does. For changes of keys, use {@link watch}. */
  on<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.#store.replica.election.on(name, listener);
    return this;
  }

  /** Like {@link on}, for the next event only. */
  once<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.#store.replica.election.once(name, listener);
    return this;
  }

  /** Removes a listener. */
  off<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    this.#store.replica.election.off(name, listener);
    return this;
  }

  /** The name by which `once()` and `on()` of `node:events` call {@link off}. */
  removeListener<Name extends keyof NodeEvents>(name: Name, listener: Listener<Name>): this {
    return this.off(name, listener);
  }

  /** Makes a backup, as {@link Replica.snapshot} does. */
  snapshot(options?: SnapshotOptions): Promise<SnapshotStream> {
    return this.#store.replica.snapshot(options);
  }

  /** Closes the replica, as {@link Replica.close} does. */
  async close(): Promise<void> {
    await this.#store.replica.close();
  }

  /** Closes the map when an `await using` block ends. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Returns what JSON makes of the value. The caller may change its own before the command is encoded. */
  #copyValue(value: Value): Value {
    if (value === undefined || value === null) {
      throw new GraftError('INVALID_OPTION', `the value is ${describe(value)}: use delete() to remove a key`);
    }
    // JSON leaves functions and symbols out, which would remove the key. It makes null of numbers like NaN.
    const kept = typeof value === 'number' ? JSON.stringify(value) : stringifyChecked(value, 'value');
    if (kept !== undefined && kept !== 'null') return typeof value === 'string' ? value : JSON.parse(kept);
    throw new GraftError('INVALID_OPTION', `the value is ${describe(value)}: give one that JSON keeps`);
  }

  /** Reads until a leader answers, or the replica closes. Then this process has caught up. */
  async #catchUp(): Promise<void> {
    while (this.#store.caughtUpAt === undefined) {
      try {
        await this.#store.catchUp();
      } catch (error) {
        if (!(error instanceof GraftError && NOT_YET.has(error.code))) return;
      }
    }
  }
}

/** The codes of a read that has timed out without a leader. */
const NOT_YET: ReadonlySet<string> = new Set(['NO_LEADER', 'NO_ANSWER']);

function parseSetOptions(
  call: string,
  options: SetOptions | undefined,
): { ttlMs?: number | undefined; waiting?: Waiting } {
  if (options === undefined) return {};
  return { waiting: { signal: checkWaiting(call, options, SET_OPTIONS) }, ttlMs: options.ttlMs };
}

/** Returns the command that replaces `now`, unless it has changed. Only one with `ttlMs` needs machine version 2. */
function replacement<Value>(
  key: string,
  now: MapEntry<Value> | undefined,
  value: Value | undefined,
  ttlMs: number | undefined,
): KeyCommand<Value> | TransactionCommand<Value> {
  const version = now?.version ?? 0;
  if (value === undefined) return { key, version };
  // A renewal keeps the version, so the key may have got a deadline since it was read.
  if (ttlMs === undefined) return { key, version, value, keepsExpiry: true };
  return { conditions: [{ key, version }], writes: [{ key, value, ttlMs }] };
}
