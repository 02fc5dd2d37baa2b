// The NATS clients ignore unknown options, and the parts of an address that they do not use. Release d0ad369 passed
// options to the client unchecked, so its entry points (NatsRpcDriver, NatsInquirer and the command line) repair such
// options and warn. Pool.join on JetStream and NatsLink refuse them.
import { GraftError } from '../../base/errors.js';
import type { OnIgnored } from '../../base/options.js';
import { warnIgnored } from '../../runtime/warnings.js';
import { type NatsSource, withoutMistakenNames } from './check-options.js';
import { isNatsConnection, type NatsConnectOptions } from './connection/connection-like.js';
import { type GivenAddress, splitServers } from './own-connection/server-address.js';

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
