import type { Listing } from '../../../../src/host/catalogue-machine.js';
import { LocalGroups } from '../../../../src/host/local-groups.js';

/** Without the mark of rule G3: a copy that was deleted takes its seat again, and has forgotten its votes and entries. */
export class IgnoresTheMark<Group> extends LocalGroups<Group> {
  protected override mayTakeSeat(listing: Listing): boolean {
    return super.mayTakeSeat({ ...listing, number: Number.POSITIVE_INFINITY });
  }
}
