import { GraftError } from '../../base/errors.js';
import type { Message } from '../../base/messages.js';
import { describe, type NodeId } from '../../base/names.js';
import { checkOptions, type OptionGroup, type OptionNames } from '../../base/options.js';
import type { SharedParts } from '../../runtime/host.js';
import { Attempt } from '../../runtime/timeouts.js';
import { decodeMessage, encodeMessage } from '../../wire/election/codec.js';
import type { Channel, ChannelContext, ChannelDriver } from '../channel-driver.js';
import {
  type AskedNode,
  answerStatus,
  answerStepDown,
  type ControlAnswer,
  decodeQuestion,
  type QuestionKind,
  refuseQuestion,
} from '../control/protocol.js';
import type { DriverContext, RpcDriver } from '../rpc-driver.js';
import type { NatsMessageLike } from './connection-like.js';
import { NatsChannel, NatsChannels, type SubjectListener } from './nats-channel.js';
import { type LinkedConnection, NatsLink } from './nats-link.js';
import { checkLimit, type NatsSource, tolerantSource } from './options.js';
import { ClusterSubjects, isBroadcast, isDirect } from './subjects.js';

/**
 * The options of the driver itself. It has its own time limits, since the clients wait for a silent server far longer
 * than an election lasts.
 */
export interface NatsDriverOptions {
  /**
   * True if anybody who may publish on the cluster's subjects can make the node step down (docs/reference/formats.md). Default
   * false.
   */
  readonly allowStepDown?: boolean;
  /** Milliseconds that `init` may take, including the dial of a connection of its own. 1 to 2^31 - 1, default 5000. */
  readonly initTimeoutMs?: number;
  /** Milliseconds that `close` waits for sent messages to leave. 1 to 2^31 - 1, default 1000. */
  readonly closeTimeoutMs?: number;
}

const GROUP: OptionGroup = {
  prefix: '',
  names: { allowStepDown: true, initTimeoutMs: true, closeTimeoutMs: true } satisfies OptionNames<NatsDriverOptions>,
};

/**
 * Carries a node's messages over NATS (docs/reference/nats.md; the subjects are in docs/reference/formats.md).
 *
 * It takes a connection of `nats` 2.x or `@nats-io/transport-node` 3.x, which still belongs to the caller: several
 * nodes may share it, and the driver never closes, drains or reconfigures it. Or it takes the options to open one of
 * its own. A process with many nodes gives the driver of each the same {@link NatsLink}.
 */
export class NatsRpcDriver implements RpcDriver, ChannelDriver {
  readonly #link: NatsLink;
  readonly #isShared: boolean;
  readonly #initTimeoutMs: number;
  readonly #closeTimeoutMs: number;
  readonly #allowStepDown: boolean;
  #channels: NatsChannels | undefined;
  #attempt: Attempt | undefined;
  #opening: Promise<NatsSession> | undefined;
  #session: NatsSession | undefined;
  #closing: Promise<void> | undefined;

  /**
   * @throws GraftError `INVALID_OPTION` when `source` is neither a connection, nor options, nor a link, or when an option
   *   is unknown or out of range.
   */
  constructor(source: NatsSource | NatsLink, options: NatsDriverOptions = {}) {
    checkOptions(options, GROUP);
    const { initTimeoutMs = 5_000, closeTimeoutMs = 1_000, allowStepDown = false } = options;
    this.#isShared = source instanceof NatsLink;
    this.#link = source instanceof NatsLink ? source : new NatsLink(tolerantSource(source));
    this.#initTimeoutMs = checkLimit('initTimeoutMs', initTimeoutMs);
    this.#closeTimeoutMs = checkLimit('closeTimeoutMs', closeTimeoutMs);
    if (typeof allowStepDown !== 'boolean') {
      throw new GraftError('INVALID_OPTION', `allowStepDown is ${describe(allowStepDown)}: give true or false`);
    }
    this.#allowStepDown = allowStepDown;
  }

