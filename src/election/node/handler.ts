import { types } from 'node:util';
import { fullCauseText, GraftError } from '../../base/errors.ts';
import type { Message } from '../../base/messages.ts';
import type { StateChange } from '../../base/node-events.ts';
import { invalidOption } from '../../base/options.ts';
import { catchRejection, type Reporter } from '../../runtime/reporter.ts';
import { warn } from '../../runtime/warnings.ts';
import { checkSpelling, isObjectLiteral, NODE_STARTED, notAHook } from './hook-names.ts';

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

type InternalHandler = Handler & { [NODE_STARTED]?(): void };

export const REPORT_HOOKS = ['stateChange', 'asyncError'] as const;
export const VOTE_HOOKS = ['currentState', 'grantVote'] as const;
const HOOKS: readonly (keyof Handler)[] = [...REPORT_HOOKS, ...VOTE_HOOKS];

/**
 * Checks the handler of a replica, whose log decides about votes. A method `currentState` is the application's own there.
 * @throws GraftError `INVALID_OPTION`
 */
export function withoutVoteHooks(given: InternalHandler | undefined): InternalHandler {
  const handler = given ?? {};
  checkHandler(handler, REPORT_HOOKS);
  if (handler.grantVote) {
    const advice = 'remove it, since a replica votes only for a candidate whose log is up to date';
    throw new GraftError('INVALID_OPTION', `handler.grantVote is not a hook of a replica: ${advice}`);
  }
  return {
    ...(handler.stateChange && { stateChange: (change) => handler.stateChange?.(change) }),
    ...(handler.asyncError && { asyncError: handler.asyncError.bind(handler) }),
    [NODE_STARTED]: () => handler[NODE_STARTED]?.(),
  };
}

/** @throws GraftError `INVALID_OPTION` if `handler` is not an object, or has a hook that would never be called. */
export function checkHandler(handler: Handler, hooks = HOOKS): void {
  if (typeof handler !== 'object' || handler === null) {
    throw invalidOption('handler', handler, 'give a ChanHandler or a Handler, or none');
  }
  checkHooks(handler, 'handler', hooks);
  // A class may be a service, with callers of its own for such methods.
  if (!isObjectLiteral(handler)) return;
  const hasHook = HOOKS.some((hook) => handler[hook]);
  for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(handler))) {
    if (typeof value !== 'function' || name.startsWith('_')) continue;
    const meant = hooks.find((hook) => !handler[hook] && name.toLowerCase().endsWith(hook.toLowerCase()));
    if (meant !== undefined) throw notAHook('handler', name, meant);
    // A hook may pass events to listeners itself.
    const isForStateChange = !handler.stateChange && /^(on)?(elected|deposed|leaderChange)$/i.test(name);
    if (!isForStateChange && (hasHook || !/^on[A-Z]/.test(name))) continue;
    const advice = `the hooks are ${hooks.join(', ')}; listen to events with on()`;
    throw new GraftError('INVALID_OPTION', `handler.${name} is not a hook: ${advice}`);
  }
}

/**
 * Checks that the `hooks` of `owner` are spelled correctly, and are functions or absent: `undefined`, `null` or `false`.
 * Messages call the owner `what`.
 * @throws GraftError `INVALID_OPTION`
 */
export function checkHooks(owner: Handler, what: string, hooks: readonly (keyof Handler)[]): void {
  checkSpelling(owner, what, hooks);
  for (const name of hooks) {
    const hook: unknown = Reflect.get(owner, name);
    if (types.isAsyncFunction(hook) && VOTE_HOOKS.some((each) => each === name)) {
      throw new GraftError('INVALID_OPTION', `${what}.${name} is async, but a vote cannot wait: make it synchronous`);
    }
    if (hook === undefined || hook === null || hook === false || typeof hook === 'function') continue;
    throw invalidOption(`${what}.${name}`, hook, 'give a function');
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
