import type { Instant } from '../../../../../src/base/instants.ts';
import type { Term } from '../../../../../src/base/messages.ts';
import { RAFT_PARTS, RaftGroup } from '../../../../../src/replica/core/raft/raft-group.ts';
import type { RaftGroupOptions, RaftState } from '../../../../../src/replica/core/raft/raft-state.ts';
import { RaftReads } from '../../../../../src/replica/core/raft/reads.ts';
import type { ReadRequest, ReadRound, ReadRoundAnswer } from '../../../../../src/replica/core/replication/messages.ts';
import { ReadIndex } from '../../../../../src/replica/core/replication/read-index.ts';

// RaftGroups that each lack one part of rule 23 (serving) or 24 (reads).

function groupWith(Mutant: typeof RaftReads): typeof RaftGroup {
  const parts = Object.freeze({ ...RAFT_PARTS, reads: (state: RaftState) => new Mutant(state) });
  return class extends RaftGroup {
    constructor(options: RaftGroupOptions) {
      super(options, parts);
    }
  };
}

export const ReadsBeforeItsFirstCommit = groupWith(
  class extends RaftReads {
    override readIndex(at: Instant): number | undefined {
      return this.state.elector.isLeader(at) ? this.state.replicator?.commitIndex : undefined;
    }
  },
);

export const ReadsOnAnExpiredLease = groupWith(
  class extends RaftReads {
    override readIndex(): number | undefined {
      return this.state.replicator?.readIndex;
    }
  },
);

export const ReadsWithoutAQuorum = groupWith(
  class extends RaftReads {
    protected override onRequest(request: ReadRequest, at: Instant): void {
      super.onRequest({ ...request, byQuorum: false }, at);
    }
  },
);

class SharedRounds extends ReadIndex<ReadRequest> {
  protected override roundAfter(begun: number): number {
    return Math.max(1, begun);
  }
}

export const JoinsTheRoundInFlight = groupWith(
  class extends RaftReads {
    protected override createRounds(term: Term): ReadIndex<ReadRequest> {
      return new SharedRounds(term, this.state.configuration);
    }
  },
);

export const ConfirmsADeposedLeader = groupWith(
  class extends RaftReads {
    protected override onRound(round: ReadRound): void {
      super.onRound(round, round.term);
    }
  },
);

export const CountsResponsesOfOlderTerms = groupWith(
  class extends RaftReads {
    protected override onRoundResponse(response: ReadRoundAnswer, at: Instant): void {
      super.onRoundResponse({ ...response, term: this.state.elector.term }, at);
    }
  },
);

/** Rounds are sent to the ids of voters, so the non-voter that receives one is a new directory under such an id. */
export const CountsResponsesOfNonVoters = groupWith(
  class extends RaftReads {
    protected override onRoundResponse(response: ReadRoundAnswer, at: Instant): void {
      const listed = this.state.configuration.newest?.seats.find(({ voter }) => voter === response.voter);
      super.onRoundResponse({ ...response, ...listed }, at);
    }
  },
);
