import { fullCauseText, GraftError } from '../base/errors.js';
import type { Message } from '../base/messages.js';
import type { StateChange } from '../base/node-events.js';
import { invalidOption, nearestName, type OptionNames } from '../base/options.js';
import { warnAboutFromTo } from '../runtime/events.js';
import { catchRejection, type Reporter } from '../runtime/reporter.js';
import { warn, warnIgnored } from '../runtime/warnings.js';

/**
 * The application's hooks, all optional. They are called on the event loop, one at a time, and are never awaited. An
 * error that a hook throws is reported as `HANDLER_FAILED` and has no other effect.
 */
export interface Handler {
  /** The state has changed. When leadership is lost, this is called before anything else happens. */
  stateChange?(change: StateChange): void;
  /**
   * Receives errors that no call could throw. Return `false` if the error was not handled: it then becomes a process
   * warning, as it does without this hook.
   */
  asyncError?(error: GraftError): unknown;
  /**
   * Returns the application's position, at most 32 KiB. It is sent with this node's vote requests (rule 13, application
   * position). If this throws, the node does not campaign: a node that does not know its own position should not lead.
   */
  currentState?(): Uint8Array | undefined;
  /**
   * Decides whether a candidate with this position may have this node's vote (rule 13, application position). The
   * position is empty if the candidate sent none. Must be synchronous: anything but `true` rejects the request, a
   * promise included. Default: `true`.
   */
  grantVote?(position: Uint8Array): boolean;
}

/** The key of an internal hook, by which a `ChanHandler` learns that another node has started with it. */
export const NODE_STARTED = Symbol.for('graft-election.nodeStarted');

type InternalHandler = Handler & { [NODE_STARTED]?(): void };

/** Leaves out `currentState` and `grantVote`, for a replica, whose log decides about votes. */
export function withoutVoteHooks(handler: InternalHandler | undefined): InternalHandler {
  // checkHandler() will see only the wrapper.
  warnAboutFromTo(handler?.stateChange, 'handler.stateChange');
  warnAboutGoNames(Object(handler), 'handler', ['stateChange', 'asyncError']);
  const asyncError = handler?.asyncError?.bind(handler);
  return {
    ...(asyncError && { asyncError }),
    stateChange: (change) => handler?.stateChange?.(change),
    [NODE_STARTED]: () => handler?.[NODE_STARTED]?.(),
  };
}

const HOOKS: OptionNames<Handler> = { stateChange: true, asyncError: true, currentState: true, grantVote: true };

/**
 * Warns about a misspelled hook, which would silently never be called. A class may have other methods, so it is checked
 * only for Go's names.
 * @throws GraftError `INVALID_OPTION` if `handler` is not an object, or has a hook that is not a function.
 */
export function checkHandler(handler: Handler): void {
  if (typeof handler !== 'object' || handler === null) {
    throw invalidOption('handler', handler, 'give a ChanHandler or a Handler, or none');
  }
  checkHooks(handler, 'handler');
  warnAboutFromTo(handler.stateChange, 'handler.stateChange');
  if (Object.getPrototypeOf(handler) !== Object.prototype) {
    warnAboutGoNames(handler, 'handler', Object.keys(HOOKS));
    return;
  }
  for (const [name, value] of Object.entries(handler)) {
    if (typeof value !== 'function' || Object.hasOwn(HOOKS, name)) continue;
    const meant = nearestName(name, Object.keys(HOOKS));
    const advice =
      meant === undefined
        ? `there are ${Object.keys(HOOKS).join(', ')}; listen to events with node.on(), and put your own methods into a class`
        : `did you mean ${meant}?`;
    warnIgnored(new GraftError('INVALID_OPTION', `handler.${name} is not a hook: ${advice}`));
  }
}

/**
 * Checks that the hooks of `owner` are functions, or absent: `undefined`, `null` or `false`. Messages call it `what`.
 * @throws GraftError `INVALID_OPTION`
 */
