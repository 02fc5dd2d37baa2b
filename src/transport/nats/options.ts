// The NATS clients ignore unknown options, and the parts of an address that they do not use. Release d0ad369 passed
// options to the client unchecked, so its entry points (NatsRpcDriver, NatsInquirer and the command line) repair such
// options and warn. Pool.join on JetStream and NatsLink reject them.
import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { type OnIgnored, throwIgnored } from '../../base/options.js';
import { warn, warnIgnored, warnIgnoredOnce } from '../../runtime/warnings.js';
import { secretMistake } from '../credential-files.js';
import { isNatsConnection, type NatsConnectOptions, type NatsSource } from './connection-like.js';
import { type GivenAddress, parseServers, splitServers } from './own-connection/server-address.js';

/**
 * Checks a connection or the options to open one. The result of a function is checked when it is called.
 * @throws GraftError `INVALID_OPTION` when `source` is neither a connection nor options, or contradicts itself.
 */
export function checkSource(source: NatsSource): NatsSource {
  const advice = 'give an open connection of nats 2.x or @nats-io/transport-node 3.x, or the options to open one';
  if (typeof source === 'function') return source;
  if (typeof source !== 'object' || source === null) {
    throw new GraftError('INVALID_OPTION', `the NATS connection is ${describe(source)}: ${advice}`);
  }
  if ('then' in source) {
    throw new GraftError('INVALID_OPTION', `the NATS connection is a promise: await connect(...) first; ${advice}`);
  }
  if (isNatsConnection(source)) return source;
  withoutMistakenNames(source, throwIgnored);
  warnOfWrappedConnection(source);
  checkAuthentication(source);
  parseServers(source);
  for (const [option, name] of LOGIN_OPTIONS) {
    // Not through a getter, which may issue a new token each time.
    const mistake = secretMistake(Object.getOwnPropertyDescriptor(source, option)?.value);
    if (mistake !== undefined) warn(new GraftError('INVALID_OPTION', `the NATS ${name} ${mistake}`));
  }
  return source;
}

/** The clients would ignore it, and dial the default address. Every entry point of release 1.0 accepts it, so none refuses it. */
function warnOfWrappedConnection(options: NatsConnectOptions): void {
  for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(options))) {
    // The name also gives away the promise of a connection.
    const isNamedSo = value !== undefined && ['connection', 'nc'].includes(name);
    if (!isNamedSo && !isNatsConnection(Object(value))) continue;
    const text = `${name} is not an option of a NATS connection: pass the connection itself, without { } around it`;
    warnIgnored(new GraftError('INVALID_OPTION', text));
  }
}

const LOGIN_OPTIONS = [
  ['user', 'user'],
  ['pass', 'password'],
  ['token', 'token'],
] as const;

/** @throws GraftError `INVALID_OPTION` for two ways to authenticate, of which the client would silently pick one. */
export function checkAuthentication(options: NatsConnectOptions): void {
  const names = ['authenticator', 'credentialsFile', 'nkeyFile'] as const;
  const given = names.filter((name) => options[name] !== undefined);
  if (given.length < 2) return;
  throw new GraftError('INVALID_OPTION', `${given.join(' and ')} are both given: give one of them`);
}

/**
 * Warns of `names` among the options of a connection, since they belong in the second argument of `owner`. They are not
 * honoured: an upgrade must not turn on an `allowAdmin` that has had no effect so far.
 * @returns the source to use, since the result of a function can be checked only when it is called.
 */
export function warnOfMisplaced(source: NatsSource, names: readonly string[], owner: string): NatsSource {
  const onIgnored = warnIgnoredOnce();
  const check = <Options>(options: Options): Options => {
    for (const name of names) {
      if (Reflect.get(Object(options), name) === undefined) continue;
      const text = `${name} is not an option of a NATS connection: give it in the second argument of ${owner}`;
      onIgnored(new GraftError('INVALID_OPTION', text));
    }
    return options;
  };
  return typeof source === 'function' ? async () => check(await source()) : check(source);
}

/** Applies {@link tolerantOptions} if `source` is an options object. Anything else is left to {@link checkSource}. */
export function tolerantSource(source: NatsSource): NatsSource {
  if (typeof source !== 'object' || source === null || 'then' in source || isNatsConnection(source)) return source;
  return tolerantOptions(source, warnIgnored);
}

/** Returns `given` without what the NATS clients would ignore, and passes each such part to `onIgnored`. */
export function tolerantOptions(given: NatsConnectOptions, onIgnored: OnIgnored): NatsConnectOptions {
  const options = withoutMistakenNames(given, onIgnored);
  const addresses = splitServers(options.servers);
  if (addresses.some(({ text }) => typeof text !== 'string')) return options;
  const repaired = addresses.map((address) => repairAddress(address, onIgnored));
  if (repaired.every((text, index) => text === addresses[index]?.text)) return options;
  return { ...options, servers: repaired.filter((text) => text !== undefined) };
}

/**
 * Plausible names, and the clients' own names for the same options. `server` for `servers` would silently connect to
 * this machine, and `password` for `pass` would log in without one.
 */
const MISTAKEN_NAMES: ReadonlyMap<string, keyof NatsConnectOptions> = new Map<string, keyof NatsConnectOptions>([
  ...['server', 'url', 'urls', 'uri', 'host', 'hosts', 'address'].map((name) => [name, 'servers'] as const),
  ...['username', 'login'].map((name) => [name, 'user'] as const),
  ['password', 'pass'],
  ...['creds', 'credentials', 'credsFile'].map((name) => [name, 'credentialsFile'] as const),
]);

function withoutMistakenNames(options: NatsConnectOptions, onIgnored: OnIgnored): NatsConnectOptions {
  // Correct options are not copied: every dial reads them again, and a getter may supply a new token.
  let kept = options;
  for (const [name, value] of Object.entries(options)) {
    const meant = MISTAKEN_NAMES.get(name);
    if (value === undefined || meant === undefined) continue;
    onIgnored(
      new GraftError('INVALID_OPTION', `${name} is not an option of a NATS connection: did you mean ${meant}?`),
    );
    kept = { ...kept, [name]: undefined };
  }
  return kept;
}

/** Scheme, login with its `@`, host and port, and the rest. */
const ADDRESS_PARTS = /^(?:([a-z][a-z\d+.-]*):\/\/)?(.*@)?([^/?#]*)(.*)$/is;
/** These become `tls://`, so that nothing is sent in plain text. */
const ENCRYPTED_SCHEMES: ReadonlySet<string> = new Set(['tls', 'ssl', 'wss', 'https']);

function repairAddress({ text: address, shown }: GivenAddress, onIgnored: OnIgnored): string | undefined {
  const ignore = (what: string) => onIgnored(new GraftError('INVALID_OPTION', `the NATS server ${shown} ${what}`));
  if (address.trim() === '') {
    ignore('is empty: give nats://host:port');
    return undefined;
  }
  const [, scheme = 'nats', login = '', hostPort = '', rest = ''] = ADDRESS_PARTS.exec(address.trim()) ?? [];
  const usedScheme = ENCRYPTED_SCHEMES.has(scheme.toLowerCase()) ? 'tls' : 'nats';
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
