import type { Incarnation } from '../../base/messages.js';
import type { LogIndex } from './log.js';
import type { CommandBatch, RequestId } from './messages.js';

/** The number of entries whose proposals are remembered. */
const REMEMBERED = 65_536;

/** A proposal that is remembered, and its place in the log. */
export interface RememberedProposal extends RequestId {
  readonly index: LogIndex;
}

/** The meaning of a proposal in the log. */
export type ProposalFinding =
  /** It has to be applied. */
  | 'new'
  /** It was applied before: the proposing node had not heard of it, and asked again. */
  | 'repeated'
  /** It is too old to tell. An earlier copy may have been applied, so this one is not. */
  | 'expired';

/**
 * Recognises proposals that are in the log twice (docs/internals/replication.md, rule 26, exactly once). It is part of the
 * replicated state: all nodes find the same about each entry.
 */
export class RecentProposals {
  readonly #proposals = new ProposalQueue<RememberedProposal>();

  /** @param remembered the proposals of a snapshot, the oldest first. */
  constructor(remembered: readonly RememberedProposal[] = []) {
    for (const proposal of remembered) this.#proposals.add(proposal);
  }

  /** Returns all proposals, the oldest first, for a snapshot. */
  all(): readonly RememberedProposal[] {
    return this.#proposals.all();
  }

  /** Judges the proposal of the next entry, and remembers it. */
  take(proposal: RequestId & Pick<CommandBatch, 'appliedIndex'>, index: LogIndex): ProposalFinding {
    while ((this.#proposals.oldest?.index ?? index) <= index - REMEMBERED) this.#proposals.dropOldest();
    // All copies come after what the proposing node had applied when it made the proposal. So if that is remembered, they
    // all are.
    if (proposal.appliedIndex < index - REMEMBERED) return 'expired';
    if (this.#proposals.has(proposal)) return 'repeated';
    this.#proposals.add({ origin: proposal.origin, serial: proposal.serial, index });
    return 'new';
  }
}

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
