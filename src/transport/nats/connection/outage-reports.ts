import { GraftError } from '../../../base/errors.js';
import type { DriverContext } from '../../rpc-driver.js';
import { type ClientFailure, readClientFailure } from './client-failure.js';
import type { ConnectionEnd } from './connection-monitor.js';

/** The number of different reasons that are reported in one outage. A server could invent any number of them. */
const MOST_REASONS = 8;

/**
 * Reports the loss of a connection, and why it does not come back. Each reason is reported once an outage, with advice.
 */
export class OutageReports {
  readonly #context: Required<Pick<DriverContext, 'report' | 'ended'>>;
  readonly #reasons = new Set<string>();

  constructor(context: Required<Pick<DriverContext, 'report' | 'ended'>>) {
    this.#context = context;
  }

  lost(server: string, reason: ClientFailure | undefined): void {
    this.#reasons.clear();
    const why = reason === undefined ? '' : ` (${reason.text})`;
    const text = `the connection to NATS at ${server} is lost${why}; nothing is sent until it is back`;
    this.#context.report(new GraftError('DRIVER_DISCONNECTED', text));
  }

  refused({ kind, text }: ClientFailure): void {
    if (this.#reasons.has(text) || this.#reasons.size >= MOST_REASONS) return;
    this.#reasons.add(text);
    const advice = kind === 'login' ? '; see that the server knows the user, and that the credentials are valid' : '';
    const report = `NATS does not let this node in again: ${text}; it keeps trying${advice}`;
    this.#context.report(new GraftError('DRIVER_DISCONNECTED', report));
  }

  /**
   * Reports that the connection is closed for good. Only one that was handed over can be. The node cannot go on without
   * it.
   */
  gone(end: ConnectionEnd): void {
    const text = `the NATS connection is closed for good: ${adviceFor(end)}`;
    this.#context.ended(new GraftError('DRIVER_CLOSED', text, { cause: end.reason }));
  }
}

function adviceFor({ reason, wasLost }: ConnectionEnd): string {
  if (reason === undefined) {
    return wasLost
      ? 'it was lost, and its client does not reconnect; connect without reconnect: false'
      : 'this program has closed it; close a node before its connection';
  }
  const { kind, text } = readClientFailure(reason);
  const gaveUp = `its client gave up (${text})`;
  if (kind === 'login') {
    return `${gaveUp}; connect with ignoreAuthErrorAbort: true and maxReconnectAttempts: -1, and with an authenticator that reads renewed credentials`;
  }
  if (kind === 'away') return `${gaveUp}; connect with maxReconnectAttempts: -1`;
  return `${gaveUp}; connect with maxReconnectAttempts: -1, and with an authenticator that never throws`;
}