  /**
   * Subscribes, and resolves when the server has the node's subscriptions. If the connection is down, it waits within
   * `initTimeoutMs` for it to come back. After a rejection it may be called again.
   * @throws GraftError `DRIVER_FAILED` with advice: no client is installed, no server accepts, a permission is missing
   *   (the error names the subject), no answer came in time. `DRIVER_IN_USE` when the driver serves or served a node.
   *   The reason of `signal`.
   */
  async init(context: DriverContext, signal?: AbortSignal): Promise<void> {
    if (this.#opening !== undefined || this.#closing !== undefined) {
      throw new GraftError(
        'DRIVER_IN_USE',
        'this NatsRpcDriver serves or served a node: give each node its own driver',
      );
    }
    const limitMs = this.#initTimeoutMs;
    const attempt = new Attempt({ limitMs, expired: () => this.#link.expired(limitMs), signal });
    this.#attempt = attempt;
    this.#opening = this.#open(context, attempt);
    try {
      this.#session = await this.#opening;
    } catch (error) {
      this.#opening = undefined;
      throw error;
    } finally {
      attempt.end();
      this.#attempt = undefined;
    }
  }

  broadcast(message: Message): void {
    this.#session?.broadcast(message);
  }

  send(to: NodeId, message: Message): void {
    this.#session?.send(to, message);
  }

  warmUp(message: Message): void {
    decodeMessage(message.kind, encodeMessage(message));
  }

  /** @deprecated Use {@link warmUp}. */
  rehearse(message: Message): void {
    this.warmUp(message);
  }

  /** {@inheritDoc RpcDriver.shared} */
  get shared(): SharedParts {
    return this.#link.shared;
  }

  /**
   * {@inheritDoc ChannelDriver.openChannel} All channels of a driver share its connection. If it is the driver's own,
   * it is closed with the last of them.
   * @throws GraftError `DRIVER_FAILED` with advice, as {@link init}.
   */
  openChannel(context: ChannelContext, signal?: AbortSignal): Promise<Channel> {
    this.#channels ??= new NatsChannels(this.#link, {
      openTimeoutMs: this.#initTimeoutMs,
      closeTimeoutMs: this.#closeTimeoutMs,
    });
    return this.#channels.open(context, signal);
  }

  /**
   * Ends the subscriptions, and the connection if it is the driver's own. Takes at most `closeTimeoutMs`, even if the
   * server is silent. Breaks off an `init` that is under way. Never rejects.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #open(context: DriverContext, attempt: Attempt): Promise<NatsSession> {
    const linked = await this.#link.use({ report: context.report, attempt });
    try {
      const allowStepDown = this.#allowStepDown;
      return await NatsSession.open({ ...linked, isShared: this.#isShared, context, attempt, allowStepDown });
    } catch (error) {
      await this.#withinCloseTimeout((closing) => closing.settle(this.#link.release()));
      throw error;
    }
  }

  async #close(): Promise<void> {
    this.#attempt?.abort(new GraftError('DRIVER_FAILED', 'the driver was closed while it started'));
    const session = await this.#opening?.catch(() => undefined);
    this.#session = undefined;
    if (session === undefined) return;
    await this.#withinCloseTimeout(async (closing) => {
      await session.close(closing);
      await closing.settle(this.#link.release());
    });
  }

  /** Runs `work`, but does not wait for a silent server longer than `closeTimeoutMs`. */
  async #withinCloseTimeout(work: (closing: Attempt) => Promise<void>): Promise<void> {
    const limitMs = this.#closeTimeoutMs;
    const closing = new Attempt({
      limitMs,
      expired: () => new GraftError('DRIVER_FAILED', `the NATS server did not answer within ${limitMs} ms`),
    });
    await work(closing).catch(() => undefined);
    closing.end();
  }
}

