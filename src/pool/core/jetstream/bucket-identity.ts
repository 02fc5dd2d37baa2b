import { dateOf, type Instant } from '../../../base/instants.ts';
import { leaseDurationMs, leaseLeftMs } from '../../../base/lease.ts';
import type { Rng } from '../../../base/random.ts';
import type { BucketWords } from '../bucket-words.ts';
import type { Session } from '../ids.ts';
import type { BucketDeps } from './bucket-member-io.ts';
import { NOTICES_MISSED } from './other-sessions.ts';
import { drawId, longestRoundTripMs, renewEveryMs, retryAfterMs } from './own-session.ts';
import type { BucketNotice, ElectionRecord, KnownBucket, ReadValue } from './records.ts';

export interface BucketIdentityDeps extends BucketDeps {
  readonly rng: Rng;
  /** Called when the bucket turns out to be a different one, which invalidates everything known about its keys. */
  readonly replaced: () => void;
}

/**
 * Tracks which bucket answers this member (rule J11, identity), and waits for the leases of a bucket that may have
 * preceded it (rule J12, new bucket).
 *
 * The identity is a random id in a key of the pool. The stream's creation time would not do: it survives a purge, which
 * loses every vote.
 */
export class BucketIdentity {
  readonly #deps: BucketIdentityDeps;
  #bucket: KnownBucket | undefined;
  /** When this member first read the current id. */
  #sinceMs = Number.POSITIVE_INFINITY;
  /** When the latest read that returned the current id was sent. */
  #verifiedAt: Instant = { nowMs: Number.NEGATIVE_INFINITY, wallMs: Number.NEGATIVE_INFINITY };
  #isPrompt = true;
  #sentMs = Number.NEGATIVE_INFINITY;
  #dueMs = Number.NEGATIVE_INFINITY;
  /** Rate-limits writes of an id. A bucket that keeps nothing would be flooded otherwise. */
  #writeMs = Number.NEGATIVE_INFINITY;
  #maxPromiseMs: number;
  #hasWaited = false;
  #wasReplaced = false;

  constructor(deps: BucketIdentityDeps) {
    this.#deps = deps;
    this.#maxPromiseMs = deps.settings.promiseMs;
  }

  /** `undefined` until the id has been read. */
  get bucket(): KnownBucket | undefined {
    return this.#bucket;
  }

  /** How long this member may still act on the bucket without reading its id again. */
  leaseLeftMs(at: Instant): number {
    const { promiseMs, maxClockDrift } = this.#deps.settings;
    const leaseMs = leaseDurationMs(promiseMs, maxClockDrift);
    const { nowMs, wallMs } = this.#verifiedAt;
    return leaseLeftMs({ endMs: nowMs + leaseMs, endWallMs: wallMs + leaseMs }, at);
  }

  /** Whether the latest read was so quick that a renewal with the same round trip would keep a lease (rule J15). */
  get isPrompt(): boolean {
    return this.#isPrompt;
  }

