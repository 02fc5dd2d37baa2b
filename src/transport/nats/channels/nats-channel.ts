import { GraftError } from '../../../base/errors.js';
import type { Attempt } from '../../../runtime/timeouts.js';
import type { DriverContext } from '../../rpc-driver.js';
import { readClientFailure } from '../connection/client-failure.js';
import type { NatsConnectionLike, NatsMessageLike } from '../connection/connection-like.js';
import type { ConnectionEnd, ConnectionMonitor } from '../connection/connection-monitor.js';
import { OutageReports } from '../connection/outage-reports.js';
import type { EncodedHeaders } from './encoded-headers.js';
import { LastingSubscription } from './lasting-subscription.js';

/** A subject to listen to. */
export interface SubjectListener {
  readonly subject: string;
  /** Takes a message. If it throws, the error is reported. */
  readonly hear: (message: NatsMessageLike) => void;
  /**
   * Describes what is missing if the server refuses this subject, for an owner that can do without it. If absent, a
   * refusal makes the channel fail.
   */
  readonly withoutIt?: string;
}

/** Details of a message to publish. */
export interface Publication {
  /** Names the payload in errors: `a heartbeat`. */
  readonly what: string;
  readonly reply?: string;
  readonly headers?: EncodedHeaders;
}

/** The arguments of {@link NatsChannel.open}. */
export interface NatsChannelStart extends Pick<DriverContext, 'report' | 'ended'> {
  readonly connection: NatsConnectionLike;
  /** Follows that connection, for all its users. */
  readonly monitor: ConnectionMonitor;
  readonly attempt: Attempt;
  readonly subjects: readonly SubjectListener[];
  /**
   * Returns the kind of message that this channel publishes to `subject`; there are few kinds. Returns `undefined` for
   * a subject that it does not publish to: on a shared connection, somebody else may.
   */
  readonly kindOf: (subject: string) => string | undefined;
  /** Tells where the necessary permissions are documented. */
  readonly permissions: string;
}

/**
 * Listens to some subjects and publishes to others, over a connection that it never closes. Reports every problem that
 * the server or the client has with it.
 */
export class NatsChannel {
  readonly #start: Omit<NatsChannelStart, 'attempt'>;
  /** Undefined once the channel is open: it is of no more use, and takes a kilobyte. */
  #attempt: Attempt | undefined;
  readonly #outages: OutageReports;
  readonly #stopListening: () => void;
  readonly #subscriptions: LastingSubscription[] = [];
  #refusedKinds: Set<string> | undefined;
  #phase: 'starting' | 'open' | 'closed' = 'starting';
  #lastSendError: string | undefined;

