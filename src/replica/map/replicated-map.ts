/// <reference lib="esnext.disposable" preserve="true" />

import type { SnapshotStream } from '../../base/backups.js';
import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { AsyncQueue } from '../../runtime/async-queue.js';
import { untilAborted, type Waiting } from '../../runtime/timeouts.js';
import type { SnapshotOptions } from '../backups.js';
import { JsonCheck, jsonCodec } from '../json-codec.js';
import type { ReplicationOptions } from '../options.js';
import { Replica } from '../replica.js';
import { isThenable } from '../state-machine.js';
import { type MapChange, type MapCommand, MapMachine, type VersionedValue } from './map-machine.js';

/**
 * A map that several processes share. Each has all of it in memory. A change is committed once a majority has it on disk.
 *
 * Keys are strings. Values are whatever JSON keeps, but not `null` or `undefined`. They come back frozen. A value
 * whose content JSON would lose, such as a `Map` or a promise, is rejected with `INVALID_VALUE`.
 */
export class ReplicatedMap<Value> implements AsyncDisposable {
  /** The replica below: `map.replica.lead(...)`, `map.replica.election.isLeader()`. */
  readonly replica: Pick<
    Replica<MapCommand<Value>, boolean>,
    'id' | 'election' | 'lead' | 'schedule' | 'snapshot' | 'members' | 'leave'
  >;
  readonly #replica: Replica<MapCommand<Value>, boolean, MapMachine<Value>>;
  readonly #machine: MapMachine<Value>;
  readonly #feeds: ChangeFeeds<MapChange<Value>>;
  readonly #json = new JsonCheck('value');

  /** Starts a replica of the map, as {@link Replica.start} does. */
  static async start<Value>(options: ReplicationOptions): Promise<ReplicatedMap<Value>> {
    const feeds = new ChangeFeeds<MapChange<Value>>();
    const machine = new MapMachine<Value>((change) => feeds.push(change));
    // The map checks each value itself, before it waits for a leader.
    const codec = jsonCodec<MapCommand<Value>>(JSON);
    const replica = await Replica.start<MapCommand<Value>, boolean, MapMachine<Value>>({ codec, ...options, machine });
    // The replica may also close by itself.
    replica.election.on('stateChange', ({ to }) => {
      if (to === 'CLOSED') feeds.close();
    });
    const map = new ReplicatedMap(replica, machine, feeds);
    void map.#catchUp();
    return map;
  }

  private constructor(
    replica: Replica<MapCommand<Value>, boolean, MapMachine<Value>>,
    machine: MapMachine<Value>,
    feeds: ChangeFeeds<MapChange<Value>>,
  ) {
    this.replica = replica;
    this.#replica = replica;
    this.#machine = machine;
    this.#feeds = feeds;
  }

  /**
   * Sets the value of a key. Resolves when a majority has it on disk, and this process has it in memory.
   * @throws GraftError as {@link Replica.propose} and {@link Replica.read}.
   */
  async set(key: string, value: Value, options?: Waiting): Promise<void> {
    await this.#propose({ key: checkKey(key), value: this.#checkValue(value) }, options);
  }

  /**
   * Removes a key.
   * @returns whether it was there.
   * @throws GraftError as {@link Replica.propose} and {@link Replica.read}.
   */
  async delete(key: string, options?: Waiting): Promise<boolean> {
    return await this.#propose({ key: checkKey(key) }, options);
  }

