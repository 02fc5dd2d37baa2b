import { Configuration } from '../../../../src/core/membership/configuration.js';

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
