import type { Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { ElectionName, Session } from '../ids.ts';
import type { ShardOffer } from '../shards.ts';

/**
 * The number of a write, which increases with each write to its key. A write names the revision that it expects its key
 * to have, and is rejected otherwise. `0` means that the key does not exist.
 */
export type Revision = number;

/** The value of a session's key (rule J1, session), written by the session and by the member that ends it. */
export interface SessionRecord {
  readonly member: NodeId;
  /** Counts this session's writes from 1, so that no two are identical. */
  readonly renewal: number;
  /** The latest renewal that the bucket has confirmed; `0` before the first. */
  readonly confirmed: number;
  /** How long the session may be silent before others end it (rule J3, end of a session). */
  readonly promiseMs: number;
  /** Marks the final value. An ended session is never renewed. */
  readonly isOver: boolean;
  /** The member's metadata as JSON, if it has any. The runtime adds it. */
  readonly metadata?: string | undefined;
  /**
   * Tells a crash from a close, for the status. The runtime adds it to every renewal, and a member that ends another's
   * session keeps it. What a stored session without it has left behind counts as retired.
   */
  readonly isUnclosed?: true | undefined;
}

/** The value of an election's key: the session that was elected last (rule J4, takeover). */
export interface ElectionRecord {
  readonly session: Session;
  readonly member: NodeId;
  /** The fencing token of that session. */
  readonly term: Term;
  /** Copied from {@link SessionRecord}, since the session's own key may be missing. */
  readonly promiseMs: number;
  /** Whether the session has released the election. */
  readonly isFree: boolean;
  /** The id of the bucket that the writer meant to write to (rule J11, identity). A stored record may lack it. */
  readonly bucket?: number | undefined;
}

/** The value of the key that identifies a pool's bucket (rule J11, identity). It is written once. */
export interface IdentityRecord {
  readonly id: number;
  /** The wall time of the writer. */
  readonly createdMs: number;
}

/** A bucket's identity, and where it was read. */
export interface KnownBucket extends IdentityRecord {
  /** The name of the bucket, and its JetStream domain if it has one. */
  readonly location: string;
}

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

/** A recent value of a key: one record, or none if the key does not exist or holds something else. */
export interface ReadValue {
  readonly kind: 'value';
  readonly revision: Revision;
  readonly session: SessionRecord | undefined;
  readonly election: ElectionRecord | undefined;
  readonly bucket: KnownBucket | undefined;
}

/** A response from the bucket. It may come seconds late or never, even for a write that succeeded. */
export type BucketAnswer =
  | ReadValue
  | { readonly kind: 'written'; readonly revision: Revision }
  /** The key has another revision, or another write to it is in flight. */
  | { readonly kind: 'refused' };

/** A write as the other members see it when it is published. The bucket may still reject it. */
export type ObservedWrite =
  | { readonly kind: 'writeSession'; readonly session: Session; readonly record: SessionRecord }
  | { readonly kind: 'writeElection'; readonly election: ElectionName; readonly record: ElectionRecord };

/** A released election, with the revision that had elected its leader (rule J6, handover). */
export interface ReleasedElection {
  readonly election: ElectionName;
  readonly revision: Revision;
  readonly record: ElectionRecord;
  /** Any other member should take this shard, even one that has its share (rule J9, fair share). */
  readonly isDrained?: boolean | undefined;
}

/** A member's offer in a group, and how many of its shards it leads (rule J9, fair share). */
export interface ShardCount extends Omit<ShardOffer, 'shards'> {
  readonly led: number;
  /** If it is absent, the member is assumed to have the reader's shards. */
  readonly shards?: number | undefined;
  /** {@link led} without the failing shards. Absent before the member's first pass over the group. */
  readonly load?: number | undefined;
  /** Whether work of this group fails on the member, and not on the others. */
  readonly isFailing?: boolean | undefined;
}

/** Announces the bucket that a member uses (rule J13, one bucket). The next one follows after `everyMs`. */
export interface BucketNotice {
  readonly kind: 'bucket';
  readonly session: Session;
  readonly member: NodeId;
  readonly bucket: KnownBucket;
  readonly isLeading: boolean;
  readonly promiseMs: number;
  readonly everyMs: number;
  /** The sender's major version. Release 2.0 sends none. It plays no part in elections. */
  readonly release?: number | undefined;
}

/** A message from one member to all others that bypasses the bucket. It may be lost. */
export type Notice =
  | BucketNotice
  /** The session takes part (rule J7, order). The next notice follows after `everyMs`. */
  | {
      readonly kind: 'present';
      readonly session: Session;
      readonly member: NodeId;
      readonly everyMs: number;
      readonly groups?: readonly ShardCount[] | undefined;
      /** Kept apart, as other members expect them. */
      readonly pausedGroups?: readonly ShardCount[] | undefined;
    }
  | { readonly kind: 'absent'; readonly session: Session }
  /** The bucket has confirmed this renewal of the session. */
  | { readonly kind: 'confirmed'; readonly session: Session; readonly renewal: number }
  | { readonly kind: 'released'; readonly elections: readonly ReleasedElection[] };
