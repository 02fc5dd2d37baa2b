import type { GraftError, GraftErrorCode } from '../../base/errors.js';
import type { Term } from '../../base/messages.js';
import type { OnIgnored } from '../../base/options.js';
import type { State } from '../../base/states.js';
import type { Clock } from '../../runtime/clock.js';
import { GuardedEvents, NODE_EVENTS } from '../../runtime/events.js';
import { ErrorReports } from '../../runtime/reporter.js';
import { warn, warnIgnoredOnce } from '../../runtime/warnings.js';
import type { EventLogger } from './event-logger.js';
import type { Handler, StateChange } from './handlers/handler.js';
import type { TraceEvents } from './trace-events.js';
import type { Tracer } from './tracer.js';
import { UserHooks } from './user-hooks.js';

/** Receivers of a node's events, beside its handler and its listeners. */
export interface EventSinks {
  readonly trace: Pick<Tracer, 'stateChange' | 'leaderChange' | 'error'>;
  readonly logger: EventLogger | undefined;
}

/**
 * Tells the user about changes and errors: the handler first, then listeners, then the diagnostics channels and the
 * logger.
 */
export class Notifier {
  readonly hooks: UserHooks;
  readonly events: GuardedEvents;
  /** Warns about arguments of the node's methods that have no effect. */
  readonly warnIgnored: OnIgnored = warnIgnoredOnce();
  readonly #reports: ErrorReports;
  readonly #eventSinks: EventSinks;
  #told: State = 'FOLLOWER';

  constructor(handler: Handler, clock: Clock, eventSinks: EventSinks) {
    this.#eventSinks = eventSinks;
    this.#reports = new ErrorReports(clock, (error) => this.#deliver(error));
    this.hooks = new UserHooks(handler, { report: (error, source) => this.#reports.report(error, source), warn });
    this.events = new GuardedEvents((what, call) => this.hooks.guard(what, call), NODE_EVENTS, this.warnIgnored);
  }

  /** The number of errors of each code. */
  get errorCounts(): Partial<Record<GraftErrorCode, number>> {
    return this.#reports.counts();
  }

  /** Reports an error. See {@link ErrorReports.report} for `source`. */
  report(error: GraftError, source?: string): void {
    this.#reports.report(error, source);
  }

  /** Passes on an error that was reported and counted elsewhere. */
  pass(error: GraftError): void {
    this.#deliver(error);
  }

  change(change: StateChange): void {
    const { from, to, term, reason } = change;
    this.#told = to;
    this.hooks.stateChange(change);
    this.events.emit('stateChange', change);
    if (from === 'LEADER') this.events.emit('deposed', { term, reason });
    if (to === 'LEADER') this.events.emit('elected', { term });
    this.#eventSinks.trace.stateChange(change);
    this.#log((journal) => journal.stateChange(change));
  }

  leaderChange(known: TraceEvents['graft-election:leader-change']): void {
    this.events.emit('leaderChange', known);
    this.#eventSinks.trace.leaderChange(known);
    this.#log((journal) => journal.leaderChange(known));
  }

  /**
   * Reports the change to `CLOSED`, the last one. It starts from the last state that was reported: a change that a
   * hanging disk held back was never seen by anybody.
   */
  closed(term: Term): void {
    this.change({ from: this.#told, to: 'CLOSED', term, reason: 'closed' });
  }

  #deliver(error: GraftError): void {
    const heard = this.hooks.asyncError(error);
    const listened = this.events.emit('asyncError', error);
    this.#eventSinks.trace.error(error);
    this.#log((journal) => journal.error(error));
    // No error is lost. Without a listener it becomes a warning of the process.
    if (!heard && !listened && this.#eventSinks.logger === undefined) warn(error);
  }

  /** The logger is the user's code, so an error that it throws is reported too. */
  #log(write: (journal: EventLogger) => void): void {
    const { logger } = this.#eventSinks;
    if (logger !== undefined) this.hooks.guard('logger', () => write(logger));
  }
}
