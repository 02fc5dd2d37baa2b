import { GraftError } from '../base/errors.ts';
import { describe } from '../base/names.ts';
import type { Timers } from '../runtime/clock.ts';
import type { Permits } from '../runtime/concurrency.ts';
import { ChildSignal, sleepUnlessAborted, untilAborted, type Waiting } from '../runtime/timeouts.ts';
import { encodeScheduleRecord, parseScheduleRecord } from './core/record-json.ts';
import type { ScheduleRecord } from './core/schedule.ts';
import { MAX_BYTES, type SizedScheduleStore } from './options.ts';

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

export interface StoredRecordOptions {
  readonly name: string;
  readonly store: SizedScheduleStore;
  readonly clock: Timers;
  /** Limits the calls that the schedules of a group have in flight. */
  readonly calls?: Permits | undefined;
}

/**
 * One leadership's access to the record of a schedule. It caches the value until a write fails or its outcome is unknown.
 * Each call rejects after a timeout or when `stop` aborts, even if the store ignores its signal.
 */
export class StoredRecord {
  /** The last record that was read or written. */
  latest: ScheduleRecord | undefined;
  /** The last value of which the store has told by itself. */
  observed: string | undefined;
  readonly #name: string;
  readonly #store: SizedScheduleStore;
  readonly #timers: Timers;
  readonly #calls: Permits | undefined;
  #cached: StoredValue | undefined;
  #conflicts = 0;

  constructor({ name, store, clock, calls }: StoredRecordOptions) {
    this.#name = name;
    this.#store = store;
    this.#timers = clock;
    this.#calls = calls;
  }

  /** Whether somebody else seems to have written since the last read or write. */
  get isOutdated(): boolean {
    return this.observed !== undefined && this.#cached !== undefined && this.observed !== this.#cached.text;
  }

  /** Whether an unexpected value can still be put down to a stale read. */
  get mayBeStale(): boolean {
    return this.#conflicts < MAX_CONFLICTS;
  }

  invalidate(): void {
    this.#cached = undefined;
    this.observed = undefined;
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
    const text = encodeScheduleRecord(record, this.#store[MAX_BYTES]);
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
    if (stop.aborted) return await withStoreTimeout(this.#timers, undefined, call, LAST_TRY_MS);
    const permit = this.#calls?.acquire();
    try {
      if (permit !== undefined) await untilAborted(permit, stop);
      return await withStoreTimeout(this.#timers, stop, call);
    } finally {
      void permit?.then((release) => release());
    }
  }
}

/** Rejects after the timeout or when `stop` aborts, even if the store ignores its signal. */
export async function withStoreTimeout<Result>(
  timers: Timers,
  stop: AbortSignal | undefined,
  call: (waiting: Waiting) => Promise<Result>,
  timeoutMs: number = STORE_TIMEOUT_MS,
): Promise<Result> {
  const child = new ChildSignal(stop);
  const { signal } = child;
  const timer = timers.setTimer(timeoutMs, () => {
    child.abort(new GraftError('NO_ANSWER', `no response within ${timeoutMs} ms`));
  });
  try {
    return await untilAborted(Promise.resolve(call({ signal })), signal);
  } finally {
    timer.cancel();
    child.detach();
  }
}
