// Hosts that each lack one rule of covers (docs/internals/groups.md, rules G5 to G8).
import type { Instant } from '../../../../../src/base/instants.ts';
import type { GroupNumber, NodeId } from '../../../../../src/base/names.ts';
import type { BeatSupport, ReceivedCover } from '../../../../../src/election/core/cover-port.ts';
import { CoverRole, type StandingAnswer } from '../../../../../src/election/core/cover-role.ts';
import { ELECTOR_PARTS, type ElectorParts } from '../../../../../src/election/core/elector.ts';
import type { FollowerProgress } from '../../../../../src/election/core/follower-progress.ts';
import { LeaderState } from '../../../../../src/election/core/leader-state.ts';
import { VoterState } from '../../../../../src/election/core/voter-state.ts';
import { Beats } from '../../../../../src/host/core/covers/beats.ts';
import { CoverEpoch, type EpochOptions } from '../../../../../src/host/core/covers/epoch.ts';
import { EpochRecord } from '../../../../../src/host/core/covers/epoch-record.ts';
import type { BeatAnswer, EpochName } from '../../../../../src/host/core/covers/messages.ts';
import { HOST_PARTS, type HostParts } from '../cover-host.ts';

function withBeats(Mutant: typeof Beats): HostParts {
  return Object.freeze({ ...HOST_PARTS, Beats: Mutant });
}

function withElector(parts: Partial<ElectorParts>): HostParts {
  return Object.freeze({ ...HOST_PARTS, elector: Object.freeze({ ...ELECTOR_PARTS, ...parts }) });
}

function withRole(Mutant: typeof CoverRole): HostParts {
  return withElector({ covers: (state, leader, port) => new Mutant(state, leader, port) });
}

function withVoter(Mutant: typeof VoterState): HostParts {
  return withElector({ voterState: (settings, recovered) => new Mutant(settings, recovered) });
}

function withLeader(Mutant: typeof LeaderState): HostParts {
  return withElector({ leaderState: (settings, electorate) => new Mutant(settings, electorate) });
}

// ------------------------------------------------------------------ beats

class RecordThatCountsFirst extends EpochRecord {
  override count(answer: BeatAnswer, sent: Instant, changed: Set<GroupNumber>): void {
    this.sent = sent;
    this.applyNotices(answer, changed);
  }
}

export const COUNTS_BEFORE_NOTICES = withBeats(
  class extends Beats {
    protected override createRecord(voter: NodeId, name: EpochName, first: BeatSupport): EpochRecord {
      return new RecordThatCountsFirst(voter, name, first, this);
    }
  },
);

export const COUNTS_ANSWERS_TO_A_FORMER_PROCESS = withBeats(
  class extends Beats {
    protected override isForThisProcess(): boolean {
      return true;
    }
  },
);

export const TAKES_OLDER_ANSWERS = withBeats(
  class extends Beats {
    protected override isNewer(): boolean {
      return true;
    }
  },
);

export const KEEPS_COVERS_IN_A_NEW_EPOCH = withBeats(
  class extends Beats {
    protected override continues(): boolean {
      return true;
    }
  },
);

export const COUNTS_FROM_ARRIVAL = withBeats(
  class extends Beats {
    protected override countsFrom(_answer: BeatAnswer, { nowMs, wallMs }: Instant): Instant {
      return { nowMs, wallMs };
    }
  },
);

export const RENEWS_RECORDS_THAT_RAN_OUT = withBeats(
  class extends Beats {
    protected override dropRecordsThatRanOut(): void {}
  },
);

class EpochThatNeedsNoConfirmation extends CoverEpoch {
  protected override get mayGive(): boolean {
    return true;
  }
}

export const COVERS_IN_AN_UNCONFIRMED_EPOCH = withBeats(
  class extends Beats {
    protected override createEpoch(options: EpochOptions): CoverEpoch {
      return new EpochThatNeedsNoConfirmation(options);
    }
  },
);

// ------------------------------------------------------------------ the election

export const KEEPS_A_COVER_IN_A_NEW_TERM = withRole(
  class extends CoverRole {
    protected override stillHolds(standing: StandingAnswer, at: Instant): boolean {
      return standing.term !== this.state.voterState.term || super.stillHolds(standing, at);
    }
  },
);

export const COUNTS_ANY_INCARNATION = withRole(
  class extends CoverRole {
    protected override counts(cover: ReceivedCover, peer: FollowerProgress): boolean {
      return super.counts({ ...cover, incarnation: peer.incarnation }, peer);
    }
  },
);

export const SLEEPS_WITHOUT_CURRENT_BEATS = withRole(
  class extends CoverRole {
    protected override isCurrent(): boolean {
      return true;
    }
  },
);

export const KEEPS_STALE_COVERS = withRole(
  class extends CoverRole {
    protected override refuseStaleCovers(): void {}
  },
);

export const DROPS_THE_GRANT_WITH_THE_COVER = withVoter(
  class extends VoterState {
    override endCover(): void {
      const { stickyUntilMs } = this;
      super.endCover();
      this.stickyUntilMs = stickyUntilMs;
    }
  },
);

export const VOTES_DESPITE_A_COVER = withVoter(
  class extends VoterState {
    protected override get grantedUntilMs(): number {
      return this.stickyUntilMs;
    }
  },
);

export const WAKES_WITHOUT_ITS_LEASE = withLeader(
  class extends LeaderState {
    override wake(): void {
      this.sleep = undefined;
    }
  },
);

/** Keeps the lease of the beats, but judges its members by the heartbeats from before the sleep (rule 35). */
export const WAKES_WITH_OLD_ROUNDS = withLeader(
  class extends LeaderState {
    override wake(): void {
      ({ endMs: this.leaseEndMs, endWallMs: this.leaseEndWallMs } = this.leaseEnd);
      this.sleep = undefined;
    }
  },
);

export const PRESUMES_THE_COVER_DURATION = withBeats(
  class extends Beats {
    protected override leaseFrom(): number {
      return this.leaseMs;
    }
  },
);

export const IGNORES_THE_STORED_GRANT = withElector({
  voterState: (settings, recovered) => new VoterState(settings, { ...recovered, grantMs: undefined }),
});
