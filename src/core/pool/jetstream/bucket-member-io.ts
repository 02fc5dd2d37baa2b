import type { Instant } from '../../../base/instants.js';
import type { NodeId } from '../../../base/names.js';
import type { LeadershipEffect, MemberCall, MemberOutbox, MemberOutcome } from '../member-io.js';
import type { BucketAction, BucketAnswer, HeardWrite, Notice } from './records.js';

/** The settings of a member of a pool on JetStream. */
export interface BucketMemberSettings {
  /**
   * A name for people, and for the order in which members take over (rule J7, order). Two live members may share one.
   */
  readonly name: NodeId;
  /** The greatest error of any clock's speed, as a fraction. 0 to 0.25. */
  readonly maxClockDrift: number;
  /**
   * The length of silence after which others end this member's session, in milliseconds (rule J3, end of a session).
   */
  readonly promiseMs: number;
}

/** Counts the requests of a member, from 1. */
export type RequestNumber = number;

/** A message to this member, from the bucket or from another member. */
export type BucketEvent =
  | { readonly kind: 'answer'; readonly number: RequestNumber; readonly answer: BucketAnswer }
  | { readonly kind: 'observed'; readonly write: HeardWrite }
  | { readonly kind: 'notice'; readonly notice: Notice };

export type BucketMemberInput = Instant & (MemberCall | BucketEvent | { readonly kind: 'deadline' });

/** A request to the bucket, or a notice to all members. Either may be lost; the member retries where it matters. */
export type BucketMessage =
  | { readonly kind: 'request'; readonly number: RequestNumber; readonly action: BucketAction }
  | { readonly kind: 'notify'; readonly notice: Notice };

export type BucketMemberEffect = LeadershipEffect | BucketMessage;
export type BucketMemberOutcome = MemberOutcome<BucketMemberEffect>;
export type BucketOutbox = MemberOutbox<BucketMessage>;

/** The earliest of the times at which something is due. */
export class NextDeadline {
  #ms = Number.POSITIVE_INFINITY;

  /** `Infinity` for never. */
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

/** The objects that all parts of a member use. */
export interface BucketDeps {
  readonly settings: BucketMemberSettings;
  readonly requests: BucketRequests;
  readonly deadline: NextDeadline;
}

/** The greatest number of requests under way, besides urgent ones. A thousand elections may need one each at a time. */
const MAX_IN_FLIGHT = 32;

/** The state of one request. */
export interface PendingRequest {
  /** True until the answer has come, or has taken too long to go on waiting. */
  readonly isPending: boolean;
}

interface SentRequest {
  isPending: boolean;
  readonly isUrgent: boolean;
  readonly sentMs: number;
  readonly onAnswer: (answer: BucketAnswer, at: Instant) => void;
}

/** Sends requests to the bucket, and hands each answer to the part of the member that has asked. */
export class BucketRequests {
  readonly #outbox: BucketOutbox;
  /** The longest wait for an answer, and the age from which a late answer is of no use. */
  readonly #timeoutMs: number;
  readonly #forgetMs: number;
  readonly #sent = new Map<RequestNumber, SentRequest>();
  #newest: RequestNumber = 0;
  #inFlight = 0;
  #answeredMs = Number.NEGATIVE_INFINITY;
  /** True if a request was not answered, and nothing was since. The server that leads the stream may have died. */
  #isSilent = false;
  #resumedMs = Number.NEGATIVE_INFINITY;

  constructor(outbox: BucketOutbox, options: { readonly timeoutMs: number; readonly forgetMs: number }) {
    this.#outbox = outbox;
    this.#timeoutMs = options.timeoutMs;
    this.#forgetMs = options.forgetMs;
  }

  /** The time of the first answer after the last silence of the bucket; `-Infinity` if it was never silent. */
  get resumedMs(): number {
    return this.#resumedMs;
  }

  /** True while the bucket does not answer this member. */
  get isSilent(): boolean {
    return this.#isSilent;
  }

  /**
   * Tells whether another request may be sent that is not urgent. While the bucket is silent, one at a time is enough.
   */
  get hasRoom(): boolean {
    return this.#inFlight < (this.#isSilent ? 1 : MAX_IN_FLIGHT);
  }

  /**
   * @param isUrgent a request that does not count for {@link hasRoom}: the renewal of a session must not wait for
   * others.
   */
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

  /** Hands over an answer, even a late one. */
  answer(number: RequestNumber, answer: BucketAnswer, at: Instant): void {
    this.#answeredMs = at.nowMs;
    if (this.#isSilent) this.#resume(at);
    const request = this.#sent.get(number);
    if (request === undefined) return;
    this.#sent.delete(number);
    this.#settle(request);
    request.onAnswer(answer, at);
  }

  /** Ends all waiting: requests that were sent while the bucket was silent are most likely lost. */
  #resume({ nowMs }: Instant): void {
    this.#isSilent = false;
    this.#resumedMs = nowMs;
    for (const request of this.#sent.values()) this.#settle(request);
  }

  /** Drops all requests. Their answers are ignored, since they may come from a bucket that is gone. */
  clear(): void {
    for (const request of this.#sent.values()) this.#settle(request);
    this.#sent.clear();
  }

  /** Ends the waiting of requests that have taken too long. */
  expire(nowMs: number): void {
    for (const [number, request] of this.#sent) {
      if (nowMs < request.sentMs + this.#timeoutMs) return;
      if (request.isPending && request.sentMs >= this.#answeredMs) this.#isSilent = true;
      this.#settle(request);
      if (nowMs >= request.sentMs + this.#forgetMs) this.#sent.delete(number);
    }
  }

  /** The time at which the next request will have taken too long; `Infinity` if none waits. */
  get nextMs(): number {
    for (const { isPending, sentMs } of this.#sent.values()) if (isPending) return sentMs + this.#timeoutMs;
    return Number.POSITIVE_INFINITY;
  }

  #settle(request: SentRequest): void {
    if (request.isPending && !request.isUrgent) this.#inFlight -= 1;
    request.isPending = false;
  }
}
