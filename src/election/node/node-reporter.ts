import type { GraftError } from '../../base/errors.ts';
import type { Term } from '../../base/messages.ts';
import type { NodeEvents, StateChange } from '../../base/node-events.ts';
import type { OptionNames } from '../../base/options.ts';
import type { State } from '../../base/states.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { LogLevel, WriteLine } from '../../runtime/logger.ts';
import { Reporter } from '../../runtime/reporter.ts';
import type { Handler } from './handler.ts';
import { UserHooks } from './handler.ts';
import type { LeaderNotice } from './leader-watch.ts';
import type { Origin } from './tracer.ts';
import { CHANNELS } from './tracer.ts';

const NODE_EVENTS: OptionNames<NodeEvents> = {
  stateChange: true,
  elected: true,
  deposed: true,
  leaderChange: true,
  run: true,
  asyncError: true,
};

/** Reports a node's changes and errors: to the handler first, then to listeners, diagnostics channels and the logger. */
export class NodeReporter extends Reporter<NodeEvents> {
  readonly hooks: UserHooks;
  #origin: Origin | undefined;
  #reportedState: State = 'FOLLOWER';

  constructor(handler: Handler, clock: Clock) {
    super({ clock, events: NODE_EVENTS });
    this.hooks = new UserHooks(handler, this);
  }

  /** Starts logging and publishing. A node in a worker thread knows its id only after it has joined. */
  identify(origin: Origin, writeLine: WriteLine | undefined): void {
    const { cluster, id } = origin;
    this.#origin = origin;
    this.logTo({ writeLine, name: `graft ${cluster}/${id}`, fields: { cluster, id } });
  }

  stateChange(change: StateChange): void {
    const { from, to, term, reason } = change;
    this.#reportedState = to;
    this.hooks.stateChange(change);
    this.events.emit('stateChange', change);
    if (from === 'LEADER') this.events.emit('deposed', { term, reason });
    if (to === 'LEADER') this.events.emit('elected', { term });
    CHANNELS.stateChange.publish(this.#origin, { from, to, term, reason });
    this.log(levelOf(change), `${from} -> ${to} in term ${term} (${reason})`, { from, to, term, reason });
  }

  leaderChange({ leader, term }: NodeEvents['leaderChange']): void {
    this.events.emit('leaderChange', { leader, term });
    CHANNELS.leaderChange.publish(this.#origin, { leader, term });
    const text = leader === undefined ? 'no leader is known' : `${leader} leads`;
    this.log('info', `${text} in term ${term}`, { leader, term });
  }

  /** This is no error, since the nodes of a healthy cluster may start many seconds apart. */
  waitingFor({ voters, causes }: LeaderNotice): void {
    const noun = voters.length === 1 ? 'voter' : 'voters';
    const silence = voters.length === 0 ? [] : [`waiting for ${noun} ${voters.join(', ')}`];
    this.log('info', `no leader yet: ${[...silence, ...causes].join('; ')}`, { waitingFor: voters });
  }

  /**
   * Reports the final change, to `CLOSED`. It starts from the last reported state, since the user never saw a change
   * that a stalled disk held back.
   */
  closed(term: Term): StateChange {
    const change: StateChange = { from: this.#reportedState, to: 'CLOSED', term, reason: 'closed' };
    this.stateChange(change);
    return change;
  }

  protected override emitError(error: GraftError): boolean {
    const isHandled = this.hooks.asyncError(error);
    const hasListener = super.emitError(error);
    CHANNELS.error.publish(this.#origin, { code: error.code, error });
    return isHandled || hasListener;
  }
}

/** An unplanned loss of leadership is a warning. */
function levelOf({ from, to, reason }: StateChange): LogLevel {
  if (from === 'LEADER') return reason === 'steppedDown' || reason === 'closed' ? 'info' : 'warn';
  return to === 'LEADER' || to === 'CLOSED' ? 'info' : 'debug';
}
