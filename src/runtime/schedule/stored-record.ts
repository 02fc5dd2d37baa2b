import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { shortLine } from '../../base/printable.js';
import { encodeScheduleRecord, parseScheduleRecord, type ScheduleRecord } from '../../base/schedule.js';
import type { Timers } from '../clock.js';
import { ChildSignal, sleepUnlessAborted, type Waiting } from '../timeouts.js';
import type { ScheduleStore } from './options.js';

const STORE_TIMEOUT_MS = 5_000;
/** The timeout once leadership is lost. The instance cannot campaign until its work has returned. */
const LAST_TRY_MS = 1_000;
/** A few rejected writes are normal after a takeover or a lost response. */
const MAX_CONFLICTS = 5;
const CONFLICT_DELAY_MS = 50;
/** A store that was written for release 0.3 may have a `VARCHAR(255)` column, which was enough then. */
const SHORT_COLUMN = 255;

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
  /** The length that the store is known to hold. */
  #width = SHORT_COLUMN;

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
    let expected = this.#cached?.text;
    this.invalidate();
    if (expected !== undefined) expected = await this.#probeWidth(record, expected, stop);
    const text = fittedText(record, this.#width);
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
    this.#width = Math.max(this.#width, text?.length ?? 0);
    return text;
  }

  /**
   * Finds out whether `record` fits, by padding the stored text to its length and reading that back. Trying the record itself
   * would leave invalid JSON in a column that truncates silently, whereas losing blanks is harmless.
   * @returns the text that the next write has to expect.
   */
  async #probeWidth(record: ScheduleRecord, expected: string, stop: AbortSignal): Promise<string> {
    const bytes = Buffer.byteLength(textOf(record));
    if (bytes <= this.#width) return expected;
    const padded = expected.padEnd(bytes);
    // A narrow column may reject a probe. If the store is down instead, the next calls fail too.
    const tryReplace = (from: string, to: string): Promise<boolean> =>
      this.#call((waiting) => this.#store.replace(this.#name, from, to, waiting), stop).catch(() => false);
    const isPadded = await tryReplace(expected, padded);
    const stored = await this.#readText(stop);
    if (isPadded && stored?.endsWith(' ') === false) {
      // Only a column that compares values, like `jsonb`, ignores a leading blank. It has no width.
      if (await tryReplace(` ${expected}`, expected)) this.#width = Number.POSITIVE_INFINITY;
      // A `json` column keeps the blanks that its client hides, and would never equal `expected` again.
      else await tryReplace(padded, expected);
    }
    // Any other record may be a successor's, so the write must fail on it.
    if (stored?.trimEnd() !== expected.trimEnd()) return expected;
    const isTruncated = stored.length === SHORT_COLUMN && stored.endsWith(' ');
    if (isTruncated && fittedText(record, this.#width).length > this.#width) {
      throw new GraftError('INVALID_VALUE', `it keeps only ${SHORT_COLUMN} characters of a record: widen it to 2,048`);
    }
    return stored;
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

/** Shortens the error, and then drops the fields that a schedule can do without. Counts bytes, as some columns do. */
function fittedText(record: ScheduleRecord, maxBytes: number): string {
  let fitted = record;
  const fits = (): boolean => Buffer.byteLength(textOf(fitted)) <= maxBytes;
  const { error = '' } = record;
  for (let length = error.length - 1; length > 0 && !fits(); length--) {
    fitted = { ...record, error: shortLine(error, length) };
  }
  for (const field of ['error', 'gaps', 'lastSkipMs', 'lastSuccessMs', 'activeMs', 'resumeAtMs', 'crashes'] as const) {
    if (!fits()) fitted = { ...fitted, [field]: undefined };
  }
  return textOf(fitted);
}

/** A short column must reject a request itself. If that just fitted, the start of its run would not, nor any later one. */
function textOf(record: ScheduleRecord): string {
  return encodeScheduleRecord(record).padStart(record.requests === undefined ? 0 : SHORT_COLUMN + 1);
}
