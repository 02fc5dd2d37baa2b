import { GraftError } from '../../base/errors.ts';
import type { Term } from '../../base/messages.ts';
import { describe, type NodeId, parseNodeId } from '../../base/names.ts';
import {
  checkOptions,
  checkValue,
  invalidOption,
  milliseconds,
  type OptionGroup,
  type OptionTable,
  orNull,
  required,
  withMethods,
} from '../../base/options.ts';
import type { Rng } from '../../base/random.ts';
import { parseTimings, TIMINGS_GROUP } from '../../base/timings.ts';
import type { Clock } from '../../runtime/clock.ts';
import { calendarMs } from '../../runtime/clock.ts';
import { type LoggerLike, lineWriter, type NestLogger, type WriteLine } from '../../runtime/logger.ts';
import { CLOCK, RNG, Runtime } from '../../runtime/runtime.ts';
import { ABORT_SIGNAL } from '../../runtime/timeouts.ts';
import { CLUSTER_GROUP, ELECTION_OPTIONS, type ElectionOptions, parseCluster, settle } from '../core/options.ts';
import type { RpcDriver } from '../rpc-driver.ts';
import { FileLog } from '../storage/file-log.ts';
import type { DurableState, TermLog } from '../storage/term-log.ts';
import { MemoryLog } from '../storage/term-log.ts';
import type { Handler } from './handler.ts';
import { checkHandler } from './handler.ts';

/** Options of `Node.start`. */
export interface NodeOptions extends ElectionOptions {
  /**
   * This node's id: 1 to 128 ASCII letters, digits, `_` and `-`. Required if the cluster lists its voters and the log
   * holds no id yet. Default: the id in the log, or else a random one, which is stored there (rule 4, identity).
   */
  readonly id?: string | undefined;
  /** The transport. One driver serves one node, which initialises and closes it. */
  readonly rpc: RpcDriver;
  /** Receives changes and errors, and supplies the application's position in elections (rule 13). Default: none. */
  readonly handler?: Handler | undefined;
  /** Where term and vote are stored: the path of a file, or your own {@link TermLog}. Observers need none. */
  readonly log?: string | TermLog | undefined;
  /**
   * How long, in milliseconds, a leadership transfer waits for work under `lead()` to return. The node keeps its lease
   * meanwhile (rule 9, leadership transfer). 0 to 2^31 - 1. Default 5000.
   */
  readonly drainTimeoutMs?: number | undefined;
  /**
   * Receives a line for every change of state or leader, and for every error. Give `console`, a pino, winston or
   * NestJS logger, or any object whose methods `debug`, `info`, `warn` and `error` take `(text, fields)`. Default:
   * nothing is logged.
   */
  readonly logger?: LoggerLike | NestLogger | undefined;
  /** Cancels the start. `Node.start` then rejects with the signal's reason, and leaves nothing running. */
  readonly signal?: AbortSignal | undefined;
  /** The clock, for simulations. Default: the clock of this machine. */
  readonly clock?: Clock | undefined;
  /** The source of randomness, for simulations. Default: `Math.random`. */
  readonly rng?: Rng | undefined;
}

/** The options that a node takes in any thread. */
type CommonOptions = Omit<NodeOptions, 'rpc' | 'log' | 'clock' | 'rng'>;

/** Validated {@link CommonOptions}. The core reads the election's options itself. */
export interface CommonSettings {
  readonly id: NodeId | undefined;
  readonly election: ElectionOptions;
  readonly handler: Handler;
  readonly drainTimeoutMs: number;
  readonly writeLine: WriteLine | undefined;
  readonly signal: AbortSignal | undefined;
}

/** What a `Shell` needs, whatever its core. */
export interface ShellSettings extends Omit<CommonSettings, 'id' | 'election'> {
  readonly rpc: RpcDriver;
  readonly runtime: Runtime;
  readonly clock: Clock;
  readonly rng: Rng;
}

/** Validated {@link NodeOptions}. */
export interface NodeSettings extends CommonSettings, ShellSettings {
  readonly log: TermLog;
}

export const COMMON_OPTIONS: OptionTable<CommonOptions> = {
  ...ELECTION_OPTIONS,
  id: true,
  handler: true,
  drainTimeoutMs: milliseconds(0),
  logger: true,
  signal: ABORT_SIGNAL,
};
const NODE_OPTIONS: OptionTable<NodeOptions> = {
  ...COMMON_OPTIONS,
  rpc: true,
  log: true,
  clock: orNull(CLOCK),
  rng: orNull(RNG),
};

