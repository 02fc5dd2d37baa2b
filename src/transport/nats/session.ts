import { GraftError } from '../../base/errors.js';
import type { Message } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { Attempt } from '../../runtime/timeouts.js';
import { decodeMessage, encodeMessage } from '../../wire/election/codec.js';
import type { QuestionKind } from '../control/question.js';
import type { DriverContext } from '../rpc-driver.js';
import { NatsChannel, type SubjectListener } from './channels/nats-channel.js';
import type { NatsMessageLike } from './connection/connection-like.js';
import type { LinkedConnection } from './nats-link.js';
import { QuestionListener } from './question-listener.js';
import { ClusterSubjects, isBroadcast, isDirect } from './subjects.js';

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
