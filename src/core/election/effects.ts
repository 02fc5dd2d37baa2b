import type { GraftErrorCode } from '../../base/errors.js';
import type { Message, Term, WriteNumber } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { ChangeReason, State } from '../../base/states.js';

/** The state that a node shows has changed. */
export interface StateChangeEffect {
  readonly kind: 'stateChange';
  readonly from: State;
  readonly to: State;
  /** The term of the change. When leadership ends, it is the term that was led. */
  readonly term: Term;
  readonly reason: ChangeReason;
}

/**
 * Asks for a write of term and vote. It holds the whole state, so one that has ended makes all earlier ones durable as
 * well. The end of it comes back as an input, `persisted` or `persistFailed`. Nothing else
 * waits meanwhile but the messages that name this write, or a later one (rule 1).
 */
export interface Persist {
  readonly kind: 'persist';
  readonly write: WriteNumber;
  readonly term: Term;
  readonly votedFor: string | undefined;
  readonly isNew: boolean;
}

/** A message that has to leave, to one node or to all others. */
export type Sending = {
  readonly message: Message;
  /** The write that has to be durable before the message leaves; `0` for a message that may leave at once. */
  readonly after: WriteNumber;
} & ({ readonly kind: 'send'; readonly to: NodeId } | { readonly kind: 'broadcast' });

/** The node that a message is for; undefined for all others. */
export function receiverOf(sending: Sending): NodeId | undefined {
  return sending.kind === 'send' ? sending.to : undefined;
}

/**
 * Something that the runtime has to do after an input. Effects come in this order: loss of leadership; reports;
 * `persist`; messages; every other state change. While a write is pending no leadership is gained, so a write that fails
 * has nothing to take back.
 */
export type Effect =
  | StateChangeEffect
  | { readonly kind: 'report'; readonly code: GraftErrorCode; readonly text: string }
  | Persist
  | Sending
  /** Another node leads than before, as far as is known, or nobody does. */
  | { readonly kind: 'leaderChange'; readonly leader: NodeId | undefined; readonly term: Term };

/** The answer to one input. */
export interface Outcome {
  readonly effects: readonly Effect[];
  /** The time at which a `deadline` is due if nothing else happens before; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}
