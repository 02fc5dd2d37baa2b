import { Beats } from '../../../../src/host/core/covers/beats.ts';

/** Without a part of rule G7: a sleeping leader assumes that every cover lasts as long as its own lease. */
export class PresumesTheCoverDuration extends Beats {
  protected override leaseFrom(): number {
    return this.leaseMs;
  }
}
