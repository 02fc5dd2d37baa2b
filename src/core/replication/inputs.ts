import type { Term, WriteNumber } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { SeatList } from '../membership/seats.js';
import type { LogEntry, LogIndex } from './log.js';
import type { LogMessage } from './messages.js';
import type { LogPosition } from './position.js';

/** The things that the election says at the instant of an input (docs/internals/replication.md, section 2). */
export interface ElectionFacts {
  readonly term: Term;
  readonly votedFor: NodeId | undefined;
  /** This node leads `term`, and its lease holds. Once false in a term, it stays false. */
  readonly leads: boolean;
}

/** Everything that can happen to a {@link Replicator}. */
export type ReplicatorInput = {
  /** Monotonic time, in milliseconds. */
  readonly nowMs: number;
  readonly election: ElectionFacts;
} & (
  | { readonly kind: 'message'; readonly message: LogMessage }
  /** Commands for the log. Ask {@link Replicator.refusalOf} first. */
  | { readonly kind: 'propose'; readonly payloads: readonly Uint8Array[] }
  /** All writes up to this one are durable. The state machine has the entries up to `applied`; default 0. */
  | { readonly kind: 'written'; readonly write: WriteNumber; readonly applied?: LogIndex }
  /** Entries from the disk, in answer to `load`. There are none if they could not be read. */
  | { readonly kind: 'loaded'; readonly to: NodeId; readonly entries: readonly LogEntry[] }
  /** A snapshot from the leader is durable on this node. `last` is its last entry, and `voters` the list that it has. */
  | { readonly kind: 'installed'; readonly last: LogPosition; readonly voters: SeatList | undefined }
  /** The follower `to` has installed a snapshot that ends at `index`; undefined if it could not be sent. */
  | { readonly kind: 'snapshotSent'; readonly to: NodeId; readonly index: LogIndex | undefined }
  /** The entries up to here may go: a durable snapshot of this node has them. */
  | { readonly kind: 'compact'; readonly upTo: LogIndex }
  /** The election has changed, or the deadline has come. Any other time is harmless. */
  | { readonly kind: 'look' }
);
