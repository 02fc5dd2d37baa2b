import { types } from 'node:util';
import { GraftError } from '../../base/errors.ts';
import { describe } from '../../base/names.ts';
import {
  checkOptions,
  checkValue,
  invalidOption,
  milliseconds,
  type OptionGroup,
  type OptionTable,
  ofType,
  orNull,
} from '../../base/options.ts';
import {
  COMMON_OPTIONS,
  type CommonSettings,
  missingLog,
  type NodeOptions,
  parseCommonOptions,
} from '../../election/node/options.ts';
import type { ModuleDescription, RpcDescription } from '../between/messages.ts';

/** How unresponsive the user's thread may be, in milliseconds. */
export interface ThreadOptions {
  /**
   * How long the main thread may be unresponsive. After that, the node transfers leadership, and only votes until the
   * thread recovers. Set it above the longest pause of your service, and below the time for which a hung service may
   * lead. 100 to 600000. Default 5000.
   *
   * `perf_hooks.monitorEventLoopDelay()` shows your longest pause. A debugger breakpoint counts as a block. A pause of
   * the whole process does not: the worker is paused too, so the lease expires.
   */
  readonly mainThreadTimeoutMs?: number | undefined;
  /**
   * The maximum age of the position that `handler.currentState` returned. With an older one, the node does not campaign
   * (rule 13, application position). While the main thread runs, the position is at most a tenth of a second old. 100
   * to 600000. Default 1000.
   */
  readonly positionMaxAgeMs?: number | undefined;
}

/**
 * Options of `ThreadedNode.start`. They are those of `Node.start`, but `rpc` describes the driver, and `log` is a path.
 */
export interface ThreadedNodeOptions extends Omit<NodeOptions, 'rpc' | 'log' | 'clock' | 'rng'> {
  /** Describes the driver that the worker creates. */
  readonly rpc: RpcDescription;
  /** The path of the log file, relative to the current working directory. Observers need none. */
  readonly log?: string | undefined;
  readonly thread?: ThreadOptions | undefined;
}

/** Validated {@link ThreadedNodeOptions}, as far as this thread can check them. */
export interface ThreadedSettings extends CommonSettings {
  readonly rpc: RpcDescription;
  readonly log: string | undefined;
  readonly mainThreadTimeoutMs: number;
  readonly positionMaxAgeMs: number;
}

const THREAD_LIMIT = orNull(milliseconds(100, 600_000));
const THREAD_GROUP: OptionGroup = {
  prefix: 'thread.',
  names: { mainThreadTimeoutMs: THREAD_LIMIT, positionMaxAgeMs: THREAD_LIMIT } satisfies OptionTable<ThreadOptions>,
};
/** `clock` and `rng` are listed because they get a more specific error. */
const THREADED_OPTIONS: OptionTable<ThreadedNodeOptions & Pick<NodeOptions, 'clock' | 'rng'>> = {
  ...COMMON_OPTIONS,
  rpc: true,
  log: true,
  thread: true,
  clock: true,
  rng: true,
};

/**
 * Checks the options.
 * @throws GraftError `CANNOT_CROSS_THREADS` for an option that cannot go into a worker; otherwise as `Node.start`.
 */
export function parseThreadedOptions(options: ThreadedNodeOptions): ThreadedSettings {
  const common = parseCommonOptions(options, THREADED_OPTIONS, [THREAD_GROUP]);
  const { rpc, log, observer, thread = {} } = options;
  for (const name of ['clock', 'rng'] as const) {
    if (Reflect.get(options, name) === undefined) continue;
    throw notTransferable(name, 'made of functions', "a threaded node uses the machine's; simulate with Node.start");
  }
  if (typeof log === 'object' && log !== null) throw notTransferable('log', 'an object', 'give the path of a file');
  if (log === undefined ? observer !== true : typeof log !== 'string' || log === '') throw missingLog(log);
  checkValue('thread', thread, ofType('object', 'give { mainThreadTimeoutMs, ... }, or nothing'));
  checkOptions(thread, THREAD_GROUP);
  return {
    ...common,
    rpc: parseRpc(rpc),
    log,
    mainThreadTimeoutMs: thread.mainThreadTimeoutMs ?? 5000,
    positionMaxAgeMs: thread.positionMaxAgeMs ?? 1000,
  };
}

