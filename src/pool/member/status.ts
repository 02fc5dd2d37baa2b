import type { GraftErrorCode } from '../../base/errors.js';
import type { WorkState } from '../../base/states.js';
import type { PoolName } from '../../core/pool/ids.js';
import type { MemberElectionStatus, MemberStatus } from '../../core/pool/status.js';

/** The status of a member at one instant. */
export interface MembershipStatus extends MemberStatus {
  readonly pool: PoolName;
  readonly elections: readonly LedElectionStatus[];
  /** Milliseconds that a lease lasts from the sending of its heartbeat. The voters decide this (`promiseMs`). */
  readonly leaseMs: number;
  /** The version of this library. */
  readonly version: string;
  /** The number of times that each error has occurred. */
  readonly errors: Readonly<Partial<Record<GraftErrorCode, number>>>;
}

/** The status of one election in which a member takes part. */
export interface LedElectionStatus extends MemberElectionStatus {
  /** The state of the work under `lead()`. */
  readonly work: WorkState;
}
