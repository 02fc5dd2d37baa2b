import { SeatLists } from '../../../../src/core/membership/configuration.js';

/** Without rule 22 (lost disk): once the cluster has begun, any directory votes and counts under the id of its voter. */
export class CountsAnEmptyDirectory extends SeatLists {
  override get isSeated(): boolean {
    return this.written?.isInForce === true;
  }
  override lists(): boolean {
    return true;
  }
  override isListedBy(): boolean {
    return true;
  }
}

/** Without rule 22 (back again): a process that has found itself without a seat never learns that it has one again. */
export class NeverLearnsOfItsSeat extends SeatLists {
  #wasOut = false;

  override get isSeated(): boolean {
    this.#wasOut ||= this.written?.isInForce === true && !super.isSeated;
    return !this.#wasOut && super.isSeated;
  }
}
