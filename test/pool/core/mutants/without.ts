import type { Instant } from '../../../../src/base/instants.ts';
import type { Term } from '../../../../src/base/messages.ts';
import type { ElectionName, Epoch, PoolName, Session, WriteNumber } from '../../../../src/pool/core/ids.ts';
import { MemberRules } from '../../../../src/pool/core/member/member-rules.ts';
import type { Participation } from '../../../../src/pool/core/member/participation.ts';
import { Participations } from '../../../../src/pool/core/member/participations.ts';
import { type Pace, type VoterLink, VoterLinks } from '../../../../src/pool/core/member/voter-links.ts';
import type { MemberInput, MemberOutcome } from '../../../../src/pool/core/member-io.ts';
import type { Answer, VoterList } from '../../../../src/pool/core/messages.ts';
import { FirstStart, Newcomer, type NewcomerOptions } from '../../../../src/pool/core/reconfiguration/first-start.ts';
import { ListAcceptor } from '../../../../src/pool/core/reconfiguration/list-acceptor.ts';
import { ListChange, type ListChangeOptions } from '../../../../src/pool/core/reconfiguration/list-change.ts';
import { SetGuard } from '../../../../src/pool/core/reconfiguration/set-guard.ts';
import type { MemberStatus } from '../../../../src/pool/core/status.ts';
import type { VoterDurableState } from '../../../../src/pool/core/voter/journal.ts';
import { PoolVoting, type VoterContext } from '../../../../src/pool/core/voter/pool-voting.ts';
import type { KnownSession } from '../../../../src/pool/core/voter/sessions.ts';
import type { VoterOutbox, VoterRulesOptions } from '../../../../src/pool/core/voter/voter-io.ts';
import { VoterRules } from '../../../../src/pool/core/voter/voter-rules.ts';

// Voters and members without one of their protections. Everything else is the real code.

/** Makes a voter whose pools are of the given class. */
function votingAs(Voting: typeof PoolVoting): typeof VoterRules {
  return class extends VoterRules {
    protected override createPool(pool: PoolName, memory: VoterContext): PoolVoting {
      return new Voting(pool, memory);
    }
  };
}

/** Without rule P1 (votes): votes are sent before they are on disk. */
export const WithVotesSeenAtOnce = votingAs(
  class extends PoolVoting {
    protected override writeBehindVote(): WriteNumber {
      return 0;
    }
  },
);

/** Without rule P1 (votes): a repeated request is confirmed from memory, while the vote is still being written. */
export const WithVotesConfirmedFromMemory = votingAs(
  class extends PoolVoting {
    protected override writeBehindVote(isNew: boolean): WriteNumber {
      return isNew ? super.writeBehindVote(isNew) : 0;
    }
  },
);

/** Without rule P2 (memory): elections are forgotten, and no floor is raised. */
export const WithoutFloor = votingAs(
  class extends PoolVoting {
    protected override raiseFloor(): void {}
  },
);

/** Without rule P4 (promise): a voter votes at once after its start. */
export class WithoutStartWait extends VoterRules {
  protected override waitAfterStartMs(): number {
    return 0;
  }
}

/** Without rule P4: after its start, a voter waits for the promises that it makes now, not for those of its last run. */
export class WithPromiseLengthForgotten extends VoterRules {
  protected override waitAfterStartMs(): number {
    return this.settings.promiseMs;
  }
}

/** Without rule P4: promises are given before their length is on disk. */
export const WithPromisesSeenAtOnce = votingAs(
  class extends PoolVoting {
    protected override writeBehindPromise(): WriteNumber {
      return 0;
    }
  },
);

/** Without rule P5 (lease): a session that was forgotten gets its old epoch again. */
export const WithEpochsThatOutlivePromises = votingAs(
  class extends PoolVoting {
    readonly #epochs = new Map<Session, Epoch>();

    protected override newEpoch(session: Session): Epoch {
      const epoch = this.#epochs.get(session) ?? super.newEpoch(session);
      this.#epochs.set(session, epoch);
      return epoch;
    }
  },
);

