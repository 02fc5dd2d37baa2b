// What a member of a pool reports about itself: its status and its events.
import type { GraftError, GraftErrorCode } from '../../base/errors.ts';
import type { Term } from '../../base/messages.ts';
import type { AttemptEvent } from '../../base/node-events.ts';
import type { OptionNames } from '../../base/options.ts';
import type { WorkState } from '../../base/states.ts';
import type { ScheduleStatus } from '../../schedule/core/schedule.ts';
import type { ElectionName, PoolName } from '../core/ids.ts';
import type { LossReason } from '../core/member-io.ts';
import type { MemberElectionStatus, MemberStatus } from '../core/status.ts';

/** The status of a member at one instant. */
export interface MembershipStatus extends MemberStatus {
  readonly pool: PoolName;
  readonly elections: readonly LedElectionStatus[];
  /** While this member is draining, up to 1000 of the elections and shards that it takes part in once it resumes. */
  readonly suspended?: readonly ElectionName[];
  /** How long a lease lasts from the sending of its heartbeat. It derives from the shortest `promiseMs`. */
  readonly leaseMs: number;
  /** The pending calls of `schedule()`. A group has a summary of this member's part, and names some that fail or are paused. */
  readonly schedules?: readonly ScheduleStatus[];
  /** The version of this library. */
  readonly version: string;
  /** How often each error has occurred. */
  readonly errors: Readonly<Partial<Record<GraftErrorCode, number>>>;
}

/** The status of one election in which a member takes part. */
export interface LedElectionStatus extends MemberElectionStatus {
  /** The state of the work under `lead()`. */
  readonly work: WorkState;
}

/** The events of a pool, each with its data. */
export interface PoolEvents {
  /** This member has become the leader. `term` is the fencing token. */
  readonly elected: { readonly election: ElectionName; readonly term: Term };
  /** This member has stopped leading. `term` is the token that it led with. */
  readonly deposed: { readonly election: ElectionName; readonly term: Term; readonly reason: LossReason };
  /** An attempt of a scheduled job has ended on this member. */
  readonly run: AttemptEvent;
  /** An error that no call could throw. */
  readonly asyncError: GraftError;
}

export const POOL_EVENTS: OptionNames<PoolEvents> = { elected: true, deposed: true, run: true, asyncError: true };