const EXAMPLES =
  "give { nats: { servers } }, { http: { peers } }, { grpc: { peers } } or { module: new URL('./my-driver.js', import.meta.url) }";

const RPC_NAMES = {
  nats: { nats: true, options: true },
  http: { http: true },
  grpc: { grpc: true },
  module: { module: true, export: true, options: true },
} as const;

function parseRpc(rpc: RpcDescription): RpcDescription {
  if (typeof rpc !== 'object' || rpc === null) {
    throw invalidOption('rpc', rpc, EXAMPLES, 'MISSING_DRIVER');
  }
  if ('init' in rpc && typeof rpc.init === 'function') {
    throw notTransferable('rpc', 'a driver of this thread', `the worker makes its own: ${EXAMPLES}`);
  }
  const kinds = (['nats', 'http', 'grpc', 'module'] as const).filter((kind) => kind in rpc);
  const [kind] = kinds;
  if (kind === undefined || kinds.length > 1) {
    const found = kinds.length === 0 ? Object.keys(rpc).join(', ') || 'nothing' : kinds.join(' and ');
    throw new GraftError('MISSING_DRIVER', `rpc must describe exactly one driver, but has ${found}: ${EXAMPLES}`);
  }
  checkOptions(rpc, { prefix: 'rpc.', names: RPC_NAMES[kind] });
  if ('module' in rpc) return parseModule(rpc);
  if ('nats' in rpc) checkNats(rpc.nats);
  if ('http' in rpc) checkPeerOptions('rpc.http', rpc.http, 'https');
  if ('grpc' in rpc) checkPeerOptions('rpc.grpc', rpc.grpc, 'grpcs');
  checkTransferable('rpc', rpc);
  return rpc;
}

function checkNats(nats: unknown): void {
  if (typeof nats !== 'object' || nats === null) {
    // The value is not shown, since an address may have a password.
    throw new GraftError('INVALID_OPTION', 'rpc.nats is not an object: give connection options, such as { servers }');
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

function checkPeerOptions(name: string, options: unknown, scheme: string): void {
  if (typeof options !== 'object' || options === null) {
    throw invalidOption(name, options, `give { peers: { a: '${scheme}://a:7400', ... } }`);
  }
  if ('listen' in options && options.listen === 'mounted') {
    const what = "'mounted', into a server of this thread";
    throw notTransferable(`${name}.listen`, what, 'let the driver listen by itself, at a port of its own');
  }
}

function parseModule(rpc: ModuleDescription): ModuleDescription {
  const { module, export: name = 'default', options } = rpc;
  const url = String(module);
  if (!URL.canParse(url)) {
    throw new GraftError(
      'INVALID_OPTION',
      `rpc.module is ${describe(module)}, which would be resolved relative to the worker: ` +
        "give a whole URL, new URL('./my-driver.js', import.meta.url)",
    );
  }
  if (typeof name !== 'string' || name === '') {
    throw invalidOption('rpc.export', name, 'give the name of an export');
  }
  checkTransferable('rpc.options', options);
  return { module: url, export: name, options };
}

/** @throws GraftError `CANNOT_CROSS_THREADS` for the first part of `value` that cannot be copied into a worker. */
function checkTransferable(path: string, value: unknown, seen = new Set<object>()): void {
  if (typeof value === 'function') throw notTransferable(path, `a function (${value.name || 'anonymous'})`);
  if (typeof value === 'symbol') throw notTransferable(path, 'a symbol');
  if (typeof value !== 'object' || value === null || seen.has(value) || isCopied(value)) return;
  seen.add(value);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (!Array.isArray(value) && prototype !== Object.prototype && prototype !== null) {
    throw notTransferable(path, `an instance of ${describe(value.constructor?.name)}`);
  }
  for (const [key, part] of Object.entries(value)) {
    checkTransferable(Array.isArray(value) ? `${path}[${key}]` : `${path}.${key}`, part, seen);
  }
}

function notTransferable(path: string, what: string, advice = 'describe it with plain data'): GraftError {
  return new GraftError('CANNOT_CROSS_THREADS', `${path} is ${what}, which cannot go into a worker thread: ${advice}`);
}

/** Whether structured cloning preserves objects of this class. */
function isCopied(value: object): boolean {
  return ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value) || types.isDate(value) || types.isRegExp(value);
}
