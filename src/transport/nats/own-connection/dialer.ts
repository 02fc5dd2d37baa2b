import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { readFile } from 'node:fs/promises';
import { isIP, Socket } from 'node:net';
import { GraftError } from '../../../base/errors.js';
import { describe } from '../../../base/names.js';
import { Attempt, pause } from '../../../runtime/timeouts.js';
import {
  isNatsConnection,
  type NatsConnectionLike,
  type NatsConnectOptions,
  type NatsStatusLike,
  RECOMMENDED_CONNECT_OPTIONS,
} from '../connection-like.js';
import { readClientFailure } from '../connection-monitor.js';
import type { NatsClient } from './import-client.js';
import type { ServerAddress } from './server-address.js';
import { ServerPool } from './server-address.js';

/** The options to connect with, or a function that returns them. It is called before every round of dials. */
export type NatsConnectSource = NatsConnectOptions | (() => NatsConnectOptions | Promise<NatsConnectOptions>);

/** A round of dials in which no server accepted. */
export interface FailedRound {
  /** `DRIVER_FAILED`, with each server's reason, or `INVALID_OPTION`. */
  readonly error: GraftError;
  /** True if every server was away or silent. Then none has refused this user, and nothing has to be changed here. */
  readonly isAbsence: boolean;
}

/** The limit for one address, whatever the name server does and however many IP addresses the name has. */
const LONGEST_DIAL_MS = 10_000;
/** The longest pause between two rounds. */
const LONGEST_PAUSE_MS = 2_000;

/**
 * Finds a server that accepts a connection. It tries round after round, each with the options and files of that moment.
 */
export class Dialler {
  readonly #source: NatsConnectSource;
  readonly #client: NatsClient;
  readonly #pool = new ServerPool();
  #shortestPauseMs: number = RECOMMENDED_CONNECT_OPTIONS.reconnectTimeWait;

  constructor(source: NatsConnectSource, client: NatsClient) {
    this.#source = source;
    this.#client = client;
  }

