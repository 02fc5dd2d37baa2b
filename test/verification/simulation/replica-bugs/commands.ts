import { type ProposalFinding, RecentProposals } from '../../../../src/replica/core/replication/recent-proposals.ts';

/** Without rule 26 (exactly once): a command that is in the log twice is applied twice. */
export class AppliesRepeatedCommands extends RecentProposals {
  override take(): ProposalFinding {
    return 'new';
  }
}