export interface NatsSessionStart extends LinkedConnection {
  /** True if the connection is that of many nodes. Then this one makes do with two subscriptions. */
  readonly isShared: boolean;
  readonly context: DriverContext;
  readonly attempt: Attempt;
  readonly allowStepDown: boolean;
}

/** Connects one node to its cluster's subjects on one connection. It never closes the connection. */
export class NatsSession {
  readonly #context: DriverContext;
  readonly #subjects: ClusterSubjects;
  readonly #allowStepDown: boolean;
  #channel: NatsChannel | undefined;
  /** Undefined until somebody asks. */
  #questions: QuestionListener | undefined;
  /** The newest heartbeat of this node, until the server has sent it back. */
  #ownHeartbeat: Uint8Array | undefined;

  private constructor({ context, allowStepDown }: NatsSessionStart) {
    this.#context = context;
    this.#allowStepDown = allowStepDown;
    this.#subjects = new ClusterSubjects(context.cluster, { interop: context.interop });
  }

  /**
   * Subscribes, and resolves when the server has every subscription.
   * @throws GraftError `DRIVER_FAILED`; the reason with which `attempt` was broken off. No subscription is left then.
   */
  static async open(start: NatsSessionStart): Promise<NatsSession> {
    const session = new NatsSession(start);
    const { connection, monitor, isShared, attempt, context } = start;
    const isMerged = isShared && !context.interop;
    session.#channel = await NatsChannel.open({
      connection,
      monitor,
      attempt,
      report: context.report,
      ...(context.ended && { ended: context.ended }),
      subjects: isMerged ? session.#merged() : [...session.#heard(), ...session.#inquiries()],
      kindOf: (subject) => {
        return session.#subjects.covers(subject) ? subject.slice(subject.lastIndexOf('.') + 1) : undefined;
      },
      permissions: 'what a node needs is in docs/reference/nats.md, permissions',
    });
    return session;
  }

  broadcast(message: Message): void {
    if (isBroadcast(message)) {
      const reply = this.#subjects.replyTo(this.#context.id, message.kind);
      this.#publish(this.#subjects.toAll(message.kind), message, reply);
    } else {
      this.#context.report(new GraftError('INTERNAL', `a ${message.kind} is for one node, and was broadcast`));
    }
  }

  send(to: NodeId, message: Message): void {
    if (isDirect(message)) {
      this.#publish(this.#subjects.toNode(to, message.kind), message, undefined);
    } else {
      this.#context.report(new GraftError('INTERNAL', `a ${message.kind} is for all nodes, and was sent to ${to}`));
    }
  }

  /** Ends the subscriptions, then waits until everything that was sent has left. Never rejects. */
  async close(attempt: Attempt): Promise<void> {
    await this.#channel?.close(attempt);
  }

  #heard(): readonly SubjectListener[] {
    const { id, receive } = this.#context;
    return this.#subjects.heardBy(id).map(({ subject, kind }) => {
      return { subject, hear: ({ data }) => receive(decodeMessage(kind, data)) };
    });
  }

  /** The subjects on which people ask. Without permission to listen there, the node still takes part in elections. */
  #inquiries(): readonly SubjectListener[] {
    if (this.#context.node === undefined) return [];
    return this.#subjects.askedAt(this.#context.id).map(({ subject, inquiry }) => ({
      subject,
      hear: (message) => this.#hearQuestion(inquiry, message),
      withoutIt: 'this node elects, and does not answer there',
    }));
  }

  /**
   * All subjects of this node, by two subscriptions with wildcards. A client needs a kilobyte for each, and a process may
   * have a thousand nodes. The price: a server that denies a single one of these subjects says nothing.
   */
  #merged(): readonly SubjectListener[] {
    const hear = (message: NatsMessageLike): void => {
      const use = this.#subjects.useOf(message.subject);
      if (use === undefined) return;
      if ('inquiry' in use) this.#hearQuestion(use.inquiry, message);
      else if (use.kind === 'heartbeat' && this.#isOwnHeartbeat(message.data)) this.#ownHeartbeat = undefined;
      else this.#context.receive(decodeMessage(use.kind, message.data));
    };
    return this.#subjects.wildcardsFor(this.#context.id).map((subject) => ({ subject, hear }));
  }

  /**
   * Recognises the echo of a heartbeat, which is a fifth of all that idle nodes hear. A second process with the same id
   * has another incarnation, and so other bytes.
   */
  #isOwnHeartbeat(payload: Uint8Array): boolean {
    return this.#ownHeartbeat !== undefined && Buffer.compare(this.#ownHeartbeat, payload) === 0;
  }

  #hearQuestion(inquiry: QuestionKind, message: NatsMessageLike): void {
    const { id, cluster, node, report } = this.#context;
    if (node === undefined || !this.#channel?.isOpen) return;
    this.#questions ??= new QuestionListener({
      asked: { id, cluster, node },
      subjects: this.#subjects,
      allowStepDown: this.#allowStepDown,
      publish: (subject, payload) => this.#channel?.answer(subject, payload),
      report,
    });
    this.#questions.hear(inquiry, message);
  }

  #publish(subject: string, message: Message, reply: string | undefined): void {
    const what = `a ${message.kind}`;
    const payload = encodeMessage(message);
    if (message.kind === 'heartbeat') this.#ownHeartbeat = payload;
    this.#channel?.publish(subject, payload, reply === undefined ? { what } : { what, reply });
  }
}

