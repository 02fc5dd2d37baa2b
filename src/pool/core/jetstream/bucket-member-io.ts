import type { Instant } from '../../../base/instants.ts';
import type { NodeId } from '../../../base/names.ts';
import type { BucketWords } from '../bucket-words.ts';
import type { Fitness } from '../fitness.ts';
import type { LeadershipEffect, MemberCall, MemberOutbox, MemberOutcome } from '../member-io.ts';
import type { BucketAction, BucketAnswer, Notice, ObservedWrite, Revision } from './records.ts';

export interface BucketMemberSettings {
  /** For operators, and for the takeover order (rule J7, order). Need not be unique. */
  readonly name: NodeId;
  /** The maximum error in any clock's rate, from 0 to 0.25. */
  readonly maxClockDrift: number;
  /** How long this member may be silent before others end its session (rule J3, end of a session). */
  readonly promiseMs: number;
  readonly words: BucketWords;
}

export type RequestNumber = number;

/** A message to this member, from the bucket or from another member. */
export type FromBucket =
  | { readonly kind: 'answer'; readonly number: RequestNumber; readonly answer: BucketAnswer }
  /** With a `revision`, the key has held this write, as if it had been read. */
  | { readonly kind: 'observed'; readonly write: ObservedWrite; readonly revision?: Revision | undefined }
  /** Writes and notices may not have reached this member. */
  | { readonly kind: 'missed' }
  | { readonly kind: 'notice'; readonly notice: Notice };

export type BucketMemberInput = Instant & (MemberCall | FromBucket | { readonly kind: 'deadline' });

/** A request to the bucket, or a notice to all members. Either may be lost; the member retries where it matters. */
export type BucketMessage =
  | { readonly kind: 'request'; readonly number: RequestNumber; readonly action: BucketAction }
  | { readonly kind: 'notify'; readonly notice: Notice };

export type BucketMemberEffect = LeadershipEffect | BucketMessage;
export type BucketMemberOutcome = MemberOutcome<BucketMemberEffect>;
export type BucketOutbox = MemberOutbox<BucketMessage>;

export class NextDeadline {
  #ms = Number.POSITIVE_INFINITY;

  get ms(): number {
    return this.#ms;
  }

  clear(): void {
    this.#ms = Number.POSITIVE_INFINITY;
  }

  atLatest(ms: number): void {
    this.#ms = Math.min(this.#ms, ms);
  }
}

/** The collaborators shared by all parts of a member. */
export interface BucketDeps {
  readonly settings: BucketMemberSettings;
  readonly requests: BucketRequests;
  readonly deadline: NextDeadline;
  readonly fitness: Fitness;
}

/** Excludes urgent requests. A thousand elections may each need a request at once. */
const MAX_IN_FLIGHT = 32;

export interface PendingRequest {
  /** True until the response arrives or the request times out. */
  readonly isPending: boolean;
}

interface SentRequest {
  isPending: boolean;
  readonly isUrgent: boolean;
  readonly sentMs: number;
  readonly onAnswer: (answer: BucketAnswer, at: Instant) => void;
}

/** Sends requests to the bucket, and routes each response to its callback. */
export class BucketRequests {
  readonly #outbox: BucketOutbox;
  /** A response is still used after the timeout, until `forgetMs`. */
  readonly #timeoutMs: number;
  readonly #forgetMs: number;
  readonly #sent = new Map<RequestNumber, SentRequest>();
  #newest: RequestNumber = 0;
  #inFlight = 0;
  #answeredMs = Number.NEGATIVE_INFINITY;
  /** A request has timed out and nothing has arrived since. The stream's leader may have died. */
  #isSilent = false;
  #resumedMs = Number.NEGATIVE_INFINITY;

  constructor(outbox: BucketOutbox, options: { readonly timeoutMs: number; readonly forgetMs: number }) {
    this.#outbox = outbox;
    this.#timeoutMs = options.timeoutMs;
    this.#forgetMs = options.forgetMs;
  }

  /** When the bucket first responded after its last silence; `-Infinity` if it was never silent. */
  get resumedMs(): number {
    return this.#resumedMs;
  }

  get isSilent(): boolean {
    return this.#isSilent;
  }

  /** Whether a non-urgent request may be sent. While the bucket is silent, one at a time is enough. */
  get hasRoom(): boolean {
    return this.#inFlight < (this.#isSilent ? 1 : MAX_IN_FLIGHT);
  }

  /** Urgent requests do not count toward {@link hasRoom}: a session's renewal must not queue behind others. */
  send(
    action: BucketAction,
    { nowMs }: Instant,
    onAnswer: (answer: BucketAnswer, at: Instant) => void,
    { isUrgent = false } = {},
  ): PendingRequest {
    const request = { isPending: true, isUrgent, sentMs: nowMs, onAnswer };
    this.#newest += 1;
    this.#sent.set(this.#newest, request);
    if (!isUrgent) this.#inFlight += 1;
    this.#outbox.send({ kind: 'request', number: this.#newest, action });
    return request;
  }

  answer(number: RequestNumber, answer: BucketAnswer, at: Instant): void {
    this.#answeredMs = at.nowMs;
    if (this.#isSilent) this.resume(at);
    const request = this.#sent.get(number);
    if (request === undefined) return;
    this.#sent.delete(number);
    this.#settle(request);
    request.onAnswer(answer, at);
  }

  /** Requests sent while the bucket was silent are most likely lost, so stop waiting for them. */
  resume({ nowMs }: Instant): void {
    this.#isSilent = false;
    this.#resumedMs = nowMs;
    for (const request of this.#sent.values()) this.#settle(request);
  }

  /** Drops all requests, and ignores their responses, which may come from a bucket that is gone. */
  clear(): void {
    for (const request of this.#sent.values()) this.#settle(request);
    this.#sent.clear();
  }

  expire(nowMs: number): void {
    for (const [number, request] of this.#sent) {
      if (nowMs < request.sentMs + this.#timeoutMs) return;
      if (request.isPending && request.sentMs >= this.#answeredMs) this.#isSilent = true;
      this.#settle(request);
      if (nowMs >= request.sentMs + this.#forgetMs) this.#sent.delete(number);
    }
  }

  /** When the next request times out; `Infinity` if none is pending. */
  get nextMs(): number {
    for (const { isPending, sentMs } of this.#sent.values()) if (isPending) return sentMs + this.#timeoutMs;
    return Number.POSITIVE_INFINITY;
  }

  #settle(request: SentRequest): void {
    if (request.isPending && !request.isUrgent) this.#inFlight -= 1;
    request.isPending = false;
  }
}
