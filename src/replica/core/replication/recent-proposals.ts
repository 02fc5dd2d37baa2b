import type { LogIndex } from './log.ts';
import type { CommandBatch, RequestId } from './messages.ts';
import { ProposalQueue, type RememberedProposal } from './proposal-queue.ts';

/** The number of entries whose proposals are remembered. */
const REMEMBERED = 65_536;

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
  readonly #proposals = new ProposalQueue();

  /** @param remembered the proposals of a snapshot, the oldest first. */
  constructor(remembered: readonly RememberedProposal[] = []) {
    for (const proposal of remembered) this.#proposals.add(proposal, proposal.index);
  }

  /** Returns all proposals, the oldest first, for a snapshot. */
  all(): readonly RememberedProposal[] {
    return this.#proposals.all();
  }

  /** Classifies the proposal of the next entry, and remembers it. */
  take(proposal: RequestId & Pick<CommandBatch, 'appliedIndex'>, index: LogIndex): ProposalFinding {
    while ((this.#proposals.oldestIndex ?? index) <= index - REMEMBERED) this.#proposals.dropOldest();
    // All duplicates follow the entry that the proposer had applied when it made the proposal. If that entry is within the
    // window, so are they.
    if (proposal.appliedIndex < index - REMEMBERED) return 'expired';
    if (this.#proposals.has(proposal)) return 'repeated';
    this.#proposals.add(proposal, index);
    return 'new';
  }
}
