import type { Term } from '../../../base/messages.ts';
import type { OwnShard } from '../balance/own-groups.ts';
import type { ElectionName, Session } from '../ids.ts';
import type { Agenda, AgendaItem } from './agenda.ts';
import type { PendingRequest } from './bucket-member-io.ts';
import type { ElectionRecord, Revision } from './records.ts';

/** How long a deposed stream leader may serve stale reads. An isolated nats-server steps down after ten seconds. */
export const MAX_STALE_READ_MS = 15_000;
/** How long a member waits for each one ahead of it in the order (rule J7, order). */
export const TURN_MS = 500;
/** The backoff after a stale read. */
const READ_AGAIN_MS = 1_000;

export interface ElectionEntry {
  readonly revision: Revision;
  readonly record: ElectionRecord | undefined;
}

/** A compare-and-set write that would elect this member. */
export interface ElectionClaim {
  /** The claim is void once the key has a newer revision. */
  readonly expected: Revision;
  readonly record: ElectionRecord;
}

/** This member's turn to take over a vacant election (rule J7, order). */
export interface Turn {
  readonly vacantSinceMs: number;
  readonly dueMs: number;
  readonly isFirst: boolean;
}

export class BucketElection implements AgendaItem {
  readonly election: ElectionName;
  readonly position: number;
  restsWith: Session | undefined;
  /** `undefined` unless the election is a shard (rule J9, fair share). */
  shard: OwnShard | undefined;
  /** Another member's write to a shard's key, which counts as having succeeded until the key is read at `untilMs`. */
  rumour: { readonly holder: Session; readonly untilMs: number } | undefined;
  /** After a release, this member leaves the election to others until then, or until one of them has taken it. */
  yieldsUntilMs = Number.NEGATIVE_INFINITY;
  /** The last term whose leader released this shard on request, not to rebalance. */
  drainedTerm: Term | undefined;
  /** Whether the application wants this member to take part. */
  isWanted = true;
  /** When to rejoin after a step-down, or after the bucket has lost a write. */
  returnMs = Number.NEGATIVE_INFINITY;
  /** The term in which this member leads, if it does. */
  leads: Term | undefined;
  turn: Turn | undefined;
  request: PendingRequest | undefined;
  /** Kept until this member leads by it or knows that it is void. */
  claim: ElectionClaim | undefined;
  /** When to mark the key free if nobody has taken over by then (rule J6, handover). */
  freeMs = Number.POSITIVE_INFINITY;
  /** When another session was found holding an election that this member led. Cleared once reported. */
  takenMs: number | undefined;
  /** The highest term that this member has seen. */
  greatestTerm: Term = 0;
  /** The highest term in earlier buckets, which the next token must exceed (rule J8, token). */
  formerTerm: Term = 0;
  /** The time of the last read or successful write. */
  #readMs: number | undefined;
  #entry: ElectionEntry = { revision: 0, record: undefined };
  #changedMs = Number.NEGATIVE_INFINITY;
  /** Since when reads have returned older values than this member knows. */
  #olderSinceMs: number | undefined;
  readonly #agenda: Agenda<BucketElection>;

  constructor(election: ElectionName, shard: OwnShard | undefined, agenda: Agenda<BucketElection>) {
    this.#agenda = agenda;
    this.position = agenda.add(this);
    this.election = election;
    this.shard = shard;
  }

  inNewBucket(): BucketElection {
    this.#agenda.remove(this);
    const next = new BucketElection(this.election, this.shard, this.#agenda);
    next.isWanted = this.isWanted;
    next.greatestTerm = this.greatestTerm;
    next.formerTerm = this.greatestTerm;
    return next;
  }

  get entry(): ElectionEntry {
    return this.#entry;
  }

  /** `undefined` if the key must be read now. */
  get readMs(): number | undefined {
    return this.#readMs;
  }

  /** When to retry after a stale read; `Infinity` otherwise. */
  get readAgainMs(): number {
    return this.#olderSinceMs === undefined ? Number.POSITIVE_INFINITY : (this.#readMs ?? 0) + READ_AGAIN_MS;
  }

  /** When this member learned of {@link entry}. */
  get changedMs(): number {
    return this.#changedMs;
  }

  /** Forces a read, since the cached value may be stale. */
  forgetReading(): void {
    this.#readMs = undefined;
    this.#agenda.wake(this);
  }

  /**
   * Records a value that was read, written, or announced in a notice.
   * @returns `lost` if the bucket has lost a write that it had confirmed.
   */
  learn(entry: ElectionEntry, nowMs: number): 'same' | 'new' | 'lost' {
    this.#agenda.wake(this);
    if (this.#changedMs === Number.NEGATIVE_INFINITY) this.#changedMs = nowMs;
    this.#readMs = nowMs;
    this.greatestTerm = Math.max(this.greatestTerm, entry.record?.term ?? 0);
    const order = compareEntries(entry, this.#entry);
    if (order < 0) {
      this.#olderSinceMs ??= nowMs;
      if (nowMs < this.#olderSinceMs + MAX_STALE_READ_MS) return 'same';
    }
    this.#olderSinceMs = undefined;
    if (order === 0) return 'same';
    if (entry.record?.term !== this.#entry.record?.term) this.yieldsUntilMs = Number.NEGATIVE_INFINITY;
    this.#entry = entry;
    this.#changedMs = nowMs;
    this.turn = undefined;
    this.rumour = undefined;
    this.freeMs = Number.POSITIVE_INFINITY;
    if (entry.revision !== this.claim?.expected && !this.#isClaimed(entry)) this.claim = undefined;
    return order < 0 ? 'lost' : 'new';
  }

  /** Leaves the following passes, unless something is in progress. */
  restIfQuiet(holder: Session): void {
    const isOpen = this.rumour ?? this.claim ?? this.turn ?? this.takenMs ?? this.#olderSinceMs;
    if (isOpen === undefined && !this.isDrained) this.#agenda.rest(this, holder);
  }

  /** Whether the former leader was drained. It will not take this shard back. */
  get isDrained(): boolean {
    return this.drainedTerm !== undefined && this.drainedTerm === this.#entry.record?.term;
  }

  /** Whether this member has released the election, and the key is not known to show that yet. */
  get isReleased(): boolean {
    return this.freeMs !== Number.POSITIVE_INFINITY;
  }

  get isTaken(): boolean {
    return this.leads !== undefined || this.claim !== undefined;
  }

  /** Whether the key names `session` and is not marked free. */
  isHeldBy(session: Session): boolean {
    const { record } = this.#entry;
    return record?.session === session && !record.isFree;
  }

  /** Whether the last claim succeeded and was made by `session`. */
  isElected(session: Session): boolean {
    return this.isHeldBy(session) && this.#isClaimed(this.#entry);
  }

  /** Compares the session too, since two members may have claimed the same term. */
  #isClaimed({ record }: ElectionEntry): boolean {
    const claimed = this.claim?.record;
    return record !== undefined && record.session === claimed?.session && record.term === claimed.term;
  }
}

/**
 * Positive if `one` is newer. A release holds even before the key records it, so it is newer than the same revision
 * without it.
 */
function compareEntries(one: ElectionEntry, other: ElectionEntry): number {
  const [term, otherTerm] = [one.record?.term ?? 0, other.record?.term ?? 0];
  if (one.revision === other.revision && term === otherTerm) {
    return one.record?.isFree === true && other.record?.isFree !== true ? 1 : 0;
  }
  return one.revision > other.revision || term > otherTerm ? 1 : -1;
}
