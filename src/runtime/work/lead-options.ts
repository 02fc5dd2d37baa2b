import { GraftError } from '../../base/errors.js';
import { MAX_TIMER_MS } from '../../base/instants.js';
import { describe } from '../../base/names.js';
import { checkOptions, type OnIgnored, type OptionGroup, type OptionNames, throwIgnored } from '../../base/options.js';
import type { Settings } from '../../core/election/options.js';
import type { Waiting } from '../timeouts.js';
import { checkWaiting } from '../timeouts.js';

/** The pauses before work that threw is tried again, in milliseconds. */
export interface RetryOptions {
  /** The first pause. Each further one is twice as long. 1 to 2^31 - 1. Default 1000. */
  readonly firstPauseMs?: number | undefined;
  /**
   * The longest pause. After a run of at least this length, the pauses begin anew. From `firstPauseMs` to 2^31 - 1.
   * Default 60000.
   */
  readonly longestPauseMs?: number | undefined;
}

/** Options of `lead()`. */
export interface LeadOptions extends Waiting {
  /**
   * Keeps `lead()` going when work throws. The error is reported as `WORK_FAILED`, the node gives leadership up, and
   * after a pause it stands for election again. The pauses grow, so that work which fails on every node does not send
   * leadership round in circles. `true` stands for the default pauses. Default: `lead()` rejects.
   */
  readonly retry?: boolean | RetryOptions | undefined;
}

/** {@link LeadOptions} after their check. */
export interface LeadSettings {
  readonly signal: AbortSignal | undefined;
  /** The pauses before further tries. Undefined if there is only one try. */
  readonly pauses: BackOff | undefined;
}

const LEAD_GROUP: OptionGroup = {
  prefix: '',
  names: { signal: true, retry: true } satisfies OptionNames<LeadOptions>,
};
const RETRY_GROUP: OptionGroup = {
  prefix: 'retry.',
  names: { firstPauseMs: true, longestPauseMs: true } satisfies OptionNames<RetryOptions>,
};

const DEFAULT_FIRST_MS = 1000;
const DEFAULT_LONGEST_MS = 60_000;

/**
 * Warns with `NEVER_LEADS` on an observer (rule 12, observers). Its `lead()` waits like any other, since voters and
 * observers often run the same program.
 */
export function warnIfObserver({ id, observer, membership }: Settings, warn: OnIgnored): void {
  if (!observer) return;
  const voters = membership.voters === undefined ? '' : ` (${membership.voters.join(', ')})`;
  const text =
    `node ${id} is an observer, and observers never lead, so lead() runs nothing: call it on the voters${voters}, ` +
    'or make this node one of them: leave observer out, and add its id to cluster.voters on every node';
  warn(new GraftError('NEVER_LEADS', text));
}

/** @throws GraftError `INVALID_OPTION` */
export function parseLead(
  work: (leadership: never) => unknown,
  options: LeadOptions,
  onIgnored: OnIgnored = throwIgnored,
): LeadSettings {
  if (typeof work !== 'function') {
    throw new GraftError('INVALID_OPTION', `work is ${describe(work)}: give lead() the function that is to run`);
  }
  const signal = checkWaiting('lead', options, { group: LEAD_GROUP, elsewhere: [RETRY_GROUP] }, onIgnored);
  return { signal, pauses: parseRetry(options.retry) };
}

function parseRetry(retry: LeadOptions['retry']): BackOff | undefined {
  if (retry === undefined || retry === false) return undefined;
  const given = retry === true ? {} : retry;
  if (typeof given !== 'object' || given === null) {
    throw new GraftError(
      'INVALID_OPTION',
      `retry is ${describe(retry)}: give true, or { firstPauseMs, longestPauseMs } in milliseconds`,
    );
  }
  checkOptions(given, RETRY_GROUP);
  const firstMs = parsePause('firstPauseMs', given.firstPauseMs ?? DEFAULT_FIRST_MS, 1);
  const longestMs = parsePause(
    'longestPauseMs',
    given.longestPauseMs ?? Math.max(DEFAULT_LONGEST_MS, firstMs),
    firstMs,
  );
  return new BackOff({ firstMs, longestMs, wellMs: longestMs });
}

function parsePause(name: keyof RetryOptions, value: number, leastMs: number): number {
  if (typeof value === 'number' && value >= leastMs && value <= MAX_TIMER_MS) return value;
  throw new GraftError(
    'INVALID_OPTION',
    `retry.${name} is ${describe(value)}: milliseconds, from ${leastMs} to ${MAX_TIMER_MS}`,
  );
}

/** Pauses between tries, in milliseconds. */
export interface BackOffOptions {
  /** The first pause. Each further one is twice as long. */
  readonly firstMs: number;
  readonly longestMs: number;
  /** A run of this length was a success, and the pauses begin anew after it. */
  readonly wellMs: number;
}

/** Computes pauses that grow with each failure in a row. */
export class BackOff {
  readonly #options: BackOffOptions;
  #nextMs: number;

  constructor(options: BackOffOptions) {
    this.#options = options;
    this.#nextMs = options.firstMs;
  }

  /**
   * @param ranMs the length of the run that has failed.
   * @returns the pause before the next try, in milliseconds.
   */
  next(ranMs: number): number {
    const { firstMs, longestMs, wellMs } = this.#options;
    if (ranMs >= wellMs) this.#nextMs = firstMs;
    const waitMs = this.#nextMs;
    this.#nextMs = Math.min(longestMs, this.#nextMs * 2);
    return waitMs;
  }
}
