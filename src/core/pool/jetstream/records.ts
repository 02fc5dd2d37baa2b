import type { Term } from '../../../base/messages.js';
import type { NodeId } from '../../../base/names.js';
import type { ElectionName, Session } from '../ids.js';

/**
 * The number of a write to the bucket. It rises with every write to any key. A write names the revision that it expects
 * its key to have, and is refused if the key has another one. `0` stands for a key that does not exist.
 */
export type Revision = number;

/**
 * The value of a session's key (rule J1, session). The session writes it, and so does the member that ends the session.
 */
export interface SessionRecord {
  readonly member: NodeId;
  /** Counts the writes of this session to its key, from 1, so that no two are alike. */
  readonly renewal: number;
  /** The newest renewal that the bucket has confirmed to the session; `0` before the first. */
  readonly confirmed: number;
  /** The length of silence after which others end the session, in milliseconds (rule J3, end of a session). */
  readonly promiseMs: number;
  /** True for the last value. A session that is over is never renewed. */
  readonly isOver: boolean;
}

/** The value of an election's key: the session that was elected last (rule J4, takeover). */
export interface ElectionRecord {
  readonly session: Session;
  readonly member: NodeId;
  /** The fencing token of that session. */
  readonly term: Term;
  /** The same as in {@link SessionRecord}, since the session's own key may be missing. */
  readonly promiseMs: number;
  /** True if the session has given the election up. */
  readonly isFree: boolean;
  /** The id of the bucket that the writer meant to write to (rule J11, identity). Release 03c27d7 leaves it out. */
  readonly bucket?: number | undefined;
}

/** The value of the key that identifies a pool's bucket (rule J11, identity). It is written once. */
export interface IdentityRecord {
  /** A random number. */
  readonly id: number;
  /** The wall time of the writer. */
  readonly createdMs: number;
}

/** The identity of a bucket, with the place where it was read. */
export interface KnownBucket extends IdentityRecord {
  /** The name of the bucket, and its JetStream domain if it has one. */
  readonly location: string;
}

/** A request of a member to the bucket. */
export type BucketAction =
  | { readonly kind: 'readIdentity' }
  | { readonly kind: 'writeIdentity'; readonly expected: Revision; readonly record: IdentityRecord }
  | { readonly kind: 'readSession'; readonly session: Session }
  | { readonly kind: 'readElection'; readonly election: ElectionName }
  | {
      readonly kind: 'writeSession';
      readonly session: Session;
      readonly expected: Revision;
      readonly record: SessionRecord;
    }
  | {
      readonly kind: 'writeElection';
      readonly election: ElectionName;
      readonly expected: Revision;
      readonly record: ElectionRecord;
    };

/** The value of a key a moment ago: one record, or none if the key does not exist or holds something else. */
export interface ReadValue {
  readonly kind: 'value';
  readonly revision: Revision;
  readonly session: SessionRecord | undefined;
  readonly election: ElectionRecord | undefined;
  readonly bucket: KnownBucket | undefined;
}

/** An answer of the bucket. It may come seconds later, or never. A write may count all the same. */
export type BucketAnswer =
  | ReadValue
  | { readonly kind: 'written'; readonly revision: Revision }
  /** The write was refused: the key has another revision, or another write to it is under way. */
  | { readonly kind: 'refused' };

/** A write as the other members hear it when it is published. It may be refused. */
export type HeardWrite =
  | { readonly kind: 'writeSession'; readonly session: Session; readonly record: SessionRecord }
  | { readonly kind: 'writeElection'; readonly election: ElectionName; readonly record: ElectionRecord };

/** An election that its leader has given up, with the revision by which it was elected (rule J6, handover). */
export interface ReleasedElection {
  readonly election: ElectionName;
  readonly revision: Revision;
  readonly record: ElectionRecord;
  /** True for a shard that any other member should take, even one that has its share (rule J9, fair share). */
  readonly isDrained?: boolean | undefined;
}

/** The number of shards that a member leads of a group (rule J9, fair share). */
export interface ShardCount {
  readonly group: ElectionName;
  readonly led: number;
}

/** The announcement of the bucket that a member uses (rule J13, one bucket). The next one follows after `everyMs`. */
export interface BucketNotice {
  readonly kind: 'bucket';
  readonly session: Session;
  readonly member: NodeId;
  readonly bucket: KnownBucket;
  /** True if the member leads any election. */
  readonly isLeading: boolean;
  readonly promiseMs: number;
  readonly everyMs: number;
}

/** A message of a member to all others, past the bucket. It may get lost. */
export type Notice =
  | BucketNotice
  /** The session takes part (rule J7, order). The next notice follows after `everyMs`. */
  | {
      readonly kind: 'present';
      readonly session: Session;
      readonly member: NodeId;
      readonly everyMs: number;
      /** The shard groups of which the member wants its share; `undefined` if there are none. */
      readonly groups?: readonly ShardCount[] | undefined;
    }
  | { readonly kind: 'absent'; readonly session: Session }
  /** The bucket has confirmed this renewal of the session. */
  | { readonly kind: 'confirmed'; readonly session: Session; readonly renewal: number }
  | { readonly kind: 'released'; readonly elections: readonly ReleasedElection[] };