/** Without rule P6 (both sides know the same): frames are taken in any order. */
export const WithOldFramesTaken = votingAs(
  class extends PoolVoting {
    protected override isNewer(): boolean {
      return true;
    }
  },
);

/** Without rule P6: claims are taken even if their frame names another epoch. */
export const WithClaimsOfAnyEpoch = votingAs(
  class extends PoolVoting {
    protected override isCurrent(): boolean {
      return true;
    }
  },
);

/**
 * Without rule P8 (handover): giving up one election begins a new epoch, so the voter stands by the session in none.
 */
export const WithEpochsEndedByHandover = votingAs(
  class extends PoolVoting {
    protected override leave(session: KnownSession, election: ElectionName, nowMs: number): void {
      super.leave(session, election, nowMs);
      this.forget(session, nowMs);
    }
  },
);

/** Without rule P6: a voter that has voted in a newer term does not stand by the leader. */
export const WithoutMending = votingAs(
  class extends PoolVoting {
    protected override mayFollow(token: Term, newestTerm: Term): boolean {
      return token >= newestTerm;
    }
  },
);

/** Without rule P12 (fair share): a new member gets elections of others at once. */
export const WithSharesAtOnce = votingAs(
  class extends PoolVoting {
    protected override settleMs(): number {
      return 0;
    }
  },
);

/** Without rule P11 (limits): members are invited to all free elections at once. */
export const WithAllInvitedAtOnce = votingAs(
  class extends PoolVoting {
    protected override maxInvited(): number {
      return Number.POSITIVE_INFINITY;
    }
  },
);

/** Without rule P9 (first start): voters begin when a majority has written the list. */
export class WithFirstStartByMajority extends VoterRules {
  protected override createFirstStart(outbox: VoterOutbox, durable: VoterDurableState): FirstStart {
    return new (class extends FirstStart {
      protected override isConfirmed(list: VoterList): boolean {
        return this.confirming(list).length + 1 > list.seats.length / 2;
      }
    })(this.settings, durable, outbox);
  }
}

/** Without rule P9 (first start): a single voter begins at once, without listening to others. */
export class WithoutListeningAlone extends VoterRules {
  protected override createFirstStart(outbox: VoterOutbox, durable: VoterDurableState): FirstStart {
    return new (class extends FirstStart {
      protected override waitAlone(): number {
        return 0;
      }
    })(this.settings, durable, outbox);
  }
}

/** Without rule P9: a voter does not accept the word of others that they have begun. */
export class WithFirstStartUnsaid extends VoterRules {
  protected override createFirstStart(outbox: VoterOutbox, durable: VoterDurableState): FirstStart {
    return new (class extends FirstStart {
      protected override begunList(): undefined {}
    })(this.settings, durable, outbox);
  }
}

/** Without rule P10 (replacing voters): a voter that was given up as lost may answer, and is removed all the same. */
export class WithoutContradiction extends ListChange {
  protected override contradicts(): boolean {
    return false;
  }
}

/** Makes a voter that takes its seat by changes of the given class. */
function changingBy(Change: typeof ListChange): typeof VoterRules {
  return class extends VoterRules {
    protected override createNewcomer(start: NewcomerOptions): Newcomer {
      return new (class extends Newcomer {
        protected override createChange(change: ListChangeOptions): ListChange {
          return new Change(change);
        }
      })(start);
    }
  };
}

/** Without rule P9 (change of the list): a new journal votes when one other voter has taken over its list. */
export const WithFenceOfOneVoter = changingBy(
  class extends ListChange {
    protected override fence(): number {
      return 1;
    }
  },
);

/** Without rule P9: a list does not complete what another proposer has begun. */
export const WithAcceptedListsIgnored = changingBy(
  class extends ListChange {
    protected override alreadyAccepted(): undefined {}
  },
);

