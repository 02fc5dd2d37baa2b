import type { Instant } from '../../../../src/base/instants.ts';
import type { Rng } from '../../../../src/base/random.ts';
import type { ElectionName } from '../../../../src/pool/core/ids.ts';
import type { ElectionClaim } from '../../../../src/pool/core/jetstream/bucket-election.ts';
import { BucketElections, type BucketElectionsDeps } from '../../../../src/pool/core/jetstream/bucket-elections.ts';
import {
  BucketIdentity,
  type BucketIdentityDeps,
  OtherBuckets,
} from '../../../../src/pool/core/jetstream/bucket-identity.ts';
import type {
  BucketDeps,
  BucketMemberInput,
  BucketMemberOutcome,
} from '../../../../src/pool/core/jetstream/bucket-member-io.ts';
import { BucketMemberRules } from '../../../../src/pool/core/jetstream/bucket-member-rules.ts';
import {
  OtherSession,
  type OtherSessionOptions,
  OtherSessions,
} from '../../../../src/pool/core/jetstream/other-sessions.ts';
import { OwnSession } from '../../../../src/pool/core/jetstream/own-session.ts';
import type { ReadValue, SessionRecord } from '../../../../src/pool/core/jetstream/records.ts';

// Members of pools on JetStream, each without one protection.

/** Makes a member whose own session is of the given class. */
function renewingAs(Own: typeof OwnSession): typeof BucketMemberRules {
  return class extends BucketMemberRules {
    protected override createOwnSession(parts: BucketDeps, rng: Rng): OwnSession {
      return new Own(parts, rng);
    }
  };
}

/** Makes a member that keeps the state of other sessions in the given class. */
function seeingOthersAs(Other: typeof OtherSession): typeof BucketMemberRules {
  return class extends BucketMemberRules {
    protected override createOtherSessions({ settings }: BucketDeps): OtherSessions {
      return new (class extends OtherSessions {
        protected override create(start: OtherSessionOptions): OtherSession {
          return new Other(start);
        }
      })(settings);
    }
  };
}

/** Makes a member whose elections are of the given class. */
function electingAs(Elections: typeof BucketElections): typeof BucketMemberRules {
  return class extends BucketMemberRules {
    protected override createElections(start: BucketElectionsDeps): BucketElections {
      return new Elections(start);
    }
  };
}

/** Without rule J2 (lease): the lease counts from the confirmation of a renewal. */
export const WithLeaseFromConfirmation = renewingAs(
  class extends OwnSession {
    protected override countsFrom(_sentAt: Instant, confirmedAt: Instant): Instant {
      return confirmedAt;
    }
  },
);

/** Without rule J3 (end of a session): a session is ended after two thirds of its promise. */
export const WithImpatience = seeingOthersAs(
  class extends OtherSession {
    override get endableMs(): number {
      return super.endableMs - this.promiseMs / 3;
    }
  },
);

/** Without rule J3 (end of a session): every session is taken to have the same promise as this member's. */
export class WithOwnPromiseForAll extends BucketMemberRules {
  readonly #promiseMs: number;

  constructor(start: ConstructorParameters<typeof BucketMemberRules>[0]) {
    super(start);
    this.#promiseMs = start.settings.promiseMs;
  }