export function checkHooks(owner: Handler, what: string): void {
  for (const name of Object.keys(HOOKS)) {
    const hook: unknown = Reflect.get(owner, name);
    if (hook === undefined || hook === null || hook === false || typeof hook === 'function') continue;
    throw invalidOption(`${what}.${name}`, hook, 'give a function');
  }
}

/** Warns about each of `hooks` that `owner` has only with a capital letter, as in Go graft. */
export function warnAboutGoNames(owner: object, what: string, hooks: readonly string[]): void {
  for (const hook of hooks) {
    const goName = hook.charAt(0).toUpperCase() + hook.slice(1);
    if (Reflect.get(owner, hook) || !(goName in owner) || typeof Reflect.get(owner, goName) !== 'function') continue;
    warnIgnored(new GraftError('INVALID_OPTION', `${what}.${goName} is not a hook: did you mean ${hook}?`));
  }
}

/** Half of the maximum message size. */
const MAX_POSITION_BYTES = 32_768;

type HookReporter = Pick<Reporter, 'guard' | 'callbackFailed'>;

/** Calls the user's hooks. Errors that they throw, or reject with, reach neither the election nor the process. */
export class UserHooks {
  readonly #handler: InternalHandler;
  readonly #reporter: HookReporter;

  constructor(handler: Handler, reporter: HookReporter) {
    this.#handler = handler;
    this.#reporter = reporter;
  }

  /** Call this only once `CLOSED` is certain to follow, or the readers of a `ChanHandler` would never end. */
  started(): void {
    this.#reporter.guard('handler', () => this.#handler[NODE_STARTED]?.());
  }

  stateChange(change: StateChange): void {
    if (this.#handler.stateChange)
      this.#reporter.guard('handler.stateChange', () => this.#handler.stateChange?.(change));
  }

  /** @returns whether the user has handled the error. */
  asyncError(error: GraftError): boolean {
    const onFailure = (cause: unknown): void => {
      const text = `handler.asyncError failed: ${fullCauseText(cause)}; it was called with: ${error.message}`;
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
   * The application's position for a vote request, or `unknown` if the hook fails, in which case the node must not
   * campaign. Returns a copy, since requests are retransmitted and the application may reuse its buffer.
   */
  position(): Uint8Array | undefined | 'unknown' {
    try {
      const position: unknown = this.#handler.currentState ? this.#handler.currentState() : undefined;
      if (position === undefined) return undefined;
      if (!(position instanceof Uint8Array))
        throw new TypeError(`it returned ${describeInvalid(position)}, not a Uint8Array`);
      if (position.length > MAX_POSITION_BYTES) {
        throw new RangeError(`it returned ${position.length} bytes, and ${MAX_POSITION_BYTES} is the maximum`);
      }
      return position.length === 0 ? undefined : new Uint8Array(position);
    } catch (cause) {
      this.#reporter.callbackFailed('handler.currentState', cause);
      return 'unknown';
    }
  }

  /** The result of {@link grants} for a vote request, and true for any other message. */
  grantVote(message: Message): boolean {
    if (message.kind !== 'voteRequest' && message.kind !== 'preVoteRequest') return true;
    return this.grants(message.position ?? new Uint8Array(0));
  }

  /** Asks the application whether a candidate with this position may have the vote (rule 13, application position). */
  grants(position: Uint8Array): boolean {
    try {
      if (!this.#handler.grantVote) return true;
      const answer: unknown = this.#handler.grantVote(position);
      if (typeof answer !== 'boolean') throw new TypeError(`it answered ${describeInvalid(answer)}, not true or false`);
      return answer;
    } catch (cause) {
      this.#reporter.callbackFailed('handler.grantVote', cause);
      return false;
    }
  }
}

/** Describes an invalid return value. If it is a promise, its rejection must not end the process. */
function describeInvalid(answer: unknown): string {
  catchRejection(answer, () => undefined);
  return answer instanceof Promise ? 'a promise' : fullCauseText(answer);
}
