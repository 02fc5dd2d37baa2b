import type { Incarnation } from '../../protocol/messages.js';
import type { RequestId } from './messages.js';

/** Commands in the order in which they came. Each step takes the same time with any number of them. */
export class CommandQueue<Command extends RequestId> {
  readonly #serials = new Map<Incarnation, Set<number>>();
  readonly #commands: Command[] = [];
  /** The number of commands at the beginning that were dropped. */
  #dropped = 0;

  get size(): number {
    return this.#commands.length - this.#dropped;
  }

  get oldest(): Command | undefined {
    return this.#commands[this.#dropped];
  }

  /** Returns all commands, the oldest first. */
  all(): readonly Command[] {
    return this.#commands.slice(this.#dropped);
  }

  has({ origin, serial }: RequestId): boolean {
    return this.#serials.get(origin)?.has(serial) === true;
  }

  /** Adds a command that is not there yet. */
  add(command: Command): void {
    const serials = this.#serials.get(command.origin);
    if (serials === undefined) this.#serials.set(command.origin, new Set([command.serial]));
    else serials.add(command.serial);
    this.#commands.push(command);
  }

  dropOldest(): void {
    const { oldest } = this;
    if (oldest === undefined) return;
    const serials = this.#serials.get(oldest.origin);
    serials?.delete(oldest.serial);
    if (serials?.size === 0) this.#serials.delete(oldest.origin);
    this.#dropped += 1;
    // Many leave the array at once. Otherwise each one would move all others.
    if (this.#dropped * 4 < this.#commands.length) return;
    this.#commands.splice(0, this.#dropped);
    this.#dropped = 0;
  }
}
