import type { Incarnation } from '../../base/messages.js';
import type { RequestId } from './messages.js';

const WORD_BITS = 30;

/** Proposals in the order in which they came. Each step takes the same time with any number of them. */
export class ProposalQueue<Id extends RequestId> {
  /**
   * The serial numbers of each process, as bits in words. They follow each other, so thousands take little memory, and
   * each step finds the word of the last one in the processor's cache.
   */
  readonly #serials = new Map<Incarnation, Map<number, number>>();
  readonly #proposals: Id[] = [];
  /** The number of proposals at the beginning that were dropped. */
  #dropped = 0;

  get size(): number {
    return this.#proposals.length - this.#dropped;
  }

  get oldest(): Id | undefined {
    return this.#proposals[this.#dropped];
  }

  /** Returns all proposals, the oldest first. */
  all(): readonly Id[] {
    return this.#proposals.slice(this.#dropped);
  }

  has({ origin, serial }: RequestId): boolean {
    return ((this.#serials.get(origin)?.get(wordOf(serial)) ?? 0) & bitOf(serial)) !== 0;
  }

  /** Adds a proposal that is not there yet. */
  add(proposal: Id): void {
    this.#flip(proposal);
    this.#proposals.push(proposal);
  }

  dropOldest(): void {
    const { oldest } = this;
    if (oldest === undefined) return;
    this.#flip(oldest);
    this.#dropped += 1;
    // Many leave the array at once. Otherwise each one would move all others.
    if (this.#dropped * 4 < this.#proposals.length) return;
    this.#proposals.splice(0, this.#dropped);
    this.#dropped = 0;
  }

  /** Sets the bit of a proposal that comes, or clears that of one that goes. */
  #flip({ origin, serial }: RequestId): void {
    const words = this.#serials.get(origin) ?? new Map<number, number>();
    if (words.size === 0) this.#serials.set(origin, words);
    const bits = (words.get(wordOf(serial)) ?? 0) ^ bitOf(serial);
    if (bits === 0) words.delete(wordOf(serial));
    else words.set(wordOf(serial), bits);
    if (words.size === 0) this.#serials.delete(origin);
  }
}

function wordOf(serial: number): number {
  return Math.floor(serial / WORD_BITS);
}

function bitOf(serial: number): number {
  return 1 << (serial % WORD_BITS);
}