/** Without rule P9: terms go on under a new list, and the new voter knows none of them. */
export class WithTermsGoingOn extends changingBy(
  class extends ListChange {
    protected override nextNumber({ number }: VoterList): number {
      return number + 1;
    }

    protected override isOvertaken(): boolean {
      return false;
    }
  },
) {
  protected override createListAcceptor(outbox: VoterOutbox, durable: VoterDurableState): ListAcceptor {
    return new (class extends ListAcceptor {
      protected override isAboveAllTerms(): boolean {
        return true;
      }
    })(this.settings, durable, outbox);
  }
}

/** Without rule P9: a new list begins above all votes, and not above the floors of forgotten elections. */
export class WithFloorsLeftOut extends VoterRules {
  constructor(start: VoterRulesOptions) {
    super(start);
    const { durable } = start;
    durable.greatestTerm = () => {
      const terms = [...durable.pools()].flatMap((pool) =>
        [...durable.electionsOf(pool)].map((election) => durable.newestTerm(pool, election)),
      );
      return Math.max(durable.list?.number ?? 0, ...terms);
    };
  }
}

/** Without rule P9: a voter that has accepted the next list votes in its terms already. */
export const WithTermsOfTheNextList = votingAs(
  class extends PoolVoting {
    protected override termsEnd(): number {
      return Number.POSITIVE_INFINITY;
    }
  },
);

/** Without rule P9: two new voters may leave too few that vote. */
export const WithTooFewLeft = changingBy(
  class extends ListChange {
    protected override leavesEnough(): boolean {
      return true;
    }
  },
);

/** Without rule P9 (lost disk): a new journal votes at once, though the old one has promised to stand by somebody. */
export class WithoutNewcomerWait extends VoterRules {
  protected override createNewcomer(start: NewcomerOptions): Newcomer {
    return new (class extends Newcomer {
      protected override waitFor(): number {
        return 0;
      }
    })(start);
  }
}

/** Without rule P9: a voter gives any round to anybody, and accepts lists of earlier rounds. */
export class WithRoundsGivenTwice extends VoterRules {
  protected override createListAcceptor(outbox: VoterOutbox, durable: VoterDurableState): ListAcceptor {
    return new (class extends ListAcceptor {
      protected override mayPromiseRound(): boolean {
        return true;
      }
    })(this.settings, durable, outbox);
  }
}

/** Without rule P9: a voter that has missed the end of a change does not ask for it. */
export class WithChangesMissed extends VoterRules {
  protected override createListAcceptor(outbox: VoterOutbox, durable: VoterDurableState): ListAcceptor {
    return new (class extends ListAcceptor {
      protected override isInDoubt(): boolean {
        return false;
      }
    })(this.settings, durable, outbox);
  }
}

/** Without rule P13 (voter sets): a voter takes the list of any set for one of its own. */
export class WithForeignListsTaken extends VoterRules {
  protected override createSetGuard(outbox: VoterOutbox, durable: VoterDurableState): SetGuard {
    return new (class extends SetGuard {
      override isOwn(): boolean {
        return true;
      }
    })(this.settings, durable, outbox);
  }
}

/** Without rule P13: a first start goes ahead beside a running set. */
export class WithSecondSetsStarted extends VoterRules {
  protected override createSetGuard(outbox: VoterOutbox, durable: VoterDurableState): SetGuard {
    return new (class extends SetGuard {
      override blocksFirstStart(): boolean {
        return false;
      }
    })(this.settings, durable, outbox);
  }
}

/** Without rule P13: a change of the list goes by the replies of any set. */
export class WithForeignRepliesTaken extends ListChange {
  protected override isForeign(): boolean {
    return false;
  }
}

/** Without rule P13: a member goes by the greatest list number, whatever the set. */
export class WithForeignAnswersTaken extends MemberRules {
  protected override isFollowed(): boolean {
    return true;
  }
}

