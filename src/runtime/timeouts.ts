import { GraftError } from '../base/errors.js';
import { MAX_TIMER_MS } from '../base/instants.js';
import { describe } from '../base/names.js';
import { checkOptions, type OnIgnored, type OptionGroup, type OptionNames, throwIgnored } from '../base/options.js';
import type { Timers } from './clock.js';

/** A timer that calls `expired` after `limitMs`, unless {@link end} comes first. */
export class TimeLimit {
  readonly #timer: NodeJS.Timeout;

  constructor(limitMs: number, expired: () => void) {
    this.#timer = setTimeout(expired, limitMs);
  }

  end(): void {
    clearTimeout(this.#timer);
  }
}

/** Resolves after `ms` milliseconds (at most 24.8 days, the longest timer), or as soon as `signal` aborts. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted === true) return;
  let stopListening = (): void => undefined;
  await new Promise<void>((resolve) => {
    const limit = new TimeLimit(Math.min(ms, MAX_TIMER_MS), resolve);
    stopListening = onAbort(signal, () => {
      limit.end();
      resolve();
    });
  });
  stopListening();
}

/**
 * Calls `stop` when `signal` aborts. Any number of callers may share one signal. Node warns of a leak when a signal has
 * eleven listeners, so each caller listens to a signal of its own that follows the shared one.
 * @returns a function that ends this.
 */
export function onAbort(signal: AbortSignal | undefined, stop: () => void): () => void {
  if (signal === undefined) return () => undefined;
  // Only signals of Node itself can be followed. Those of other libraries are listened to.
  const own = signal instanceof AbortSignal ? AbortSignal.any([signal]) : signal;
  own.addEventListener('abort', stop, { once: true });
  return () => own.removeEventListener('abort', stop);
}

/** Settles as `promise` does, but rejects with the reason of `signal` as soon as that aborts. */
export async function untilAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return await promise;
  return await new Promise<T>((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    const stopListening = onAbort(signal, abort);
    // The call that made the promise may have run the user's code, which may have aborted.
    if (signal.aborted) abort();
    promise.then(resolve, reject).finally(stopListening);
  });
}

/**
 * Waits for `done`, but no longer than `limitMs` milliseconds. `done` must not reject.
 * @returns whether `done` was in time.
 */
export async function within(timers: Timers, limitMs: number, done: Promise<unknown>): Promise<boolean> {
  return await new Promise<boolean>((resolve) => {
    const timer = timers.setTimer(limitMs, () => resolve(false));
    void done.then(() => {
      timer.cancel();
      resolve(true);
    });
  });
}

export interface AttemptOptions {
  /** Milliseconds until the attempt is broken off. */
  readonly limitMs: number;
  /** Makes the error with which it is broken off then. */
  readonly expired: () => Error;
  /** Breaks it off too, with the signal's own reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * An operation with a time limit. The clients' promises may stay pending for as long as a server is silent, so each of
 * them is awaited through {@link settle}. Call {@link end} at the end: the timer would keep the process alive.
 */
export class Attempt {
  readonly #controller = new AbortController();
  readonly #timer: NodeJS.Timeout;
  readonly #outer: AbortSignal | undefined;
  readonly #outerAborted = () => this.breakOff(this.#outer?.reason);

  constructor({ limitMs, expired, signal }: AttemptOptions) {
    this.#timer = setTimeout(() => this.breakOff(expired()), limitMs);
    this.#outer = signal;
    signal?.addEventListener('abort', this.#outerAborted, { once: true });
    if (signal?.aborted) this.#outerAborted();
  }

  /** Aborts when the attempt is broken off, with the same reason. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Ends the attempt early: everything that {@link settle} waits for rejects with `reason`, now and later. */
  breakOff(reason: unknown): void {
    this.#controller.abort(reason);
  }

  /** Throws the reason with which the attempt was broken off, if it was. */
  check(): void {
    this.#controller.signal.throwIfAborted();
  }

  /** Settles as `promise` does, or rejects as soon as the attempt is broken off. A later result is dropped. */
  settle<T>(promise: Promise<T>): Promise<T> {
    return untilAborted(promise, this.#controller.signal);
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#outer?.removeEventListener('abort', this.#outerAborted);
  }
}

/** The options of a call that waits, if it takes more than those of {@link Waiting}. */
export interface WaitingGroups {
  readonly group: OptionGroup;
  readonly elsewhere?: readonly OptionGroup[];
}

export const WAITING_GROUPS: WaitingGroups = {
  group: { prefix: '', names: { signal: true } satisfies OptionNames<Waiting> },
};

/** Options of a call that waits. */
export interface Waiting {
  /** Ends the waiting. The call then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Checks the options of the method that is called `call`.
 * @param onIgnored handles unknown options, and an argument that is not an options object, such as the signal name in
 *   `process.on('SIGUSR2', node.stepDown.bind(node))`.
 * @returns the `signal` option.
 * @throws GraftError `INVALID_OPTION`
 */
export function checkWaiting(
  call: string,
  options: Waiting,
  { group, elsewhere }: WaitingGroups = WAITING_GROUPS,
  onIgnored: OnIgnored = throwIgnored,
): AbortSignal | undefined {
  if (typeof options !== 'object' || options === null || Array.isArray(options) || isSignal(options)) {
    const names = Object.keys(group.names).join(', ');
    const text = `${call}() was given ${describe(options)}: give it an object, { ${names} }`;
    (options === null ? throwIgnored : onIgnored)(new GraftError('INVALID_OPTION', text));
    return undefined;
  }
  checkOptions(options, group, elsewhere, onIgnored);
  if (options.signal === null) onIgnored(new GraftError('INVALID_OPTION', 'signal is null: leave it out'));
  const signal = options.signal ?? undefined;
  checkSignal(signal);
  return signal;
}

/** @throws GraftError `INVALID_OPTION` unless `signal` is undefined or an AbortSignal. */
export function checkSignal(signal: unknown): void {
  if (signal === undefined || isSignal(signal)) return;
  const advice =
    signal instanceof AbortController ? 'give its signal' : 'give an AbortSignal, such as AbortSignal.timeout(5_000)';
  throw new GraftError('INVALID_OPTION', `signal is ${describe(signal)}: ${advice}`);
}

function isSignal(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'aborted' in value && 'throwIfAborted' in value;
}