  private constructor({ attempt, ...start }: NatsChannelStart) {
    this.#start = start;
    this.#attempt = attempt;
    const report = (error: GraftError): void => this.#report(error);
    this.#outages = new OutageReports({ report, ended: start.ended ?? report });
    this.#stopListening = start.monitor.listen({
      // While the channel starts, it waits for the connection to come back and reports nothing.
      lost: (reason) => this.#phase === 'open' && this.#outages.lost(start.connection.getServer(), reason),
      refused: (reason) => this.#phase === 'open' && this.#outages.refused(reason),
      gone: (end) => this.#gone(end),
      publishRefused: (subject) => this.#publishRefused(subject),
      complained: (complaint) => this.#complained(complaint),
    });
  }

  /**
   * Subscribes, and resolves when the server has every subscription.
   * @throws GraftError `DRIVER_FAILED`; the reason with which `attempt` was broken off. No subscription is left then.
   */
  static async open(start: NatsChannelStart): Promise<NatsChannel> {
    const channel = new NatsChannel(start);
    try {
      await channel.#listen(start.attempt);
      return channel;
    } catch (error) {
      channel.#end();
      throw error;
    }
  }

  get isOpen(): boolean {
    return this.#phase === 'open';
  }

  /** {@inheritDoc Channel.longestPayload} */
  get longestPayload(): number | undefined {
    return this.#start.connection.info?.max_payload;
  }

  /** Publishes `payload`, or reports that this failed. */
  publish(subject: string, payload: Uint8Array, { what, reply = '', headers }: Publication): void {
    try {
      this.#send(subject, payload, headers === undefined ? { reply } : { reply, headers });
      this.#lastSendError = undefined;
    } catch (cause) {
      // Reported once. A draining connection refuses every heartbeat, ten times a second.
      const text = `${what} could not be sent on ${subject}: ${readClientFailure(cause).text}`;
      if (text !== this.#lastSendError) this.#report(new GraftError('DRIVER_FAILED', text, { cause }));
      this.#lastSendError = text;
    }
  }

  /** Publishes an answer to a question. A failure is not reported: the asker then counts this process as missing. */
  answer(subject: string, payload: Uint8Array): void {
    try {
      this.#send(subject, payload, {});
    } catch {
      // The connection is draining, or the answer is too long for the server.
    }
  }

  /** Ends the subscriptions, then waits until everything that was sent has left. Never rejects. */
  async close(attempt: Attempt): Promise<void> {
    const hasSent = this.#start.monitor.isUp;
    this.#end();
    if (!hasSent) return;
    try {
      await attempt.settle(this.#start.connection.flush());
    } catch {
      // The server is silent or gone. Messages that are still under way are lost, as any message may be.
    }
  }

  async #listen(attempt: Attempt): Promise<void> {
    const { connection, subjects } = this.#start;
    attempt.check();
    if (connection.isClosed()) {
      throw new GraftError('DRIVER_FAILED', 'the NATS connection is closed: hand the driver an open one');
    }
    try {
      for (const each of subjects) this.#subscribe(each);
    } catch (cause) {
      throw new GraftError(
        'DRIVER_FAILED',
        `the NATS connection refuses subscriptions: ${readClientFailure(cause).text}`,
        { cause },
      );
    }
    await attempt.settle(this.#roundTrip());
    // A complaint of the server can come in the same packet as its answer to the flush, and takes a few promises longer
    // to get here.
    await attempt.settle(new Promise((resolve) => setImmediate(resolve)));
    this.#phase = 'open';
    this.#attempt = undefined;
  }

  #subscribe(heard: SubjectListener): void {
    const { connection, permissions } = this.#start;
    const { subject, withoutIt } = heard;
    const refused = (cause: Error): void => {
      const text = `the server does not let this user subscribe to ${subject}`;
      if (withoutIt === undefined) this.#fail(`${text}; ${permissions}`, cause);
      else this.#report(new GraftError('DRIVER_FAILED', `${text}: ${withoutIt}; ${permissions}`, { cause }));
    };
    const hear = (message: NatsMessageLike): void => this.#hear(heard, message);
    this.#subscriptions.push(new LastingSubscription({ connection, subject, hear, refused }));
  }

  /**
   * Waits until the server has accepted or refused every subscription. It works in order, so its answer to a flush
   * tells.
   */
  async #roundTrip(): Promise<void> {
    for (;;) {
      const reconnected = this.#start.monitor.nextReconnect();
      try {
        return await this.#start.connection.flush();
      } catch {
        // The client has lost the connection. When it is back, it sends the subscriptions again, so the flush is
        // repeated too.
        await reconnected;
      }
    }
  }

  /** Runs inside the client's read loop. An error that escaped from here would end all reading on the connection. */
  #hear({ subject, hear }: SubjectListener, message: NatsMessageLike): void {
    if (this.#phase === 'closed') return;
    try {
      hear(message);
    } catch (cause) {
      const text = `a message on ${subject} could not be handled`;
      this.#report(cause instanceof GraftError ? cause : new GraftError('INTERNAL', text, { cause }));
    }
  }

  /**
   * Sends nothing while the connection is down. The client would buffer it, and deliver it seconds later as if it were
   * new.
   */
  #send(subject: string, payload: Uint8Array, options: Omit<Publication, 'what'>): void {
    if (this.#phase === 'open' && this.#start.monitor.isUp) this.#start.connection.publish(subject, payload, options);
  }

  #publishRefused(subject: string): void {
    const kind = this.#start.kindOf(subject);
    // Reported once for each kind, not for each subject: subjects contain ids, of which there is no end.
    if (kind === undefined || this.#refusedKinds?.has(kind)) return;
    this.#refusedKinds ??= new Set();
    this.#refusedKinds.add(kind);
    this.#fail(`the server does not let this user publish to ${subject}; ${this.#start.permissions}`);
  }

  #complained(complaint: string): void {
    // Once the channel is open, a complaint that matters ends the connection, and that is reported.
    if (this.#phase === 'starting') this.#fail(`the NATS server refused the subscriptions: ${complaint}`);
  }

  #gone(end: ConnectionEnd): void {
    if (this.#phase === 'open') this.#outages.gone(end);
    else this.#fail('the NATS connection is closed: hand the driver an open one', end.reason);
  }

  /** Handles an error that makes the channel useless. It ends a start that is under way. Later it is reported. */
  #fail(text: string, cause?: Error): void {
    const error = new GraftError('DRIVER_FAILED', text, { cause });
    if (this.#phase === 'starting') this.#attempt?.breakOff(error);
    else this.#report(error);
  }

  #report(error: GraftError): void {
    if (this.#phase === 'closed') return;
    try {
      this.#start.report(error);
    } catch {
      // `report` promised not to throw. This may be the client's read loop: an error here would make every user of the
      // connection deaf.
    }
  }

  #end(): void {
    this.#phase = 'closed';
    this.#stopListening();
    for (const subscription of this.#subscriptions) subscription.end();
    this.#subscriptions.length = 0;
  }
}
