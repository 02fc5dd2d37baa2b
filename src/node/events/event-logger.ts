import type { GraftError, GraftErrorCode } from '../../base/errors.js';
import type { ChangeReason } from '../../base/states.js';
import type { LogLevel, WriteLine } from '../../runtime/logger.js';
import type { StateChange } from './handlers/handler.js';
import type { Origin, TraceEvents } from './trace-events.js';

/** Reasons for which leadership ends on purpose. Any other reason is logged as a warning. */
const ON_PURPOSE: ReadonlySet<ChangeReason> = new Set(['steppedDown', 'closed']);

/** Errors that come from outside and that the node survives. They are logged as warnings; all others need a person. */
const WITHSTOOD: ReadonlySet<GraftErrorCode> = new Set([
  'DRIVER_DISCONNECTED',
  'MALFORMED_MESSAGE',
  'UNLISTED_VOTER',
  'NO_SUCCESSOR',
  'LOG_WRITE_HANGS',
  'EVENT_LOOP_BLOCKED',
  'TIMINGS_TOO_TIGHT',
  'TIMINGS_SLACK',
]);

/** Writes the changes of leadership and the errors of a node to the user's logger. */
export class EventLogger {
  readonly #write: WriteLine;
  readonly #origin: Pick<Origin, 'cluster' | 'id'>;
  readonly #name: string;

  constructor(write: WriteLine, { cluster, id }: Pick<Origin, 'cluster' | 'id'>) {
    this.#write = write;
    this.#origin = { cluster, id };
    this.#name = `graft ${cluster}/${id}`;
  }

  stateChange({ from, to, term, reason }: StateChange): void {
    const text = `${this.#name}: ${from} -> ${to} in term ${term} (${reason})`;
    this.#write(levelOf({ from, to, reason }), text, { ...this.#origin, from, to, term, reason });
  }

  leaderChange({ leader, term }: TraceEvents['graft-election:leader-change']): void {
    const text = leader === undefined ? 'no leader is known' : `${leader} leads`;
    this.#write('info', `${this.#name}: ${text} in term ${term}`, { ...this.#origin, leader, term });
  }

  error(error: GraftError): void {
    const { code, message } = error;
    // Pino and the tools that read its lines expect an error under `err`.
    const fields = { ...this.#origin, code, err: error };
    this.#write(errorLevel(code), `${this.#name}: ${code}: ${message}`, fields);
  }
}

/** The level at which an error is logged. */
export function errorLevel(code: GraftErrorCode): LogLevel {
  return WITHSTOOD.has(code) ? 'warn' : 'error';
}

function levelOf({ from, to, reason }: Pick<StateChange, 'from' | 'to' | 'reason'>): LogLevel {
  if (from === 'LEADER') return ON_PURPOSE.has(reason) ? 'info' : 'warn';
  return to === 'LEADER' || to === 'CLOSED' ? 'info' : 'debug';
}
