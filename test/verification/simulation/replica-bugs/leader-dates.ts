import { type DateStamp, LeaderDate } from '../../../../src/replica/requests/leader-date.ts';

/** A date that is ahead passes for time that has passed. */
export class BelievesItsDate extends LeaderDate {
  protected override continueLog(stamp: DateStamp): DateStamp {
    return stamp;
  }
}

/** A new leader counts the time since its start again. */
export class CountsFromItsStart extends LeaderDate {
  override storing(): void {}
}

/** A new leader drops the time since the last command. */
export class CountsFromItsElection extends LeaderDate {
  protected override continueLog(stamp: DateStamp): DateStamp {
    return super.continueLog(stamp, 0);
  }
}
