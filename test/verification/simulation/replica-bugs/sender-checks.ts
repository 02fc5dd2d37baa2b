import { SenderCheck } from '../../../../src/election/core/sender-check.ts';

/** Without rule 36 (everybody answers): a replica ignores leaders and candidates that its configuration lacks. */
export class IgnoresUnlistedLeaders extends SenderCheck {
  protected override mayHaveJoined(): boolean {
    return false;
  }
}
