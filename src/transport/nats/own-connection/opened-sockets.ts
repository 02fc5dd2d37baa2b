import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { Socket } from 'node:net';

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
