import { GraftError } from '../base/errors.js';
import { describe } from '../base/names.js';
import type { Timers } from '../runtime/clock.js';
import { ChildSignal, sleepUnlessAborted, type Waiting } from '../runtime/timeouts.js';
import { encodeScheduleRecord, parseScheduleRecord, type ScheduleRecord } from './core/schedule.js';
import type { ScheduleStore } from './options.js';

const STORE_TIMEOUT_MS = 5_000;
/** The timeout once leadership is lost. The instance cannot campaign until its work has returned. */
const LAST_TRY_MS = 1_000;
/** A few rejected writes are normal after a takeover or a lost response. */
const MAX_CONFLICTS = 5;
const CONFLICT_DELAY_MS = 50;

/** The value in the store. `record` is undefined if there is none, or if `text` is not a record. */
export interface StoredValue {
  readonly text: string | undefined;
  readonly record: ScheduleRecord | undefined;
}

/**
 * One leadership's access to the record of a schedule. It caches the value until a write fails or its outcome is unknown.
 * Each call rejects after a timeout or when `stop` aborts, even if the store ignores its signal.
 */
export class StoredRecord {
  /** The last record that was read or written. */
  latest: ScheduleRecord | undefined;
  readonly #name: string;
  readonly #store: ScheduleStore;
  readonly #timers: Timers;
  #cached: StoredValue | undefined;
  #conflicts = 0;

  constructor(name: string, store: ScheduleStore, timers: Timers) {
    this.#name = name;
    this.#store = store;
    this.#timers = timers;
  }

  /** Whether an unexpected value can still be put down to a stale read. */
  get mayBeStale(): boolean {
    return this.#conflicts < MAX_CONFLICTS;
  }

  invalidate(): void {
    this.#cached = undefined;
  }

  async read(stop: AbortSignal): Promise<StoredValue> {
    if (this.#cached !== undefined) return this.#cached;
    const text = await this.#readText(stop);
    this.latest = text === undefined ? undefined : parseScheduleRecord(text);
    this.#cached = { text, record: this.latest };
    return this.#cached;
  }

  /** Whether somebody else has written since. A failed or stale read counts as no. */
  async hasChanged(stop: AbortSignal): Promise<boolean> {
    const text = await this.#readText(stop).catch(() => undefined);
    const record = text === undefined ? undefined : parseScheduleRecord(text);
    if (record === undefined || record.version <= (this.latest?.version ?? 0)) return false;
    this.latest = record;
    this.#cached = { text, record };
    return true;
  }

  /** @returns false if the store holds something other than what was last read or written. */
  async write(record: ScheduleRecord, stop: AbortSignal): Promise<boolean> {
    const expected = this.#cached?.text;
    this.invalidate();
    const text = encodeScheduleRecord(record);
    const isWritten: unknown = await this.#call(
      (waiting) => this.#store.replace(this.#name, expected, text, waiting),
      stop,
    );
    if (typeof isWritten !== 'boolean') {
      throw new GraftError('INVALID_VALUE', `replace() returned ${describe(isWritten)}: return true or false`);
    }
    if (!isWritten) {
      await this.conflict(stop);
      return false;
    }
    this.latest = record;
    this.#cached = { text, record };
    this.#conflicts = 0;
    return true;
  }

  /** Waits briefly before the record is read again. Throws if that does not help. */
  async conflict(stop: AbortSignal): Promise<void> {
    this.invalidate();
    this.#conflicts += 1;
    if (this.#conflicts > MAX_CONFLICTS) {
      throw new GraftError('INVALID_VALUE', 'replace() keeps rejecting the record that read() has returned');
    }
    await sleepUnlessAborted(this.#timers, CONFLICT_DELAY_MS, stop);
  }

  async #readText(stop: AbortSignal): Promise<string | undefined> {
    const text: unknown = (await this.#call((waiting) => this.#store.read(this.#name, waiting), stop)) ?? undefined;
    if (text !== undefined && typeof text !== 'string') {
      throw new GraftError('INVALID_VALUE', `read() returned ${describe(text)}: return the string, or undefined`);
    }
    return text;
  }

  async #call<Result>(call: (waiting: Waiting) => Promise<Result>, stop: AbortSignal): Promise<Result> {
    const timeoutMs = stop.aborted ? LAST_TRY_MS : STORE_TIMEOUT_MS;
    const child = new ChildSignal(stop.aborted ? undefined : stop);
    const { signal } = child;
    const timer = this.#timers.setTimer(timeoutMs, () => {
      child.abort(new GraftError('NO_ANSWER', `no response within ${timeoutMs} ms`));
    });
    try {
      return await new Promise<Result>((resolve, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason));
        Promise.resolve(call({ signal })).then(resolve, reject);
      });
    } finally {
      timer.cancel();
      child.detach();
    }
  }
}
