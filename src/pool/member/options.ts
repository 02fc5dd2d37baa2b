import { hostname } from 'node:os';
import { GraftError } from '../../base/errors.js';
import { MAX_TIMER_MS } from '../../base/instants.js';
import { describe, MAX_NAME_LENGTH, type NodeId, parseNodeId } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.js';
import type { Rng } from '../../base/random.js';
import { type PoolName, parsePoolName } from '../../core/pool/ids.js';
import type { MemberSettings } from '../../core/pool/options.js';
import { type Clock, steplessClock, systemClock } from '../../runtime/clock.js';
import { type LoggerLike, lineWriter, type WriteLine } from '../../runtime/logger.js';
import { type KeeperOptions, type KeeperSettings, parseKeeper } from './keeper.js';

/** The options of `Pool.join`. */
export interface PoolOptions extends KeeperOptions {
  /**
   * The pool's name, the same in every copy of the service: 1 to 128 letters, digits, `_` and `-`. Elections in
   * different pools have nothing to do with each other, even if they have the same name.
   */
  readonly name: string;
  /**
   * The name of this copy, for people: 1 to 128 letters, digits, `_` and `-`. Several copies may have the same name.
   * Default: the name of the host and the process id. The process id is left out if it is 1, as in a container.
   */
  readonly member?: string | undefined;
  /**
   * Milliseconds that work has to end before an election is handed over. The lease holds meanwhile (rule P8, handover).
   * 0 to 2^31 - 1. Default 5000.
   */
  readonly drainTimeoutMs?: number | undefined;
  /** The fraction by which any clock may be fast or slow (rule P5, lease). 0 to 0.25. Default 0.05. */
  readonly maxClockDrift?: number | undefined;
  /** A logger for changes of leadership and for errors: `console`, or one like pino's. Default: nothing is logged. */
  readonly logger?: LoggerLike | undefined;
  /** Ends joining: `Pool.join` then rejects with the signal's reason, and leaves nothing running. */
  readonly signal?: AbortSignal | undefined;
  /** The clock, for simulations. Default: the machine's. */
  readonly clock?: Clock | undefined;
  /** The source of randomness, for simulations. Default: `Math.random`. */
  readonly rng?: Rng | undefined;
}

/** {@link PoolOptions}, checked and complete. */
export interface PoolSettings {
  readonly pool: PoolName;
  readonly member: MemberSettings;
  readonly keeper: KeeperSettings;
  readonly drainTimeoutMs: number;
  readonly writeLine: WriteLine | undefined;
  readonly signal: AbortSignal | undefined;
  readonly clock: Clock;
  readonly rng: Rng;
}

const GROUP: OptionGroup = {
  prefix: '',
  names: {
    name: true,
    rpc: true,
    jetstream: true,
    bucket: true,
    promiseMs: true,
    jetstreamDomain: true,
    jetstreamApiPrefix: true,
    initTimeoutMs: true,
    member: true,
    drainTimeoutMs: true,
    maxClockDrift: true,
    logger: true,
    signal: true,
    clock: true,
    rng: true,
  } satisfies OptionNames<PoolOptions>,
};

/**
 * Checks the options and fills in the defaults.
 * @throws GraftError with a code, and a message that names the wrong value.
 */
export function parsePoolOptions(options: PoolOptions): PoolSettings {
  if (typeof options !== 'object' || options === null) {
    throw new GraftError('INVALID_OPTION', `join() was given ${describe(options)}: give it an object of options`);
  }
  checkOptions(options, GROUP);
  const { drainTimeoutMs = 5_000, maxClockDrift = 0.05, logger } = options;
  const name = options.member === undefined ? defaultMemberName() : parseNodeId(options.member, 'member');
  return {
    pool: parsePoolName(options.name),
    member: { name, maxClockDrift: within('maxClockDrift', maxClockDrift, 0.25) },
    keeper: parseKeeper(options),
    drainTimeoutMs: within('drainTimeoutMs', drainTimeoutMs, MAX_TIMER_MS),
    writeLine: logger === undefined ? undefined : lineWriter(logger),
    signal: options.signal,
    clock: options.clock ?? steplessClock(systemClock),
    rng: options.rng ?? { next: Math.random },
  };
}

/** Returns the name of the host and the process id. The process id is left out if it is 1, as in a container. */
export function defaultMemberName(): NodeId {
  const suffix = process.pid === 1 ? '' : `-${process.pid}`;
  const host = hostname().replace(/[^A-Za-z0-9_-]/g, '-');
  return parseNodeId(`${host.slice(0, MAX_NAME_LENGTH - suffix.length)}${suffix}`, 'member');
}

function within(name: string, value: number, most: number): number {
  if (typeof value === 'number' && value >= 0 && value <= most) return value;
  throw new GraftError('INVALID_OPTION', `${name} is ${describe(value)}: it is a number from 0 to ${most}`);
}
