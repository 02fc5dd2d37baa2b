import { GraftError, isError } from '../../base/errors.ts';
import type { NatsConnectionLike, NatsStatusLike } from './connection-like.ts';

/** A server error explains a disconnect that follows within this time: a server says why, and then hangs up. */
const MAX_ERROR_AGE_MS = 1_000;
/** Bounds the distinct reasons that are reported in one outage, since a server could send any number. */
const MAX_REASONS = 8;
const MONITOR = Symbol('graft-election connection monitor');

/** Describes a connection that is closed permanently. */
interface ConnectionEnd {
  readonly reason: Error | undefined;
  /** Whether it was lost before it was closed. Then the client closed it, not the program. */
  readonly wasLost: boolean;
}

interface ConnectionListener {
  /** Called once per outage, with the server's last error if there was one. The client keeps dialing. */
  disconnected?(reason: ClientFailure | undefined): void;
  /** The client has sent its subscriptions again. */
  reconnected?(): void;
  /** A server was reached during an outage, and rejected this client. */
  reconnectRejected?(reason: ClientFailure): void;
  /** The owner has closed the connection, or the client has stopped reconnecting. */
  closed?(end: ConnectionEnd): void;
  publishDenied?(subject: string): void;
  /** Any other error from the server. */
  serverError?(text: string): void;
}

/**
 * Tracks the state of a connection, once for all its users. Publishers need it because publishing during an outage does
 * not fail: the client buffers the messages and delivers them seconds later, as if they were new.
 */
export class ConnectionMonitor {
  readonly #connection: NatsConnectionLike;
  readonly #closed: Promise<unknown>;
  #reconnect = Promise.withResolvers<void>();
  /** Listeners must be removable: the connection may long outlive them, and must not keep them in memory. */
  readonly #listeners = new Set<ConnectionListener>();
  #isWatching = false;
  #isUp = true;
  #lastError: { readonly failure: ClientFailure; readonly atMs: number } | undefined;

  /**
   * The monitor that all users of a lent connection share, stored in a hidden property of it. Neither client package can
   * remove a listener, so one monitor for each user would stay in memory until the connection closes.
   *
   * The object may forward to a connection that its owner replaces. `closed()` then returns another promise.
   */
  static of(connection: NatsConnectionLike): ConnectionMonitor {
    const stored: unknown = Reflect.getOwnPropertyDescriptor(connection, MONITOR)?.value;
    if (stored instanceof ConnectionMonitor && stored.#closed === connection.closed()) return stored;
    const monitor = new ConnectionMonitor(connection);
    Reflect.defineProperty(connection, MONITOR, { value: monitor, configurable: true });
    return monitor;
  }

  constructor(connection: NatsConnectionLike) {
    this.#connection = connection;
    this.#closed = connection.closed();
    void this.#closed.then(async (reason) => {
      // The events that led to the close may still be queued in the status iterator.
      await new Promise((resolve) => setImmediate(resolve));
      const end = { reason: isError(reason) ? reason : undefined, wasLost: !this.#isUp };
      for (const listener of this.#listeners) listener.closed?.(end);
    });
  }

  /** True until the client reports a loss, since neither client package exposes its current state. */
  get isUp(): boolean {
    return this.#isUp && !this.#connection.isClosed();
  }

  /** @returns a function that removes the listener. */
  listen(listener: ConnectionListener): () => void {
    this.#listeners.add(listener);
    if (!this.#isWatching) this.#startWatching();
    return () => void this.#listeners.delete(listener);
  }

  /** Stays pending if there is no further reconnect. */
  nextReconnect(): Promise<void> {
    return this.#reconnect.promise;
  }

  /** Not part of {@link listen}, where the pending callback would keep the listener in memory through their shared scope. */
  #startWatching(): void {
    this.#isWatching = true;
    this.#isUp = true;
    this.#watch().catch((error: unknown) => {
      const text = `the connection's status cannot be read: ${readClientFailure(error).text}`;
      for (const each of this.#listeners) each.serverError?.(text);
    });
  }

