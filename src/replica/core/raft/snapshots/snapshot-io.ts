import type { GraftError } from '../../../../base/errors.ts';
import type { NodeId } from '../../../../base/names.ts';
import type { SeatList } from '../../membership/seats.ts';
import type { LogIndex, LogPosition } from '../../replication/log.ts';
import type { ReplicaMessage } from '../../replication/messages.ts';
import type { PartToSend } from '../../replication/snapshot-transfer.ts';

// The core gives the shell tasks, and the shell reports their results as events.

/** The backoff after a snapshot could not be written, read or installed. */
export const BACKOFF_MS = 10_000;

export type SnapshotMessage = Extract<ReplicaMessage, { readonly kind: 'snapshotPart' | 'snapshotProgress' }>;

export interface SnapshotExtent extends LogPosition {
  readonly bytes: number;
}

/** What a sender reads about its surroundings. The values may change between inputs. */
export interface SenderPort {
  readonly channel: {
    readonly maxDataBytes: number;
    readonly carriesHeartbeats: boolean;
    readonly hasDedicatedConnection: boolean | undefined;
  };
  readonly limits: { readonly sending: { readonly share: number; readonly isShared: boolean } };
  readonly environment: { isReachable(id: NodeId): boolean };
}

export type SenderTask =
  | { readonly kind: 'requestPermit'; readonly to: NodeId; readonly queue: 'beginning' | 'resuming' }
  | { readonly kind: 'open' }
  /** Capture the database, and find the real position and length. */
  | { readonly kind: 'measure' }
  | { readonly kind: 'read'; readonly part: PartToSend; readonly acknowledged: number }
  /** Release the permit and the buffers, but keep the snapshot open. */
  | { readonly kind: 'pause' }
  | { readonly kind: 'close' }
  | { readonly kind: 'report'; readonly error: GraftError };

export type SenderResult =
  | { readonly kind: 'permitted'; readonly hasWaited: boolean }
  | { readonly kind: 'opened'; readonly snapshot: SnapshotExtent | undefined; readonly isEstimate: boolean }
  | { readonly kind: 'measured'; readonly snapshot: SnapshotExtent }
  /** `checksum` covers what has been read so far. */
  | { readonly kind: 'read'; readonly data: Uint8Array; readonly checksum: number }
  | { readonly kind: 'unreadable'; readonly error: GraftError };

export type SenderEvent =
  /** The answer to the effect `sendSnapshot`. */
  | { readonly kind: 'begin'; readonly to: NodeId; readonly port: SenderPort }
  /** The replica is about to replace its snapshot file of the entry `newest`, or has taken that snapshot. */
  | { readonly kind: 'replacing' | 'taken'; readonly newest: LogIndex }
  /** The replica is closing, and sends nothing more. */
  | { readonly kind: 'stop' }
  | { readonly kind: 'result'; readonly id: number; readonly result: SenderResult };

export type ReceiverTask =
  /** Append to the unfinished snapshot, or begin one. */
  | { readonly kind: 'write'; readonly last: LogPosition; readonly data: Uint8Array }
  /** Make it durable, and open the newest snapshot. */
  | { readonly kind: 'commit'; readonly last: LogPosition }
  /** Replace the state by the open snapshot. */
  | { readonly kind: 'restore' }
  /** Delete the unfinished snapshot, or close the open one. */
  | { readonly kind: 'discard' }
  | { readonly kind: 'report'; readonly error: GraftError };

export type ReceiverEvent =
  /** `checksum` covers what has been written so far. */
  | { readonly kind: 'written'; readonly checksum: number }
  | { readonly kind: 'committed'; readonly newest: LogPosition | undefined }
  | { readonly kind: 'restored'; readonly voters: SeatList | undefined }
  | { readonly kind: 'failed'; readonly error: GraftError };

export type SnapshotInput =
  | { readonly kind: 'outgoingSnapshot'; readonly event: SenderEvent }
  | { readonly kind: 'incomingSnapshot'; readonly event: ReceiverEvent }
  /** `RaftSnapshots.nextDeadlineMs` has come. Harmless at any other time. */
  | { readonly kind: 'snapshotDeadline' };

export type SnapshotEffect =
  /** `id` numbers the transfers of this process. */
  | { readonly kind: 'outgoingSnapshot'; readonly id: number; readonly task: SenderTask }
  | { readonly kind: 'incomingSnapshot'; readonly task: ReceiverTask }
  | { readonly kind: 'sendLog'; readonly to: NodeId; readonly message: SnapshotMessage };
