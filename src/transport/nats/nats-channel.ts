import { GraftError } from '../../base/errors.js';
import { Attempt, TimeLimit } from '../../runtime/timeouts.js';
import type { Channel, ChannelContext } from '../channel-driver.js';
import type { DriverContext } from '../rpc-driver.js';
import type { NatsConnectionLike, NatsMessageLike, NatsSubscriptionLike } from './connection-like.js';
import type { ConnectionEnd, ConnectionMonitor } from './connection-monitor.js';
import { OutageReports, readClientFailure } from './connection-monitor.js';
import { NatsLink } from './nats-link.js';
import type { NatsSource } from './options.js';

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
    if (this.#phase === 'starting') this.#attempt?.abort(error);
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

/** Milliseconds from a refusal to the next try. */
const RETRY_MS = 2_000;

export interface LastingSubscriptionStart {
  readonly connection: NatsConnectionLike;
  readonly subject: string;
  /** Takes a message. Runs inside the client's read loop, so it must not throw. */
  readonly hear: (message: NatsMessageLike) => void;
  /**
   * Hears that the server does not let this user subscribe. Called once, and again only after a try has succeeded. Must
   * not throw.
   */
  readonly refused: (error: Error) => void;
}

/**
 * A subscription that is tried again after the server has refused it. When a permission is taken away, the subscription
 * ends, and neither the server nor the client restores it when the permission is given back.
 */
export class LastingSubscription {
  readonly #start: LastingSubscriptionStart;
  #subscription: NatsSubscriptionLike | undefined;
  #retry: TimeLimit | undefined;
  #isRefused = false;
  #hasEnded = false;

  constructor(start: LastingSubscriptionStart) {
    this.#start = start;
    this.#subscribe();
  }

  end(): void {
    this.#hasEnded = true;
    this.#retry?.end();
    this.#subscription?.unsubscribe();
  }

  #subscribe(): void {
    const { connection, subject, hear } = this.#start;
    const callback = (error: Error | null, message: NatsMessageLike): void => {
      if (error === null) hear(message);
      else this.#onRefused(error);
    };
    this.#subscription = connection.subscribe(subject, { callback });
  }

  #onRefused(error: Error): void {
    if (this.#hasEnded) return;
    if (!this.#isRefused) this.#start.refused(error);
    this.#isRefused = true;
    this.#retry?.end();
    this.#retry = new TimeLimit(RETRY_MS, () => void this.#tryAgain());
  }

  async #tryAgain(): Promise<void> {
    const retry = this.#retry;
    try {
      this.#subscription?.unsubscribe();
      this.#subscribe();
      // The server works in order: it would refuse the subscription before it answers this flush. The refusal then
      // needs a few more promises to get here.
      await this.#start.connection.flush();
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#retry === retry) this.#isRefused = false;
    } catch {
      // The connection is away, closed or draining. Its owner hears of that elsewhere, and of a refusal when it is
      // back.
    }
  }
}

/**
 * Headers of a message, as the connections of both client packages take them. They ask for the bytes only, so no
 * package is needed to make headers.
 */
export class EncodedHeaders {
  readonly #headers: Readonly<Record<string, string>>;

  /** @param headers the names with their values. Neither may contain a line break. */
  constructor(headers: Readonly<Record<string, string>>) {
    this.#headers = headers;
  }

  encode(): Uint8Array {
    const lines = Object.entries(this.#headers).map(([name, value]) => `${name}: ${value}\r\n`);
    return new TextEncoder().encode(`NATS/1.0\r\n${lines.join('')}\r\n`);
  }
}

/** The time limits of opening and closing, in milliseconds. */
export interface NatsChannelsLimits {
  readonly openTimeoutMs: number;
  readonly closeTimeoutMs: number;
}

/** The arguments of a channel; the connection is that of the link. */
export type SharedChannelStart = Omit<NatsChannelStart, 'connection' | 'monitor' | 'attempt'>;

/** Work that has to be done on a new channel before it is of use. */
export interface ChannelPreparation {
  /** Rejects with the reason of `attempt` if that is broken off. */
  readonly run: (channel: NatsChannel, attempt: Attempt) => Promise<void>;
  /** The reason why it takes so long, in words; empty if there is none. */
  readonly obstacle: string;
}

/** An open channel on a shared connection. */
export interface SharedChannel {
  readonly channel: NatsChannel;
  /** Closes the channel, and the connection if nobody else uses it; see `Channel.close`. */
  readonly close: () => Promise<void>;
}

/** Opens channels that share one connection, that of a {@link NatsLink}. */
export class NatsChannels {
  readonly #link: NatsLink;
  readonly #limits: NatsChannelsLimits;