  /**
   * Returns the newest value of a key: everything that was set before this call, by any process, is seen.
   * @throws GraftError as {@link Replica.read}.
   */
  async get(key: string, options?: Waiting): Promise<Value | undefined> {
    return (await this.#read(key, options))?.value;
  }

  /** Returns the local value without waiting. It may be a moment old, or older where no leader is reached. */
  peek(key: string): Value | undefined {
    return this.#machine.values.get(key)?.value;
  }

  /** Lists all local keys and values, as {@link peek} returns them. */
  peekAll(): readonly (readonly [key: string, value: Value])[] {
    return [...this.#machine.values].map(([key, { value }]) => [key, value]);
  }

  /**
   * Replaces a value by one that is computed from it, so that no change by others is lost. `change` is called again with the
   * newest value whenever somebody else was quicker. It gets undefined for a key that is not there, and returns undefined
   * to remove it. Nothing is written if it returns the same value. It may be async.
   *
   * @returns the value that the key has now.
   * @throws GraftError as {@link Replica.propose} and {@link Replica.read}; whatever `change` throws.
   */
  async update(
    key: string,
    change: (now: Value | undefined) => Value | undefined | PromiseLike<Value | undefined>,
    options?: Waiting,
  ): Promise<Value | undefined> {
    if (typeof change !== 'function') {
      throw new GraftError(
        'INVALID_OPTION',
        'the second argument of update() is not a function: use set() to give a value',
      );
    }
    for (;;) {
      const now = await this.#read(key, options);
      const changed = change(now?.value);
      const value = isThenable(changed) ? await untilAborted(Promise.resolve(changed), options?.signal) : changed;
      if (value === now?.value) return value;
      const version = now?.version ?? 0;
      const command = value === undefined ? { key, version } : { key, version, value: this.#checkValue(value) };
      if (await this.#propose(command, options)) return value;
    }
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
    return this.#feeds.open();
  }

  /** Makes a backup, as {@link Replica.snapshot} does. */
  snapshot(options?: SnapshotOptions): Promise<SnapshotStream> {
    return this.#replica.snapshot(options);
  }

  /** Closes the replica, as {@link Replica.close} does. */
  async close(): Promise<void> {
    await this.#replica.close();
  }

  /** Closes the map when an `await using` block ends. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #checkValue(value: Value): Value {
    if (value === undefined || value === null) {
      throw new GraftError('INVALID_OPTION', `the value is ${describe(value)}: use delete() to remove a key`);
    }
    // JSON leaves functions and symbols out, which would remove the key. It makes null of numbers like NaN.
    const kept = this.#json.stringify(value);
    if (kept !== undefined && kept !== 'null') return value;
    throw new GraftError('INVALID_OPTION', `the value is ${describe(value)}: give one that JSON keeps`);
  }

  async #read(key: string, options: Waiting | undefined): Promise<VersionedValue<Value> | undefined> {
    checkKey(key);
    return await this.#replica.read(({ values }) => {
      this.#feeds.begin();
      return values.get(key);
    }, options);
  }

  /** Proposes a change. The first one waits until this process has caught up, so that `changes()` includes it. */
  async #propose(command: MapCommand<Value>, options: Waiting | undefined): Promise<boolean> {
    if (!this.#feeds.hasBegun) await this.#read(command.key, options);
    return await this.#replica.propose(command, options);
  }

  /** Reads until a leader answers, or the replica closes. Then this process has caught up. */
  async #catchUp(): Promise<void> {
    while (!this.#feeds.hasBegun) {
      try {
        await this.#read('', undefined);
      } catch (error) {
        if (!(error instanceof GraftError && NOT_YET.has(error.code))) return;
      }
    }
  }
}

/** The codes of a read that has timed out without a leader. */
const NOT_YET: ReadonlySet<string> = new Set(['NO_LEADER', 'NO_ANSWER']);

function checkKey(key: unknown): string {
  if (typeof key === 'string') return key;
  throw new GraftError('INVALID_OPTION', `the key is ${describe(key)}: a key is a string`);
}

/**
 * The consumers of `changes()`. They receive nothing before the state has caught up: until then, a restarted process
 * replays old changes.
 */
class ChangeFeeds<Change> {
  readonly #feeds = new Set<AsyncQueue<Change>>();
  #hasBegun = false;
  #isClosed = false;

  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  begin(): void {
    this.#hasBegun = true;
  }

  /** Adds a reader. After {@link close}, its changes end at once. */
  open(): AsyncQueue<Change> {
    const feed = new AsyncQueue<Change>({
      capacity: MAX_BUFFERED_CHANGES,
      overflow: { fail: changesMissed },
      onEnd: () => this.#feeds.delete(feed),
    });
    if (this.#isClosed) feed.end();
    else this.#feeds.add(feed);
    return feed;
  }

  push(change: Change): void {
    if (!this.#hasBegun) return;
    for (const feed of this.#feeds) feed.push(change);
  }

  /** Ends the changes of all readers, after those that wait. */
  close(): void {
    this.#isClosed = true;
    for (const feed of [...this.#feeds]) feed.end();
  }
}

const MAX_BUFFERED_CHANGES = 10_000;

function changesMissed(): GraftError {
  const text = `more than ${MAX_BUFFERED_CHANGES} changes waited to be read: read the whole state, and then the changes again`;
  return new GraftError('CHANGES_MISSED', text);
}
