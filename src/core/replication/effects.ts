import type { WriteNumber } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { LogIndex, LogRecord } from './log.js';
import type { LogMessage } from './messages.js';

/** Something that has to be done after an input, in this order. */
export type ReplicatorEffect =
  /** Make these records durable, all or none. The end comes back as the input `written`. */
  | { readonly kind: 'write'; readonly write: WriteNumber; readonly records: readonly LogRecord[] }
  /** Send this now. Messages that wait for a write become effects only when it has ended. */
  | { readonly kind: 'send'; readonly to: NodeId; readonly message: LogMessage }
  /** Read entries for the follower `to` from the disk. They come back as the input `loaded`. */
  | { readonly kind: 'load'; readonly to: NodeId; readonly from: LogIndex; readonly maxBytes: number }
  /**
   * Send the newest snapshot to the follower `to`: the entries that it lacks were removed. The end comes back as the input
   * `snapshotSent`. The follower gets nothing else before.
   */
  | { readonly kind: 'sendSnapshot'; readonly to: NodeId }
  /** The entries up to here can be applied: they are committed, and on this node's disk. */
  | { readonly kind: 'committed'; readonly upTo: LogIndex }
  /** This directory has acknowledged an entry, and lacks it now. The node has to stop (rule 22, lost disk). */
  | { readonly kind: 'forgotten'; readonly index: LogIndex }
  /** A committed entry would have to be replaced, so committed entries were lost. The node has to stop. */
  | { readonly kind: 'diverged'; readonly index: LogIndex };

/** The answer to one input. */
export interface ReplicatorOutcome {
  readonly effects: readonly ReplicatorEffect[];
  /** The time at which a `look` is due if nothing else happens before; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}
