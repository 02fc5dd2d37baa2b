import type { Term } from '../../../base/messages.js';
import type { ElectionName, Session } from '../ids.js';
import type { PendingRequest } from './bucket-member-io.js';
import type { ElectionRecord, Revision } from './records.js';

/**
 * The time for which a server may answer with old states after another one has taken its place. A nats-server that
 * hears no other one gives up after ten seconds.
 */
export const MAX_STALE_READ_MS = 15_000;
/** The pause before a key is read again that has given an old state. */
const READ_AGAIN_MS = 1_000;

/** The value of an election's key, with its revision. */
export interface ElectionEntry {
  readonly revision: Revision;
  readonly record: ElectionRecord | undefined;
}

/** A write by which this member would be elected. */
export interface ElectionClaim {
  /** The revision that the write expects. The claim is void once the key has a newer one. */
  readonly expected: Revision;
  readonly record: ElectionRecord;
}

/** The turn of this member to take over an election that is vacant (rule J7, order). */
export interface Turn {
  readonly vacantSinceMs: number;
  readonly dueMs: number;
  readonly isFirst: boolean;
}

/** One election: the value of its key, as far as this member knows, and this member's part in it. */
export class BucketElection {
  readonly election: ElectionName;
  /** The group of this shard; `undefined` for an election that was joined by its name (rule J9, fair share). */
  readonly group: ElectionName | undefined;
  /** True once this member was asked to let others lead, since it leads more than its share. */
  isHandedOver = false;
  /** The last term whose leader gave this shard away because it was told to, and not because it had too many. */
  drainedTerm: Term | undefined;
  /** True while the application wants this member to take part. */
  isWanted = true;
  /** The time at which to take part again after a step-down, or after the bucket has lost a write. */
  returnMs = Number.NEGATIVE_INFINITY;
  /** The term in which this member leads; `undefined` while it does not. */
  leads: Term | undefined;
  turn: Turn | undefined;
  request: PendingRequest | undefined;
  /** The claim of this member, until it leads by it or knows that it is void. */
  claim: ElectionClaim | undefined;
  /** The time at which to write that the election is free, if nobody has taken over by then (rule J6, handover). */
  freeMs = Number.POSITIVE_INFINITY;
  /** The time at which another session was found to hold what this member led, until that is reported. */
  takenMs: number | undefined;
  /** The greatest term that this member has read, written or heard of. */
  greatestTerm: Term = 0;
  /** The greatest term of the buckets before this one. The next token has to exceed it (rule J8, token). */
  formerTerm: Term = 0;
  /** The time of the last reading, or of the last write that counts. */
  #readMs: number | undefined;
  #entry: ElectionEntry = { revision: 0, record: undefined };
  #changedMs = Number.NEGATIVE_INFINITY;
  /** The time since which the bucket has been giving older states than this member knows. */
  #olderSinceMs: number | undefined;

  constructor(election: ElectionName, group: ElectionName | undefined) {
    this.election = election;
    this.group = group;
  }

  /** Returns the state with which this election starts in a new bucket. */
  inNewBucket(): BucketElection {
    const next = new BucketElection(this.election, this.group);
    next.isWanted = this.isWanted;
    next.greatestTerm = this.greatestTerm;
    next.formerTerm = this.greatestTerm;
    return next;
  }

  get entry(): ElectionEntry {
    return this.#entry;
  }

  /** The time of the last reading; `undefined` if the key has to be read now. */
  get readMs(): number | undefined {
    return this.#readMs;
  }

  /** The time at which to read the key again after it has given an old state; `Infinity` otherwise. */
  get readAgainMs(): number {
    return this.#olderSinceMs === undefined ? Number.POSITIVE_INFINITY : (this.#readMs ?? 0) + READ_AGAIN_MS;
  }

  /** The time at which this member learnt what {@link entry} says. */
  get changedMs(): number {
    return this.#changedMs;
  }

  /** Has the key read again: what this member knows may be out of date. */
  forgetReading(): void {
    this.#readMs = undefined;
  }

  /**
   * Takes in a value of the key: one that was read, one that this member has written, or one that a notice tells of.
   * @returns `lost` if the bucket has lost a value that it had confirmed.
   */
  learn(entry: ElectionEntry, nowMs: number): 'same' | 'new' | 'lost' {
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
    this.#entry = entry;
    this.#changedMs = nowMs;
    this.turn = undefined;
    this.freeMs = Number.POSITIVE_INFINITY;
    if (entry.revision !== this.claim?.expected && !this.#isClaimed(entry)) this.claim = undefined;
    return order < 0 ? 'lost' : 'new';
  }

  /** True if a member may take this shard beyond its share. Otherwise only its former leader would have room for it. */
  get isDrained(): boolean {
    return this.drainedTerm !== undefined && this.drainedTerm === this.#entry.record?.term;
  }

  /** True while this member leads, or may be about to. */
  get isTaken(): boolean {
    return this.leads !== undefined || this.claim !== undefined;
  }

  /** Tells whether the key names `session`, and does not say that it has given the election up. */
  isHeldBy(session: Session): boolean {
    const { record } = this.#entry;
    return record?.session === session && !record.isFree;
  }

  /** Tells whether the last claim counts, and was made by `session`. */
  isElected(session: Session): boolean {
    return this.isHeldBy(session) && this.#isClaimed(this.#entry);
  }

  /** Tells whether a value is the last claim. Two members may have claimed the same term. */
  #isClaimed({ record }: ElectionEntry): boolean {
    const claimed = this.claim?.record;
    return record !== undefined && record.session === claimed?.session && record.term === claimed.term;
  }
}

/**
 * Orders two values of one key: positive if `one` is newer. A release stays true although the key may not say it yet,
 * so it is newer than the same revision without it.
 */
function compareEntries(one: ElectionEntry, other: ElectionEntry): number {
  const [term, otherTerm] = [one.record?.term ?? 0, other.record?.term ?? 0];
  if (one.revision === other.revision && term === otherTerm) {
    return one.record?.isFree === true && other.record?.isFree !== true ? 1 : 0;
  }
  return one.revision > other.revision || term > otherTerm ? 1 : -1;
}
