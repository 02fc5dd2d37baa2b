import { EventEmitter, on, setMaxListeners } from 'node:events';
import type { GraftError } from '../../../base/errors.ts';
import { untilAborted } from '../../../runtime/timeouts.ts';
import type {
  NatsConnectionLike,
  NatsConnectSource,
  NatsPublishOptions,
  NatsServerInfoLike,
  NatsStatusLike,
  NatsSubscribeOptions,
  NatsSubscriptionLike,
} from '../connection-like.ts';
import { type Dialed, Dialer } from './dialer.ts';
import { findNatsClient, type ImportClient } from './import-client.ts';

interface OwnConnectionOptions {
  readonly source: NatsConnectSource;
  /** Aborts the opening. It has no effect afterwards. */
  readonly signal: AbortSignal;
  /** Called after each failed round of dials, until `signal` aborts. Without it there is only one round. */
  readonly failed?: ((error: GraftError) => void) | undefined;
  readonly importClient?: ImportClient | undefined;
}

interface OwnSubscription {
  readonly subject: string;
  readonly options: NatsSubscribeOptions;
  current: NatsSubscriptionLike | undefined;
}

/**
 * A connection that reconnects, with all its subscriptions, until its owner closes it.
 *
 * It wraps one client connection at a time, and the {@link Dialer} replaces one that is lost. The clients can reconnect
 * by themselves, but they stop when a server rejects them twice, keep their initial credentials, forget the servers
 * that were down at the start, and wait for a silent server to drain their write buffer.
 */
export class OwnConnection implements NatsConnectionLike {
  readonly #dialer: Dialer;
  readonly #subscriptions = new Set<OwnSubscription>();
  readonly #events = new EventEmitter().setMaxListeners(0);
  readonly #closed = sharedController();
  /** Aborts when the current connection is lost. */
  #lost = sharedController();
  #current: Dialed | undefined;
  #server = '';
  #closing: Promise<void> | undefined;

  private constructor(dialer: Dialer) {
    this.#dialer = dialer;
  }

  /** @throws GraftError `DRIVER_FAILED` (no client, or no server accepts); `INVALID_OPTION`; the reason of `signal`. */
  static async open({ source, signal, failed, importClient }: OwnConnectionOptions): Promise<OwnConnection> {
    const own = new OwnConnection(new Dialer(source, await untilAborted(findNatsClient(importClient), signal)));
    const dialed = await own.#dialer.connect(signal, ({ error }) => {
      if (failed === undefined || error.code === 'INVALID_OPTION') throw error;
      failed(error);
    });
    if (dialed !== undefined) void own.#keepConnected(dialed);
    if (signal.aborted) void own.close().catch(() => undefined);
    signal.throwIfAborted();
    return own;
  }

  /** Drops the message while disconnected. Delivered seconds later, it would be mistaken for a new one. */
  publish(subject: string, payload?: Uint8Array, options?: NatsPublishOptions): void {
    this.#current?.connection.publish(subject, payload, options);
  }

  subscribe(subject: string, options: NatsSubscribeOptions): NatsSubscriptionLike {
    const subscription: OwnSubscription = { subject, options, current: undefined };
    this.#attach(subscription);
    this.#subscriptions.add(subscription);
    return {
      unsubscribe: () => {
        this.#subscriptions.delete(subscription);
        subscription.current?.unsubscribe();
      },
    };
  }

  /** Rejects if the connection is lost before the server has replied. */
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
    await untilAborted(new Promise(() => undefined), this.#closed.signal).catch(() => undefined);
  }

  isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  get info(): NatsServerInfoLike | undefined {
    return this.#current?.connection.info;
  }

  get options(): unknown {
    return Reflect.get(this.#current?.connection ?? {}, 'options');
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
    this.#closed.abort();
    this.#lost.abort(new Error('the connection is closed'));
    this.#events.emit('closed');
    // Without destroying its sockets, a client that waits for a silent server would keep the process alive.
    await current?.connection.close().finally(() => current.sockets.destroy());
  }

  async #keepConnected(first: Dialed): Promise<void> {
    let dialed: Dialed | undefined = first;
    while (dialed !== undefined) {
      if (this.isClosed()) return discard(dialed);
      this.#current = dialed;
      this.#server = dialed.address.hostPort;
      this.#lost = sharedController();
      for (const subscription of this.#subscriptions) this.#attach(subscription);
      if (dialed !== first) this.#emit({ type: 'reconnect' });

      await this.#dialer.untilLost(dialed, (status) => this.#emit(status));
      if (this.isClosed()) return;
      this.#current = undefined;
      this.#lost.abort(new Error('the connection is lost'));
      discard(dialed);
      this.#emit({ type: 'disconnect' });

      dialed = await this.#dialer.connect(this.#closed.signal, ({ error, isUnreachable }) => {
        // The disconnect has been reported, and unreachable servers add nothing to that.
        if (!isUnreachable) this.#emit({ type: 'error', error });
      });
    }
  }

  #attach(subscription: OwnSubscription): void {
    try {
      subscription.current = this.#current?.connection.subscribe(subscription.subject, subscription.options);
    } catch {
      // This connection is already lost. The next one gets the subscription.
      subscription.current = undefined;
    }
  }

  #emit(status: NatsStatusLike): void {
    this.#events.emit('status', status);
  }
}

/** Each pool and voter of a process adds listeners to the signal, and Node would report the eleventh as a leak. */
function sharedController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return controller;
}

/** Closes a connection without waiting for its server. */
function discard({ connection, sockets }: Dialed): void {
  sockets.destroy();
  connection.close().catch(() => undefined);
}
