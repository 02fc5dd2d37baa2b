import type { GraftError } from '../../../base/errors.js';
import type { StateChange } from '../../../base/node-events.js';

/**
 * The hooks of a user's application. All of them are optional. They are called on the event loop, one at a time, and
 * the node waits for none of them. An error that a hook throws is reported as `HANDLER_FAILED` and does no other harm.
 */
export interface Handler {
  /** The state has changed. When leadership is lost, this is called before anything else happens. */
  stateChange?(change: StateChange): void;
  /**
   * An error has occurred that no call could throw. Return `false` to say that nobody has noticed it. The error then
   * becomes a warning of the process, as it does without this hook.
   */
  asyncError?(error: GraftError): unknown;
  /**
   * Returns the application's position, 32 KiB at most. It is sent along when this node asks for votes (rule 13,
   * application position). If this throws, the node does not ask: a node that does not know its own position should not
   * lead.
   */
  currentState?(): Uint8Array | undefined;
  /**
   * Decides whether a candidate with this position may have this node's vote (rule 13, application position). The
   * position is empty if the candidate sent none. Must answer at once: everything but `true` refuses, a promise
   * included. Default: `true`.
   */
  grantVote?(position: Uint8Array): boolean;
}