/** Without rule P13: a member that starts while two sets answer lets the first one elect it. */
export class WithContestIgnored extends MemberRules {
  protected override isContested(): boolean {
    return false;
  }
}

/** Makes a member whose links to the voters are of the given class. */
function linkedBy(Links: typeof VoterLinks): typeof MemberRules {
  return class extends MemberRules {
    protected override createVoterLinks(): VoterLinks {
      return new Links(this.settings.maxClockDrift);
    }
  };
}

/** Without rule P5 (lease): the lease counts from the arrival of an answer. */
export const WithLeaseFromReceipt = linkedBy(
  class extends VoterLinks {
    protected override countsFrom(_answer: Answer, at: Instant): Instant {
      return at;
    }
  },
);

/** Without rule P6 (both sides know the same): answers are taken in any order. */
export const WithOldAnswersTaken = linkedBy(
  class extends VoterLinks {
    protected override isNewer(): boolean {
      return true;
    }
  },
);

/** Without rule P9 (list of voters): a replaced voter that comes back counts. */
export const WithReplacedVotersCounted = linkedBy(
  class extends VoterLinks {
    protected override isListedJournal(): boolean {
      return true;
    }
  },
);

/** Without rule P9: of a newer list only the number is taken over, so promises of former journals count. */
export const WithOnlyTheNumberTakenOver = linkedBy(
  class extends VoterLinks {
    protected override isSameJournal(): boolean {
      return true;
    }
  },
);

/** Without rule P10 (replacing voters): a member keeps the list of voters that it heard of first. */
export const WithTheFirstListForEver = linkedBy(
  class extends VoterLinks {
    protected override isNewerList(list: VoterList): boolean {
      return this.all.length === 0 && super.isNewerList(list);
    }
  },
);

/** Without rule P5: frames are sent as often as the newest answer asks for, not as the shortest promise does. */
export const WithPaceOfNewestAnswer = linkedBy(
  class extends VoterLinks {
    protected override shortestPace(newest: Pace): Pace {
      return newest;
    }
  },
);

/** Without rule P5: an answer renews the lease of every election, even if the voter stands by somebody else. */
export class WithAnswersThatRenewAll extends MemberRules {
  protected override createParticipations(): Participations {
    return new (class extends Participations {
      protected override supporters(participation: Participation): readonly VoterLink[] {
        return participation.kind === 'leads' ? this.voters.all : super.supporters(participation);
      }
    })(this.voters);
  }
}

/** Without rule P5: answers count even if they are from an earlier epoch. */
export class WithWordsOfAnyEpoch extends MemberRules {
  protected override forgetGrantsOf(): void {}
}

/** Without rule P5: a lease does not end by wall time. */
export class WithoutWallClock extends MemberRules {
  override handle(input: MemberInput): MemberOutcome {
    return super.handle({ ...input, wallMs: 0 });
  }

  override isLeader(election: ElectionName, { nowMs }: Instant): boolean {
    return super.isLeader(election, { nowMs, wallMs: 0 });
  }

  override status({ nowMs }: Instant): MemberStatus {
    return super.status({ nowMs, wallMs: 0 });
  }
}

/** Without rule P6: a candidacy has no end. */
export class WithEndlessCandidacies extends MemberRules {
  protected override candidacyMs(): number {
    return Number.POSITIVE_INFINITY;
  }
}

/** Without rule P6: a candidacy times out however late the votes have been. */
export class WithoutWaitForSlowVotes extends MemberRules {
  protected override onLateVote(): void {}
}

/** Without rule P7: a member campaigns however late the voters' responses reach it. */
export class WithLateCandidates extends MemberRules {
  protected override acceptsInvitationFrom(): boolean {
    return true;
  }
}

/** Without rule P6: a member says only once that it has given an election up. */
export class WithGivingUpSaidOnce extends MemberRules {
  protected override mustSend(participation: Participation): boolean {
    const wasSaid = participation.kind === 'leaves' && participation.claimedIn < this.voters.nextFrame;
    return !wasSaid && super.mustSend(participation);
  }
}

