import type { Instant } from '../../../base/instants.ts';
import { type LeaseEnd, leaseDurationMs, leaseLeftMs } from '../../../base/lease.ts';
import type { Rng } from '../../../base/random.ts';
import { MAX_RANDOM_ID, type Session } from '../ids.ts';
import type { BucketDeps, BucketMemberSettings, PendingRequest } from './bucket-member-io.ts';
import type { BucketAnswer, ReadValue, Revision } from './records.ts';

const OVER: LeaseEnd = Object.freeze({ endMs: Number.NEGATIVE_INFINITY, endWallMs: Number.NEGATIVE_INFINITY });

/**
 * After a crash the others wait out the rest of `promiseMs`, so rare renewals mean faster failover. A `promiseMs` above
 * the default is meant to ride out outages, which can begin just before a renewal, so it gets the default's interval.
 */
export function renewEveryMs(promiseMs: number): number {
  return Math.min(promiseMs * 0.6, 1_800);
}

/** How long to wait for the confirmation of a renewal before sending another. */
export function retryAfterMs(promiseMs: number): number {
  return Math.min(promiseMs / 9, 1_000);
}

/**
 * The longest round trip with which a member keeps its lease. A renewal must be confirmed before the last one expires,
 * and can succeed only after that one's confirmation. The lower limit is for a `maxClockDrift` that leaves no margin.
 */
export function longestRoundTripMs({ promiseMs, maxClockDrift }: BucketMemberSettings): number {
  const leaseMs = leaseDurationMs(promiseMs, maxClockDrift);
  return Math.max(retryAfterMs(promiseMs), Math.min(leaseMs - renewEveryMs(promiseMs), leaseMs / 2));
}

export function drawId(rng: Rng): number {
  return 1 + Math.floor(rng.next() * MAX_RANDOM_ID);
}

interface SentRenewal {
  readonly renewal: number;
  readonly sentAt: Instant;
}

/**
 * This member's session and its lease, which covers all elections that the member leads (rule J1, session; rule J2,
 * lease). If others end the session, a new one replaces it.
 */
export class OwnSession {
  readonly #deps: BucketDeps;
  readonly #rng: Rng;
  #session: Session;
  /** The latest confirmed revision of the session's key. */
  #revision: Revision = 0;
  #renewal = 0;
  #confirmed = 0;
  #unconfirmed: readonly SentRenewal[] = [];
  #lease: LeaseEnd = OVER;
  #leasedSinceMs = Number.NEGATIVE_INFINITY;
  #dueMs = Number.NEGATIVE_INFINITY;
  #sentMs = Number.NEGATIVE_INFINITY;
  #isEnding = false;
  #isOver = false;
  #reading: PendingRequest | undefined;

  constructor(deps: BucketDeps, rng: Rng) {
    this.#deps = deps;
    this.#rng = rng;
    this.#session = drawId(rng);
  }

  get session(): Session {
    return this.#session;
  }

  get confirmed(): number {
    return this.#confirmed;
  }

  get sentMs(): number {
    return this.#sentMs;
  }

  leaseLeftMs(at: Instant): number {
    return leaseLeftMs(this.#lease, at);
  }

  /** When the renewal was confirmed since which the lease has had no gap. */
  get leasedSinceMs(): number {
    return this.#leasedSinceMs;
  }

  /** Whether the bucket has confirmed {@link end}. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Writes the session's key when a renewal or a retry is due. */
  renew(at: Instant): void {
    if (at.nowMs >= this.#dueMs) this.#write(at);
    this.#deps.deadline.atLatest(this.#dueMs);
  }

  /** Marks the session as ended in the following writes, which frees all elections that it led (rule J6, handover). */
  end({ nowMs }: Instant): void {
    this.#isEnding = true;
    this.#isOver = this.#renewal === 0;
    this.#dueMs = nowMs;
  }

  /** A lease starts when the renewal was sent, not when it was confirmed (rule J2, lease). */
  protected countsFrom(sentAt: Instant, _confirmedAt: Instant): Instant {
    return sentAt;
  }

  #write(at: Instant): void {
    const { settings, requests } = this.#deps;
    const { name: member, promiseMs } = settings;
    const [session, expected, isOver] = [this.#session, this.#revision, this.#isEnding];
    this.#renewal += 1;
    this.#sentMs = at.nowMs;
    const sent = { renewal: this.#renewal, sentAt: at };
    this.#unconfirmed = [...this.#unconfirmed.filter(({ sentAt }) => at.nowMs < sentAt.nowMs + promiseMs), sent];
    this.#dueMs = at.nowMs + retryAfterMs(promiseMs);
    const record = { member, renewal: this.#renewal, confirmed: this.#confirmed, promiseMs, isOver };
    const onAnswer = (answer: BucketAnswer, now: Instant) => {
      if (session !== this.#session) return;
      if (answer.kind !== 'written') this.#investigate(expected, now);
      else if (isOver) this.#isOver = true;
      else this.#confirm(sent, answer.revision, now);
    };
    requests.send({ kind: 'writeSession', session, expected, record }, at, onAnswer, { isUrgent: true });
  }

  #confirm({ renewal, sentAt }: SentRenewal, revision: Revision, at: Instant): void {
    if (revision <= this.#revision) return;
    this.#revision = revision;
    this.#confirmed = renewal;
    this.#unconfirmed = this.#unconfirmed.filter((sent) => sent.renewal > renewal);
    const { promiseMs, maxClockDrift } = this.#deps.settings;
    const { nowMs, wallMs } = this.countsFrom(sentAt, at);
    const leaseMs = leaseDurationMs(promiseMs, maxClockDrift);
    if (this.leaseLeftMs(at) <= 0) this.#leasedSinceMs = at.nowMs;
    this.#lease = { endMs: nowMs + leaseMs, endWallMs: wallMs + leaseMs };
    if (!this.#isEnding) this.#dueMs = sentAt.nowMs + renewEveryMs(promiseMs);
  }

  /**
   * Finds out why a write was rejected: an earlier write succeeded but its response was lost (rule J5, lost answers),
   * others have ended this session, or the bucket has lost a confirmed write.
   */
  #investigate(expected: Revision, at: Instant): void {
    // A response to another write that has arrived meanwhile explains the rejection.
    if (expected !== this.#revision || this.#reading?.isPending === true) return;
    const session = this.#session;
    const onAnswer = (answer: BucketAnswer, now: Instant) => {
      const isCurrent = session === this.#session && expected === this.#revision;
      if (answer.kind === 'value' && isCurrent) this.#compare(answer, now);
    };
    this.#reading = this.#deps.requests.send({ kind: 'readSession', session }, at, onAnswer, { isUrgent: true });
  }

  #compare({ revision, session: record }: ReadValue, at: Instant): void {
    if (revision === this.#revision) return;
    const landed = this.#unconfirmed.find(({ renewal }) => renewal === record?.renewal);
    if (record?.isOver === false && landed !== undefined) this.#confirm(landed, revision, at);
    else this.restart();
  }

  /** Abandons the session and its lease, and starts another one. */
  restart(): void {
    this.#isOver = this.#isEnding;
    this.#session = drawId(this.#rng);
    this.#revision = 0;
    this.#renewal = 0;
    this.#confirmed = 0;
    this.#unconfirmed = [];
    this.#lease = OVER;
    this.#dueMs = Number.NEGATIVE_INFINITY;
  }
}
