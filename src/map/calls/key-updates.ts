// The compare-and-set loop behind `update()` of `ReplicatedMap` and `KvClient`.
//
// If N calls read the same version and all write, one succeeds and the others start over, which takes N²/2 writes. So a
// call needs its key's lock to write, and recomputes under that lock if another call has written first. The first read
// and callback run without the lock, so a call that changes nothing, throws or hangs there neither waits nor delays others.
//
// The lock only saves work. Every write is conditional on the version that was read, so the lock can safely be taken from
// a callback that is slow, or that waits for another update of the same key.
import { causeText, GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import type { Rng } from '../../base/random.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { onAbort, untilAborted, type Waiting } from '../../runtime/timeouts.ts';
import type { MapEntry } from './map-calls.ts';

/** The limit of each key's queue. */
const MAX_QUEUED = 100_000;
/** A queued call waits for another's callback `factor` times as long as its own has taken, rounded up to the next check. */
const PREEMPTION = { checkEveryMs: 50, factor: 2 } as const;
/** The backoff is a multiple of the time that the conflicting write took, so it suits both fast and slow clusters. */
const BACKOFF = { afterConflicts: 4, maxWrites: 32, maxMs: 1_000 } as const;
/** How many more queued calls may retry without the lock for each call that has ended without needing it. */
const WAKE_FACTOR = 8;

interface KeyUpdatesOptions {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly rng: Rng;
  /** The timeout of one read or write. */
  readonly timeoutMs: number;
}

/** Resolves with false if the key's version has changed. */
type ConditionalWrite = () => Promise<boolean>;

/** One call of `update()`. */
interface KeyUpdate<Value> extends Waiting {
  readonly read: () => Promise<MapEntry<Value> | undefined>;
  readonly change: (now: Value | undefined) => Value | undefined | PromiseLike<Value | undefined>;
  /** Checks and copies the value at once, and returns the write that replaces `now` with it. */
  readonly prepare: (now: MapEntry<Value> | undefined, value: Value | undefined) => ConditionalWrite;
}

/** Runs the updates of one map or client. */
export class KeyUpdates {
  readonly #options: KeyUpdatesOptions;
  /** Only keys with a pending update. */
  readonly #queues = new Map<string, KeyQueue>();

  constructor(options: KeyUpdatesOptions) {
    this.#options = options;
  }

  /** @throws GraftError `BUSY` if the key's queue is full or makes no progress; whatever a function of `update` throws. */
  async run<Value>(key: string, update: KeyUpdate<Value>): Promise<Value | undefined> {
    const queue = this.#queues.get(key) ?? new KeyQueue(key, this.#options);
    const call: UpdateCall = {
      signal: update.signal,
      startMs: this.#options.clock.nowMs(),
      callbackMs: 0,
      hasWritten: false,
    };
    this.#queues.set(key, queue);
    queue.calls += 1;
    try {
      for (;;) {
        const writesBefore = queue.writes;
        const now = await queue.request(call, update.read);
        const changed = update.change(now?.value);
        const value = isPromiseLike(changed) ? await queue.awaitCallback(call, changed) : changed;
        if (value === now?.value) return value;
        const write = update.prepare(now, value);
        const hasLock = queue.tryLock(call) || (await queue.lock(call));
        if (!hasLock || queue.writes !== writesBefore) continue;
        call.hasWritten = await queue.write(call, write);
        if (call.hasWritten) return value;
        // It goes to the back, since a callback that is always too slow for another process would block the queue.
        if (!queue.tryLock(call)) await queue.lock(call);
      }
    } finally {
      queue.leave(call);
      queue.calls -= 1;
      if (queue.calls === 0) this.#queues.delete(key);
    }
  }
}

function isPromiseLike<Value>(value: Value | PromiseLike<Value>): value is PromiseLike<Value> {
  return typeof Reflect.get(Object(value), 'then') === 'function';
}

interface UpdateCall extends Waiting {
  readonly startMs: number;
  /** How long its callback was last awaited. */
  callbackMs: number;
  hasWritten: boolean;
}

interface QueuedCall {
  readonly call: UpdateCall;
  readonly sinceMs: number;
  /** Both remove the call from the queue. */
  readonly resume: () => void;
  readonly reject: (reason: unknown) => void;
}

/** The lock of one key, and the calls that wait for it. */
class KeyQueue {
  /** The pending calls, whether queued or not. */
  calls = 0;
  /** The writes that have succeeded or met a conflict. Either outdates what was read before. */
  writes = 0;
  readonly #key: string;
  readonly #options: KeyUpdatesOptions;
  /** In order of arrival. Empty while nobody holds the lock. */
  readonly #queued = new Set<QueuedCall>();
  /** Waking the whole queue every time would take N² reads if only every other call changes something. */
  #wakeLimit = Number.POSITIVE_INFINITY;
  #holder: UpdateCall | undefined;
  #conflictsInARow = 0;
  /** The time that holders have spent on failed requests since a write last got a response. */
  #failedMs = 0;
  /** The age of the last holder that was aborted. Callers tend to share one timeout. */
  #deadlineMs = 0;

  constructor(key: string, options: KeyUpdatesOptions) {
    this.#key = key;
    this.#options = options;
  }

  tryLock(call: UpdateCall): boolean {
    this.#holder ??= call;
    return this.#holder === call;
  }

  /** Waits for the lock that another call holds. Returns false if the call should first retry without it. */
  async lock(call: UpdateCall): Promise<boolean> {
    call.signal?.throwIfAborted();
    if (this.#queued.size >= MAX_QUEUED) {
      const text = `${MAX_QUEUED} updates of the key ${describe(this.#key)} are waiting, which is the maximum`;
      throw new GraftError('BUSY', `${text}: await some of them first`);
    }
    return await new Promise((resolve, reject) => {
      const stopListening = onAbort(call.signal, () => queued.reject(call.signal?.reason));
      const remove = (): void => {
        stopListening();
        this.#queued.delete(queued);
      };
      const queued: QueuedCall = {
        call,
        sinceMs: this.#options.clock.nowMs(),
        resume: () => {
          remove();
          resolve(this.#holder === call);
        },
        reject: (reason) => {
          remove();
          reject(reason);
        },
      };
      this.#queued.add(queued);
    });
  }

  /**
   * A call that ends with the lock has no write to show for it, as when the key is already claimed or no leader is
   * reached. The others will probably end the same way, and can find that out concurrently.
   */
  leave(call: UpdateCall): void {
    if (this.#holder !== call) {
      if (!call.hasWritten) this.#wakeLimit += WAKE_FACTOR;
      return;
    }
    if (call.signal?.aborted) this.#deadlineMs = this.#options.clock.nowMs() - call.startMs;
    for (const queued of this.#queued) {
      if (this.#wakeLimit-- === 0) break;
      queued.resume();
    }
    this.#wakeLimit = 1;
    this.#unlock();
  }

  /** Awaits an async callback. If the call holds the lock, it may lose it meanwhile. */
  async awaitCallback<Value>(call: UpdateCall, result: PromiseLike<Value>): Promise<Value> {
    const { clock } = this.#options;
    const startMs = clock.nowMs();
    let timer: Timer | undefined;
    const check = (): void => {
      const elapsedMs = clock.nowMs() - startMs;
      const faster = [...this.#queued].find((queued) => PREEMPTION.factor * queued.call.callbackMs <= elapsedMs);
      // With an empty queue the lock is freed, so that a callback that hangs leaves no timer running.
      if (faster !== undefined || this.#queued.size === 0) this.#passTo(faster);
      else timer = clock.setTimer(PREEMPTION.checkEveryMs, check);
    };
    if (this.#holder === call) timer = clock.setTimer(PREEMPTION.checkEveryMs, check);
    try {
      return await untilAborted(Promise.resolve(result), call.signal);
    } finally {
      timer?.cancel();
      call.callbackMs = clock.nowMs() - startMs;
    }
  }

  /** Makes the holder's write, and releases the lock. After repeated conflicts, the whole queue backs off first. */
  async write(call: UpdateCall, write: ConditionalWrite): Promise<boolean> {
    const { clock, rng } = this.#options;
    const startMs = clock.nowMs();
    const isWritten = await this.request(call, write);
    this.writes += 1;
    this.#failedMs = 0;
    this.#conflictsInARow = isWritten ? 0 : this.#conflictsInARow + 1;
    if (this.#conflictsInARow > BACKOFF.afterConflicts) {
      const windowMs = Math.min(2 ** (this.#conflictsInARow - 2), BACKOFF.maxWrites) * (clock.nowMs() - startMs);
      await this.#sleep(rng.next() * Math.min(windowMs, BACKOFF.maxMs), call.signal);
    }
    this.#unlock();
    return isWritten;
  }

  /** Sends a read or a write, and counts the time for which one that fails has held up the queue. */
  async request<Result>(call: UpdateCall, send: () => Promise<Result>): Promise<Result> {
    const startMs = this.#options.clock.nowMs();
    try {
      return await send();
    } catch (error) {
      if (this.#holder === call) this.#onFailed(startMs, error);
      throw error;
    }
  }

  /** During an outage, N queued calls would otherwise time out one after another, over N timeouts. */
  #onFailed(startMs: number, cause: unknown): void {
    const { clock, timeoutMs } = this.#options;
    const nowMs = clock.nowMs();
    this.#failedMs += nowMs - startMs;
    if (this.#failedMs < timeoutMs) return;
    const text = `the update of the key ${describe(this.#key)} was not applied, because those before it have failed for ${timeoutMs} ms`;
    const error = new GraftError('BUSY', `${text}: try again later. The last one's error: ${causeText(cause)}`, {
      cause,
    });
    for (const queued of this.#queued) {
      if (nowMs - queued.sinceMs < timeoutMs) return;
      queued.reject(error);
    }
  }

  /** Unlike `sleepUnlessAborted`, this lets the updates of many keys share a signal without a warning about its listeners. */
  async #sleep(ms: number, signal: AbortSignal | undefined): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = this.#options.clock.setTimer(ms, resolve);
    try {
      await untilAborted(promise, signal);
    } finally {
      timer.cancel();
    }
  }

  #unlock(): void {
    this.#passTo(this.#nextHolder());
  }

  /** Skips calls that are close to their deadline. Under overload, every holder would otherwise be aborted during its write. */
  #nextHolder(): QueuedCall | undefined {
    const nowMs = this.#options.clock.nowMs();
    let next: QueuedCall | undefined;
    for (next of this.#queued) {
      const ageMs = nowMs - next.call.startMs;
      if (next.call.signal === undefined || Math.abs(ageMs - this.#deadlineMs) >= this.#deadlineMs / 2) break;
    }
    return next;
  }

  #passTo(next: QueuedCall | undefined): void {
    this.#holder = next?.call;
    next?.resume();
  }
}
