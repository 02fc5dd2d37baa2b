import { GraftError } from '../base/errors.js';
import { MAX_TIMER_MS } from '../base/instants.js';
import { describe, type NodeId, parseNodeId } from '../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../base/options.js';
import type { Rng } from '../base/random.js';
import { parseTimings, TIMINGS_GROUP } from '../base/timings.js';
import {
  CLUSTER_GROUP,
  ELECTION_OPTIONS,
  type ElectionOptions,
  parseCluster,
  settle,
} from '../core/election/options.js';
import { type Clock, steplessClock, systemClock } from '../runtime/clock.js';
import { SharedClock } from '../runtime/host.js';
import { type LoggerLike, lineWriter, type WriteLine } from '../runtime/logger.js';
import { checkSignal } from '../runtime/timeouts.js';
import { FileLog } from '../storage/vote-file/file-log.js';
import { MemoryLog } from '../storage/vote-file/memory-log.js';
import type { TermLog } from '../storage/vote-file/term-log.js';
import type { RpcDriver } from '../transport/rpc-driver.js';
import { checkHandler } from './events/handlers/check-handler.js';
import type { Handler } from './events/handlers/handler.js';

/** Options of `Node.start`. */
export interface NodeOptions extends ElectionOptions {
  /**
   * This node's id: 1 to 128 letters, digits, `_` and `-`. Required if the cluster lists its voters and the log holds
   * no id yet. Default: the id in the log, or else one that is drawn at random and kept there (rule 4, identity).
   */
  readonly id?: string | undefined;
  /** Carries the messages. One driver serves one node, which initialises and closes it. */
  readonly rpc: RpcDriver;
  /** Hears of changes and errors, and speaks for the application in elections (rule 13). Default: nobody does. */
  readonly handler?: Handler | undefined;
  /** The place where term and vote are kept: the path of a file, or your own {@link TermLog}. Observers need none. */
  readonly log?: string | TermLog | undefined;
  /**
   * The longest time, in milliseconds, that work under `lead()` may take to end before leadership is handed over. The
   * node keeps its lease meanwhile (rule 9, leadership transfer). 0 to 2^31 - 1. Default 5000.
   */
  readonly drainTimeoutMs?: number | undefined;
  /**
   * Receives a line for every change of state or leader, and for every error. Give `console`, a pino or winston
   * logger, or any object whose methods `debug`, `info`, `warn` and `error` take `(text, fields)`. Default: nothing is
   * logged.
   */
  readonly logger?: LoggerLike | undefined;
  /** Cancels the start. `Node.start` then rejects with the signal's reason, and leaves nothing running. */
  readonly signal?: AbortSignal | undefined;
  /** The clock, for simulations. Default: the clock of this machine. */
  readonly clock?: Clock | undefined;
  /** The source of randomness, for simulations. Default: `Math.random`. */
  readonly rng?: Rng | undefined;
}

/** The options that a node takes in any thread. */
export type CommonOptions = Omit<NodeOptions, 'rpc' | 'log' | 'clock' | 'rng'>;

/** {@link CommonOptions} after their check. The core reads the election's options itself. */
export interface CommonSettings {
  readonly id: NodeId | undefined;
  readonly election: ElectionOptions;
  readonly handler: Handler;
  readonly drainTimeoutMs: number;
  readonly writeLine: WriteLine | undefined;
  readonly signal: AbortSignal | undefined;
}

/** {@link NodeOptions} after their check. */
export interface NodeSettings extends CommonSettings {
  readonly rpc: RpcDriver;
  readonly log: TermLog;
  readonly clock: Clock;
  readonly rng: Rng;
}

export const COMMON_OPTIONS: OptionNames<CommonOptions> = {
  ...ELECTION_OPTIONS,
  id: true,
  handler: true,
  drainTimeoutMs: true,
  logger: true,
  signal: true,
};
const NODE_OPTIONS: OptionNames<NodeOptions> = { ...COMMON_OPTIONS, rpc: true, log: true, clock: true, rng: true };

