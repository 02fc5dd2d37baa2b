import type { Instant } from '../../../base/instants.js';
import { leaseDurationMs, leaseLeftMs } from '../../../base/lease.js';
import type { Rng } from '../../../base/random.js';
import type { MemberParts } from './holders.js';
import { drawId, renewEveryMs, retryAfterMs } from './own-session.js';
import type { ElectionRecord, KnownBucket, ReadValue } from './records.js';

/** The arguments of a {@link BucketIdentity}. */
export interface BucketIdentityStart extends MemberParts {
  readonly rng: Rng;
  /** Called when the bucket turns out to be a different one. Everything known about its keys is void then. */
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
  readonly #parts: BucketIdentityStart;
  #bucket: KnownBucket | undefined;
  /** The time at which this member first read the current id. */
  #sinceMs = Number.POSITIVE_INFINITY;
  /** The instant at which the newest read that returned the current id was sent. */
  #verifiedAt: Instant = { nowMs: Number.NEGATIVE_INFINITY, wallMs: Number.NEGATIVE_INFINITY };
  #sentMs = Number.NEGATIVE_INFINITY;
  #dueMs = Number.NEGATIVE_INFINITY;
  /** The earliest time of the next attempt to write an id. A bucket that keeps nothing would be flooded otherwise. */
  #writeMs = Number.NEGATIVE_INFINITY;
  #longestPromiseMs: number;
  #hasWaited = false;
  #wasReplaced = false;

  constructor(parts: BucketIdentityStart) {
    this.#parts = parts;
    this.#longestPromiseMs = parts.settings.promiseMs;
  }

  /** The bucket in use; `undefined` until its id has been read. */
  get bucket(): KnownBucket | undefined {
    return this.#bucket;
  }

  /** The time for which this member may still act on the bucket without reading its id again. */
  leaseLeftMs(at: Instant): number {
    const { promiseMs, maxClockDrift } = this.#parts.settings;
    const leaseMs = leaseDurationMs(promiseMs, maxClockDrift);
    const { nowMs, wallMs } = this.#verifiedAt;
    return leaseLeftMs({ endMs: nowMs + leaseMs, endWallMs: wallMs + leaseMs }, at);
  }

  /** Tells whether the id was unchanged at some time after `sinceMs`. Schedules a read if that is not known yet. */
  verifySince(sinceMs: number): boolean {
    if (this.#sentMs < sinceMs) this.#dueMs = Number.NEGATIVE_INFINITY;
    return this.#verifiedAt.nowMs >= sinceMs;
  }

  /** Tells whether every lease that an earlier bucket may have granted has expired. */
  hasWaited({ nowMs }: Instant): boolean {
    const endMs = this.#sinceMs + this.#longestPromiseMs;
    this.#hasWaited ||= nowMs >= endMs;
    if (!this.#hasWaited) this.#parts.wake.note(endMs);
    return this.#hasWaited;
  }

  /** Records the promise of another member, whose lease may be longer than this member's. */
  notePromise(promiseMs: number): void {
    this.#longestPromiseMs = Math.max(this.#longestPromiseMs, promiseMs);
  }

  /**
   * Takes in the record of an election. If it was written for this bucket, its writer has already waited. A member that
   * saw the former bucket waits anyway, since it may know of a longer promise than the writer did.
   */
  noteRecord(record: ElectionRecord): void {
    this.notePromise(record.promiseMs);
    if (!this.#wasReplaced && this.owns(record)) this.#hasWaited = true;
  }

  /** Tells whether a record was written for this bucket. Records of release 03c27d7 name none, and are trusted. */
  owns({ bucket }: ElectionRecord): boolean {
    return this.#bucket !== undefined && (bucket === undefined || bucket === this.#bucket.id);
  }

  /** Reads the id if that is due. */
  goOn(at: Instant): void {
    const { settings, requests, wake } = this.#parts;
    if (at.nowMs >= this.#dueMs) {
      this.#sentMs = at.nowMs;
      this.#dueMs = at.nowMs + retryAfterMs(settings.promiseMs);
      const urgent = { isUrgent: true };
      requests.ask(
        { kind: 'readIdentity' },
        at,
        (got, now) => got.kind === 'value' && this.#take(got, at, now),
        urgent,
      );
    }
    wake.note(this.#dueMs);
  }

  #take({ revision, bucket }: ReadValue, sentAt: Instant, at: Instant): void {
    if (sentAt.nowMs < this.#verifiedAt.nowMs) return;
    if (bucket === undefined) {
      this.#write(revision, at);
      return;
    }
    const former = this.#bucket;
    this.#bucket = bucket;
    this.#verifiedAt = sentAt;
    if (sentAt.nowMs === this.#sentMs) this.#dueMs = sentAt.nowMs + renewEveryMs(this.#parts.settings.promiseMs);
    if (former?.id === bucket.id) return;
    this.#sinceMs = at.nowMs;
    this.#hasWaited = false;
    this.#wasReplaced = former !== undefined;
    if (this.#wasReplaced) this.#parts.replaced();
  }

  /** Gives the bucket an id. It counts only once it is read back, so nobody is elected in a bucket that keeps nothing. */
  #write(expected: number, at: Instant): void {
    if (at.nowMs < this.#writeMs) return;
    const { settings, requests, rng } = this.#parts;
    this.#writeMs = at.nowMs + retryAfterMs(settings.promiseMs);
    const record = { id: drawId(rng), createdMs: Math.max(0, Math.floor(at.wallMs)) };
    const readBack = (): void => {
      this.#dueMs = Number.NEGATIVE_INFINITY;
    };
    requests.ask({ kind: 'writeIdentity', expected, record }, at, readBack, { isUrgent: true });
  }
}