  async #watch(): Promise<void> {
    for await (const status of this.#connection.status()) {
      if (isDisconnect(status)) this.#onDisconnect();
      else if (status.type === 'error') this.#onError(status);
      else if (status.type === 'reconnect') {
        this.#isUp = true;
        this.#reconnect.resolve();
        this.#reconnect = Promise.withResolvers<void>();
        for (const listener of this.#listeners) listener.reconnected?.();
      }
      // Leaving the loop is the only public way to end the iterator. That takes one more event, which is harmless.
      if (this.#listeners.size > 0) continue;
      this.#isWatching = false;
      return;
    }
  }

  #onDisconnect(): void {
    if (!this.#isUp) return;
    this.#isUp = false;
    const last = this.#lastError;
    const reason = last && performance.now() - last.atMs <= MAX_ERROR_AGE_MS ? last.failure : undefined;
    for (const listener of this.#listeners) listener.disconnected?.(reason);
  }

  #onError({ permissionContext, error, data }: NatsStatusLike): void {
    const { operation, subject } = permissionContext ?? error ?? {};
    if (operation !== undefined && subject !== undefined) {
      // A denied subscription gets the error in its own callback.
      if (operation === 'publish') for (const listener of this.#listeners) listener.publishDenied?.(subject);
      return;
    }
    const failure = readClientFailure(error ?? data);
    if (this.#isUp) {
      this.#lastError = { failure, atMs: performance.now() };
      for (const listener of this.#listeners) listener.serverError?.(failure.text);
    } else {
      for (const listener of this.#listeners) listener.reconnectRejected?.(failure);
    }
  }
}

/**
 * A stale connection, whose pings are not answered, counts as lost. The client will drop it, but first waits for its
 * write buffer to drain. With full socket buffers, 'disconnect' comes only when the server resumes.
 */
export function isDisconnect({ type }: NatsStatusLike): boolean {
  return type === 'disconnect' || type === 'staleConnection';
}

/** Turns the events of an outage into errors with advice. Reports each reason once per outage. */
export class OutageReporter {
  readonly #report: (error: GraftError) => void;
  readonly #ended: (error: GraftError) => void;
  readonly #reasons = new Set<string>();

  constructor(report: (error: GraftError) => void, ended: (error: GraftError) => void) {
    this.#report = report;
    this.#ended = ended;
  }

  disconnected(server: string, reason: ClientFailure | undefined): void {
    this.#reasons.clear();
    const why = reason === undefined ? '' : ` (${reason.text})`;
    const text = `the connection to NATS at ${server} is lost${why}; nothing is sent until it is back`;
    this.#report(new GraftError('DRIVER_DISCONNECTED', text));
  }

  reconnectRejected({ kind, text }: ClientFailure): void {
    if (this.#reasons.has(text) || this.#reasons.size >= MAX_REASONS) return;
    this.#reasons.add(text);
    const advice = kind === 'login' ? '; check that the server knows the user, and that the credentials are valid' : '';
    const message = `NATS does not let this node reconnect: ${text}; it keeps trying${advice}`;
    this.#report(new GraftError('DRIVER_DISCONNECTED', message));
  }

  /** Happens only to the caller's connection, since an own connection reconnects forever. */
  closed(end: ConnectionEnd): void {
    const text = `the NATS connection is closed for good: ${adviceFor(end)}`;
    this.#ended(new GraftError('DRIVER_CLOSED', text, { cause: end.reason }));
  }
}

function adviceFor({ reason, wasLost }: ConnectionEnd): string {
  if (reason === undefined) {
    return wasLost
      ? 'it was lost, and its client does not reconnect; connect without reconnect: false'
      : 'this program has closed it; close a node before its connection';
  }
  const { kind, text } = readClientFailure(reason);
  const gaveUp = `its client gave up (${text})`;
  if (kind === 'login') {
    return `${gaveUp}; connect with ignoreAuthErrorAbort: true and maxReconnectAttempts: -1, and with an authenticator that reads renewed credentials`;
  }
  if (kind === 'unreachable') return `${gaveUp}; connect with maxReconnectAttempts: -1`;
  return `${gaveUp}; connect with maxReconnectAttempts: -1, and with an authenticator that never throws`;
}

/** An error of either client package, normalized. */
interface ClientFailure {
  /** `unreachable` includes timeouts. `other` is a certificate, a server limit or a local file. */
  readonly kind: 'unreachable' | 'login' | 'other';
  readonly text: string;
}

const UNREACHABLE =
  /connection refused|connection closed|time-?out|disconnect|ECONN|EPIPE|ETIMEDOUT|EHOST|ENET|ENOTFOUND|EAI_|socket hang up/i;
const LOGIN = /authorization violation|authentication (?:expired|revoked|timeout)|bad.(?:creds|authentication)/i;

export const NO_ANSWER = 'no answer in time';
const UNEXPLAINED = 'the server ended it; its log says why';

/** With `nats` 2.x, only a connection that stays open tells this server error from the others. */
export function mayBeSubscriptionLimit(text: string): boolean {
  return text === UNEXPLAINED || /maximum subscriptions/i.test(text);
}

const CLEARER_MESSAGES: ReadonlyMap<string, string> = new Map([
  ['timeout', NO_ANSWER],
  // Seen when a gateway accepts connections for a server that is down.
  ['error connecting - node provided an undefined error', 'connection closed'],
  // nats 2.x drops the server's own message here.
  ['nats protocol err', UNEXPLAINED],
  ['tls', 'the server has no TLS, which is asked for'],
  ["server does not support 'tls'", 'the server has no TLS, which is asked for'],
]);

/** `nats` 2.x gives codes such as `AUTHORIZATION_VIOLATION`, or the server's message in quotes; 3.x gives errors. */
export function readClientFailure(error: unknown): ClientFailure {
  // With this code, `nats` 2.x wraps what `tls.connect` has thrown, in the message that it also has for a server without TLS.
  const { code, chainedError } = Object(error);
  if (code === 'TLS' && isError(chainedError)) return { kind: 'other', text: chainedError.message };
  const raw = isError(error) ? error.message || String(Reflect.get(error, 'code') ?? error.name) : String(error);
  const bare = raw.replace(/^'(.*)'$/, '$1');
  const plain = /^[A-Z_]+$/.test(bare) ? bare.toLowerCase().replaceAll('_', ' ') : bare;
  const text = CLEARER_MESSAGES.get(plain.toLowerCase()) ?? plain;
  if (LOGIN.test(plain)) return { kind: 'login', text };
  return { kind: [plain, text, String(code)].some((each) => UNREACHABLE.test(each)) ? 'unreachable' : 'other', text };
}
