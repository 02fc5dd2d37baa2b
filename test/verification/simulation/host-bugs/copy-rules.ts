import type { Listing } from '../../../../src/core/host/catalogue-records.js';
import { CopyRules } from '../../../../src/core/host/copy-rules.js';

/** Without the mark of rule G3: a copy that was deleted takes its seat again, and has forgotten its votes and entries. */
export class IgnoresTheMark extends CopyRules {
  protected override mayFound(listing: Listing): boolean {
    return super.mayFound({ ...listing, number: Number.POSITIVE_INFINITY });
  }
}
