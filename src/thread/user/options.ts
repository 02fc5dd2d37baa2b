import { types } from 'node:util';
import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames, type OptionTable } from '../../base/options.js';
import { COMMON_OPTIONS, type CommonSettings, type NodeOptions, parseCommonOptions } from '../../node/options.js';
import type { ModuleDescription, RpcDescription } from '../between/messages.js';

/** Limits for a node and the user's thread, in milliseconds. */
export interface ThreadOptions {
  /**
   * The longest time that the main thread may show no life. After it, the node hands leadership over, and only votes
   * until the thread is back. Set it to more than the longest pause of your service, and to less than the time for
   * which a hung service may lead. 100 to 600000. Default 5000.
   */
  readonly mainThreadTimeoutMs?: number | undefined;
  /**
   * The greatest age of the position that `handler.currentState` returned. With an older one, the node does not ask for
   * votes (rule 13, application position). While the main thread runs, the position is a tenth of a second old at most.
   * 100 to 600000. Default 1000.
   */
  readonly positionMaxAgeMs?: number | undefined;
}

/**
 * Options of `ThreadedNode.start`. They are those of `Node.start`, but `rpc` describes the driver, and `log` is a path.
 */
export interface ThreadedNodeOptions extends Omit<NodeOptions, 'rpc' | 'log' | 'clock' | 'rng'> {
  /** Describes the driver that the worker makes. */
  readonly rpc: RpcDescription;
  /** The path of the log file, relative to the present working directory. Observers need none. */
  readonly log?: string | undefined;
  readonly thread?: ThreadOptions | undefined;
}

/** {@link ThreadedNodeOptions} after their check, as far as this thread can check them. */
export interface ThreadedSettings extends CommonSettings {
  readonly rpc: RpcDescription;
  readonly log: string | undefined;
  readonly mainThreadTimeoutMs: number;
  readonly positionMaxAgeMs: number;
}

const THREAD_GROUP: OptionGroup = {
  prefix: 'thread.',
  names: { mainThreadTimeoutMs: true, positionMaxAgeMs: true } satisfies OptionNames<ThreadOptions>,
};
/** All options that are known. `clock` and `rng` are among them because they get an error of their own. */
const THREADED_OPTIONS: OptionTable<ThreadedNodeOptions & Pick<NodeOptions, 'clock' | 'rng'>> = {
  ...COMMON_OPTIONS,
  rpc: true,
  log: true,
  thread: true,
  clock: true,
  rng: true,
};

const SHORTEST_MS = 100;
const LONGEST_MS = 600_000;

/**
 * Checks the options.
 * @throws GraftError `CANNOT_CROSS_THREADS` for an option that cannot go into a worker; otherwise as `Node.start`.
 */
export function parseThreadedOptions(options: ThreadedNodeOptions): ThreadedSettings {
  const common = parseCommonOptions(options, THREADED_OPTIONS, [THREAD_GROUP]);
  const { rpc, log, observer, thread = {} } = options;
  for (const name of ['clock', 'rng'] as const) {
    if (name in options && Reflect.get(options, name) !== undefined) {
      throw notTransferable(
        name,
        'made of functions',
        "a node in a thread goes by the machine's; simulate with Node.start",
      );
    }
  }
  if (typeof log === 'object' && log !== null) throw notTransferable('log', 'an object', 'give the path of a file');
  if (log === '' || (log === undefined && observer !== true) || (log !== undefined && typeof log !== 'string')) {
    throw new GraftError(
      'MISSING_LOG',
      `log is ${describe(log)}: give the path of a file that survives restarts; without it a vote could be given twice`,
    );
  }
  if (typeof thread !== 'object' || thread === null) {
    throw new GraftError(
      'INVALID_OPTION',
      `thread is ${describe(thread)}: give { mainThreadTimeoutMs, ... }, or nothing`,
    );
  }
  checkOptions(thread, THREAD_GROUP);
  return {
    ...common,
    rpc: parseRpc(rpc),
    log,
    mainThreadTimeoutMs: parseMs('mainThreadTimeoutMs', thread.mainThreadTimeoutMs ?? 5000),
    positionMaxAgeMs: parseMs('positionMaxAgeMs', thread.positionMaxAgeMs ?? 1000),
  };
}

const EXAMPLES =
  "give { nats: { servers } }, { http: { peers } } or { module: new URL('./my-driver.js', import.meta.url) }";

