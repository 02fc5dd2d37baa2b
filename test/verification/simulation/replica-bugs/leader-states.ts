import { LeaderState } from '../../../../src/election/core/leader-state.ts';

/** Without a part of rule 8: the leader assumes that every voter has its timings. */
export class PresumesItsOwnTimings extends LeaderState {
  override recordResponse(response, at) {
    return super.recordResponse({ ...response, grantMs: undefined }, at);
  }
}
