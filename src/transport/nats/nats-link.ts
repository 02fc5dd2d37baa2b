import { GraftError } from '../../base/errors.js';
import { MAX_TIMER_MS } from '../../base/instants.js';
import { SharedParts } from '../../runtime/host.js';
import { Attempt } from '../../runtime/timeouts.js';
import { isNatsConnection, type NatsConnectionLike } from './connection-like.js';
import { ConnectionMonitor } from './connection-monitor.js';
import { checkSource, type NatsSource } from './options.js';
import type { NatsConnectSource } from './own-connection/dialer.js';
import { OwnConnection } from './own-connection/own-connection.js';

/** An open connection, and what follows its state. */
export interface LinkedConnection {
  readonly connection: NatsConnectionLike;
  readonly monitor: ConnectionMonitor;
}

/** A user of a link that waits for the connection. */
export interface LinkWaiter {
  /** Hears why there is no connection yet. Must not throw. */
  readonly report: (error: GraftError) => void;
  /** Ends the waiting when it is broken off. */
  readonly attempt: Attempt;
}

/**
 * One connection for all nodes and pools of a process. Give it to the {@link NatsRpcDriver} of each:
 *
 * ```ts
 * const link = new NatsLink({ servers: 'nats://127.0.0.1:4222' });
 * const orders = await Node.start({ rpc: new NatsRpcDriver(link), ...options });
 * const bills = await Node.start({ rpc: new NatsRpcDriver(link), ...others });
 * ```
 *
 * A node on a link costs less memory than one that was handed the connection itself, since the state of the connection
 * is followed once for all of them, and a node needs two subscriptions in place of eight.
 *
 * A connection that is handed over still belongs to the caller. If the link opens one itself, it does so for its first
 * user, and closes it with the last.
 */
export class NatsLink {
  /** @internal */
  readonly shared = new SharedParts();
  readonly #source: NatsSource;
  readonly #absent = new AbsentServer();
  #opening: Promise<LinkedConnection> | undefined;
  #dial: Attempt | undefined;
  #users = 0;

  /**
   * @param source an open connection, or the options to open one; as for a {@link NatsRpcDriver}.
   * @throws GraftError `INVALID_OPTION` when `source` is neither.
   */
  constructor(source: NatsSource) {
    this.#source = checkSource(source);
  }

  /**
   * Resolves with the open connection. Call {@link release} once for each call that has resolved.
   * @throws GraftError `DRIVER_FAILED`; the reason with which `attempt` was broken off.
   * @internal
   */
  async use({ report, attempt }: LinkWaiter): Promise<LinkedConnection> {
    attempt.check();
    this.#users += 1;
    this.#opening ??= this.#open(this.#source);
    const stopTelling = this.#absent.tell(report);
    try {
      return await attempt.settle(this.#opening);
    } catch (error) {
      // Not awaited: the server may be silent.
      this.release().catch(() => undefined);
      throw error;
    } finally {
      stopTelling();
    }
  }

  /**
   * Closes the connection if it is the link's own and this was its last user.
   * @internal
   */
  async release(): Promise<void> {
    this.#users -= 1;
    if (this.#users > 0 || isNatsConnection(this.#source)) return;
    const opening = this.#opening;
    this.#opening = undefined;
    this.#dial?.abort(new GraftError('DRIVER_FAILED', 'nobody waits for the connection any more'));
    await opening?.then(
      ({ connection }) => connection.close(),
      () => undefined,
    );
  }

  /**
   * Makes the error for a user that has waited for `limitMs` milliseconds.
   * @internal
   */
  expired(limitMs: number): GraftError {
    return this.#absent.expired(limitMs);
  }

  async #open(source: NatsSource): Promise<LinkedConnection> {
    const connection = isNatsConnection(source) ? source : await this.#connect(source);
    return { connection, monitor: new ConnectionMonitor(connection) };
  }

  /** Connects for as long as anybody waits. Each user has its own limit. */
  async #connect(source: NatsConnectSource): Promise<NatsConnectionLike> {
    const dial = new Attempt({ limitMs: MAX_TIMER_MS, expired: () => this.expired(MAX_TIMER_MS) });
    this.#dial = dial;
    try {
      const connection = await OwnConnection.open({ source, attempt: dial, failed: this.#absent.failed });
      this.#absent.found();
      return connection;
    } finally {
      dial.end();
    }
  }
}

/** Hears of an error. Must not throw. */
type Report = (error: GraftError) => void;

/**
 * Tells callers that wait for a first connection why there is none yet. Each reason is told once, however often a dial
 * fails.
 */
export class AbsentServer {
  readonly #waiting = new Set<Report>();
  #why: string | undefined;

  /**
   * Calls `report` with the present reason, and whenever the reason changes.
   * @returns a function that ends this.
   */
  tell(report: Report): () => void {
    this.#waiting.add(report);
    if (this.#why !== undefined) report(disconnected(this.#why));
    return () => this.#waiting.delete(report);
  }

  /** Takes the reason for which a round of dials found no server. Others are tried after it. */
  readonly failed = ({ message }: GraftError): void => {
    if (message === this.#why) return;
    this.#why = message;
    for (const report of this.#waiting) report(disconnected(message));
  };

  /** Forgets the reason, since a server has accepted. A delay from now on has another cause. */
  found(): void {
    this.#why = undefined;
  }

  /** Makes the error for callers that have waited for `limitMs` milliseconds. */
  expired(limitMs: number): GraftError {
    return new GraftError('DRIVER_FAILED', this.#why ?? `the NATS server did not answer within ${limitMs} ms`);
  }
}

function disconnected(why: string): GraftError {
  return new GraftError('DRIVER_DISCONNECTED', `${why}; it is tried again`);
}
