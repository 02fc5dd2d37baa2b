import { VoterState } from '../../../../src/election/core/voter-state.ts';

/** Without a part of rule 7: a restarted replica waits only for its new timeout. */
export class IgnoresTheStoredGrant extends VoterState {
  constructor(settings, recovered) {
    super(settings, { ...recovered, grantMs: undefined });
  }
}
