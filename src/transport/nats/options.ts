import { GraftError } from '../../base/errors.js';
import { MAX_TIMER_MS } from '../../base/instants.js';
import { describe } from '../../base/names.js';
import { type OnIgnored, throwIgnored } from '../../base/options.js';
import { warnIgnored } from '../../runtime/warnings.js';
import { isNatsConnection, type NatsConnectionLike, type NatsConnectOptions } from './connection-like.js';
import type { NatsConnectSource } from './own-connection/dialer.js';
import { checkAuthentication } from './own-connection/dialer.js';
import { type GivenAddress, parseServers, splitServers } from './own-connection/server-address.js';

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

// The NATS clients ignore unknown options, and the parts of an address that they do not use. Release d0ad369 passed
// options to the client unchecked, so its entry points (NatsRpcDriver, NatsInquirer and the command line) repair such
// options and warn. Pool.join on JetStream and NatsLink refuse them.

/** Applies {@link tolerantOptions} if `source` is an object of options. Anything else is left to `checkSource`. */
export function tolerantSource(source: NatsSource): NatsSource {
  if (typeof source !== 'object' || source === null || 'then' in source || isNatsConnection(source)) return source;
  return tolerantOptions(source, warnIgnored);
}

/** Returns `given` without what the NATS clients would ignore, and passes each such part to `onIgnored`. */
export function tolerantOptions(given: NatsConnectOptions, onIgnored: OnIgnored): NatsConnectOptions {
  const options = withoutMistakenNames(given, onIgnored);
  const addresses = splitServers(options.servers);
  if (addresses.some(({ text }) => typeof text !== 'string')) return options;
  const repaired = addresses.flatMap((address) => repairAddress(address, onIgnored) ?? []);
  if (repaired.length === addresses.length && repaired.every((text, at) => text === addresses[at]?.text))
    return options;
  return { ...options, servers: repaired };
}

/** Scheme, login with its `@`, host and port, and the rest. */
const PARTS = /^(?:([a-z][a-z\d+.-]*):\/\/)?(.*@)?([^/?#]*)(.*)$/is;
/** Schemes that ask for encryption. They become `tls://`, so that nothing is sent in plain text. */
const ENCRYPTED: ReadonlySet<string> = new Set(['tls', 'ssl', 'wss', 'https']);

function repairAddress({ text: address, shown }: GivenAddress, onIgnored: OnIgnored): string | undefined {
  const ignore = (what: string): void =>
    onIgnored(new GraftError('INVALID_OPTION', `the NATS server ${shown} ${what}`));
  if (address.trim() === '') {
    ignore('is empty: give nats://host:port');
    return undefined;
  }
  const [, scheme = 'nats', login = '', hostPort = '', rest = ''] = PARTS.exec(address.trim()) ?? [];
  const usedScheme = ENCRYPTED.has(scheme.toLowerCase()) ? 'tls' : 'nats';
  const faults = [
    scheme.toLowerCase() !== usedScheme && `has the unsupported scheme ${scheme}://: give ${usedScheme}://`,
    rest !== '' && rest !== '/' && 'has something after the port: give nats://host:port',
    !isPercentEncoded(login) && 'has a login that cannot be decoded: write each % as %25',
  ].filter((fault) => fault !== false);
  for (const fault of faults) ignore(fault);
  return faults.length === 0 ? address : `${usedScheme}://${isPercentEncoded(login) ? login : ''}${hostPort}`;
}

function isPercentEncoded(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}
