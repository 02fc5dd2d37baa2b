// A lock for each key, on a `KvClient` or a `ReplicatedMap<string>`. A lock is an entry that expires, and the entry's
// version is the fencing token. A paused holder can outlive its lock, so send the token with every protected write.
import type { Clock, Timer } from 'graft-election';
import type { KvClient } from 'graft-election/client';

type LockStore = Pick<KvClient, 'get' | 'renew' | 'transaction'>;
type LockClock = Pick<Clock, 'nowMs' | 'wallMs' | 'setTimer'>;

interface Settings {
  readonly store: LockStore;
  /** How long the lock of a crashed holder blocks others. Default 10,000. */
  readonly ttlMs: number;
  /** Tests can pass a `SimulatedClock`. */
  readonly clock: LockClock;
}

interface Waiting {
  readonly signal?: AbortSignal | undefined;
}

interface Waiter {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

interface Instant {
  readonly nowMs: number;
  readonly wallMs: number;
}

const PREFIX = 'locks/';
const RETRY_MS = 100;
/** A holder relies on this part of `ttlMs`. The rest allows for differences between clocks. */
const LEASE_FRACTION = 0.9;

const realClock: LockClock = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  setTimer(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};

export class KeyLocks {
  readonly #settings: Settings;
  /** For each key that a caller is polling, the callers that wait behind it. */
  readonly #queues = new Map<string, Set<Waiter>>();

  constructor(store: LockStore, { ttlMs = 10_000, clock = realClock }: Partial<Omit<Settings, 'store'>> = {}) {
    if (!Number.isInteger(ttlMs) || ttlMs < 1_000 || ttlMs > 3_600_000) {
      throw new RangeError(`ttlMs is ${ttlMs}: give whole milliseconds, from 1000 to 3600000`);
    }
    this.#settings = { store, ttlMs, clock };
  }

  /** Makes one attempt. Returns undefined if the key is locked, or if the response took longer than the lease. */
  async tryAcquire(key: string, { signal }: Waiting = {}): Promise<Lock | undefined> {
    signal?.throwIfAborted();
    // Aborting the write would hide its outcome, and could leave the key locked for `ttlMs`.
    const attempt = this.#create(PREFIX + key);
    try {
      return await untilAborted(attempt, signal);
    } catch (error) {
      attempt.then((lock) => lock?.release()).catch(() => {});
      throw error;
    }
  }

  /** Waits for the lock. Rejects with the reason of `signal`, or with the store's error during an outage. */
  async acquire(key: string, { signal }: Waiting = {}): Promise<Lock> {
    signal?.throwIfAborted();
    // Only the first caller asks the store. If all did, each release would make all of them write.
    const isQueued = this.#queues.has(key);
    const queue = this.#queues.get(key) ?? new Set();
    this.#queues.set(key, queue);
    if (isQueued) await waitInQueue(queue, signal);
    try {
      if (isQueued) await this.#untilFree(key, signal);
      return await this.#compete(key, signal);
    } catch (error) {
      // In an outage, the callers would otherwise wait for the store's timeout one after the other.
      if (!signal?.aborted) for (const waiter of queue) waiter.reject(error);
      throw error;
    } finally {
      const [next] = queue;
      if (next === undefined) this.#queues.delete(key);
      else next.resolve();
    }
  }

  async #compete(key: string, signal: AbortSignal | undefined): Promise<Lock> {
    while (true) {
      try {
        const lock = await this.tryAcquire(key, { signal });
        if (lock !== undefined) return lock;
      } catch (error) {
        // If such a write was applied, nobody renews its entry, so it expires like that of a crashed holder.
        if (!(error instanceof Error && 'code' in error && error.code === 'OUTCOME_UNKNOWN')) throw error;
      }
      await this.#pause(signal);
      await this.#untilFree(key, signal);
    }
  }

