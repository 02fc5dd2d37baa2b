import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { Socket } from 'node:net';

/**
 * The sockets that a client opens while it dials. `nats` 2.x, and `@nats-io/transport-node` before 3.5, leak a socket
 * when a dial times out. A server that accepts connections and stays silent may be redialed for hours: these sockets
 * would use up the file descriptors, and a single one keeps the process from exiting.
 */
export class OpenedSockets {
  readonly #owner = new AsyncLocalStorage<OpenedSockets>();
  readonly #sockets: Socket[] = [];
  readonly #destroyed = new AbortController();
  #hasConnected = false;

  /** For sockets that begin with a TLS handshake, which Node does not announce on the diagnostics channel. */
  get signal(): AbortSignal {
    return this.#destroyed.signal;
  }

  /** Whether a server has accepted a connection, and has sent nothing on it. */
  get isUngreeted(): boolean {
    return this.#hasConnected && this.#sockets.every(({ bytesRead }) => bytesRead === 0);
  }

  /** Runs `dial`, and records the sockets that it opens until it settles. */
  async during<T>(dial: () => Promise<T>): Promise<T> {
    const record = (message: unknown): void => {
      const socket: unknown = Object(message).socket;
      if (this.#owner.getStore() !== this || !(socket instanceof Socket)) return;
      this.#sockets.push(socket);
      socket.once('connect', () => {
        this.#hasConnected = true;
      });
      // The dial was abandoned, but the client still tries the next IP address of the host name.
      if (this.signal.aborted) setImmediate(() => socket.destroy());
    };
    subscribe('net.client.socket', record);
    try {
      return await this.#owner.run(this, dial);
    } finally {
      unsubscribe('net.client.socket', record);
      // While an AsyncLocalStorage is enabled, every promise of the process costs more.
      this.#owner.disable();
    }
  }

  /** The client tries one address after another, so after a successful dial the last socket is the one in use. */
  destroyAllButLast(): void {
    for (const socket of this.#sockets.splice(0, this.#sockets.length - 1)) socket.destroy();
  }

  destroy(): void {
    this.#destroyed.abort();
    for (const socket of this.#sockets.splice(0)) socket.destroy();
  }
}
