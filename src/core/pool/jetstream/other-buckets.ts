import type { Session } from '../ids.js';
import { NOTICES_MISSED } from './other-sessions.js';
import type { BucketNotice, KnownBucket } from './records.js';

/** The greatest number of members with another bucket that are remembered. */
const MAX_MEMBERS = 10_000;

interface ForeignMember {
  readonly notice: BucketNotice;
  readonly firstHeardMs: number;
  readonly heardMs: number;
}

/** The members of this pool that use another bucket than this member (rule J13, one bucket). */
export class OtherBuckets {
  readonly #members = new Map<Session, ForeignMember>();
  #isBlocked = false;
  #mustResign = false;
  #conflict: BucketNotice | undefined;

  /** True while this member must not campaign: another bucket has a leader, or is older. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** True while this member must not lead either: an older bucket has a leader. */
  get mustResign(): boolean {
    return this.#mustResign;
  }

  /**
   * A member that has announced another bucket for a whole promise. Until then, it may just not have noticed that its
   * bucket was recreated.
   */
  get conflict(): BucketNotice | undefined {
    return this.#conflict;
  }

  /** @returns true if the sender uses another bucket, and was not known to. */
  hear(notice: BucketNotice, own: KnownBucket | undefined, nowMs: number): boolean {
    if (own !== undefined && isSameBucket(notice.bucket, own)) {
      this.forget(notice.session);
      return false;
    }
    const known = this.#members.get(notice.session);
    if (known === undefined && this.#members.size >= MAX_MEMBERS) return false;
    this.#members.set(notice.session, { notice, firstHeardMs: known?.firstHeardMs ?? nowMs, heardMs: nowMs });
    return known === undefined;
  }

  forget(session: Session): void {
    this.#members.delete(session);
  }

  /** Forgets members that have fallen silent, and decides what follows from the rest. */
  update(own: KnownBucket, nowMs: number): void {
    this.#isBlocked = false;
    this.#mustResign = false;
    this.#conflict = undefined;
    for (const [session, { notice, firstHeardMs, heardMs }] of this.#members) {
      if (nowMs >= heardMs + notice.everyMs * NOTICES_MISSED || isSameBucket(notice.bucket, own)) {
        this.forget(session);
        continue;
      }
      const hasPrecedence = isOlder(notice.bucket, own);
      this.#isBlocked ||= notice.isLeading || hasPrecedence;
      this.#mustResign ||= notice.isLeading && hasPrecedence;
      if (heardMs >= firstHeardMs + notice.promiseMs) this.#conflict ??= notice;
    }
  }
}

/** Compares the location too, because a bucket that was restored from a backup has the id of its original. */
export function isSameBucket(one: KnownBucket, other: KnownBucket): boolean {
  return one.id === other.id && one.location === other.location;
}

/** Names a bucket for people. */
export function describeBucket({ id, location }: KnownBucket): string {
  return `bucket ${location} (id ${id})`;
}

/** Orders buckets in the same way on every member. Wrong clocks change which bucket wins, and nothing else. */
function isOlder(one: KnownBucket, other: KnownBucket): boolean {
  if (one.createdMs !== other.createdMs) return one.createdMs < other.createdMs;
  return one.id === other.id ? one.location < other.location : one.id < other.id;
}