  override handle(input: BucketMemberInput): BucketMemberOutcome {
    return super.handle(withPromise(input, this.#promiseMs));
  }
}

function withPromise(input: BucketMemberInput, promiseMs: number): BucketMemberInput {
  if (input.kind !== 'answer' || input.answer.kind !== 'value') return input;
  const { session, election } = input.answer;
  return {
    ...input,
    answer: {
      ...input.answer,
      session: session && { ...session, promiseMs },
      election: election && { ...election, promiseMs },
    },
  };
}

/** Without rule J3 (end of a session): any renewal that is heard counts as a sign of life. */
export const WithAttemptsAsSignsOfLife = seeingOthersAs(
  class extends OtherSession {
    override receive(record: SessionRecord, nowMs: number): void {
      super.receive({ ...record, confirmed: record.renewal }, nowMs);
    }
  },
);

/** Without rule J4 (takeover): an election is taken over although its holder is not over. */
export const WithoutEndingSessions = electingAs(
  class extends BucketElections {
    protected override mustEnd(): boolean {
      return false;
    }
  },
);

/** Without rule J4 (takeover): a session without a key counts as over. */
export const WithMissingSessionsOver = seeingOthersAs(
  class extends OtherSession {
    override read(value: ReadValue, nowMs: number): void {
      if (value.session === undefined) this.end(nowMs);
      else super.read(value, nowMs);
    }
  },
);

/** Without rule J5 (lost answers): a claim that was not answered is forgotten. */
export const WithForgottenClaims = electingAs(
  class extends BucketElections {
    protected override mayCount(_claim: ElectionClaim | undefined): boolean {
      return false;
    }
  },
);

/** Without rule J6 (handover): the leader keeps its lease after the release. */
export class WithLeaseKeptAfterRelease extends BucketMemberRules {
  readonly #kept = new Map<ElectionName, number>();

  override handle(input: BucketMemberInput): BucketMemberOutcome {
    if (input.kind === 'stepDown' && this.isLeader(input.election, input)) {
      const status = this.status(input).elections.find(({ election }) => election === input.election);
      this.#kept.set(input.election, input.nowMs + (status?.leaseLeftMs ?? 0));
    }
    return super.handle(input);
  }

  override isLeader(election: ElectionName, at: Instant): boolean {
    return super.isLeader(election, at) || at.nowMs < (this.#kept.get(election) ?? 0);
  }
}

/** Without rule J9 (fair share): a member keeps all the shards that it leads. */
export const WithoutBalance = electingAs(
  class extends BucketElections {
    protected override balance(): void {}
  },
);

/** Without rule J8 (token): each token is one more than the last one. */
export class WithCountedTokens extends BucketMemberRules {
  override handle(input: BucketMemberInput): BucketMemberOutcome {
    return super.handle({ ...input, wallMs: 0 });
  }

  override isLeader(election: ElectionName, at: Instant): boolean {
    return super.isLeader(election, { ...at, wallMs: 0 });
  }
}

/** Without rule J10 (limits): each input is followed by a pass through all elections. */
export class WithPassAfterEachInput extends BucketMemberRules {
  protected override passIntervalMs(): number {
    return 0;
  }
}

/** Makes a member that tracks its bucket with the given class. */
function identifyingAs(Identity: typeof BucketIdentity): typeof BucketMemberRules {
  return class extends BucketMemberRules {
    protected override createIdentity(start: BucketIdentityDeps): BucketIdentity {
      return new Identity(start);
    }
  };
}

/** Without rule J11 (identity): a confirmed claim is enough to lead, whichever bucket has confirmed it. */
export const WithUnverifiedClaims = identifyingAs(
  class extends BucketIdentity {
    override verifySince(): boolean {
      return true;
    }
  },
);

/** Without rule J11 (identity): a confirmed renewal is enough to lead, whichever bucket has confirmed it. */
export const WithUnverifiedSessions = renewingAs(
  class extends OwnSession {
    override get leasedSinceMs(): number {
      return Number.NEGATIVE_INFINITY;
    }
  },
);

/** Without rule J11 (identity): an id that was read once is trusted for ever. */
export const WithIdentityForEver = identifyingAs(
  class extends BucketIdentity {
    override leaseLeftMs(): number {
      return Number.POSITIVE_INFINITY;
    }
  },
);

/** Without rule J12 (new bucket): members campaign at once in an empty bucket. */
export const WithoutWaitInNewBucket = identifyingAs(
  class extends BucketIdentity {
    override hasWaited(): boolean {
      return true;
    }
  },
);

/** Without rule J12 (new bucket): a member waits for its own promise, although it knows of a longer one. */
export const WithOwnPromiseInNewBucket = identifyingAs(
  class extends BucketIdentity {
    override notePromise(): void {}
  },
);

/** Without rule J13 (one bucket): announcements of other buckets are ignored. */
export class WithOtherBucketsIgnored extends BucketMemberRules {
  protected override createOtherBuckets(): OtherBuckets {
    return new (class extends OtherBuckets {
      override receive(): boolean {
        return false;
      }
    })();
  }
}

/** Ignores the signs of lost messages (rule J14). */
export const WithoutRereading = electingAs(
  class extends BucketElections {
    override reread(): void {}
  },
);