const DRIVER = required(
  withMethods(['init', 'broadcast', 'send', 'close'], 'give an RpcDriver, for example new NatsRpcDriver({ servers })'),
  'MISSING_DRIVER',
);

const DEFAULT_DRAIN_TIMEOUT_MS = 5000;

/** Validates all options before anything is opened. */
export function parseNodeOptions(options: NodeOptions): NodeSettings {
  const shell = parseShellOptions(options);
  return { log: parseLog(options), ...shell };
}

/** Validates all options but `log`, which a replica does not have. */
export function parseShellOptions(options: NodeOptions): CommonSettings & ShellSettings {
  const common = parseCommonOptions(options, NODE_OPTIONS);
  const rpc = checkValue('rpc', options.rpc, DRIVER);
  const runtime = Runtime.of(options.clock, rpc.shared);
  const rng = options.rng ?? { next: Math.random };
  // The spread comes last. Otherwise V8 gives the settings of each node a hidden class of their own.
  return { rpc, runtime, clock: runtime.clock, rng, ...common };
}

/**
 * Validates the options that a node takes in any thread.
 * @param names all options that may be given.
 * @param groups nested options, in which a misplaced name may belong.
 */
export function parseCommonOptions(
  options: CommonOptions,
  names: OptionTable<CommonOptions>,
  groups: readonly OptionGroup[] = [],
): CommonSettings {
  checkOptions(options, { call: 'start', prefix: '', names }, [TIMINGS_GROUP, CLUSTER_GROUP, ...groups]);
  const { handler = {}, drainTimeoutMs = DEFAULT_DRAIN_TIMEOUT_MS } = options;
  parseCluster(options.cluster);
  parseTimings(options.timings === undefined ? {} : options.timings);
  const id = options.id === undefined ? undefined : parseNodeId(options.id);
  // Without an id, these checks wait until the log has been read.
  if (id !== undefined) settle(id, options);
  checkHandler(handler);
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
  if (typeof log === 'object' && withMethods(['open', 'save', 'close'], '').accepts(log)) return log;
  if (log === undefined && observer === true) return new MemoryLog();
  throw missingLog(log);
}

export function missingLog(log: unknown): GraftError {
  const advice = 'give the path of a file that survives restarts; without it a vote could be given twice';
  return invalidOption('log', log, advice, 'MISSING_LOG');
}

/** The length of the ids that Go graft generates. */
const ID_LENGTH = 26;

/**
 * Returns the given id, or the one in the log, or a new one (rule 4, identity).
 * @throws GraftError `LOG_OWNED_BY_OTHER_ID` if the given id differs from the log's; `INVALID_OPTION` if the cluster
 *   lists its voters and this voter has no id.
 */
export function ownId({ id, rng, election }: NodeSettings, { nodeId }: DurableState): NodeId {
  if (id !== undefined && nodeId !== undefined && nodeId !== id) {
    throw new GraftError(
      'LOG_OWNED_BY_OTHER_ID',
      `the log belongs to node ${describe(nodeId)} and id is ${describe(id)}: give that id, or a log of its own to this node`,
    );
  }
  const known = id ?? nodeId;
  if (known !== undefined) return known;
  if ('voters' in election.cluster && election.cluster.voters !== undefined && election.observer !== true) {
    throw new GraftError(
      'INVALID_OPTION',
      `id is missing, and the log holds none: say which of cluster.voters (${election.cluster.voters.join(', ')}) this node is`,
    );
  }
  return randomId(rng);
}

function randomId(rng: Rng): NodeId {
  let id = '';
  for (let index = 0; index < ID_LENGTH; index++) id += Math.floor(rng.next() * 16).toString(16);
  return parseNodeId(id);
}

/**
 * The default first term is the wall time in milliseconds. Terms grow by elections, each of which takes more than a
 * millisecond, so the time is ahead of every term in which a lost log may have voted (rule 7).
 *
 * It is 1 in simulated time, and in interop mode, since Go graft cannot be made to vote only in higher terms.
 */
export function firstTermOf({ firstTerm, interop }: ElectionOptions, clock: Clock): Term {
  if (firstTerm !== undefined) return firstTerm;
  if (interop === true || clock.isSimulated) return 1;
  return Math.max(1, calendarMs(clock));
}
