import { once } from 'node:events';
import type { Server } from 'node:net';
import { holdPort } from '../../../scripts/free-port.mjs';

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
    const { port, holder } = await holdPort();
    this.#holders.set(port, holder);
  }
}
