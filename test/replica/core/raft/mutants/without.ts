import type { Message } from '../../../../../src/base/messages.ts';
import type { Sending } from '../../../../../src/election/core/effects.ts';
import { decodeCandidate } from '../../../../../src/replica/core/raft/candidate.ts';
import { FormatUpgrade } from '../../../../../src/replica/core/raft/format-upgrade.ts';
import { RaftLeadership } from '../../../../../src/replica/core/raft/leadership.ts';
import { MemberChanges } from '../../../../../src/replica/core/raft/member-changes.ts';
import { RAFT_PARTS, RaftGroup } from '../../../../../src/replica/core/raft/raft-group.ts';
import { type RaftGroupOptions, RaftState } from '../../../../../src/replica/core/raft/raft-state.ts';
import { EntrySender } from '../../../../../src/replica/core/replication/entry-sender.ts';
import { REPLICATOR_PARTS } from '../../../../../src/replica/core/replication/replicator.ts';

// RaftGroups that each lack one rule.

/** Without rule 19 (position). */
export class VotesWithoutComparingLogs extends RaftGroup {
  override grantsVote(): boolean {
    return true;
  }
}

/** Without a part of rule 19 (position): only the term of the last entry counts. */
export class IgnoresTheLengthOfLogs extends RaftGroup {
  override grantsVote(message: Message): boolean {
    const candidate = 'position' in message && message.position ? decodeCandidate(message.position) : undefined;
    return candidate === undefined || candidate.position.term >= (this.replicator?.position.term ?? 0);
  }
}

class HoldsNothing extends RaftState {
  protected override hold(sending: Sending): void {
    this.emit([sending]);
  }
}

/** Without rule 1 (term and vote): a vote is sent while it is still being written. */
export class VotesBeforeTheWrite extends RaftGroup {
  constructor(options: RaftGroupOptions) {
    super(options, Object.freeze({ ...RAFT_PARTS, state: (own, parts) => new HoldsNothing(own, parts) }));
  }
}

class TakesAllAsCaughtUp extends RaftLeadership {
  protected override isCaughtUp(): boolean {
    return true;
  }
}

/** Without rule 25 (transfer). */
export class TransfersAtOnce extends RaftGroup {
  constructor(options: RaftGroupOptions) {
    const leadership = (state, succession) => new TakesAllAsCaughtUp(state, succession);
    super(options, Object.freeze({ ...RAFT_PARTS, leadership }));
  }
}

class WaitsOnlyForTheLastChange extends EntrySender {
  protected override mayChangeConfiguration(): boolean {
    return !this.state.configuration.isChanging;
  }
}

/** Without a part of rule 34 (one voter at a time): a leader does not wait for an entry of its own term. */
export class ChangesBeforeItsFirstCommit extends RaftGroup {
  constructor(options: RaftGroupOptions) {
    const replicator = Object.freeze({ ...REPLICATOR_PARTS, sender: (state) => new WaitsOnlyForTheLastChange(state) });
    super(options, Object.freeze({ ...RAFT_PARTS, replicator }));
  }
}

class IgnoresTheWriteProbe extends MemberChanges {
  protected override findUnwritableVoters(): undefined {
    return undefined;
  }
}

/** Without a part of rule 35: a voter that answers heartbeats is assumed to be able to write. */
export class TrustsHeartbeats extends RaftGroup {
  constructor(options: RaftGroupOptions) {
    super(options, Object.freeze({ ...RAFT_PARTS, changes: (term: number) => new IgnoresTheWriteProbe(term) }));
  }
}

function groupWith(Mutant: typeof FormatUpgrade): typeof RaftGroup {
  const parts = Object.freeze({ ...RAFT_PARTS, changes: (term: number) => new MemberChanges(term, new Mutant()) });
  return class extends RaftGroup {
    constructor(options: RaftGroupOptions) {
      super(options, parts);
    }
  };
}

/** Without rule 45 (formats): the first change does not wait for all members that stay. */
export const UsesFormat2TooEarly = groupWith(
  class extends FormatUpgrade {
    override findObstacle(): undefined {
      return undefined;
    }
  },
);

/** Without a part of rule 45 (formats): an acknowledgement from before a rollback counts. */
export const TrustsOldAcknowledgements = groupWith(
  class extends FormatUpgrade {
    protected override isRecent(): boolean {
      return true;
    }
  },
);

class ComparesOnlyRounds extends MemberChanges {
  protected override hasAnswered(id, { heartbeats }): boolean {
    return heartbeats.roundOf(id) >= heartbeats.quorumRound;
  }
}

/** Without a part of rule 35: a voter counts for the new configuration even if its grant ends before the lease. */
export class ChangesUnderALongerLease extends RaftGroup {
  constructor(options: RaftGroupOptions) {
    super(options, Object.freeze({ ...RAFT_PARTS, changes: (term) => new ComparesOnlyRounds(term) }));
  }
}

/** Without a part of rule 7: a restarted replica waits only for its new timeout. */
export class IgnoresTheStoredGrant extends RaftGroup {
  constructor({ log, ...options }: RaftGroupOptions) {
    super({ ...options, log: { ...log, hardState: { ...log.hardState, grantMs: undefined } } });
  }
}