/**
 * The number of questions that are answered within {@link WINDOW_MS}. The rest is dropped, so that polling cannot slow
 * an election.
 */
const ANSWERS_IN_WINDOW = 100;
const WINDOW_MS = 1_000;

export interface QuestionListenerStart {
  readonly asked: AskedNode;
  readonly subjects: ClusterSubjects;
  readonly allowStepDown: boolean;
  /** Publishes an answer. Must not throw. */
  readonly publish: (subject: string, payload: Uint8Array) => void;
  readonly report: (error: GraftError) => void;
}

/** Answers the questions of people, in the name of a node. */
export class QuestionListener {
  readonly #start: QuestionListenerStart;
  #windowStartMs = Number.NEGATIVE_INFINITY;
  #answersInWindow = 0;

  constructor(start: QuestionListenerStart) {
    this.#start = start;
  }

  /** Takes a question. Runs inside the client's read loop, so it never throws. */
  hear(inquiry: QuestionKind, { data, reply }: NatsMessageLike): void {
    // Without a reply subject there is nobody to answer.
    if (reply === undefined || reply === '' || !this.#hasTime()) return;
    if (!this.#start.subjects.mayAnswerTo(reply)) {
      const text = `somebody who asks for ${inquiry} wants the answer at ${describe(reply)}: answers go to inboxes only`;
      this.#start.report(new GraftError('MALFORMED_MESSAGE', text));
      return;
    }
    void this.#answer(inquiry, data).then((answer) => {
      this.#start.publish(reply, new TextEncoder().encode(JSON.stringify(answer)));
    });
  }

  async #answer(inquiry: QuestionKind, data: Uint8Array): Promise<ControlAnswer> {
    const { asked, allowStepDown } = this.#start;
    const question = decodeQuestion(data);
    if ('error' in question) return refuseQuestion(asked, question);
    if (inquiry === 'status') return answerStatus(asked);
    return await answerStepDown(asked, { allowStepDown, to: question.to });
  }

  #hasTime(): boolean {
    const nowMs = performance.now();
    if (nowMs - this.#windowStartMs >= WINDOW_MS) {
      this.#windowStartMs = nowMs;
      this.#answersInWindow = 0;
    }
    this.#answersInWindow += 1;
    return this.#answersInWindow <= ANSWERS_IN_WINDOW;
  }
}
