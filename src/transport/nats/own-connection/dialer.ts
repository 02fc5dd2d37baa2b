import { isIP } from 'node:net';
import { GraftError } from '../../../base/errors.ts';
import { describe } from '../../../base/names.ts';
import { Attempt, type AttemptOptions, pause } from '../../../runtime/timeouts.ts';
import {
  checkTls,
  type NamedText,
  readCredentialFile,
  readPem,
  TLS_PARTS,
  type TlsPart,
} from '../../credential-files.ts';
import { lookupError, NameResolver, type Resolution } from '../../name-resolver.ts';
import {
  isNatsConnection,
  type NatsConnectionLike,
  type NatsConnectOptions,
  type NatsConnectSource,
  type NatsStatusLike,
  RECOMMENDED_CONNECT_OPTIONS,
} from '../connection-like.ts';
import { isDisconnect, NO_ANSWER, readClientFailure } from '../connection-monitor.ts';
import { checkConnectOptions } from '../options.ts';
import type { NatsClient } from './import-client.ts';
import { OpenedSockets } from './opened-sockets.ts';
import { atIpAddress, type ServerAddress, ServerPool } from './server-address.ts';

/** The timeout for one address, whatever DNS does and however many IP addresses the name has. */
const DIAL_TIMEOUT_MS = 10_000;
/** How long the first lookup of a name may delay the other servers of a round. A later dial uses its result. */
const LOOKUP_TIMEOUT_MS = 2_000;
const MAX_BACKOFF_MS = 2_000;

/** A connection to one server. It does not reconnect. */
export interface Dialed {
  readonly connection: NatsConnectionLike;
  readonly address: ServerAddress;
  /** Destroying these ends the connection for certain, even while the client waits for its server. */
  readonly sockets: OpenedSockets;
}

interface FailedRound {
  /** `DRIVER_FAILED` with each server's reason, or `INVALID_OPTION`. */
  readonly error: GraftError;
  /** Whether every server was down or silent. Then none has rejected this user, and the configuration may be fine. */
  readonly isUnreachable: boolean;
}

/** Finds a server that accepts a connection. Each round of dials reads the options and files again. */
export class Dialer {
  readonly #source: NatsConnectSource;
  readonly #client: NatsClient;
  readonly #pool = new ServerPool();
  readonly #resolver = new NameResolver();
  #isFirstRound = true;
  #minBackoffMs: number = RECOMMENDED_CONNECT_OPTIONS.reconnectTimeWait;

  constructor(source: NatsConnectSource, client: NatsClient) {
    this.#source = source;
    this.#client = client;
  }

  /**
   * Resolves with the first connection, or with `undefined` when `signal` aborts. The backoff between rounds is a
   * quarter of the time spent so far.
   * @param failed called after each failed round. If it throws, `connect` rejects with that error.
   */
  async connect(signal: AbortSignal, failed: (round: FailedRound) => void): Promise<Dialed | undefined> {
    try {
      return await this.#repeatRounds(signal, failed);
    } finally {
      this.#resolver.cancel();
    }
  }

