import { randomUUID } from 'node:crypto';
import { GraftError } from '../../base/errors.js';
import { parseNodeId } from '../../base/names.js';
import { Attempt } from '../../runtime/timeouts.js';
import type { Arrival, AskFailure, Inquirer, Question } from '../control/inquirer.js';
import { encodeQuestion } from '../control/protocol.js';
import { isNatsConnection, type NatsConnectionLike } from './connection-like.js';
import { ConnectionMonitor, readClientFailure } from './connection-monitor.js';
import { checkLimit, checkSource, type NatsSource, tolerantSource } from './options.js';
import { OwnConnection } from './own-connection/own-connection.js';
import { ClusterSubjects } from './subjects.js';

interface Opened {
  readonly connection: NatsConnectionLike;
  readonly monitor: ConnectionMonitor;
  readonly stopListening: () => void;
  /** True if the inquirer opened the connection, and so has to close it. */
  readonly isOwn: boolean;
}

/**
 * Asks nodes over NATS. It uses a connection that is handed over and still belongs to the caller, or opens one of its
 * own. It needs permission to publish to the cluster's `status` and `*.step_down`, and to subscribe to its `*.answer`,
 * and nothing else (docs/reference/nats.md).
 */
export class NatsInquirer implements Inquirer {
  readonly #source: NatsSource;
  readonly #openTimeoutMs: number;
  #opening: Promise<Opened> | undefined;
  #opened: Opened | undefined;
  #closing: Promise<void> | undefined;
  #obstacle: string | undefined;
  /** Called when the server refuses what was published. The key is the subject. */
  readonly #refused = new Map<string, (reason: string) => void>();

  /**
   * @param source as a `NatsRpcDriver` takes it.
   * @param limits `openTimeoutMs`: milliseconds that `open` may take, 1 to 2^31 - 1, default 5000.
   * @throws GraftError `INVALID_OPTION`.
   */
  constructor(source: NatsSource, limits: { readonly openTimeoutMs?: number } = {}) {
    this.#source = checkSource(tolerantSource(source));
    this.#openTimeoutMs = checkLimit('openTimeoutMs', limits.openTimeoutMs ?? 5_000);
  }

  /** {@inheritDoc Inquirer.open} */
  async open(signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    if (this.#closing !== undefined) throw new GraftError('DRIVER_FAILED', 'this NatsInquirer is closed: make another');
    this.#opening ??= this.#open(signal);
    try {
      this.#opened = await this.#opening;
    } catch (error) {
      this.#opening = undefined;
      throw error;
    }
  }

  /** {@inheritDoc Inquirer.ask} */
  ask(
    { cluster, inquiry, of, body }: Question,
    hear: (arrival: Arrival) => void,
    signal: AbortSignal,
    fail: (failure: AskFailure) => void = () => undefined,
  ): void {
    const { connection } = this.#assertUp();
    const subjects = new ClusterSubjects(cluster, { interop: false });
    // Each question has its own subject for answers, so that a late answer to an earlier question is not taken for one
    // to this.
    const reply = subjects.answerTo(parseNodeId(randomUUID()));
    const askedAtMs = performance.now();
    const callback = (error: Error | null, message: { readonly data: Uint8Array }) => {
      if (error !== null) {
        this.#obstacle = `the server does not let this user subscribe to ${reply}`;
        if (of !== undefined) fail({ of, reason: this.#obstacle, mayBeTaken: true });
      } else if (!signal.aborted) hear({ payload: message.data, roundTripMs: performance.now() - askedAtMs });
    };
    try {
      const subscription = connection.subscribe(reply, { callback });
      signal.addEventListener('abort', () => subscription.unsubscribe(), { once: true });
      if (inquiry === 'status') connection.publish(subjects.inquiryOfAll(inquiry), encodeQuestion(body), { reply });
      else if (of !== undefined) {
        const subject = subjects.inquiryOf(of, inquiry);
        this.#refused.set(subject, (reason) => fail({ of, reason, mayBeTaken: false }));
        signal.addEventListener('abort', () => this.#refused.delete(subject), { once: true });
        connection.publish(subject, encodeQuestion(body), { reply });
      }
    } catch (cause) {
      throw new GraftError('DRIVER_FAILED', `the NATS connection refuses questions: ${readClientFailure(cause).text}`, {
        cause,
      });
    }
  }

  /** {@inheritDoc Inquirer.obstacle} */
  get obstacle(): string | undefined {
    return this.#obstacle;
  }

  /** {@inheritDoc Inquirer.close} */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #open(signal: AbortSignal | undefined): Promise<Opened> {
    const source = this.#source;
    if (isNatsConnection(source)) return this.#follow(source, { isOwn: false });
    const limitMs = this.#openTimeoutMs;
    const expired = () => new GraftError('DRIVER_FAILED', `the NATS server did not answer within ${limitMs} ms`);
    const attempt = new Attempt({ limitMs, expired, signal });
    try {
      return this.#follow(await OwnConnection.open({ source, attempt }), { isOwn: true });
    } finally {
      attempt.end();
    }
  }

  #follow(connection: NatsConnectionLike, { isOwn }: Pick<Opened, 'isOwn'>): Opened {
    // Nothing to do: the caller notices a lost connection by the missing answers.
    const ignore = () => undefined;
    const publishRefused = (subject: string) => {
      // Other subjects are skipped. On a shared connection, somebody else may have published there.
      if (!/^graft\..*\.(?:status|step_down)$/.test(subject)) return;
      this.#obstacle = `the server does not let this user publish to ${subject}`;
      this.#refused.get(subject)?.(this.#obstacle);
    };
    const monitor = new ConnectionMonitor(connection);
    const stopListening = monitor.listen({
      lost: ignore,
      refused: ignore,
      gone: ignore,
      publishRefused,
      complained: ignore,
    });
    return { connection, monitor, stopListening, isOwn };
  }

  /**
   * Refuses to ask while the connection is down. The client would send the question when it is back, and nobody would
   * wait for the answers any more.
   */
  #assertUp(): Opened {
    if (this.#opened === undefined) throw new GraftError('DRIVER_FAILED', 'open() this NatsInquirer before it asks');
    const { monitor, connection } = this.#opened;
    if (monitor.isUp) return this.#opened;
    if (connection.isClosed()) {
      throw new GraftError(
        'DRIVER_DISCONNECTED',
        'the NATS connection is closed for good: hand an open one to a new client',
      );
    }
    const text = `the connection to NATS at ${connection.getServer()} is down; nobody can be asked`;
    throw new GraftError('DRIVER_DISCONNECTED', text);
  }

  async #close(): Promise<void> {
    const opened = await this.#opening?.catch(() => undefined);
    opened?.stopListening();
    if (opened?.isOwn !== true) return;
    const limitMs = this.#openTimeoutMs;
    const closing = new Attempt({ limitMs, expired: () => new GraftError('DRIVER_FAILED', 'the server is silent') });
    await closing.settle(opened.connection.close()).catch(() => undefined);
    closing.end();
  }
}
