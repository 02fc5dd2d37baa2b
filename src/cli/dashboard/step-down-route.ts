import type { IncomingMessage, ServerResponse } from 'node:http';
import { GraftError } from '../../base/errors.js';
import type { ClusterClient } from '../../client/cluster-client.js';
import { decodeQuestion, MAX_QUESTION_BYTES } from '../../transport/control/question.js';
import { answerJson } from '../../transport/http/receiving/answer.js';
import { readBody } from '../../transport/http/receiving/read-body.js';

const BODY_LIMITS = { maxBytes: MAX_QUESTION_BYTES, timeoutMs: 5_000 };

/** Makes the leader hand over, for a page that may ask for it. The body is the same question that a node gets. */
export class StepDownRoute {
  readonly #client: ClusterClient;
  readonly #signal: AbortSignal;
  #isUnderWay = false;

  /** @param signal ends a step-down that is under way. */
  constructor(client: ClusterClient, signal: AbortSignal) {
    this.#client = client;
    this.#signal = signal;
  }

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await readBody(request, BODY_LIMITS);
    const asked =
      'bytes' in body ? decodeQuestion(body.bytes) : { error: body.rejection, message: 'no body came whole' };
    if ('error' in asked) {
      response.shouldKeepAlive = false;
      answerJson(response, asked, 400);
      return;
    }
    if (this.#isUnderWay) {
      // A second one would make the new leader hand over too.
      answerJson(response, { error: 'busy', message: 'a step-down is under way' }, 409);
      return;
    }
    this.#isUnderWay = true;
    try {
      const { from, to, term } = await this.#client.stepDown({ ...asked, signal: this.#signal });
      answerJson(response, { from, to: to ?? null, term });
    } catch (error) {
      if (!(error instanceof GraftError)) throw error;
      answerJson(response, { error: error.code, message: error.message }, 409);
    } finally {
      this.#isUnderWay = false;
    }
  }
}