  async #repeatRounds(signal: AbortSignal, failed: (round: FailedRound) => void): Promise<Dialed | undefined> {
    const startMs = performance.now();
    while (!signal.aborted) {
      const outcome = await this.#round(signal);
      this.#isFirstRound = false;
      if ('connection' in outcome) {
        this.#pool.learn(outcome.connection, outcome.address);
        return outcome;
      }
      if (signal.aborted) return undefined;
      failed(outcome);
      const quarterMs = (performance.now() - startMs) / 4;
      await pause(Math.max(this.#minBackoffMs, Math.min(quarterMs, MAX_BACKOFF_MS)), signal);
    }
    return undefined;
  }

  /** Resolves when the connection is lost or closed. Passes on the server's errors until then. */
  async untilLost({ connection, address }: Dialed, onError: (status: NatsStatusLike) => void): Promise<void> {
    const watch = async (): Promise<void> => {
      for await (const status of connection.status()) {
        if (status.type === 'update') this.#pool.learn(connection, address);
        if (status.type === 'error') onError(status);
        if (isDisconnect(status)) return;
      }
    };
    // A connection that was lost before this call emits no more events, but `closed()` still resolves.
    const closed = connection.closed().then(() => new Promise((resolve) => setImmediate(resolve)));
    await Promise.race([watch().catch(() => closed), closed]);
    this.#pool.lose(address);
  }

  /**
   * Tries each server once, in turn, until one accepts. The first round may be the caller's only one, so it ends by
   * waiting for the names that it has skipped.
   */
  async #round(signal: AbortSignal): Promise<Dialed | FailedRound> {
    const failures: DialFailure[] = [];
    try {
      const options = await withDialTimeout(signal, (attempt) => attempt.settle(readOptions(this.#source)));
      this.#minBackoffMs = options.reconnectTimeWait ?? RECOMMENDED_CONNECT_OPTIONS.reconnectTimeWait;
      const { addresses, needsTls } = this.#pool.inOrder(options);
      const turns = [...addresses];
      for (const [turn, address] of turns.entries()) {
        const isRepeated = turn >= addresses.length;
        const overdue = lookupError(address.host, 'has timed out');
        const limit = {
          limitMs: isRepeated ? DIAL_TIMEOUT_MS - LOOKUP_TIMEOUT_MS : LOOKUP_TIMEOUT_MS,
          expired: () => overdue,
        };
        try {
          const given = { ...options, tls: tlsFor(address, options.tls, needsTls) };
          return await withDialTimeout(signal, (attempt) => this.#dialByName(address, given, attempt, limit));
        } catch (cause) {
          if (signal.aborted) break;
          // A file in UTF-16 fails with every server, and must end the start at once.
          if (cause instanceof GraftError && cause.code === 'INVALID_OPTION') throw cause;
          if (cause === overdue && this.#isFirstRound && !isRepeated) turns.push(address);
          else failures.push({ server: address.hostPort, cause });
        }
      }
      return summarize(failures);
    } catch (cause) {
      if (cause instanceof GraftError) return { error: cause, isUnreachable: false };
      const text = `the options for the NATS connection could not be read: ${readClientFailure(cause).text}`;
      return { error: new GraftError('DRIVER_FAILED', text, { cause }), isUnreachable: false };
    }
  }

  /**
   * The clients take no `lookup` option, and each dial that times out would leave its lookup in the thread pool. So they
   * get a name only if its lookup has just been fast. That includes a fast failure, since `nats` 2.x also asks
   * `dns.resolve`, which may have other name servers. Otherwise they get the IP addresses that are known.
   */
  async #dialByName(
    address: ServerAddress,
    options: NatsConnectOptions,
    attempt: Attempt,
    lookupLimit: AttemptOptions,
  ): Promise<Dialed> {
    const { addresses, error, isSlow } = await this.#resolve(address.host, lookupLimit, attempt.signal);
    if (!isSlow) return await this.#dial(address, options, attempt);
    let failure: unknown = error;
    for (const { address: ip } of addresses) {
      try {
        return { ...(await this.#dialByIp(atIpAddress(address, ip), options, attempt)), address };
      } catch (cause) {
        attempt.check();
        failure = cause;
      }
    }
    throw failure;
  }

  async #resolve(host: string, limit: AttemptOptions, signal: AbortSignal): Promise<Resolution> {
    signal.throwIfAborted();
    const attempt = new Attempt({ ...limit, signal });
    return await attempt.settle(this.#resolver.resolve(host)).finally(() => attempt.end());
  }

  /** Naming the certificate makes the client require TLS. If the user does not, a server without it is dialed again. */
  async #dialByIp(address: ServerAddress, options: NatsConnectOptions, attempt: Attempt): Promise<Dialed> {
    try {
      return await this.#dial(address, { ...options, tls: tlsFor(address, options.tls, false) }, attempt);
    } catch (cause) {
      if (options.tls !== undefined || !readClientFailure(cause).text.startsWith('the server has no TLS')) throw cause;
      return await this.#dial(address, options, attempt);
    }
  }

  /** @throws the error of the client or of a file; the reason of `attempt`. Nothing is left open then. */
  async #dial(address: ServerAddress, options: NatsConnectOptions, attempt: Attempt): Promise<Dialed> {
    const connect = connectFunction(this.#client);
    const authenticator = await attempt.settle(loadAuthenticator(options, this.#client));
    const sockets = new OpenedSockets();
    const tls = await attempt.settle(loadTls(options.tls, sockets.signal));
    const opening = sockets.during(() => connect(clientOptions(address, { ...options, authenticator, tls })));
    try {
      const connection = await attempt.settle(opening);
      sockets.destroyAllButLast();
      return { connection, address, sockets };
    } catch (error) {
      const explained = explainHandshake(error, tls, sockets);
      sockets.destroy();
      // A client's dial cannot be cancelled. If it still succeeds, the connection has no owner.
      opening.then((connection) => connection.close()).catch(() => undefined);
      throw explained ?? error;
    }
  }
}

/** Returns a clearer error if client and server may disagree on whether the TLS handshake precedes the server's greeting. */
function explainHandshake(cause: unknown, tls: unknown, sockets: OpenedSockets): Error | undefined {
  const { text } = readClientFailure(cause);
  const option = 'tls.handshakeFirst, or --tlsfirst';
  if (Object(tls).handshakeFirst === true) {
    if (!text.includes('wrong version number')) return undefined;
    return new Error(`the server does not begin with TLS: remove ${option}`, { cause });
  }
  if (text !== NO_ANSWER || !sockets.isUngreeted) return undefined;
  // It may just as well be frozen, so the code keeps it among the unreachable servers.
  const error = new Error(`${text} (a server with handshake_first needs ${option})`, { cause });
  return Object.assign(error, { code: 'ETIMEDOUT' });
}

async function readOptions(source: NatsConnectSource): Promise<NatsConnectOptions> {
  return typeof source === 'function' ? checkConnectOptions(await source()) : source;
}

async function withDialTimeout<T>(signal: AbortSignal, work: (attempt: Attempt) => Promise<T>): Promise<T> {
  const attempt = new Attempt({ limitMs: DIAL_TIMEOUT_MS, expired: () => new Error('timeout'), signal });
  return await work(attempt).finally(() => attempt.end());
}

interface DialFailure {
  readonly server: string;
  readonly cause: unknown;
}

/** For example: `no connection to NATS at n1:4222, n2:4222: connection refused; n3:4222: no answer in time`. */
function summarize(failures: readonly DialFailure[]): FailedRound {
  const read = failures.map(({ server, cause }) => ({ server, ...readClientFailure(cause) }));
  const servers = new Map<string, Set<string>>();
  for (const { server, text } of read) servers.getOrInsertComputed(text, () => new Set()).add(server);
  // Servers are dialed in random order. Sorting gives the same failure the same message, so it is reported once.
  const parts = [...servers].map(([text, names]) => `${[...names].sort().join(', ')}: ${text}`).sort();
  const cause = failures.at(-1)?.cause;
  return {
    error: new GraftError('DRIVER_FAILED', `no connection to NATS at ${parts.join('; ')}`, { cause }),
    isUnreachable: read.every(({ kind }) => kind === 'unreachable'),
  };
}

function connectFunction({ name, module }: NatsClient): (options: object) => Promise<NatsConnectionLike> {
  const connect: unknown = Reflect.get(module, 'connect');
  if (typeof connect !== 'function') {
    const text = `the NATS client ${describe(name)} has no connect(): nats 2.29 or newer does`;
    throw new GraftError('DRIVER_FAILED', text);
  }
  return async (options) => {
    const connection: unknown = await connect(options);
    if (isNatsConnection(connection)) return connection;
    throw new GraftError('DRIVER_FAILED', `${describe(name)} returned no connection that this driver understands`);
  };
}

function clientOptions(address: ServerAddress, options: NatsConnectOptions): object {
  const { servers, port, credentialsFile, nkeyFile, user, pass, token, ...rest } = options;
  return {
    name: 'graft-election',
    ...RECOMMENDED_CONNECT_OPTIONS,
    ...Object.fromEntries(Object.entries(rest).filter(([, value]) => value !== undefined)),
    ...(address.login ?? { user, pass, token }),
    servers: [address.hostPort],
    reconnect: false,
    waitOnFirstConnect: false,
  };
}

/** Given any TLS options, the client rejects a server without TLS. */
function tlsFor({ host, certificateName }: ServerAddress, tls: unknown, needsTls: boolean): unknown {
  if (tls === null || (tls === undefined && !needsTls && certificateName === undefined)) return tls;
  if (certificateName !== undefined) return { servername: certificateName, ...Object(tls) };
  // Without `host`, nats 2.x and transport-node before 3.5 check the certificate of an IP address against `localhost`.
  return isIP(host) === 0 ? Object(tls) : { host, ...Object(tls) };
}

/**
 * Replaces file names with their contents. Clients before transport-node 3.5 read these files while their socket has no
 * error listener, so the process would crash if the server closed the connection meanwhile.
 * The clients also blame the server for an unusable certificate, so that is checked here.
 */
async function loadTls(tls: unknown, signal: AbortSignal): Promise<unknown> {
  if (typeof tls !== 'object' || tls === null) return tls;
  const loaded = new Map(Object.entries(tls));
  const parts: Partial<Record<TlsPart, NamedText>> = {};
  for (const part of TLS_PARTS) {
    const file: unknown = loaded.get(`${part}File`);
    loaded.delete(`${part}File`);
    const pem = await readPem(part, typeof file === 'string' ? file : undefined, loaded.get(part) || undefined);
    if (pem === undefined) continue;
    loaded.set(part, pem.text);
    if (part !== 'ca' || loaded.get('rejectUnauthorized') !== false) parts[part] = pem;
  }
  // Without the CA, which may be a large bundle that would block the event loop at every dial.
  checkTls(parts, { ...Object.fromEntries(loaded), ca: [] });
  if (loaded.get('handshakeFirst') === true) loaded.set('signal', signal);
  return Object.fromEntries(loaded);
}

const CREDENTIAL_FILES = [
  {
    option: 'credentialsFile',
    factory: 'credsAuthenticator',
    find: findCreds,
    advice: "give the file that nsc wrote, with a user's JWT and seed",
  },
  {
    option: 'nkeyFile',
    factory: 'nkeyAuthenticator',
    find: findSeed,
    advice: "give a user's seed, which begins with SU",
  },
] as const;

/** @throws GraftError `DRIVER_FAILED` for an unusable file, without showing its content. */
async function loadAuthenticator(options: NatsConnectOptions, { module }: NatsClient): Promise<unknown> {
  for (const { option, factory, find, advice } of CREDENTIAL_FILES) {
    const file = options[option];
    if (file === undefined) continue;
    const make: unknown = Reflect.get(module, factory);
    if (typeof make !== 'function') {
      const text = `the installed NATS client has no ${factory}(), which ${option} needs: update it`;
      throw new GraftError('DRIVER_FAILED', text);
    }
    const { name, text } = await readCredentialFile(option, file);
    try {
      const authenticator = make(new TextEncoder().encode(find(text)));
      // An authenticator parses its input only when it is called.
      if (authenticator()?.nkey) return authenticator;
    } catch {
      // The client's error may quote the content.
    }
    throw new GraftError('DRIVER_FAILED', `${name} holds no credentials: ${advice}`);
  }
  return options.authenticator;
}

/** The clients accept no blank line between a header and its value. */
function findCreds(text: string): string {
  return text.replace(/(BEGIN.*\n)\n+/g, '$1');
}

/** A seed file may have more lines: the header and footer that nsc writes, or a comment, perhaps with a retired seed. */
function findSeed(text: string): string {
  return /\bS[A-Z2-7]{57}\b/.exec(text.replace(/^#.*/gm, ''))?.[0] ?? '';
}
