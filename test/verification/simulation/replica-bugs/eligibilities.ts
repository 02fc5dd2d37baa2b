import { Eligibility } from '../../../../src/node/eligibility.js';
import type { WorkStatus } from '../../../../src/runtime/work/leader-tasks.js';

/**
 * Without rule 25 (transfer): a replica whose work has failed never stands, though the others lack its entries. It must not
 * stand as a last resort either (rule 10), which would hide the bug. A node that is backing off never does.
 */
export class NeverStandsForItsEntries extends Eligibility {
  override setNeeded(): void {}

  override noteWork(work: WorkStatus): Promise<void> {
    return super.noteWork({ ...work, isBackingOff: true });
  }
}
