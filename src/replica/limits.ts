import type { Clock } from '../runtime/clock.js';
import { Permits } from '../runtime/concurrency.js';
import { TransferPermits } from './transfer-permits.js';

/** How long entries are applied before the event loop gets a turn. */
export const APPLY_TURN_MS = 5;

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
