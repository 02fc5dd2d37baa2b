import { causeText, GraftError } from '../../base/errors.js';
import type { Message } from '../../base/messages.js';
import type { StateChange } from '../../base/node-events.js';
import { catchRejection, type Reporter } from '../../runtime/reporter.js';
import { warn } from '../../runtime/warnings.js';
import type { Handler } from './handlers/handler.js';

/** The longest position that may be sent, in bytes. It is half of the longest message. */
const LONGEST_POSITION = 32_768;

type HookReporter = Pick<Reporter, 'guard' | 'callbackFailed'>;

/** Calls the user's hooks. Errors that they throw, or reject with, reach neither the election nor the process. */
export class UserHooks {
  readonly #handler: Handler;
  readonly #reporter: HookReporter;

  constructor(handler: Handler, reporter: HookReporter) {
    this.#handler = handler;
    this.#reporter = reporter;
  }

  stateChange(change: StateChange): void {
    if (this.#handler.stateChange)
      this.#reporter.guard('handler.stateChange', () => this.#handler.stateChange?.(change));
  }

  /** @returns whether the user has taken notice of the error. */
  asyncError(error: GraftError): boolean {
    const onFailure = (cause: unknown): void => {
      const text = `handler.asyncError failed: ${causeText(cause)}; it was told: ${error.message}`;
      // Reporting this through `asyncError` would loop.
      warn(new GraftError('HANDLER_FAILED', text, { cause: error }));
    };
    try {
      if (!this.#handler.asyncError) return false;
      const answer = this.#handler.asyncError(error);
      catchRejection(answer, onFailure);
      return answer !== false;
    } catch (cause) {
      onFailure(cause);
      return true;
    }
  }

  /**
   * The application's position, for a question for votes. `unknown` if the application cannot tell it: then nothing may
   * be asked. A copy, since a question is repeated, and the application may use the memory again.
   */
  position(): Uint8Array | undefined | 'unknown' {
    try {
      const position: unknown = this.#handler.currentState ? this.#handler.currentState() : undefined;
      if (position === undefined) return undefined;
      if (!(position instanceof Uint8Array)) throw new TypeError(`it returned ${refused(position)}, not a Uint8Array`);
      if (position.length > LONGEST_POSITION) {
        throw new RangeError(`it returned ${position.length} bytes, and ${LONGEST_POSITION} is the most`);
      }
      return position.length === 0 ? undefined : new Uint8Array(position);
    } catch (cause) {
      this.#reporter.callbackFailed('handler.currentState', cause);
      return 'unknown';
    }
  }

  /**
   * Asks the application whether a candidate may have the vote (rule 13, application position). True for all other
   * messages.
   */
  grantVote(message: Message): boolean {
    if (message.kind !== 'voteRequest' && message.kind !== 'preVoteRequest') return true;
    return this.grants(message.position ?? new Uint8Array(0));
  }

  /** Asks the application whether a candidate with this position may have the vote. */
  grants(position: Uint8Array): boolean {
    try {
      if (!this.#handler.grantVote) return true;
      const answer: unknown = this.#handler.grantVote(position);
      if (typeof answer !== 'boolean') throw new TypeError(`it answered ${refused(answer)}, not true or false`);
      return answer;
    } catch (cause) {
      this.#reporter.callbackFailed('handler.grantVote', cause);
      return false;
    }
  }
}

/** Describes an answer that cannot be used. If it is a promise, its rejection must not end the process. */
function refused(answer: unknown): string {
  catchRejection(answer, () => undefined);
  return answer instanceof Promise ? 'a promise' : causeText(answer);
}