  /**
   * Resolves with the first connection, or with `undefined` when `signal` aborts. The pause between two rounds is a
   * quarter of the time that it has tried so far, at most two seconds.
   * @param failed hears of every round without success. If it throws, the search ends with that error.
   */
  async untilReached(signal: AbortSignal, failed: (round: FailedRound) => void): Promise<Dialled | undefined> {
    const beganMs = performance.now();
    while (!signal.aborted) {
      const outcome = await this.#round(signal);
      if ('connection' in outcome) {
        this.#pool.learn(outcome.connection, outcome.address);
        return outcome;
      }
      if (signal.aborted) return undefined;
      failed(outcome);
      const quarterMs = (performance.now() - beganMs) / 4;
      await pause(Math.max(this.#shortestPauseMs, Math.min(quarterMs, LONGEST_PAUSE_MS)), signal);
    }
    return undefined;
  }

  /**
   * Resolves when the connection is lost or closed.
   * @param complained hears the errors that the server reports until then.
   */
  async untilLost(dialled: Dialled, complained: (status: NatsStatusLike) => void): Promise<void> {
    // A connection that was lost before this call has no more events. Its `closed()` still tells.
    const closed = dialled.connection.closed().then(() => new Promise((resolve) => setImmediate(resolve)));
    await Promise.race([this.#follow(dialled, complained).catch(() => closed), closed]);
    this.#pool.lose(dialled.address);
  }

  async #follow({ connection, address }: Dialled, complained: (status: NatsStatusLike) => void): Promise<void> {
    for await (const status of connection.status()) {
      if (status.type === 'update') this.#pool.learn(connection, address);
      if (status.type === 'error') complained(status);
      // A stale connection is lost too: its pings are not answered. The client itself would first wait until everything
      // unsent has left.
      if (status.type === 'staleConnection' || status.type === 'disconnect') return;
    }
  }

  /** Tries every server once, in turn, until one accepts. */
  async #round(signal: AbortSignal): Promise<Dialled | FailedRound> {
    const refusals: Refusal[] = [];
    try {
      const options = await within(signal, (attempt) => attempt.settle(readOptions(this.#source)));
      this.#shortestPauseMs = options.reconnectTimeWait ?? RECOMMENDED_CONNECT_OPTIONS.reconnectTimeWait;
      const { addresses, needsTls } = this.#pool.inOrder(options);
      const client = this.#client;
      for (const address of addresses) {
        try {
          return await within(signal, (attempt) => dial({ client, address, options, needsTls, attempt }));
        } catch (cause) {
          if (signal.aborted) break;
          refusals.push({ server: address.hostPort, cause });
        }
      }
      return failureOf(refusals);
    } catch (cause) {
      if (cause instanceof GraftError) return { error: cause, isAbsence: false };
      const text = `the options for the NATS connection could not be read: ${readClientFailure(cause).text}`;
      return { error: new GraftError('DRIVER_FAILED', text, { cause }), isAbsence: false };
    }
  }
}

async function readOptions(source: NatsConnectSource): Promise<NatsConnectOptions> {
  return typeof source === 'function' ? await source() : source;
}

async function within<T>(signal: AbortSignal, work: (attempt: Attempt) => Promise<T>): Promise<T> {
  const attempt = new Attempt({ limitMs: LONGEST_DIAL_MS, expired: () => new Error('timeout'), signal });
  try {
    return await work(attempt);
  } finally {
    attempt.end();
  }
}

interface Refusal {
  readonly server: string;
  readonly cause: unknown;
}

/**
 * Makes one error of a round, such as `no connection to NATS at n1:4222, n2:4222: connection refused; n3:4222: no
 * answer in time`.
 */
function failureOf(refusals: readonly Refusal[]): FailedRound {
  const servers = new Map<string, string[]>();
  const failures = refusals.map(({ server, cause }) => {
    const failure = readClientFailure(cause);
    servers.set(failure.text, [...(servers.get(failure.text) ?? []), server]);
    return failure;
  });
  // Sorted, since servers are dialled in random order: the same trouble should always have the same text.
  const parts = [...servers].map(([text, names]) => `${names.sort().join(', ')}: ${text}`).sort();
  const cause = refusals.at(-1)?.cause;
  return {
    error: new GraftError('DRIVER_FAILED', `no connection to NATS at ${parts.join('; ')}`, { cause }),
    isAbsence: failures.every(({ kind }) => kind === 'away'),
  };
}

export interface DialStart {
  readonly client: NatsClient;
  readonly address: ServerAddress;
  readonly options: NatsConnectOptions;
  /** True if nothing may be sent to a server without TLS. */
  readonly needsTls: boolean;
  readonly attempt: Attempt;
}

/** A connection to one server. It lasts until it is lost for the first time. */
export interface Dialled {
  readonly connection: NatsConnectionLike;
  readonly address: ServerAddress;
  /**
   * The sockets beneath the connection. Destroying them ends it for certain, even while the client waits for its
   * server.
   */
  readonly sockets: OpenedSockets;
}

/**
 * Makes the client connect to one server, once. It tries no other server and does not reconnect. Files are read anew.
 * @throws the error of the client or of a file; the reason with which `attempt` was broken off. Nothing is left open
 *   then.
 */
export async function dial({ client, address, options, needsTls, attempt }: DialStart): Promise<Dialled> {
  const connect = connectOf(client);
  const authenticator = await attempt.settle(loadAuthenticator(options, client.module));
  const tls = await attempt.settle(loadTlsFiles(tlsFor(address, options.tls, needsTls)));
  const sockets = new OpenedSockets();
  const given = clientOptions(address, { ...options, authenticator, tls: withSignal(tls, sockets.signal) });
  const opening = sockets.during(() => connect(given));
  try {
    const connection = await attempt.settle(opening);
    sockets.destroyAllButLast();
    return { connection, address, sockets };
  } catch (error) {
    sockets.destroy();
    // A client's dial cannot be cancelled. If it still succeeds, nobody owns the connection, so it is closed here.
    opening.then(
      (connection) => connection.close(),
      () => undefined,
    );
    throw error;
  }
}

type Connect = (options: object) => Promise<NatsConnectionLike>;

function connectOf({ name, module }: NatsClient): Connect {
  const connect: unknown = Reflect.get(module, 'connect');
  if (typeof connect !== 'function') {
    throw new GraftError(
      'DRIVER_FAILED',
      `the NATS client ${describe(name)} has no connect(): nats 2.29 or newer does`,
    );
  }
  return async (options) => {
    const connection: unknown = await connect(options);
    if (typeof connection === 'object' && connection !== null && isNatsConnection(connection)) return connection;
    throw new GraftError('DRIVER_FAILED', `${describe(name)} gave no connection that this driver understands`);
  };
}

function clientOptions(address: ServerAddress, options: NatsConnectOptions): object {
  const { servers, port, credentialsFile, nkeyFile, user, pass, token, ...rest } = options;
  const given = Object.entries(rest).filter(([, value]) => value !== undefined);
  return {
    name: 'graft-election',
    ...RECOMMENDED_CONNECT_OPTIONS,
    ...Object.fromEntries(given),
    ...(address.login ?? { user, pass, token }),
    servers: [address.hostPort],
    reconnect: false,
    waitOnFirstConnect: false,
  };
}

/** Makes the client's TLS options. If there are any, the client refuses a server without TLS. */
function tlsFor({ host, certificateName }: ServerAddress, tls: unknown, needsTls: boolean): unknown {
  if (tls === null || (tls === undefined && !needsTls && certificateName === undefined)) return tls;
  if (certificateName !== undefined) return { servername: certificateName, ...Object(tls) };
  // Without `host`, nats 2.x and transport-node before 3.5 expect the certificate of an IP address to be for
  // `localhost`.
  return isIP(host) === 0 ? Object(tls) : { host, ...Object(tls) };
}

/**
 * Adds a signal that ends sockets which begin with TLS. Node does not announce them, so {@link OpenedSockets} misses
 * them.
 */
function withSignal(tls: unknown, signal: AbortSignal): unknown {
  const isFirst = typeof tls === 'object' && tls !== null && Reflect.get(tls, 'handshakeFirst') === true;
  return isFirst ? { ...tls, signal } : tls;
}

/** The channel on which Node announces every client socket that it makes. */
const CHANNEL = 'net.client.socket';

/**
 * The sockets that a client opens while it dials. `nats` 2.x, and `@nats-io/transport-node` before 3.5, leave a socket
 * open when its dial has run out of time. A server that accepts connections and stays silent is dialled again and again
 * for hours: these sockets would take every file descriptor of the process, and a single one keeps the process from
 * ending.
 */
export class OpenedSockets {
  readonly #owner = new AsyncLocalStorage<OpenedSockets>();
  readonly #sockets = new Set<Socket>();
  readonly #ending = new AbortController();

  /** Ends sockets that begin with TLS, when it is passed to them. Node does not announce these. */
  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  /** Runs `dial`, and remembers the sockets that it opens until it has settled. Other sockets are left alone. */
  async during<T>(dial: () => Promise<T>): Promise<T> {
    const take = (message: unknown): void => {
      if (this.#owner.getStore() !== this || typeof message !== 'object' || message === null) return;
      const socket: unknown = 'socket' in message ? message.socket : undefined;
      if (!(socket instanceof Socket)) return;
      this.#sockets.add(socket);
      // The dial was given up, but the client still tries the next IP address of the host name.
      if (this.signal.aborted) setImmediate(() => socket.destroy());
    };
    subscribe(CHANNEL, take);
    try {
      return await this.#owner.run(this, dial);
    } finally {
      unsubscribe(CHANNEL, take);
      // While an AsyncLocalStorage is enabled, every promise of the process costs more.
      this.#owner.disable();
    }
  }

  /**
   * Destroys the sockets of failed tries after a successful dial. The client tries one address after the other, so the
   * last socket is the one in use.
   */
  destroyAllButLast(): void {
    const last = [...this.#sockets].at(-1);
    if (last !== undefined) this.#sockets.delete(last);
    this.#destroyAll();
    if (last !== undefined) this.#sockets.add(last);
  }

  /** Destroys all sockets at once. */
  destroy(): void {
    this.#ending.abort();
    this.#destroyAll();
  }

  #destroyAll(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
  }
}

/** The function of the client that reads each kind of file, and advice for a file that it cannot read. */
const FILES = {
  credentialsFile: { make: 'credsAuthenticator', advice: 'give what nsc wrote', part: (bytes: Uint8Array) => bytes },
  nkeyFile: { make: 'nkeyAuthenticator', advice: "give a user's seed, which begins with SU", part: seedIn },
} as const;

/**
 * Refuses two ways to sign in, of which the client would silently take one.
 * @throws GraftError `INVALID_OPTION`.
 */
export function checkAuthentication(options: NatsConnectOptions): void {
  const given = (['authenticator', 'credentialsFile', 'nkeyFile'] as const).filter(
    (name) => options[name] !== undefined,
  );
  if (given.length < 2) return;
  throw new GraftError('INVALID_OPTION', `${given.join(' and ')} are both given: give one of them`);
}

/**
 * Returns the authenticator that is given, or makes one from a credentials file. The file is read for every dial, so a
 * replaced file counts from the next one on.
 * @throws GraftError `DRIVER_FAILED` when the file cannot be read, or the client does not accept it: the error never
 *   shows its content. `INVALID_OPTION` as {@link checkAuthentication}.
 */
export async function loadAuthenticator(options: NatsConnectOptions, client: object): Promise<unknown> {
  checkAuthentication(options);
  for (const option of ['credentialsFile', 'nkeyFile'] as const) {
    const file = options[option];
    if (file !== undefined) return await authenticatorFrom(file, option, client);
  }
  return options.authenticator;
}

async function authenticatorFrom(file: string, option: keyof typeof FILES, client: object): Promise<unknown> {
  const { make: name, advice, part } = FILES[option];
  const make: unknown = Reflect.get(client, name);
  if (typeof make !== 'function') {
    throw new GraftError(
      'DRIVER_FAILED',
      `the installed NATS client has no ${name}(), which ${option} needs: update it`,
    );
  }
  const bytes = await read(option, file);
  try {
    return make(part(bytes));
  } catch {
    throw new GraftError('DRIVER_FAILED', `${option} ${describe(file)} holds no credentials: ${advice}`);
  }
}

/**
 * Returns the TLS options with the present content of the files that they name. A client before transport-node 3.5
 * reads these files itself, while its socket has no error listener: if the server closes the connection meanwhile, the
 * process crashes.
 * @throws GraftError `DRIVER_FAILED` when a file cannot be read.
 */
export async function loadTlsFiles(tls: unknown): Promise<unknown> {
  if (typeof tls !== 'object' || tls === null) return tls;
  const loaded = new Map(Object.entries(tls));
  for (const part of ['cert', 'key', 'ca']) {
    const file: unknown = loaded.get(`${part}File`);
    loaded.delete(`${part}File`);
    if (typeof file === 'string') loaded.set(part, await read(`tls.${part}File`, file));
  }
  return Object.fromEntries(loaded);
}

async function read(option: string, file: string): Promise<Uint8Array> {
  return await readFile(file).catch((cause: Error) => {
    throw new GraftError('DRIVER_FAILED', `${option} ${describe(file)} cannot be read: ${cause.message}`, { cause });
  });
}

/** Finds the seed in a seed file, which may have more lines: a comment, or the header and footer that nsc writes. */
function seedIn(bytes: Uint8Array): Uint8Array {
  const text = new TextDecoder().decode(bytes);
  const [seed = text.trim()] = /\bS[A-Z2-7]{57}\b/.exec(text) ?? [];
  return new TextEncoder().encode(seed);
}
