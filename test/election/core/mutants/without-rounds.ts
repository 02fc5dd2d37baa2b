// Electors that each lack one part of rule 5, slow writes.
import { CandidateRole } from '../../../../src/election/core/candidate-role.ts';
import { VoterRole } from '../../../../src/election/core/voter-role.ts';
import { electorWith } from './without.ts';

function withCandidate(Role) {
  return electorWith({ candidate: (state, leader) => new Role(state, leader) });
}

/** The votes of a term's earlier rounds still count. */
class TallyKeeper extends CandidateRole {
  override startRound(fields, at) {
    const previous = this.state.candidacy;
    super.startRound(fields, at);
    if (this.repeats(previous, fields)) this.state.candidacy.tally = previous.tally;
  }

  repeats(previous, { term }) {
    return previous?.request.kind === 'voteRequest' && previous.request.term === term;
  }
}

export const WithOldTally = withCandidate(TallyKeeper);

/** The votes of earlier rounds still count, and so do their responses in flight, with their lease grants. */
export const WithOldRoundKept = withCandidate(
  class extends TallyKeeper {
    override startRound(fields, at) {
      if (this.repeats(this.state.candidacy, fields)) this.state.round -= 1;
      super.startRound(fields, at);
    }
  },
);

/** A candidate does not wait for the voters' writes. */
export const WithoutVoteWait = withCandidate(
  class extends CandidateRole {
    override voteWaitMs() {
      return 0;
    }
  },
);

/** A candidate waits for the voters' writes without a limit. */
export const WithEndlessVoteWait = withCandidate(
  class extends CandidateRole {
    override voteWaitMs() {
      return Number.POSITIVE_INFINITY;
    }
  },
);

/** A candidate's waits grow with the longest stall that it has seen. */
export const WithoutMaxWait = withCandidate(
  class extends CandidateRole {
    override maxWaitMs() {
      return Number.POSITIVE_INFINITY;
    }
  },
);

/** A rejection names the voter's term, also if it waits for a slow write. */
export const WithNewerTermInHeldRejections = electorWith({
  voter: (state, leader) =>
    new (class extends VoterRole {
      override termOfRejection() {
        return this.state.voterState.term;
      }
    })(state, leader),
});
