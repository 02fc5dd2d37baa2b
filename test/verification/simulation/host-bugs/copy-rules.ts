import type { Listing } from '../../../../src/host/core/catalogue-records.ts';
import { CopyRules } from '../../../../src/host/core/copy-rules.ts';
import { targetOf } from '../../../../src/host/core/target.ts';

/** Without the mark of rule G3: a copy that was deleted takes its seat again, and has forgotten its votes and entries. */
export class IgnoresTheMark extends CopyRules {
  protected override mayFound(listing: Listing): boolean {
    // Outside the target, it would create and delete the copy for ever, without any time passing.
    if (!targetOf(this.facts, listing).has(this.facts.id)) return super.mayFound(listing);
    return super.mayFound({ ...listing, number: Number.POSITIVE_INFINITY });
  }
}
