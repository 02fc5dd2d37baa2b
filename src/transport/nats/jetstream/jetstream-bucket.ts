import { GraftError } from '../../../base/errors.js';
import { pause } from '../../../runtime/timeouts.js';
import type { BucketContext, BucketReply, BucketWrite } from '../../bucket-driver.js';
import type { NatsChannel, SubjectListener } from '../nats-channel.js';
import { EncodedHeaders } from '../nats-channel.js';
import {
  BucketSubjects,
  DEFAULT_API_PREFIX,
  describeNoJetstream,
  isRecord,
  JETSTREAM_ERROR,
  type JetstreamAnswer,
  parseJetstreamAnswer,
} from './jetstream-api.js';

/** The longest wait for the answer to a question. */
const ANSWER_MS = 1_000;

/**
 * A key-value bucket of JetStream, over plain messages. Requests go to the subjects of JetStream's API. A write is
 * published to the subject of its key, so that everybody who listens there hears it.
 */
export class JetstreamBucket {
  readonly subjects: BucketSubjects;
  /** False if the servers would refuse a write with `keepSeconds`. They keep every key then. */
  allowsExpiry = false;
  /** See `OpenBucket.location`. */
  location: string;
  /** See `OpenBucket.misfit`. */
  misfit: string | undefined;
  /** Called when a request has failed in a way that an inspection of the stream may explain or repair. */
  onFailure: () => void = () => undefined;
  readonly apiPrefix: string;
  readonly #context: BucketContext;
  /** The beginning of the subjects on which this bucket gets its answers. */
  readonly #answers: string;
  readonly #questions = new Map<string, (answer: JetstreamAnswer | undefined) => void>();
  #asked = 0;
  #channel: NatsChannel | undefined;
  #lastComplaint: string | undefined;

  /** @param nonce a token that nobody else uses. */
  constructor(context: BucketContext, nonce: string, apiPrefix: string) {
    this.subjects = new BucketSubjects(context.bucket, apiPrefix);
    this.apiPrefix = apiPrefix;
    this.location = context.bucket;
    this.#context = context;
    this.#answers = `${context.subject}.answer.${nonce}.`;
  }

