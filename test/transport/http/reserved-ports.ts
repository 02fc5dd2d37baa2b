import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/**
 * The system gives out ports above these by itself, to clients too. So nobody gets one of these in the moment between its
 * release and its use.
 */
const RANGE = { first: 15_000, count: 17_000 };

/** Ports that are reserved until they are used, so that addresses are known before their nodes exist. */
export class ReservedPorts implements AsyncDisposable {
  readonly #holders = new Map<number, Server>();

  /** Reserves ports. A connection to one that is not in use is closed at once. */
  static async reserve(count: number): Promise<ReservedPorts> {
    const reserved = new ReservedPorts();
    await Promise.all(Array.from({ length: count }, () => reserved.#hold()));
    return reserved;
  }

  get all(): readonly number[] {
    return [...this.#holders.keys()];
  }

  isTaken(port: number): boolean {
    return this.#holders.get(port)?.listening === false;
  }

  /** Frees `port` for a server that is about to listen there. Does nothing the second time. */
  async take(port: number): Promise<void> {
    const holder = this.#holders.get(port);
    if (!holder?.listening) return;
    holder.close();
    await once(holder, 'close');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#holders.keys()].map((port) => this.take(port)));
  }

  async #hold(): Promise<void> {
    for (;;) {
      const port = RANGE.first + Math.floor(Math.random() * RANGE.count);
      const holder = createServer((socket) => socket.on('error', () => undefined).destroy()).listen(port, '127.0.0.1');
      try {
        await once(holder, 'listening');
        this.#holders.set(port, holder);
        return;
      } catch {
        // Somebody has it. Another one will do.
      }
    }
  }
}
