import { GraftError, isError } from '../../base/errors.js';
import type { DriverContext } from '../rpc-driver.js';
import type { NatsConnectionLike, NatsPermissionLike, NatsStatusLike } from './connection-like.js';

/** The end of a connection that will not come back. */
export interface ConnectionEnd {
  /** The client's reason, if it gives one. */
  readonly reason: Error | undefined;
  /** True if the connection was lost before it was closed. Then the client closed it, and not the program. */
  readonly wasLost: boolean;
}

/** The events of a {@link ConnectionMonitor}. */
export interface ConnectionMonitorEvents {
  /**
   * The connection is lost, and the client dials again. Once an outage. `reason` is the last complaint of the server,
   * if any.
   */
  readonly lost: (reason: ClientFailure | undefined) => void;
  /** A server was reached while the connection is lost, and does not accept this client. */
  readonly refused: (reason: ClientFailure) => void;
  /** The connection is closed for good, by its owner or because the client gave up. */
  readonly gone: (end: ConnectionEnd) => void;
  /** The server did not let this user publish to `subject`. */
  readonly publishRefused: (subject: string) => void;
  /** The server complained of something else. */
  readonly complained: (complaint: string) => void;
}

/** The longest time, in milliseconds, from a server's complaint to a loss of the connection that it may explain. */
const REASON_MS = 1_000;

/**
 * Follows the state of a connection, once for all its users. Publishing to one that is down does not fail: the client
 * buffers the messages and delivers them seconds later, as if they were new. So the publishers have to know.
 */
export class ConnectionMonitor {
  readonly #connection: NatsConnectionLike;
  readonly #waiting = new Set<() => void>();
  /** The connection may live much longer than its users, and must not keep them in memory. So they leave this set. */
  readonly #users = new Set<ConnectionMonitorEvents>();
  #isFollowing = false;
  #isUp = true;
  #complaint: { readonly failure: ClientFailure; readonly atMs: number } | undefined;

  constructor(connection: NatsConnectionLike) {
    this.#connection = connection;
    void connection.closed().then(async (reason) => {
      // Events that led to the end may still be on their way through the status iterator.
      await new Promise((resolve) => setImmediate(resolve));
      const end = { reason: isError(reason) ? reason : undefined, wasLost: !this.#isUp };
      this.#tell((user) => user.gone(end));
    });
  }

  /**
   * Tells whether messages leave. True until the client reports a loss, since neither client package tells its present
   * state.
   */
  get isUp(): boolean {
    return this.#isUp && !this.#connection.isClosed();
  }

  /**
   * Tells `user` of all events from now on.
   * @returns a function that ends this.
   */
  listen(user: ConnectionMonitorEvents): () => void {
    this.#users.add(user);
    if (!this.#isFollowing) {
      this.#isFollowing = true;
      this.#isUp = true;
      this.#follow().catch((error: unknown) => {
        const complaint = `the connection's status cannot be followed: ${readClientFailure(error).text}`;
        this.#tell(({ complained }) => complained(complaint));
      });
    }
    return () => void this.#users.delete(user);
  }

  /** Resolves at the next reconnect. Stays pending if there is none. */
  nextReconnect(): Promise<void> {
    return new Promise((resolve) => this.#waiting.add(resolve));
  }

  #tell(tell: (user: ConnectionMonitorEvents) => void): void {
    for (const user of this.#users) tell(user);
  }

  async #follow(): Promise<void> {
    for await (const status of this.#connection.status()) {
      this.#take(status);
      // Leaving the loop is the only public way to end the iterator. It takes one more event, which does no harm.
      if (this.#users.size > 0) continue;
      this.#isFollowing = false;
      return;
    }
  }

  #take(status: NatsStatusLike): void {
    switch (status.type) {
      // A stale connection counts as lost: its pings are not answered. The client will drop it, but first waits until
      // everything unsent has left. With full socket buffers, 'disconnect' comes only when the server moves again.
      case 'staleConnection':
      case 'disconnect':
        if (this.#isUp) {
          this.#isUp = false;
          const reason = this.#recentComplaint();
          this.#tell(({ lost }) => lost(reason));
        }
        return;
      case 'reconnect':
        this.#isUp = true;
        for (const resolve of this.#waiting) resolve();
        this.#waiting.clear();
        return;
      case 'error':
        this.#takeError(status);
        return;
    }
  }

  #takeError(status: NatsStatusLike): void {
    const permission = permissionOf(status);
    if (permission !== undefined) {
      // A refused subscription hears of this in its own callback.
      if (permission.operation === 'publish') this.#tell(({ publishRefused }) => publishRefused(permission.subject));
      return;
    }
    const failure = readClientFailure(status.error ?? status.data);
    if (!this.#isUp) {
      this.#tell(({ refused }) => refused(failure));
      return;
    }
    this.#complaint = { failure, atMs: performance.now() };
    this.#tell(({ complained }) => complained(failure.text));
  }

  /**
   * Returns the last complaint if it can explain the loss: a server says why it ends a connection, and then ends it.
   */
  #recentComplaint(): ClientFailure | undefined {
    if (this.#complaint === undefined || performance.now() - this.#complaint.atMs > REASON_MS) return undefined;
    return this.#complaint.failure;
  }
}

