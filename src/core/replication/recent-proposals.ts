import type { LogIndex } from './log.js';
import type { CommandBatch, RequestId } from './messages.js';
import { ProposalQueue } from './proposal-queue.js';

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
