import { GraftError } from '../../base/errors.ts';
import { milliseconds, type OptionGroup, type OptionTable, oneOf, orNull } from '../../base/options.ts';
import { HTTP } from '../peers/addresses.ts';
import type { CredentialOptions } from '../peers/credentials.ts';
import { type HttpListenOptions, PEER_OPTIONS, type PeerSettings, parsePeerOptions } from '../peers/options.ts';
import { isUndici, type UndiciLike } from './import-undici.ts';

export interface HttpDriverOptions extends CredentialOptions {
  /**
   * The address of every node, this one included, by id: `http:` or `https:`. It may have a path, if a gateway in front
   * of the node removes it. Each address must lead to a single process, so never put a load balancer there. At an
   * `https:` address, the driver's own server speaks TLS only if `tls` is given. Without `tls`, a gateway must end TLS,
   * and `listen` tells where it reaches this node. A replica that has `address` needs no `peers`.
   */
  readonly peers?: Readonly<Record<string, string>> | undefined;
  /**
   * The address at which the others reach this replica. It announces that with every request, and the leader records it
   * in the list of members, so it may differ from one start to the next. Default: its entry in `peers`.
   */
  readonly address?: string | undefined;
  /** The path below which the routes are, the same on every node. Default `/cluster`. */
  readonly prefix?: string;
  /**
   * Where the driver's own server listens. With `'mounted'` it opens none, and you mount `handler` into yours. That
   * needs a secret or `tls`.
   */
  readonly listen?: HttpListenOptions | 'mounted';
  /** Whether `POST /stepdown` is served. Default false. */
  readonly allowStepDown?: boolean;
  /** Whether a replica accepts changes of members and backups from outside: `POST /admin`. Default false. */
  readonly allowAdmin?: boolean;
  /** The format that this node writes. It reads both. Default `'protobuf'`. */
  readonly body?: 'protobuf' | 'json';
  /**
   * Milliseconds for which a request may delay the next one to the same peer. At least 1, and below the heartbeat
   * interval, so that the next heartbeat can go out on time on a second connection. A request is aborted after twelve
   * times as long. Default: four fifths of the heartbeat interval.
   */
  readonly requestTimeoutMs?: number;
  /** The undici module, for bundles in which it cannot be imported by name. Default: the installed one. */
  readonly undici?: UndiciLike;
  /** Milliseconds that a connection to a peer may take to open, roughly. 1 to 2^31 - 1, default 2000. */
  readonly connectTimeoutMs?: number;
  /** Milliseconds that the body of a request may take to arrive. 1 to 2^31 - 1, default 2000. */
  readonly bodyTimeoutMs?: number;
}

export const PREFIX = {
  accepts: (prefix: unknown): boolean => /^(?:\/[\w.~-]+)+$/.test(String(prefix)),
  advice: "give a path such as '/cluster'",
} as const;

const GROUP: OptionGroup = {
  prefix: '',
  names: {
    ...PEER_OPTIONS,
    prefix: PREFIX,
    body: oneOf('protobuf', 'json'),
    requestTimeoutMs: milliseconds(1),
    undici: {
      // Only a whole module shows its version. An object with just the parts that the driver uses has no `Agent`.
      accepts: (given) => Object(given).Agent === undefined || isUndici(given),
      advice: 'it is older than 7: npm install undici@8',
    },
    bodyTimeoutMs: orNull(milliseconds(1)),
  } satisfies OptionTable<HttpDriverOptions>,
};

/** The validated options, with defaults. */
export interface HttpSettings extends PeerSettings {
  readonly prefix: string;
  readonly body: 'protobuf' | 'json';
  readonly undici: UndiciLike | undefined;
  readonly requestTimeoutMs: number | undefined;
  readonly bodyTimeoutMs: number;
}

/** @throws GraftError `INVALID_OPTION` or `INVALID_ID`, with the value and advice. */
export function parseHttpOptions(options: HttpDriverOptions): HttpSettings {
  return {
    ...parsePeerOptions(options, GROUP, HTTP),
    prefix: options.prefix ?? '/cluster',
    body: options.body ?? 'protobuf',
    undici: options.undici,
    requestTimeoutMs: options.requestTimeoutMs,
    bodyTimeoutMs: options.bodyTimeoutMs ?? 2_000,
  };
}

/** @param intervalMs the heartbeat interval; `undefined` if the driver serves no node. */
export function requestTimeoutFor({ requestTimeoutMs }: HttpSettings, intervalMs: number | undefined): number {
  if (requestTimeoutMs === undefined) return 0.8 * (intervalMs ?? 100);
  if (intervalMs === undefined || requestTimeoutMs < intervalMs) return requestTimeoutMs;
  throw new GraftError(
    'CONTRADICTING_TIMINGS',
    `requestTimeoutMs (${requestTimeoutMs}) is not below heartbeatIntervalMs (${intervalMs}), so a request would ` +
      'delay the next heartbeat: give less, or leave it out',
  );
}