  /** Polls with reads, because even a failed transaction is written to disk. */
  async #untilFree(key: string, signal: AbortSignal | undefined): Promise<void> {
    while ((await this.#settings.store.get(PREFIX + key, { signal })) !== undefined) await this.#pause(signal);
  }

  /** Without jitter, processes would poll in step, and the same one would win every time. */
  #pause(signal: AbortSignal | undefined): Promise<void> {
    const delayMs = RETRY_MS * (0.5 + Math.random());
    return untilAborted(new Promise<void>((resolve) => this.#settings.clock.setTimer(delayMs, resolve)), signal);
  }

  async #create(key: string): Promise<Lock | undefined> {
    const { store, ttlMs, clock } = this.#settings;
    const sentAt = instantOf(clock);
    const result = await store.transaction({
      conditions: [{ key, version: 0 }],
      writes: [{ key, value: 'locked', ttlMs }],
    });
    if (!result.succeeded) return undefined;
    const lock = new Lock(this.#settings, key, result.version, sentAt);
    if (lock.isHeld()) return lock;
    await lock.release();
    return undefined;
  }
}

/** Renews itself until it is released or lost. */
export class Lock {
  /** The fencing token, which is greater than that of every earlier holder. */
  readonly token: number;
  readonly #settings: Settings;
  readonly #key: string;
  readonly #ended = new AbortController();
  /** When the last successful write was sent. The entry's lifetime began after that, but before the response. */
  #leaseStart: Instant;
  #expiry: Timer | undefined;
  #renewal: Timer | undefined;

  constructor(settings: Settings, key: string, token: number, sentAt: Instant) {
    this.token = token;
    this.#settings = settings;
    this.#key = key;
    this.#leaseStart = sentAt;
    this.#setTimers();
  }

  /** Aborts when the lock is lost or released. */
  get lost(): AbortSignal {
    return this.#ended.signal;
  }

  /** Checks the lease against the clock, so unlike `lost` it is correct right after a pause. */
  isHeld(): boolean {
    if (this.#leaseAgeMs() >= this.#settings.ttlMs * LEASE_FRACTION) this.#end('was not renewed in time');
    return !this.lost.aborted;
  }

  /** Never rejects, and never removes the lock of a later holder. */
  async release(): Promise<void> {
    this.#end('was released');
    const key = this.#key;
    try {
      await this.#settings.store.transaction({
        conditions: [{ key, version: this.token }],
        writes: [{ key, delete: true }],
      });
    } catch {
      // The entry expires instead.
    }
  }

  async #renew(): Promise<void> {
    if (!this.isHeld()) return;
    const { store, ttlMs, clock } = this.#settings;
    const sentAt = instantOf(clock);
    try {
      const isRenewed = await store.renew(this.#key, { ttlMs, version: this.token, signal: this.lost });
      if (!isRenewed) this.#end('has expired or was deleted');
      if (!this.isHeld()) return;
      this.#leaseStart = sentAt;
      this.#setTimers();
    } catch {
      if (this.isHeld()) this.#renewal = clock.setTimer(RETRY_MS, () => void this.#renew());
    }
  }

  #setTimers(): void {
    const { ttlMs, clock } = this.#settings;
    const untilAge = (ageMs: number) => Math.max(0, ageMs - this.#leaseAgeMs());
    this.#expiry?.cancel();
    this.#expiry = clock.setTimer(untilAge(ttlMs * LEASE_FRACTION), () => this.#end('was not renewed in time'));
    this.#renewal = clock.setTimer(untilAge(ttlMs / 3), () => void this.#renew());
  }

  /** Monotonic time stops while a machine is suspended, and wall time can be set back, so this uses both. */
  #leaseAgeMs(): number {
    const { nowMs, wallMs } = instantOf(this.#settings.clock);
    return Math.max(nowMs - this.#leaseStart.nowMs, wallMs - this.#leaseStart.wallMs);
  }

  #end(reason: string): void {
    this.#expiry?.cancel();
    this.#renewal?.cancel();
    this.#ended.abort(new Error(`the lock ${this.#key} ${reason}`));
  }
}

/** A waiter leaves the queue as it settles, so that the turn never passes to one that has given up. */
function waitInQueue(queue: Set<Waiter>, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = () => waiter.reject(signal?.reason);
    const leave = (settle: () => void): void => {
      queue.delete(waiter);
      signal?.removeEventListener('abort', abort);
      settle();
    };
    const waiter: Waiter = { resolve: () => leave(resolve), reject: (error) => leave(() => reject(error)) };
    queue.add(waiter);
    signal?.addEventListener('abort', abort);
  });
}

function instantOf(clock: LockClock): Instant {
  return { nowMs: clock.nowMs(), wallMs: clock.wallMs() };
}

function untilAborted<Result>(promise: Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = () => reject(signal?.reason);
    signal?.addEventListener('abort', abort);
    promise.then(resolve, reject).finally(() => signal?.removeEventListener('abort', abort));
  });
}