/** Without rule P6: a member forgets a leave that only a suspended voter has not acknowledged. */
export class WithoutLeavesForSuspendedVoters extends MemberRules {
  protected override mustKeep(): boolean {
    return false;
  }
}

/** Without rule P8 (handover): the lease is kept until it runs out, or until another member leads. */
export class WithLeaseKeptInHandover extends MemberRules {
  readonly #kept = new Map<ElectionName, { readonly endMs: number }>();

  override handle(input: MemberInput): MemberOutcome {
    if (input.kind === 'stepDown' && this.isLeader(input.election, input)) {
      const status = this.status(input).elections.find(({ election }) => election === input.election);
      this.#kept.set(input.election, { endMs: input.nowMs + (status?.leaseLeftMs ?? 0) });
    }
    return super.handle(input);
  }

  override isLeader(election: ElectionName, at: Instant): boolean {
    return super.isLeader(election, at) || at.nowMs < (this.#kept.get(election)?.endMs ?? 0);
  }
}

/** Without rule P11 (limits): members repeat all their claims to voters that have not answered yet. */
export class WithAllRepeated extends MemberRules {
  protected override maxResentUnacked(): number {
    return Number.POSITIVE_INFINITY;
  }
}

/** Without rule P11 (limits): every change and retry sends a heartbeat, however many are unanswered. */
export class WithoutHeartbeatWindow extends MemberRules {
  protected override maxUnanswered(): number {
    return Number.POSITIVE_INFINITY;
  }
}

/** Without rule P11 (limits): voters invite at full speed, however many candidacies time out. */
export const WithoutInvitationBackoff = votingAs(
  class extends PoolVoting {
    protected override noteWithdrawal(): void {}
  },
);

/** Without rule P11 (limits): each member repeats a whole frame of claims, however many members do so. */
export class WithAllShardsRepeatedAtOnce extends MemberRules {
  protected override maxResent(): number {
    return Number.POSITIVE_INFINITY;
  }
}

/** Without rule P10: a voter takes the shards of which it has not heard yet for free ones. */
export const WithoutLearningLeaders = votingAs(
  class extends PoolVoting {
    protected override learnLeader(): void {}
  },
);

/** Without rule P7 (invitations): a member forgets its invitation to the election `report` after 300 ms. */
export class WithInvitationsThatExpire extends MemberRules {
  #invitedMs = 0;

  override handle(input: MemberInput): MemberOutcome {
    const invited = input.kind === 'invitation' ? input.invitation.elections : [];
    for (const { election } of invited.filter(({ election }) => election === 'report')) {
      if (input.nowMs > this.#invitedMs + 300) this.invitations.delete(election);
      this.#invitedMs = input.nowMs;
    }
    return super.handle(input);
  }
}

/** Without rule P12 (fair share): elections are handed over all at once. */
export class WithAllHandedOverAtOnce extends MemberRules {
  protected override maxHandedOver(): number {
    return Number.POSITIVE_INFINITY;
  }
}

/** Without rule P12: a member keeps all that it leads, also if that is more than its share. */
export class WithoutSurplusHandedOver extends MemberRules {
  protected override maxHandedOver(): number {
    return 0;
  }
}

/** Without rule P12: one voter is enough to find that a member leads too many. */
export class WithShareOfOneVoter extends MemberRules {
  protected override shareQuorum(): number {
    return 1;
  }
}

/** Without rule P9 (first start): a voter founds a set although its initial cluster state is `existing`. */
export class WithExistingStateIgnored extends VoterRules {
  protected override createFirstStart(outbox: VoterOutbox, durable: VoterDurableState): FirstStart {
    return new (class extends FirstStart {
      protected override mayFound(): boolean {
        return true;
      }
    })(this.settings, durable, outbox);
  }
}
