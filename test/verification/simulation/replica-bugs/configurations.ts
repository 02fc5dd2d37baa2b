import type { ReplicaSeat } from '../../../../src/election/core/seats.ts';
import { Configuration } from '../../../../src/replica/core/membership/configuration.ts';
import type { SeatList } from '../../../../src/replica/core/membership/seats.ts';

/** Without rule 22 (lost disk): once the cluster has begun, any directory votes and counts under the id of its voter. */
export class CountsAnEmptyDirectory extends Configuration {
  override get isVoter(): boolean {
    return this.written?.isInForce === true;
  }
  override lists(): boolean {
    return true;
  }
  override isListedBy(): boolean {
    return true;
  }
}

/** Without rule 22 (back again): a process that has been a learner never learns of its promotion. */
export class NeverLearnsOfItsSeat extends Configuration {
  #wasOut = false;

  override get isVoter(): boolean {
    this.#wasOut ||= this.written?.isInForce === true && !super.isVoter;
    return !this.#wasOut && super.isVoter;
  }
}

/** Without rule 33 (members): any directory counts under the id of a voter. */
export class CountsMembersByIdAlone extends Configuration {
  override lists(seat: ReplicaSeat): boolean {
    return this.hasRoles ? this.electorate.includes(seat.voter) : super.lists(seat);
  }
}

/** Without rule 34 (one voter at a time): a configuration counts only when it is committed. */
export class CountsOnlyCommittedLists extends Configuration {
  override get newest(): SeatList | undefined {
    return this.saved?.isInForce ? this.saved : undefined;
  }
}