  get listeners(): readonly SubjectListener[] {
    const { scope, subject: own, ear, heard, told } = this.#context;
    const { keys, writes } = this.subjects;
    return [
      { subject: `${this.#answers}*`, hear: ({ subject, data }) => this.#hear(subject, data) },
      { subject: `${own}.${ear}`, hear: ({ data }) => told(data) },
      // A server of the bucket's own domain strips the API prefix from a write. Other servers do not.
      ...[...new Set([keys, writes])].map((prefix): SubjectListener => {
        return {
          subject: `${prefix}${scope}.>`,
          hear: ({ subject, data }) => heard(subject.slice(prefix.length), data),
        };
      }),
    ];
  }

  /** See `NatsChannelStart.kindOf`. */
  readonly kindOf = (subject: string): string | undefined => {
    const { writes, info, create, read } = this.subjects;
    if (subject.startsWith(`${writes}${this.#context.scope}.`)) return writes;
    if (subject.startsWith(`${this.#context.subject}.`)) return this.#context.subject;
    return [info, create, read].find((own) => own === subject);
  };

  /** Sends through this channel from now on. */
  use(channel: NatsChannel): void {
    this.#channel = channel;
  }

  get isStopped(): boolean {
    return this.#channel === undefined;
  }

  /** Sends nothing any more, and stops waiting for answers, so that no timer keeps the process alive. */
  stop(): void {
    this.#channel = undefined;
    for (const end of this.#questions.values()) end(undefined);
  }

  // ------------------------------------------------------------ requests, whose answers go to the context

  read(request: number, key: string): void {
    if (this.misfit !== undefined) return;
    this.#send(`r${request}`, this.subjects.read, { last_by_subj: this.subjects.keys + key });
  }

  write(request: number, write: BucketWrite): void {
    if (this.misfit === undefined) this.#publish(`w${request}`, write);
  }

  tell(ear: string, payload: Uint8Array): void {
    this.#channel?.publish(`${this.#context.subject}.${ear}`, payload, { what: 'a notice' });
  }

  // ------------------------------------------------------------ questions, which are waited for

  /** Asks the API. Resolves with `undefined` if no answer comes in time. */
  ask(subject: string, body: object): Promise<JetstreamAnswer | undefined> {
    return this.#answerTo((token) => this.#send(token, subject, body));
  }

  /** Writes, and waits for the answer, as {@link ask} does. */
  tryToWrite(write: BucketWrite): Promise<JetstreamAnswer | undefined> {
    return this.#answerTo((token) => this.#publish(token, write));
  }

  async #answerTo(send: (token: string) => void): Promise<JetstreamAnswer | undefined> {
    if (this.isStopped) return undefined;
    this.#asked += 1;
    const token = `q${this.#asked}`;
    const answered = new AbortController();
    let answer: JetstreamAnswer | undefined;
    this.#questions.set(token, (heard) => {
      answer = heard;
      answered.abort();
    });
    send(token);
    await pause(ANSWER_MS, answered.signal);
    this.#questions.delete(token);
    return answer;
  }

  #send(token: string, subject: string, body: object): void {
    const payload = new TextEncoder().encode(JSON.stringify(body));
    this.#channel?.publish(subject, payload, { what: 'a question', reply: this.#answers + token });
  }

  #publish(token: string, { key, expected, value, keepSeconds }: BucketWrite): void {
    const headers = new EncodedHeaders({
      'Nats-Expected-Last-Subject-Sequence': String(expected),
      ...(this.allowsExpiry && keepSeconds !== undefined && { 'Nats-TTL': `${keepSeconds}s` }),
    });
    const subject = this.subjects.writes + key;
    this.#channel?.publish(subject, value, { what: 'a write', reply: this.#answers + token, headers });
  }

  // ------------------------------------------------------------ answers

  #hear(subject: string, payload: Uint8Array): void {
    const token = subject.slice(this.#answers.length);
    const answer = parseJetstreamAnswer(payload);
    this.#questions.get(token)?.(answer);
    const reply = token.startsWith('r')
      ? readEntry(answer)
      : token.startsWith('w')
        ? readConfirmation(answer)
        : undefined;
    if (reply !== undefined) this.#context.answered(Number(token.slice(1)), reply);
    else if (answer.kind === 'error' && !token.startsWith('q')) this.#fail(answer);
  }

  #fail({ code, text }: Extract<JetstreamAnswer, { readonly kind: 'error' }>): void {
    this.onFailure();
    // A missing stream is created again, and the members report that.
    if (code === JETSTREAM_ERROR.noSuchStream) return;
    const isLinkDown = code === JETSTREAM_ERROR.nobodyThere && this.apiPrefix !== DEFAULT_API_PREFIX;
    this.#complain(isLinkDown ? describeNoJetstream(this.apiPrefix) : text);
  }

  /** Reports an error that is neither a refusal nor a missing key. One that lasts comes with every answer. */
  #complain(text: string): void {
    if (text === this.#lastComplaint) return;
    this.#lastComplaint = text;
    this.#context.report(new GraftError('DRIVER_FAILED', `bucket ${this.#context.bucket} does not answer: ${text}`));
  }
}

function readEntry(answer: JetstreamAnswer): BucketReply | undefined {
  if (answer.kind === 'error') {
    return answer.code === JETSTREAM_ERROR.noSuchMessage ? { kind: 'entry', revision: 0, value: undefined } : undefined;
  }
  const { message } = answer.body;
  if (!isRecord(message) || typeof message['seq'] !== 'number') return undefined;
  const { seq: revision, data } = message;
  // A deleted key has an empty message in its place.
  const value = typeof data === 'string' && data !== '' ? Buffer.from(data, 'base64') : undefined;
  return { kind: 'entry', revision, value };
}

function readConfirmation(answer: JetstreamAnswer): BucketReply | undefined {
  if (answer.kind === 'error') {
    const isRefusal = answer.code === JETSTREAM_ERROR.wrongRevision || answer.code === JETSTREAM_ERROR.writeUnderWay;
    return isRefusal ? { kind: 'refused' } : undefined;
  }
  const { seq: revision } = answer.body;
  return typeof revision === 'number' && revision > 0 ? { kind: 'written', revision } : undefined;
}