function permissionOf({ permissionContext, error }: NatsStatusLike): NatsPermissionLike | undefined {
  if (permissionContext !== undefined) return permissionContext;
  if (error?.operation === undefined || error.subject === undefined) return undefined;
  return { operation: error.operation, subject: error.subject };
}

/** The reason why a client has no connection, in the same form for both client packages. */
export interface ClientFailure {
  /**
   * `away`: no answer, or none in time. `login`: the server does not accept this user. `other`: a certificate, a limit
   * of the server, or a local file.
   */
  readonly kind: 'away' | 'login' | 'other';
  /** The reason in words, without a full stop. */
  readonly text: string;
}

const AWAY =
  /connection refused|connection closed|time-?out|disconnect|ECONN|EPIPE|ETIMEDOUT|EHOST|ENET|ENOTFOUND|EAI_|socket hang up/i;
const LOGIN = /authorization violation|authentication (?:expired|revoked|timeout)|bad.(?:creds|authentication)/i;

/** Clearer words for some of the clients' own. */
const WORDS: ReadonlyMap<string, string> = new Map([
  ['timeout', 'no answer in time'],
  // Seen where a gateway takes connections for a server that is away.
  ['error connecting - node provided an undefined error', 'connection closed'],
  // nats 2.x drops the server's own words here.
  ['nats protocol err', 'the server ended it; its log says why'],
  ['tls', 'the server has no TLS, which is asked for'],
  ["server does not support 'tls'", 'the server has no TLS, which is asked for'],
]);

/**
 * Reads an error of a client. `nats` 2.x gives codes such as `AUTHORIZATION_VIOLATION`, or the server's words in
 * quotation marks; 3.x gives errors.
 */
export function readClientFailure(error: unknown): ClientFailure {
  const said = isError(error) ? error.message || String(Reflect.get(error, 'code') ?? error.name) : String(error);
  const bare = said.replace(/^'(.*)'$/, '$1');
  const plain = /^[A-Z_]+$/.test(bare) ? bare.toLowerCase().replaceAll('_', ' ') : bare;
  const text = WORDS.get(plain.toLowerCase()) ?? plain;
  if (LOGIN.test(plain)) return { kind: 'login', text };
  const code = isError(error) ? String(Reflect.get(error, 'code')) : '';
  return { kind: [plain, text, code].some((each) => AWAY.test(each)) ? 'away' : 'other', text };
}

/** The number of different reasons that are reported in one outage. A server could invent any number of them. */
const MOST_REASONS = 8;

/**
 * Reports the loss of a connection, and why it does not come back. Each reason is reported once an outage, with advice.
 */
export class OutageReports {
  readonly #context: Required<Pick<DriverContext, 'report' | 'ended'>>;
  readonly #reasons = new Set<string>();

  constructor(context: Required<Pick<DriverContext, 'report' | 'ended'>>) {
    this.#context = context;
  }

  lost(server: string, reason: ClientFailure | undefined): void {
    this.#reasons.clear();
    const why = reason === undefined ? '' : ` (${reason.text})`;
    const text = `the connection to NATS at ${server} is lost${why}; nothing is sent until it is back`;
    this.#context.report(new GraftError('DRIVER_DISCONNECTED', text));
  }

  refused({ kind, text }: ClientFailure): void {
    if (this.#reasons.has(text) || this.#reasons.size >= MOST_REASONS) return;
    this.#reasons.add(text);
    const advice = kind === 'login' ? '; see that the server knows the user, and that the credentials are valid' : '';
    const report = `NATS does not let this node in again: ${text}; it keeps trying${advice}`;
    this.#context.report(new GraftError('DRIVER_DISCONNECTED', report));
  }

  /**
   * Reports that the connection is closed for good. Only one that was handed over can be. The node cannot go on without
   * it.
   */
  gone(end: ConnectionEnd): void {
    const text = `the NATS connection is closed for good: ${adviceFor(end)}`;
    this.#context.ended(new GraftError('DRIVER_CLOSED', text, { cause: end.reason }));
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
  if (kind === 'away') return `${gaveUp}; connect with maxReconnectAttempts: -1`;
  return `${gaveUp}; connect with maxReconnectAttempts: -1, and with an authenticator that never throws`;
}
