import { EventEmitter, on, setMaxListeners } from 'node:events';
import type { GraftError } from '../../../base/errors.js';
import type { Attempt } from '../../../runtime/timeouts.js';
import { untilAborted } from '../../../runtime/timeouts.js';
import type {
  NatsConnectionLike,
  NatsPublishOptions,
  NatsServerInfoLike,
  NatsStatusLike,
  NatsSubscribeOptions,
  NatsSubscriptionLike,
} from '../connection-like.js';
import type { Dialled } from './dialer.js';
import { Dialler, type NatsConnectSource } from './dialer.js';
import { findNatsClient, type ImportClient } from './import-client.js';

export interface OwnConnectionStart {
  readonly source: NatsConnectSource;
  /** Ends the opening when it is broken off. */
  readonly attempt: Attempt;
  /**
   * Hears, after every round of dials, why no server accepted. More rounds follow until `attempt` is broken off.
   * Without this function there is one round.
   */
  readonly failed?: ((error: GraftError) => void) | undefined;
  readonly importClient?: ImportClient | undefined;
}

interface OwnSubscription {
  readonly subject: string;
  readonly options: NatsSubscribeOptions;
  current: NatsSubscriptionLike | undefined;
}

/**
 * A connection that ends only when its owner closes it. Its users see a client connection that always comes back, with
 * all its subscriptions.
 *
 * Beneath it is one client connection after the other. When one is lost, the {@link Dialler} finds the next. The
 * clients could reconnect by themselves. But they give up for good when a server refuses them twice, keep the
 * credentials of their first day, forget the servers that were away when they started, and wait for a silent server to
 * take what is unsent.
 */
export class OwnConnection implements NatsConnectionLike {
  readonly #dialler: Dialler;
  readonly #subscriptions = new Set<OwnSubscription>();
  readonly #events = new EventEmitter();
  readonly #ending = controllerForMany();
  #current: Dialled | undefined;
  /** Aborts when the present connection is lost. */
  #lost = controllerForMany();
  #server = '';
  #closing: Promise<void> | undefined;

  private constructor(dialler: Dialler) {
    this.#dialler = dialler;
    this.#events.setMaxListeners(0);
  }

  /**
   * Opens the connection.
   * @throws GraftError `DRIVER_FAILED` when no client is installed, or no server accepts; `INVALID_OPTION`; the reason
   *   with which `attempt` was broken off.
   */
  static async open({ source, attempt, failed, importClient }: OwnConnectionStart): Promise<OwnConnection> {
    const own = new OwnConnection(new Dialler(source, await attempt.settle(findNatsClient(importClient))));
    const dialled = await own.#dialler.untilReached(attempt.signal, ({ error }) => {
      if (failed === undefined || error.code === 'INVALID_OPTION') throw error;
      failed(error);
    });
    if (dialled !== undefined) void own.#stayOpen(dialled);
    if (attempt.signal.aborted) void own.close().catch(() => undefined);
    attempt.check();
    return own;
  }

  // ---------------------------------------------------------------- as the clients' connections have it

  /** Drops what is published while the connection is away. Delivered seconds later, it would be taken for new. */
  publish(subject: string, payload?: Uint8Array, options?: NatsPublishOptions): void {
    this.#current?.connection.publish(subject, payload, options);
  }

  subscribe(subject: string, options: NatsSubscribeOptions): NatsSubscriptionLike {
    const subscription: OwnSubscription = { subject, options, current: undefined };
    if (this.#current !== undefined)
      subscription.current = subscribeUnlessClosed(this.#current.connection, subscription);
    this.#subscriptions.add(subscription);
    return {
      unsubscribe: () => {
        this.#subscriptions.delete(subscription);
        subscription.current?.unsubscribe();
      },
    };
  }

  /** Rejects when the connection is lost before the server has answered. */
  async flush(): Promise<void> {
    const { signal } = this.#lost;
    signal.throwIfAborted();
    await untilAborted(this.#current?.connection.flush() ?? Promise.resolve(), signal);
  }

  async *status(): AsyncGenerator<NatsStatusLike, void> {
    if (this.isClosed()) return;
    for await (const [status] of on(this.#events, 'status', { close: ['closed'] })) yield status;
  }

  async closed(): Promise<undefined> {
    await untilAborted(new Promise(() => undefined), this.#ending.signal).catch(() => undefined);
  }

  isClosed(): boolean {
    return this.#ending.signal.aborted;
  }

  get info(): NatsServerInfoLike | undefined {
    return this.#current?.connection.info;
  }

  getServer(): string {
    return this.#server;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const current = this.#current;
    this.#current = undefined;
    this.#ending.abort();
    this.#lost.abort(new Error('the connection is closed'));
    this.#events.emit('closed');
    try {
      await current?.connection.close();
    } finally {
      // Otherwise a client that waits for a silent server would keep the process from ending.
      current?.sockets.destroy();
    }
  }

  // ---------------------------------------------------------------- one connection after the other

  async #stayOpen(first: Dialled): Promise<void> {
    let dialled: Dialled | undefined = first;
    while (dialled !== undefined) {
      if (this.isClosed()) {
        release(dialled);
        return;
      }
      this.#adopt(dialled);
      if (dialled !== first) this.#tell({ type: 'reconnect' });
      await this.#dialler.untilLost(dialled, (status) => this.#tell(status));
      if (this.isClosed()) return;
      this.#lose(dialled);
      dialled = await this.#dialler.untilReached(this.#ending.signal, ({ error, isAbsence }) => {
        // The loss of the connection has already been reported, and absent servers add nothing to it.
        if (!isAbsence) this.#tell({ type: 'error', error });
      });
    }
  }

  #adopt(dialled: Dialled): void {
    this.#current = dialled;
    this.#server = dialled.address.hostPort;
    this.#lost = controllerForMany();
    for (const subscription of this.#subscriptions) {
      subscription.current = subscribeUnlessClosed(dialled.connection, subscription);
    }
  }

  #lose(dialled: Dialled): void {
    this.#current = undefined;
    this.#lost.abort(new Error('the connection is lost'));
    release(dialled);
    this.#tell({ type: 'disconnect' });
  }

  #tell(status: NatsStatusLike): void {
    this.#events.emit('status', status);
  }
}

/**
 * Makes a controller whose signal takes any number of listeners. Each pool and each voter of a process adds some, and Node
 * would report the eleventh as a leak.
 */
function controllerForMany(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}

/** Closes a connection that is of no more use, without waiting for its server. */
function release({ connection, sockets }: Dialled): void {
  sockets.destroy();
  connection.close().catch(() => undefined);
}

/**
 * Subscribes on `connection`. One that is lost already refuses, and then the next connection takes the subscription.
 */
function subscribeUnlessClosed(
  connection: NatsConnectionLike,
  { subject, options }: OwnSubscription,
): NatsSubscriptionLike | undefined {
  try {
    return connection.subscribe(subject, options);
  } catch {
    return undefined;
  }
}
