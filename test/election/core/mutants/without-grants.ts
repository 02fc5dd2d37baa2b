// Electors that each lack one of the protections for unequal timings (rules 7 and 8).
import { CandidateRole } from '../../../../src/election/core/candidate-role.ts';
import { LeaderState } from '../../../../src/election/core/leader-state.ts';
import { VoterState } from '../../../../src/election/core/voter-state.ts';
import { electorWith } from './without.ts';

class PresumingLeadership extends LeaderState {
  override recordResponse(response, at) {
    return super.recordResponse({ ...response, grantMs: undefined }, at);
  }
}

/** The leader assumes that every heartbeat response grants as much as it would itself. */
export const WithGrantsPresumed = electorWith({
  leaderState: (settings, electorate) => new PresumingLeadership(settings, electorate),
});

class PresumingCandidate extends CandidateRole {
  override grantsFullLease({ standsBy }) {
    return standsBy;
  }
}

/** The candidate assumes that every vote grants as long a lease as it would itself. */
export const WithVoteGrantsPresumed = electorWith({
  candidate: (state, leader) => new PresumingCandidate(state, leader),
});

/** A restarted voter waits only for its new timeout. */
export const WithStoredGrantIgnored = electorWith({
  voterState: (settings, recovered) => new VoterState(settings, { ...recovered, grantMs: undefined }),
});

/** A voter with longer timings believes that they are stored already, and grants without a write. */
export const WithGrantBeforeWrite = electorWith({
  voterState: (settings, recovered) => {
    const grantMs = Math.max(recovered.grantMs ?? 0, settings.timings.electionTimeoutMinMs);
    return new VoterState(settings, { ...recovered, grantMs });
  },
});

class HastyVoterState extends VoterState {
  override awaitFormerGrants(nowMs) {
    const untilMs = super.awaitFormerGrants(nowMs);
    if (this.isSettling && !this.isNew) this.settle();
    return untilMs;
  }
}

/** The shorter duration is stored before the wait is over, so a second restart cuts that wait short. */
export const WithStoredGrantLoweredEarly = electorWith({
  voterState: (settings, recovered) => new HastyVoterState(settings, recovered),
});

class TrustingLeadership extends LeaderState {
  override isGrantedByQuorum() {
    return true;
  }
}

/** On a slow network, the leader relies on a longer grant that only a minority has given. */
export const WithLongGrantOfMinority = electorWith({
  leaderState: (settings, electorate) => new TrustingLeadership(settings, electorate),
});
