import { randomUUID } from 'node:crypto';
import { GraftError } from '../../../base/errors.ts';
import { fieldsOf, isRecord } from '../../../base/json.ts';
import { TimeLimit } from '../../../runtime/timeouts.ts';
import { Reassembler, toFragments } from '../../../transport/fragments.ts';
import { type ChannelTimeouts, NatsChannel, type SubjectListener } from '../../../transport/nats/nats-channel.ts';
import type { NatsLink } from '../../../transport/nats/nats-link.ts';
import type {
  BucketContext,
  BucketReply,
  BucketWrite,
  KeyVisitor,
  ObservedBucket,
  OpenBucket,
} from '../bucket-driver.ts';
import {
  BucketSubjects,
  DEFAULT_API_PREFIX,
  describeNoJetstream,
  JETSTREAM_ERROR,
  type JetstreamResponse,
  parseJetstreamResponse,
  valueOfMessage,
} from './jetstream-api.ts';
import { StreamScan } from './stream-scan.ts';

const REQUEST_TIMEOUT_MS = 1_000;

/**
 * A JetStream key-value bucket over plain NATS messages. Reads go to the JetStream API. A write is published to the
 * subject of its key, so that every subscriber there sees it.
 *
 * The last token of a reply subject identifies the request: `r<n>` and `w<n>` for the owner's reads and writes, whose
 * replies go to the context, and `q<n>` for the driver's own requests, which are awaited.
 */
export class JetstreamBucket implements OpenBucket {
  readonly channel: NatsChannel;
  readonly subjects: BucketSubjects;
  readonly apiPrefix: string;
  /** nats-server 2.9 erases a key without a marker when a full account refuses its next value. */
  readonly marksDeletions = true;
  /** False if the servers would reject a write with `keepSeconds`. They keep every key then. */
  allowsExpiry = false;
  longestValue: number | undefined;
  location: string;
  misfit: string | undefined;
  /** Called when a request has failed in a way that an inspection of the stream may explain or repair. */
  onFailure: () => void = () => undefined;
  readonly #context: BucketContext;
  readonly #replyPrefix: string;
  readonly #pending = new Map<string, (response: JetstreamResponse | undefined) => void>();
  readonly #closed = new AbortController();
  #requests = 0;
  #lastError: string | undefined;

  constructor(link: NatsLink, timeouts: ChannelTimeouts, context: BucketContext, apiPrefix: string) {
    this.subjects = new BucketSubjects(context.bucket, apiPrefix);
    this.apiPrefix = apiPrefix;
    this.location = context.bucket;
    this.#context = context;
    this.#replyPrefix = `${context.subject}.answer.${randomUUID()}.`;
    this.channel = new NatsChannel(link, {
      ...{ ...timeouts, report: context.report, ended: context.ended },
      resubscribed: context.missed,
      listeners: this.#listeners(),
      kindOf: (subject) => this.#kindOf(subject),
      permissions: 'what pools on JetStream need is in docs/reference/nats.md, permissions',
    });
  }

  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  get longestPayload(): number | undefined {
    return this.channel.linked?.connection.info?.max_payload;
  }

  read(request: number, key: string): void {
    if (this.misfit !== undefined) return;
    this.#sendRequest(`r${request}`, this.subjects.read, { last_by_subj: this.subjects.keys + key });
  }

  write(request: number, write: BucketWrite): void {
    if (this.misfit === undefined) this.#sendWrite(`w${request}`, write);
  }

  tell(ear: string, payload: Uint8Array): void {
    for (const part of toFragments(payload, this.channel.linked?.connection.info?.max_payload)) {
      this.channel.publish(`${this.#context.subject}.${ear}`, part, { what: 'a notice' });
    }
  }

  /** Calls the JetStream API. Resolves with `undefined` after a timeout. */
  request(subject: string, body: object, timeoutMs?: number): Promise<JetstreamResponse | undefined> {
    return this.#awaitResponse((token) => this.#sendRequest(token, subject, body), timeoutMs);
  }

  scan(prefix: string, visit: KeyVisitor): Promise<boolean> {
    return new StreamScan(this, prefix).scan(visit);
  }

  /** See {@link ObservedBucket.get}. */
  async get(key: string): ReturnType<ObservedBucket['get']> {
    const response = await this.request(this.subjects.read, { last_by_subj: this.subjects.keys + key });
    const entry = response && readEntry(response);
    if (entry?.kind !== 'entry') return undefined;
    if (response?.kind !== 'ok') return {};
    return { value: entry.value, writtenMs: Date.parse(String(fieldsOf(response.body['message'])['time'])) };
  }

  /** Writes, and waits for the response as {@link request} does. */
  tryToWrite(write: BucketWrite): Promise<JetstreamResponse | undefined> {
    return this.#awaitResponse((token) => this.#sendWrite(token, write));
  }