  constructor(source: NatsSource | NatsLink, limits: NatsChannelsLimits) {
    this.#link = source instanceof NatsLink ? source : new NatsLink(source);
    this.#limits = limits;
  }

  /** {@inheritDoc ChannelDriver.openChannel} */
  async open(context: ChannelContext, signal: AbortSignal | undefined): Promise<Channel> {
    const published = new RecentSubjects();
    const { channel, close } = await this.openNatsChannel(startOf(context, published), signal);
    return {
      get longestPayload() {
        return channel.longestPayload;
      },
      // The clients hand messages to iterators that read them later, so they cannot use their memory again.
      payloadsMayBeKept: true,
      publish: (subject, payload) => {
        published.note(subject);
        channel.publish(subject, payload, { what: `${payload.length} bytes` });
      },
      close,
    };
  }

  /**
   * Opens a channel that can do more than those of other transports: publish with headers, and with a reply subject.
   */
  async openNatsChannel(
    start: SharedChannelStart,
    signal: AbortSignal | undefined,
    preparation?: ChannelPreparation,
  ): Promise<SharedChannel> {
    const attempt = this.#attempt(this.#limits.openTimeoutMs, signal, preparation);
    let isPrepared = false;
    const report = (error: GraftError): void => {
      // A missing permission. The preparation would wait for its answers in vain.
      if (!isPrepared && error.code === 'DRIVER_FAILED') attempt.abort(error);
      else start.report(error);
    };
    try {
      const linked = await this.#link.use({ report: start.report, attempt });
      let channel: NatsChannel | undefined;
      try {
        channel = await NatsChannel.open({ ...start, ...linked, report, attempt });
        await preparation?.run(channel, attempt);
        isPrepared = true;
        return this.#share(channel);
      } catch (error) {
        await this.#release(channel);
        throw error;
      }
    } finally {
      attempt.end();
    }
  }

  #share(channel: NatsChannel): SharedChannel {
    let closed: Promise<void> | undefined;
    const close = (): Promise<void> => {
      closed ??= this.#release(channel);
      return closed;
    };
    return { channel, close };
  }

  /**
   * Closes `channel`, and then the connection if no other channel uses it. Does not wait for a silent server longer
   * than `closeTimeoutMs`.
   */
  async #release(channel?: NatsChannel): Promise<void> {
    const closing = this.#attempt(this.#limits.closeTimeoutMs);
    await channel?.close(closing);
    await closing.settle(this.#link.release()).catch(() => undefined);
    closing.end();
  }

  #attempt(limitMs: number, signal?: AbortSignal, preparation?: ChannelPreparation): Attempt {
    const expired = (): GraftError => {
      const obstacle = preparation?.obstacle ?? '';
      return obstacle === '' ? this.#link.expired(limitMs) : new GraftError('DRIVER_FAILED', obstacle);
    };
    return new Attempt({ limitMs, expired, signal });
  }
}

function startOf(
  { subjects, receive, report, ended, permissions }: ChannelContext,
  published: Pick<RecentSubjects, 'has'>,
): SharedChannelStart {
  return {
    report,
    ended,
    subjects: subjects.map((subject) => ({ subject, hear: (message) => receive(message.subject, message.data) })),
    // The kind is the first two tokens. There are few of those, and a refused permission is reported once for each
    // kind.
    kindOf: (subject) => (published.has(subject) ? subject.split('.', 2).join('.') : undefined),
    permissions,
  };
}

/** The number of subjects that are kept: some 100 KB. */
const MOST = 1_000;

/**
 * The subjects to which a channel published last. They tell which refusals of the server are meant for this channel:
 * others may publish over the same connection. A refusal comes one round trip after the message, so old subjects can be
 * forgotten.
 */
export class RecentSubjects {
  /** In the order of their last use. */
  readonly #subjects = new Set<string>();
  #newest: string | undefined;

  note(subject: string): void {
    if (subject === this.#newest) return;
    this.#newest = subject;
    this.#subjects.delete(subject);
    this.#subjects.add(subject);
    if (this.#subjects.size <= MOST) return;
    const [oldest] = this.#subjects;
    if (oldest !== undefined) this.#subjects.delete(oldest);
  }

  has(subject: string): boolean {
    return this.#subjects.has(subject);
  }
}
