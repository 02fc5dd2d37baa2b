import type { Instant } from '../../../base/instants.ts';
import type { Message } from '../../../base/messages.ts';
import type { Effect, Persist } from '../../../election/core/effects.ts';
import type { Input } from '../../../election/core/inputs.ts';
import type { ChangeRequest } from '../membership/messages.ts';
import type { RecoveredLog } from '../replication/log-view.ts';
import type { Comparison, LogMessage, ReplicaMessage, SeatNotice } from '../replication/messages.ts';
import type { ReplicatorEffect } from '../replication/replication-state.ts';
import type { ReplicatorInput } from '../replication/replicator.ts';
import type { AdmissionEffect } from './admission.ts';
import type { ComparisonEffect } from './comparison-io.ts';
import type { MajorityReport } from './majority-watch.ts';
import type { ChangeEffect } from './member-changes.ts';
import type { LocalRead, ReadEffect, ReadMessage } from './read-io.ts';
import type { SnapshotEffect, SnapshotInput, SnapshotMessage } from './snapshots/snapshot-io.ts';

/** Everything that can happen to a `RaftGroup`. */
export type RaftInput = Instant &
  (
    | Exclude<
        Input,
        {
          readonly kind:
            | 'message'
            | 'persisted'
            | 'persistFailed'
            | 'seats'
            | 'pauseRenewal'
            | 'heartbeatBy'
            | 'covers';
        }
      >
    | Exclude<
        ReplicatorInput,
        {
          readonly kind:
            | 'logMessage'
            | 'tick'
            | 'saveHardState'
            | 'saveConfiguration'
            | 'reconfigure'
            | 'clusterSeen'
            | 'foundAfter';
        }
      >
    | { readonly kind: 'logMessage'; readonly message: LogMessage | ReadMessage | Comparison | SnapshotMessage }
    | LocalRead
    /** A request for a change of members, from this replica or another. Only a leader answers it. */
    | { readonly kind: 'changeRequest'; readonly request: ChangeRequest }
    /** A message that `RaftGroup.admits` has rejected. */
    | { readonly kind: 'foreignMessage'; readonly message: ReplicaMessage }
    | SnapshotInput
    /** A message of the election. */
    | { readonly kind: 'message'; readonly message: Message }
    /** The mark of `graft init` has appeared in the directory, or is gone (rule 40, founding). */
    | { readonly kind: 'foundingMark'; readonly isPresent: boolean }
    /** The covers of a hosted group may have changed (rule G6, epochs). */
    | { readonly kind: 'covers' }
    /** Entries have been applied, and `ReplicaComparison.needsDeadline` holds. */
    | { readonly kind: 'applied' }
    /** A write has failed, and the log is closed. No pending write will finish (rule 18, a write that failed). */
    | { readonly kind: 'logFailed' }
    /** The log has been opened again after a failure. Write numbers start again at 1. */
    | { readonly kind: 'logReopened'; readonly log: RecoveredLog }
  );

/** A {@link RaftInput} before the loop has added the time. */
export type PostedRaftInput = WithoutInstant<RaftInput>;
type WithoutInstant<T> = T extends RaftInput ? Omit<T, keyof Instant> : never;

/** Adds the time. A spread is a call into V8's runtime, so the three inputs of a commit list their fields. */
export function atInstant(posted: PostedRaftInput, { nowMs, wallMs }: Instant): RaftInput {
  const { kind } = posted;
  if (kind === 'logMessage') return { nowMs, wallMs, kind, message: posted.message };
  if (kind === 'propose') return { nowMs, wallMs, kind, payloads: posted.payloads };
  if (kind === 'written') return { nowMs, wallMs, kind, write: posted.write, applied: posted.applied ?? 0 };
  return { nowMs, wallMs, ...posted };
}

/** What the runtime has to do after an input, in this order. Every message in the list may be sent at once. */
export type RaftEffect =
  | Exclude<Effect, Persist>
  | ReplicatorEffect
  | SnapshotEffect
  | AdmissionEffect
  | ChangeEffect
  | ReadEffect
  | ComparisonEffect
  | MajorityReport
  /** Send this to a replica of another cluster. A message to its id may reach a member with the same id instead. */
  | { readonly kind: 'sendToAddress'; readonly address: string; readonly message: SeatNotice }
  /** A recovery has replaced this cluster. The replica must stop (rule 43, recovery). */
  | { readonly kind: 'replaced' }
  /** Another directory has taken this one's place. The replica must stop (rule 38, a lost disk). */
  | { readonly kind: 'directoryReplaced' }
  /** For tracing: this election message waits until term and vote are durable. */
  | { readonly kind: 'held'; readonly message: Message }
  /** No successor has caught up in time for a `transfer`. This replica remains the leader. */
  | { readonly kind: 'transferExpired' };

export interface RaftOutcome {
  readonly effects: readonly RaftEffect[];
  /** When a `deadline` input is due, if nothing else happens before; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}
