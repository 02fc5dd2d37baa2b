import type { Instant } from '../../../../src/base/instants.ts';
import { FollowerRole } from '../../../../src/election/core/follower-role.ts';

/** Without rule 35: a member that does not know of its vote answers heartbeats, and is not bound by them. */
export class LearnerGrantsNoLease extends FollowerRole {
  override acceptLeader(at: Instant): void {
    const { voterState, seats } = this.state;
    const { stickyUntilMs } = voterState;
    super.acceptLeader(at);
    if (seats?.isSeated === false) voterState.stickyUntilMs = stickyUntilMs;
  }
}