function parseRpc(rpc: RpcDescription): RpcDescription {
  if (typeof rpc !== 'object' || rpc === null) {
    throw new GraftError('MISSING_DRIVER', `rpc is ${describe(rpc)}: ${EXAMPLES}`);
  }
  if ('init' in rpc && typeof rpc.init === 'function') {
    throw notTransferable('rpc', 'a driver of this thread', `the worker makes its own: ${EXAMPLES}`);
  }
  const kinds = (['nats', 'http', 'module'] as const).filter((kind) => kind in rpc);
  if (kinds.length !== 1) {
    const found = kinds.length === 0 ? Object.keys(rpc).join(', ') || 'nothing' : kinds.join(' and ');
    throw new GraftError('MISSING_DRIVER', `rpc describes no one driver, but ${found}: ${EXAMPLES}`);
  }
  if ('module' in rpc) return parseModule(rpc);
  if ('nats' in rpc) checkNats(rpc.nats);
  if ('http' in rpc) checkHttp(rpc.http);
  checkTransferable('rpc', rpc);
  return rpc;
}

function checkNats(nats: unknown): void {
  if (typeof nats !== 'object' || nats === null) {
    throw new GraftError('INVALID_OPTION', `rpc.nats is ${describe(nats)}: give the options of the client's connect`);
  }
  if ('publish' in nats && typeof nats.publish === 'function') {
    throw notTransferable('rpc.nats', 'an open connection', 'the worker opens its own: give the options of connect()');
  }
  if ('authenticator' in nats && nats.authenticator !== undefined) {
    throw notTransferable(
      'rpc.nats.authenticator',
      'made of functions',
      'give credentialsFile, nkeyFile, user and pass, or token',
    );
  }
}

function checkHttp(http: unknown): void {
  if (typeof http !== 'object' || http === null) {
    throw new GraftError(
      'INVALID_OPTION',
      `rpc.http is ${describe(http)}: give { peers: { a: 'https://a:7400', ... } }`,
    );
  }
  if ('listen' in http && http.listen === 'mounted') {
    const what = "'mounted', into a server of this thread";
    throw notTransferable('rpc.http.listen', what, 'let the driver listen by itself, at a port of its own');
  }
}

function parseModule(rpc: ModuleDescription): ModuleDescription {
  const { module, export: name = 'default', options } = rpc;
  const url = String(module);
  if (!URL.canParse(url)) {
    throw new GraftError(
      'INVALID_OPTION',
      `rpc.module is ${describe(module)}, which is found from the worker, not from here: ` +
        "give a whole URL, new URL('./my-driver.js', import.meta.url)",
    );
  }
  if (typeof name !== 'string' || name === '') {
    throw new GraftError('INVALID_OPTION', `rpc.export is ${describe(name)}: give the name of an export`);
  }
  checkTransferable('rpc.options', options);
  return { module: url, export: name, options };
}

function parseMs(name: keyof ThreadOptions, value: number): number {
  if (typeof value === 'number' && value >= SHORTEST_MS && value <= LONGEST_MS) return value;
  throw new GraftError(
    'INVALID_OPTION',
    `thread.${name} is ${describe(value)}: milliseconds, from ${SHORTEST_MS} to ${LONGEST_MS}`,
  );
}

/** A part of an option that cannot be copied into another thread. */
interface NotTransferable {
  /** The path of the part, such as `rpc.nats.tls`. */
  readonly path: string;
  readonly what: string;
}

/** @throws GraftError `CANNOT_CROSS_THREADS` for the first part of `value` that cannot be copied into a worker. */
export function checkTransferable(path: string, value: unknown): void {
  const found = findNotTransferable(path, value, new Set());
  if (found !== undefined) throw notTransferable(found.path, found.what);
}

/** Makes the error for an option. `path` names the option, and `what` says what was given. */
export function notTransferable(path: string, what: string, advice = 'describe it with plain data'): GraftError {
  return new GraftError('CANNOT_CROSS_THREADS', `${path} is ${what}, which cannot go into a worker thread: ${advice}`);
}

function findNotTransferable(path: string, value: unknown, seen: Set<object>): NotTransferable | undefined {
  if (typeof value === 'function') return { path, what: `a function (${value.name || 'anonymous'})` };
  if (typeof value === 'symbol') return { path, what: 'a symbol' };
  if (typeof value !== 'object' || value === null || seen.has(value)) return undefined;
  seen.add(value);
  if (isCopied(value)) return undefined;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (!Array.isArray(value) && prototype !== Object.prototype && prototype !== null) {
    return { path, what: `an instance of ${describe(value.constructor?.name)}` };
  }
  for (const [key, part] of Object.entries(value)) {
    const found = findNotTransferable(Array.isArray(value) ? `${path}[${key}]` : `${path}.${key}`, part, seen);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Tells whether structured cloning copies an object of this class as it is. */
function isCopied(value: object): boolean {
  return ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value) || types.isDate(value) || types.isRegExp(value);
}