  /** Also ends the pending requests, so that no timer keeps the process alive. */
  close(): Promise<void> {
    this.#closed.abort();
    for (const settle of this.#pending.values()) settle(undefined);
    return this.channel.close();
  }

  #listeners(): readonly SubjectListener[] {
    const { scope, subject: base, ear, heard, told } = this.#context;
    const reassembler = new Reassembler();
    const onNotice = (payload: Uint8Array): void => {
      const notice = reassembler.receive(ear, payload);
      if (notice !== undefined) told(notice);
    };
    // A server of the bucket's own domain strips the API prefix from a write. Other servers do not.
    const writes = [...new Set([this.subjects.keys, this.subjects.writes])].map((prefix): SubjectListener => {
      return {
        subject: `${prefix}${scope}.>`,
        receive: ({ subject, data }) => heard(subject.slice(prefix.length), data),
      };
    });
    return [
      { subject: `${this.#replyPrefix}*`, receive: ({ subject, data }) => this.#onResponse(subject, data) },
      { subject: `${base}.${ear}`, receive: ({ data }) => onNotice(data) },
      ...writes,
    ];
  }

  #kindOf(subject: string): string | undefined {
    const { writes, info, create, read } = this.subjects;
    if (subject.startsWith(`${writes}${this.#context.scope}.`)) return writes;
    if (subject.startsWith(`${this.#context.subject}.`)) return this.#context.subject;
    return [info, create, read].find((own) => own === subject);
  }

  async #awaitResponse(
    send: (token: string) => void,
    timeoutMs = REQUEST_TIMEOUT_MS,
  ): Promise<JetstreamResponse | undefined> {
    if (!this.channel.isOpen) return undefined;
    this.#requests += 1;
    const token = `q${this.#requests}`;
    return await new Promise((resolve) => {
      const settle = (response?: JetstreamResponse): void => {
        timer.end();
        this.#pending.delete(token);
        resolve(response);
      };
      const timer = new TimeLimit(timeoutMs, settle);
      this.#pending.set(token, settle);
      send(token);
    });
  }

  #sendRequest(token: string, subject: string, body: object): void {
    const payload = new TextEncoder().encode(JSON.stringify(body));
    this.channel.publish(subject, payload, { what: 'a request', reply: this.#replyPrefix + token });
  }

  #sendWrite(token: string, { key, expected, value, keepSeconds }: BucketWrite): void {
    const headers = {
      'Nats-Expected-Last-Subject-Sequence': String(expected),
      ...(this.allowsExpiry && keepSeconds !== undefined && { 'Nats-TTL': `${keepSeconds}s` }),
    };
    const reply = this.#replyPrefix + token;
    this.channel.publish(this.subjects.writes + key, value, { what: 'a write', reply, headers });
  }

  #onResponse(subject: string, payload: Uint8Array): void {
    const token = subject.slice(this.#replyPrefix.length);
    const response = parseJetstreamResponse(payload);
    if (!token.startsWith('r') && !token.startsWith('w')) {
      this.#pending.get(token)?.(response);
      return;
    }
    const reply = token.startsWith('r') ? readEntry(response) : readConfirmation(response);
    if (reply !== undefined) this.#context.answered(Number(token.slice(1)), reply);
    else if (response.kind === 'error') this.#onError(response);
  }

  /** Handles an error other than a revision conflict or a missing key. A lasting one is reported once. */
  #onError({ code, text }: Extract<JetstreamResponse, { readonly kind: 'error' }>): void {
    this.onFailure();
    // A missing stream is recreated, and the members report that.
    if (code === JETSTREAM_ERROR.noSuchStream) return;
    const isLinkDown = code === JETSTREAM_ERROR.noResponders && this.apiPrefix !== DEFAULT_API_PREFIX;
    const reason = isLinkDown ? describeNoJetstream(this.apiPrefix) : text;
    if (reason === this.#lastError) return;
    this.#lastError = reason;
    this.#context.report(new GraftError('DRIVER_FAILED', `bucket ${this.#context.bucket} does not answer: ${reason}`));
  }
}

function readEntry(response: JetstreamResponse): BucketReply | undefined {
  if (response.kind === 'error') {
    return response.code === JETSTREAM_ERROR.noSuchMessage
      ? { kind: 'entry', revision: 0, value: undefined }
      : undefined;
  }
  const { message } = response.body;
  if (!isRecord(message) || typeof message['seq'] !== 'number') return undefined;
  return { kind: 'entry', revision: message['seq'], value: valueOfMessage(message) };
}

function readConfirmation(response: JetstreamResponse): BucketReply | undefined {
  if (response.kind === 'error') {
    const isConflict =
      response.code === JETSTREAM_ERROR.wrongRevision || response.code === JETSTREAM_ERROR.writeInFlight;
    return isConflict ? { kind: 'refused' } : undefined;
  }
  const { seq: revision } = response.body;
  return typeof revision === 'number' && revision > 0 ? { kind: 'written', revision } : undefined;
}