const DEFAULT_DRAIN_TIMEOUT_MS = 5000;

/**
 * Checks all options before anything is opened.
 * @throws GraftError with a code and a message that say what is wrong.
 */
export function parseNodeOptions(options: NodeOptions): NodeSettings {
  const common = parseCommonOptions(options, NODE_OPTIONS);
  const { rpc } = options;
  if (!hasMethods(rpc, ['init', 'broadcast', 'send', 'close'])) {
    throw new GraftError(
      'MISSING_DRIVER',
      `rpc is ${describe(rpc)}: give an RpcDriver, for example new NatsRpcDriver({ servers })`,
    );
  }
  const clock = options.clock ?? rpc.shared?.get(SharedClock).clock ?? steplessClock(systemClock);
  const rng = options.rng ?? { next: Math.random };
  if (!hasMethods(clock, ['nowMs', 'wallMs', 'setTimer', 'afterPendingInput'])) {
    throw new GraftError('INVALID_OPTION', `clock is ${describe(clock)}: give a Clock, such as a SimulatedClock`);
  }
  if (!hasMethods(rng, ['next'])) {
    throw new GraftError('INVALID_OPTION', `rng is ${describe(rng)}: give an Rng, such as seededRng(1)`);
  }
  // The spread comes last. Otherwise V8 gives the settings of each node a hidden class of their own.
  return { rpc, log: parseLog(options), clock, rng, ...common };
}

/**
 * Checks the options that a node takes in any thread.
 * @param names all options that may be given.
 * @param groups options that may be given inside one of those.
 * @throws GraftError with a code and a message that say what is wrong.
 */
export function parseCommonOptions(
  options: CommonOptions,
  names: OptionNames<CommonOptions>,
  groups: readonly OptionGroup[] = [],
): CommonSettings {
  if (typeof options !== 'object' || options === null) {
    throw new GraftError('INVALID_OPTION', `start() was given ${describe(options)}: give it an object of options`);
  }
  checkOptions(options, { prefix: '', names }, [TIMINGS_GROUP, CLUSTER_GROUP, ...groups]);
  const { handler = {}, drainTimeoutMs = DEFAULT_DRAIN_TIMEOUT_MS } = options;
  parseCluster(options.cluster);
  parseTimings(options.timings === undefined ? {} : options.timings);
  const id = options.id === undefined ? undefined : parseNodeId(options.id);
  // Without an id, these checks wait until the log has been read.
  if (id !== undefined) settle(id, options);
  checkHandler(handler);
  checkSignal(options.signal);
  if (typeof drainTimeoutMs !== 'number' || !(drainTimeoutMs >= 0 && drainTimeoutMs <= MAX_TIMER_MS)) {
    throw new GraftError(
      'INVALID_OPTION',
      `drainTimeoutMs is ${describe(drainTimeoutMs)}: milliseconds, from 0 to ${MAX_TIMER_MS}`,
    );
  }
  return {
    id,
    election: { ...options },
    handler,
    drainTimeoutMs,
    writeLine: options.logger === undefined ? undefined : lineWriter(options.logger),
    signal: options.signal,
  };
}

function parseLog({ log, observer }: NodeOptions): TermLog {
  if (typeof log === 'string' && log !== '') return new FileLog(log);
  if (typeof log === 'object' && log !== null && hasMethods(log, ['open', 'save', 'close'])) return log;
  if (log === undefined && observer === true) return new MemoryLog();
  throw new GraftError(
    'MISSING_LOG',
    `log is ${describe(log)}: give the path of a file that survives restarts; without it a vote could be given twice`,
  );
}

function hasMethods<T extends object>(value: T, names: readonly (keyof T)[]): boolean {
  return typeof value === 'object' && value !== null && names.every((name) => typeof value[name] === 'function');
}
