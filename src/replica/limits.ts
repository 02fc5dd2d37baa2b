import type { Clock } from '../runtime/clock.js';
import { Permits } from '../runtime/concurrency.js';
import { TransferPermits } from './transfer-permits.js';

/** How long entries are applied before the event loop gets a turn. */
export const APPLY_TURN_MS = 5;

/** The budget for pending commands, and that for unapplied entries (rule 29, bounds). */
const BUDGET_BYTES = 32 * 1_048_576;
/** What a host adds to a budget that is used up, and how much of the remainder one group may hold. */
const RESERVE = { bytes: 32 * 1_048_576, share: 1 / 8, minShareBytes: 128 * 1_024 } as const;

/** One replica's use of a budget that it may share with others. */
interface BudgetUse {
  readonly ownBytes: number;
  readonly totalBytes: number;
  readonly hasLeader: boolean;
}

/**
 * Whether a replica may add to a budget (docs/internals/groups.md, rule G12, bounds). Groups without a quorum hold their
 * bytes until they time out, so there is a reserve for groups that have a leader and hold little. A stand-alone replica
 * never gets any of it, since it holds the whole budget by then.
 */
export function hasBudget({ ownBytes, totalBytes, hasLeader }: BudgetUse): boolean {
  if (totalBytes < BUDGET_BYTES || ownBytes === 0) return true;
  const freeBytes = BUDGET_BYTES + RESERVE.bytes - totalBytes;
  return hasLeader && ownBytes < Math.max(RESERVE.minShareBytes, RESERVE.share * freeBytes);
}

/** The resources that a replica draws on (docs/internals/replication.md, rule 29, bounds). Replicas may share them. */
export interface ReplicaLimits {
  /** The bytes of local commands that wait for their outcome. */
  readonly pending: { bytes: number };
  /** The bytes that were appended as leader and are not yet applied. */
  readonly unapplied: { bytes: number };
  readonly turns: {
    /**
     * Calls `apply` with the end of its time slice, unless that is used up. `apply` returns whether it is done.
     * @param ownEndsAtMs the end of the slice if it is not shared.
     * @returns undefined if it is done, and otherwise a promise that resolves when it is time to call again.
     */
    use(apply: (endsAtMs: number) => boolean, ownEndsAtMs: number): Promise<void> | undefined;
  };
  /** The permits to write a snapshot. */
  readonly taking: Permits;
  /** The permits to send a snapshot. */
  readonly sending: TransferPermits;
}

/** Creates the limits of a replica that shares nothing. */
export function ownLimits(clock: Pick<Clock, 'afterPendingInput'>): ReplicaLimits {
  return {
    pending: { bytes: 0 },
    unapplied: { bytes: 0 },
    turns: {
      use: (apply, endsAtMs) =>
        apply(endsAtMs) ? undefined : new Promise((resolve) => clock.afterPendingInput(resolve)),
    },
    taking: new Permits(Number.POSITIVE_INFINITY),
    sending: new TransferPermits(Number.POSITIVE_INFINITY),
  };
}
