import { GraftError } from '../../base/errors.js';
import { MAX_TIMER_MS } from '../../base/instants.js';
import { describe } from '../../base/names.js';
import { type OnIgnored, throwIgnored } from '../../base/options.js';
import { isNatsConnection, type NatsConnectionLike, type NatsConnectOptions } from './connection/connection-like.js';
import { checkAuthentication } from './own-connection/credentials.js';
import type { NatsConnectSource } from './own-connection/dialler.js';
import { parseServers } from './own-connection/server-address.js';

const SOURCES = 'give an open connection of nats 2.x or @nats-io/transport-node 3.x, or the options to open one';

/** A connection that is open and still belongs to the caller, or the options to open one. */
export type NatsSource = NatsConnectionLike | NatsConnectSource;

/**
 * Checks a connection or the options to open one. The result of a function is checked later, when it is called.
 * @throws GraftError `INVALID_OPTION` when `source` is neither a connection nor options, or contradicts itself.
 */
export function checkSource(source: NatsSource): NatsSource {
  if (typeof source === 'function') return source;
  if (typeof source !== 'object' || source === null) {
    throw new GraftError('INVALID_OPTION', `the NATS connection is ${describe(source)}: ${SOURCES}`);
  }
  if ('then' in source) {
    throw new GraftError('INVALID_OPTION', `the NATS connection is a promise: await connect(...) first; ${SOURCES}`);
  }
  if (isNatsConnection(source)) return source;
  const options: NatsConnectOptions = source;
  withoutMistakenNames(options, throwIgnored);
  checkAuthentication(options);
  parseServers(options);
  return source;
}

/**
 * Names that people expect, and the clients' own names for the same options. The clients ignore unknown options:
 * `server` in place of `servers` would silently connect to this machine, and `password` in place of `pass` would sign
 * in without one.
 */
const MISTAKEN: ReadonlyMap<string, keyof NatsConnectOptions> = new Map<string, keyof NatsConnectOptions>([
  ...['server', 'url', 'urls', 'uri', 'host', 'hosts', 'address'].map((name) => [name, 'servers'] as const),
  ...(['username', 'login'] as const).map((name) => [name, 'user'] as const),
  ['password', 'pass'],
  ...['creds', 'credentials', 'credsFile'].map((name) => [name, 'credentialsFile'] as const),
]);

/** Takes out the names in {@link MISTAKEN}, and passes each to `onIgnored`. All other options are for the client. */
export function withoutMistakenNames(options: NatsConnectOptions, onIgnored: OnIgnored): NatsConnectOptions {
  // Options without a mistake are not copied: every dial reads them again, and a getter may supply a new token.
  let kept = options;
  for (const [name, value] of Object.entries(options)) {
    const meant = MISTAKEN.get(name);
    if (value === undefined || meant === undefined) continue;
    onIgnored(new GraftError('INVALID_OPTION', `${name} is no option of a NATS connection: did you mean ${meant}?`));
    kept = { ...kept, [name]: undefined };
  }
  return kept;
}

/**
 * Checks a time limit.
 * @throws GraftError `INVALID_OPTION` when `value` is out of the range of a timer.
 */
export function checkLimit(name: string, value: number): number {
  // Timers take no longer delay. A longer one would end at once.
  if (Number.isFinite(value) && value >= 1 && value <= MAX_TIMER_MS) return value;
  throw new GraftError('INVALID_OPTION', `${name} is ${describe(value)}: give milliseconds from 1 to 2^31 - 1`);
}
