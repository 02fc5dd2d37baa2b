import { GraftError } from '../../base/errors.js';
import { describe } from '../../base/names.js';
import { type AskedNode, answerStatus, answerStepDown, type ControlAnswer, refuseQuestion } from '../control/answer.js';
import { decodeQuestion, type QuestionKind } from '../control/question.js';
import type { NatsMessageLike } from './connection/connection-like.js';
import type { ClusterSubjects } from './subjects.js';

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
