import { Eligibility, type EligibilityOptions } from '../../../../src/election/node/eligibility.ts';
import { RaftLeadership } from '../../../../src/replica/core/raft/leadership.ts';
import type { WorkStatus } from '../../../../src/runtime/work/leader-tasks.ts';

// This mutant needs changes in two classes. The module is loaded only by a simulation that runs it.
Object.assign(RaftLeadership.prototype, { noteRejectedCandidate: () => undefined });

/**
 * Without rule 25 (transfer): a replica whose work has failed never campaigns, though the others lack its entries. It must not
 * campaign as a last resort either (rule 10), which would hide the bug. A plain node that is backing off never does.
 */
export class NeverStandsForItsEntries extends Eligibility {
  constructor(options: EligibilityOptions) {
    super({ ...options, needsLeader: false });
  }

  override noteWork(work: WorkStatus): Promise<void> {
    return super.noteWork({ ...work, isBackingOff: true });
  }
}
