import type { Incarnation } from '../../base/messages.js';
import type { LogIndex } from './log.js';
import type { CommandBatch, RequestId } from './messages.js';

/** A FIFO queue of proposals, with a lookup by id. Each operation takes amortised constant time. */
export class ProposalQueue<Id extends RequestId> {
  readonly #serials = new Map<Incarnation, Set<number>>();
  /** An array, because a Map that loses its oldest keys has to skip their empty slots to find its first one. */
  readonly #proposals: Id[] = [];
  /** The number of dropped proposals that are still at the start of the array. */
  #dropped = 0;

  get size(): number {
    return this.#proposals.length - this.#dropped;
  }

  get oldest(): Id | undefined {
    return this.#proposals[this.#dropped];
  }

  all(): readonly Id[] {
    return this.#proposals.slice(this.#dropped);
  }

  has({ origin, serial }: RequestId): boolean {
    return this.#serials.get(origin)?.has(serial) === true;
  }

  /** The proposal must not be in the queue yet. */
  add(proposal: Id): void {
    const { origin, serial } = proposal;
    this.#serials.set(origin, (this.#serials.get(origin) ?? new Set<number>()).add(serial));
    this.#proposals.push(proposal);
  }

  dropOldest(): void {
    const { oldest } = this;
    if (oldest === undefined) return;
    const serials = this.#serials.get(oldest.origin);
    if (serials?.delete(oldest.serial) && serials.size === 0) this.#serials.delete(oldest.origin);
    this.#dropped += 1;
    // Removing many at once avoids shifting the array for each one.
    if (this.#dropped * 4 < this.#proposals.length) return;
    this.#proposals.splice(0, this.#dropped);
    this.#dropped = 0;
  }
}

/** The number of entries whose proposals are remembered. */
const REMEMBERED = 65_536;

export interface RememberedProposal extends RequestId {
  readonly index: LogIndex;
}

export type ProposalFinding =
  /** It has to be applied. */
  | 'new'
  /** It was applied before: the proposer had not seen that yet, and retried. */
  | 'repeated'
  /** It is too old to tell. A duplicate may have been applied, so this one is not. */
  | 'expired';

/**
 * Makes proposals idempotent, by detecting those that are in the log twice (docs/internals/replication.md, rule 26, exactly
 * once). It is part of the replicated state, so all replicas decide the same for each entry.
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

  /** Classifies the proposal of the next entry, and remembers it. */
  take(proposal: RequestId & Pick<CommandBatch, 'appliedIndex'>, index: LogIndex): ProposalFinding {
    while ((this.#proposals.oldest?.index ?? index) <= index - REMEMBERED) this.#proposals.dropOldest();
    // All duplicates follow the entry that the proposer had applied when it made the proposal. If that entry is within the
    // window, so are they.
    if (proposal.appliedIndex < index - REMEMBERED) return 'expired';
    if (this.#proposals.has(proposal)) return 'repeated';
    this.#proposals.add({ origin: proposal.origin, serial: proposal.serial, index });
    return 'new';
  }
}