  /** Whether the id was seen unchanged after `sinceMs`. Schedules a read if that is not known yet. */
  verifySince(sinceMs: number): boolean {
    if (this.#sentMs < sinceMs) this.#dueMs = Number.NEGATIVE_INFINITY;
    return this.#verifiedAt.nowMs >= sinceMs;
  }

  /** Whether every lease that an earlier bucket may have granted has expired. */
  hasWaited({ nowMs }: Instant): boolean {
    const endMs = this.#sinceMs + this.#maxPromiseMs;
    this.#hasWaited ||= nowMs >= endMs;
    if (!this.#hasWaited) this.#deps.deadline.atLatest(endMs);
    return this.#hasWaited;
  }

  /** Another member's lease may be longer than this member's. */
  notePromise(promiseMs: number): void {
    this.#maxPromiseMs = Math.max(this.#maxPromiseMs, promiseMs);
  }

  /**
   * If an election record was written for this bucket, its writer has already waited. A member that saw the former
   * bucket waits anyway, since it may know of a longer lease than the writer did.
   */
  noteRecord(record: ElectionRecord): void {
    this.notePromise(record.promiseMs);
    if (!this.#wasReplaced && this.owns(record)) this.#hasWaited = true;
  }

  /** Whether a record was written for this bucket. Stored records that name none are trusted. */
  owns({ bucket }: Pick<ElectionRecord, 'bucket'>): boolean {
    return this.#bucket !== undefined && (bucket === undefined || bucket === this.#bucket.id);
  }

  advance(at: Instant): void {
    const { settings, requests, deadline } = this.#deps;
    if (at.nowMs >= this.#dueMs) {
      this.#sentMs = at.nowMs;
      this.#dueMs = at.nowMs + retryAfterMs(settings.promiseMs);
      const urgent = { isUrgent: true };
      requests.send(
        { kind: 'readIdentity' },
        at,
        (got, now) => got.kind === 'value' && this.#onRead(got, at, now),
        urgent,
      );
    }
    deadline.atLatest(this.#dueMs);
  }

  #onRead({ revision, bucket }: ReadValue, sentAt: Instant, at: Instant): void {
    if (sentAt.nowMs < this.#verifiedAt.nowMs) return;
    if (bucket === undefined) {
      this.#write(revision, at);
      return;
    }
    const former = this.#bucket;
    this.#bucket = bucket;
    this.#verifiedAt = sentAt;
    const wasPrompt = this.#isPrompt;
    this.#isPrompt = at.nowMs - sentAt.nowMs < longestRoundTripMs(this.#deps.settings);
    // The bucket may have been slow for all members. They need time to renew their sessions, as after a silence.
    if (this.#isPrompt && !wasPrompt) this.#deps.requests.resume(at);
    if (sentAt.nowMs === this.#sentMs) this.#dueMs = sentAt.nowMs + renewEveryMs(this.#deps.settings.promiseMs);
    if (former?.id === bucket.id) return;
    this.#sinceMs = at.nowMs;
    this.#hasWaited = false;
    this.#wasReplaced = former !== undefined;
    if (this.#wasReplaced) this.#deps.replaced();
  }

  /**
   * Gives the bucket an id. It is used only once it is read back, so nobody is elected in a bucket that keeps nothing.
   */
  #write(expected: number, at: Instant): void {
    if (at.nowMs < this.#writeMs) return;
    const { settings, requests, rng } = this.#deps;
    this.#writeMs = at.nowMs + retryAfterMs(settings.promiseMs);
    const record = { id: drawId(rng), createdMs: Math.max(0, dateOf(at)) };
    const readBack = (): void => {
      this.#dueMs = Number.NEGATIVE_INFINITY;
    };
    requests.send({ kind: 'writeIdentity', expected, record }, at, readBack, { isUrgent: true });
  }
}

/** The maximum number of members with another bucket that are tracked. */
const MAX_MEMBERS = 10_000;

interface ForeignMember {
  readonly notice: BucketNotice;
  readonly firstSeenMs: number;
  readonly seenMs: number;
}

/**
 * The members that use this pool's name with a different bucket (rule J13, one bucket). A bucket of the same name is a
 * rival: it was recreated, or is in another domain by mistake. One of another name belongs to an independent pool.
 */
export class OtherBuckets {
  readonly #members = new Map<Session, ForeignMember>();
  readonly #independent = new Set<Session>();
  #isBlocked = false;
  #mustResign = false;
  #conflict: BucketNotice | undefined;

  /** The sessions of independent pools, as of the last {@link update}. */
  get independent(): ReadonlySet<Session> {
    return this.#independent;
  }

  /** This member must not campaign: a rival bucket has a leader, or is older. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** This member must not lead either: an older rival has a leader. */
  get mustResign(): boolean {
    return this.#mustResign;
  }

  /**
   * A member that has announced another bucket for a full `promiseMs`. Until then, it may just not have noticed that
   * its bucket was recreated.
   */
  get conflict(): BucketNotice | undefined {
    return this.#conflict;
  }

  /** Returns true if the sender uses another bucket and was not known to. */
  receive(notice: BucketNotice, own: KnownBucket | undefined, nowMs: number): boolean {
    if (own !== undefined && isSameBucket(notice.bucket, own)) {
      this.forget(notice.session);
      return false;
    }
    const known = this.#members.get(notice.session);
    if (known === undefined && this.#members.size >= MAX_MEMBERS) return false;
    this.#members.set(notice.session, { notice, firstSeenMs: known?.firstSeenMs ?? nowMs, seenMs: nowMs });
    return known === undefined;
  }

  forget(session: Session): void {
    this.#members.delete(session);
  }

  /** Forgets silent members, and recomputes the flags from the rest. */
  update(own: KnownBucket, nowMs: number): void {
    this.#isBlocked = false;
    this.#mustResign = false;
    this.#conflict = undefined;
    this.#independent.clear();
    let independentConflict: BucketNotice | undefined;
    for (const [session, { notice, firstSeenMs, seenMs }] of this.#members) {
      if (nowMs >= seenMs + notice.everyMs * NOTICES_MISSED || isSameBucket(notice.bucket, own)) {
        this.forget(session);
        continue;
      }
      const isLasting = seenMs >= firstSeenMs + notice.promiseMs;
      if (bucketNameOf(notice.bucket) !== bucketNameOf(own)) {
        this.#independent.add(session);
        if (isLasting) independentConflict ??= notice;
        continue;
      }
      const hasPrecedence = isOlder(notice.bucket, own);
      this.#isBlocked ||= notice.isLeading || hasPrecedence;
      this.#mustResign ||= notice.isLeading && hasPrecedence;
      if (isLasting) this.#conflict ??= notice;
    }
    this.#conflict ??= independentConflict;
  }
}

/** Compares the location too, because a bucket that was restored from a backup has the id of its original. */
export function isSameBucket(one: KnownBucket, other: KnownBucket): boolean {
  return one.id === other.id && one.location === other.location;
}

/** A location is `NAME` or `NAME in domain DOMAIN`, and a name has no spaces. */
export function bucketNameOf({ location }: KnownBucket): string {
  const end = location.indexOf(' ');
  return end < 0 ? location : location.slice(0, end);
}

export function describeBucket({ id, location }: KnownBucket, words: BucketWords): string {
  return `${words.name(location)} (id ${id})`;
}

/** Orders buckets in the same way on every member. Wrong clocks change which bucket wins, and nothing else. */
function isOlder(one: KnownBucket, other: KnownBucket): boolean {
  if (one.createdMs !== other.createdMs) return one.createdMs < other.createdMs;
  return one.id === other.id ? one.location < other.location : one.id < other.id;
}
