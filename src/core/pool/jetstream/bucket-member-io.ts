import type { GraftErrorCode } from '../../../base/errors.js';
import type { Instant } from '../../../base/instants.js';
import type { NodeId } from '../../../base/names.js';
import type { ElectionName } from '../ids.js';
import type { MemberEffect } from '../member/member-io.js';
import type { ShardGroup } from '../shards.js';
import type { BucketAction, BucketAnswer, HeardWrite, Notice } from './records.js';

/** The settings of a member of a pool on JetStream. */
export interface BucketMemberSettings {
  /**
   * A name for people, and for the order in which members take over (rule J7, order). Two live members may share one.
   */
  readonly name: NodeId;
  /** The greatest error of any clock's speed, as a fraction. 0 to 0.25. */
  readonly maxClockDrift: number;
  /**
   * The length of silence after which others end this member's session, in milliseconds (rule J3, end of a session).
   */
  readonly promiseMs: number;
}

/** Counts the requests of a member, from 1. */
export type RequestNumber = number;

/**
 * An input of a member, with the instant by both clocks. `start` comes first, and once. The calls of the application
 * mean the same as to a member that voters elect (`MemberInput`).
 */
export type BucketMemberInput = Instant &
  (
    | { readonly kind: 'start' }
    | { readonly kind: 'join' | 'leave' | 'stepDown'; readonly election: ElectionName }
    | { readonly kind: 'joinGroup'; readonly group: ShardGroup }
    | { readonly kind: 'leaveGroup'; readonly group: ElectionName }
    | { readonly kind: 'answer'; readonly number: RequestNumber; readonly answer: BucketAnswer }
    | { readonly kind: 'heard'; readonly write: HeardWrite }
    | { readonly kind: 'notice'; readonly notice: Notice }
    | { readonly kind: 'deadline' }
    | { readonly kind: 'close' }
  );

/** An effect that the runtime performs for a member, in this order: loss of leadership first. */
export type BucketMemberEffect =
  | Extract<MemberEffect, { readonly kind: 'lost' }>
  | { readonly kind: 'report'; readonly code: GraftErrorCode; readonly text: string }
  /** Send a request to the bucket. It may get lost: the member repeats it if necessary. */
  | { readonly kind: 'ask'; readonly number: RequestNumber; readonly action: BucketAction }
  /** Send a notice to all members. */
  | { readonly kind: 'tell'; readonly notice: Notice }
  | Extract<MemberEffect, { readonly kind: 'won' | 'handOver' | 'closed' }>;

/** The answer to one input. */
export interface BucketMemberOutcome {
  readonly effects: readonly BucketMemberEffect[];
  /** The time for a `deadline` if no other input comes earlier; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}
