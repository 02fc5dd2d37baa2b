import { causeText } from '../../base/errors.ts';
import type { Incarnation } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import { LinkWindow } from '../../replica/limits/link-window.ts';
import type { Clock } from '../../runtime/clock.ts';
import { onAbort, type Waiting } from '../../runtime/timeouts.ts';
import type { HostPace } from '../capacity/pace.ts';
import {
  decodeSessionMessage,
  EMPTY_SESSION_MESSAGE,
  encodeSessionMessage,
  SESSION_FRAMES,
  SESSION_OVERHEAD_BYTES,
  SESSION_SLOTS,
  type SessionAnswer,
  type SessionMessage,
} from '../wire/codec.ts';
import type { BundleLane } from './bundles.ts';
import { RequestAdmission } from './request-admission.ts';
import { type RequestOutcome, RequestSessions, type SessionRequest } from './request-sessions.ts';
import { type OutboxMessage, SessionOutbox } from './session-outbox.ts';

/** It has to bound the work that it accepts. If it throws, or its answer is too large, the outcome is `unknown`. */
export type SessionRequestHandler = (request: SessionRequest, from: NodeId) => RequestOutcome | Promise<RequestOutcome>;

export interface HostRequestsOptions {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly electionTimeoutMinMs: number;
  readonly roundTrips: Pick<HostPace, 'shortestMs' | 'latestMs'>;
  readonly lane: Pick<BundleLane, 'send' | 'longestPayload'>;
  /** A host that answers no beats for this long is not waited for. */
  readonly silenceMs: number;
  isReachable(id: NodeId): boolean;
}

export interface RequestLimits extends Waiting {
  /** Applies to the wait for the link, and again to the wait for the response. Checked once in every heartbeat interval. */
  readonly timeoutMs: number;
}

interface HandlerOptions {
  /** If set, requests of this kind pass the {@link RequestAdmission}, and are refused after waiting there for this long. */
  readonly maxWaitMs?: number;
}

/** A process to which this one sends requests. */
interface Receiver {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  /** 0 if it offers none. */
  readonly session: number;
  /** By slot. */
  readonly pending: Map<number, SentRequest>;
  /** The slot that was freed last is used first, which lets the receiver discard its response. */
  readonly freeSlots: number[];
  readonly outbox: SessionOutbox;
  /** For the requests that this process sends here. */
  readonly admission: RequestAdmission;
  beatNumber: number;
  heardAtMs: number;
  isClosing: boolean;
}

interface SentRequest {
  message: SessionMessage;
  /** Its latest transmission through the outbox. */
  outgoing: OutboxMessage | undefined;
  /** Undefined until it has left this host. */
  sentAtMs: number | undefined;
  sinceMs: number;
  readonly timeoutMs: number;
  finish(outcome: RequestOutcome): void;
}

/** Other hosts compare a reason with this text, so it must not change. */
const UNKNOWN_KIND = 'does not know this kind of request';

/** No host has a handler for this kind, so every host refuses it at once. */
const PROBE = { step: 'request', kind: 'probe', slot: SESSION_SLOTS - 1 } as const;
const RETRY_AFTER_MS = 500;
const MAX_PAYLOAD_BYTES = 1_000_000;

/**
 * Requests from one host to another, over a channel that may lose, repeat and reorder (docs/internals/groups.md, rule G28,
 * calls). Each answer to a beat offers a session. A request is repeated within that session, runs at most once, and is never
 * forwarded. {@link RequestSessions} is the receiving side.
 */
export class HostRequests {
  readonly sessions: RequestSessions;
  readonly #options: HostRequestsOptions;
  readonly #handlers = new Map<string, HandlerOptions & { readonly handler: SessionRequestHandler }>();
  /** Includes this host. */
  readonly #receivers = new Map<NodeId, Receiver>();
  #serial = 0;
  #isClosed = false;

  constructor(options: HostRequestsOptions) {
    this.#options = options;
    this.sessions = new RequestSessions({
      ...options,
      transmit: (to, message) => this.#transmit(to, message),
      run: (request, from, restartTimeout) => this.#run(request, from, restartTimeout),
      outboxOf: (id) => this.#windowed(id)?.outbox,
      isCall: ({ kind }) => this.#handlers.get(kind)?.maxWaitMs !== undefined,
      responded: (to) => this.#windowed(to)?.admission.finished(),
    });
    this.#addReceiver(options.id, { incarnation: options.incarnation, session: 1 });
  }

  /** The size limit for the payload of a request or an answer. Over NATS it may change with the server. */
  get maxPayloadBytes(): number {
    const { longestPayload = Number.POSITIVE_INFINITY } = this.#options.lane;
    return Math.min(MAX_PAYLOAD_BYTES, longestPayload - SESSION_OVERHEAD_BYTES);
  }

  /** Whether that host is alive and knows requests, even if it takes none at the moment. */
  hasSession(id: NodeId): boolean {
    const isAlive = id === this.#options.id || this.#options.isReachable(id);
    return isAlive && (this.#receivers.get(id)?.session ?? 0) !== 0;
  }

  handle(kind: string, handler: SessionRequestHandler, options: HandlerOptions = {}): void {
    this.#handlers.set(kind, { handler, ...options });
  }

  /** Sends a request to a host, which may be this one. Never rejects: an abort ends the wait with an outcome too. */
  send(to: NodeId, request: SessionRequest, { signal, timeoutMs }: RequestLimits): Promise<RequestOutcome> {
    const receiver = this.#receivers.get(to);
    if (signal?.aborted || this.#isClosed) return Promise.resolve(notRun('was not asked before the caller gave up'));
    const isLocal = to === this.#options.id;
    if (receiver === undefined || !(isLocal || this.#options.isReachable(to)))
      return Promise.resolve(notRun('is unreachable'));
    const refusal = this.#refusal(receiver, request);
    if (refusal !== undefined) return Promise.resolve(notRun(refusal));
    return new Promise((resolve) => {
      const { incarnation, session, pending, freeSlots } = receiver;
      const slot = freeSlots.pop() ?? pending.size;
      const sinceMs = this.#options.clock.nowMs();
      const finish = (outcome: RequestOutcome): void => {
        if (pending.get(slot) !== sent) return;
        stopListening();
        pending.delete(slot);
        freeSlots.push(slot);
        receiver.outbox.cancel(sent.outgoing);
        this.#releaseIfDone(receiver);
        const isUnsent = !isLocal && sent.sentAtMs === undefined;
        resolve(isUnsent && outcome.kind === 'unknown' ? notRun('was not asked: the link is congested') : outcome);
      };
      const serial = ++this.#serial;
      const message: SessionMessage = { incarnation, session, step: 'request', slot, serial, ...request };
      const sent: SentRequest = { message, outgoing: undefined, sentAtMs: undefined, sinceMs, timeoutMs, finish };
      const stopListening = onAbort(signal, () => finish(unknown('had not responded when the caller aborted')));
      pending.set(slot, sent);
      if (isLocal) void this.#run(request, to).then(finish);
      else this.#enqueue(receiver, sent);
    });
  }

  #enqueue({ id, outbox }: Receiver, sent: SentRequest): void {
    const isFirst = sent.sentAtMs === undefined;
    const send = (): void => {
      sent.sentAtMs = this.#options.clock.nowMs();
      if (isFirst) sent.sinceMs = sent.sentAtMs;
      this.#transmit(id, sent.message);
    };
    const { length } = sent.message.payload;
    if (length === 0) send();
    else {
      const queue = isFirst ? 'requests' : 'retries';
      sent.outgoing = { queue, bytes: length + SESSION_OVERHEAD_BYTES, send, drop: () => undefined };
      outbox.add(sent.outgoing);
    }
  }

  #refusal({ session, isClosing, pending }: Receiver, { payload }: SessionRequest): string | undefined {
    if (session === 0) return 'takes no requests, and may be closing';
    if (isClosing) return 'is closing';
    if (pending.size >= PROBE.slot) return `has ${pending.size} requests of this host in flight`;
    return payload.length > this.maxPayloadBytes ? `cannot be sent ${payload.length} bytes in one message` : undefined;
  }

  /** Ends all sessions in both directions, so that closing this host leaves no other in doubt about a request. */
  drain(): Promise<void> {
    for (const receiver of this.#receivers.values()) {
      receiver.isClosing = receiver.id !== this.#options.id;
      this.#releaseIfDone(receiver);
    }
    return this.sessions.drain();
  }

  close(): void {
    this.#isClosed = true;
    for (const receiver of this.#receivers.values()) giveUp(receiver, 'had not responded when the caller closed');
  }

  // ---------------------------------------------------------------- inputs from the links

  /** Learns the session of a peer from its answer to a beat. */
  onAnswer(from: NodeId, { beatIncarnation, beatNumber, epoch: { incarnation }, session = 0 }: SessionAnswer): void {
    let receiver = this.#receivers.get(from);
    if (beatIncarnation !== this.#options.incarnation || beatNumber <= (receiver?.beatNumber ?? 0)) return;
    if (receiver?.incarnation !== incarnation || receiver.session !== session) {
      if (receiver !== undefined) giveUp(receiver, 'has restarted');
      receiver = this.#addReceiver(from, { incarnation, session });
    }
    if (session === 0) this.sessions.excuse(from, incarnation);
    receiver.beatNumber = beatNumber;
    receiver.heardAtMs = this.#options.clock.nowMs();
  }

  /** The host has left the cluster. */
  forget(id: NodeId): void {
    const receiver = this.#receivers.get(id);
    this.#receivers.delete(id);
    if (receiver === undefined) return;
    this.sessions.excuse(id, receiver.incarnation);
    giveUp(receiver, 'has been removed');
  }

  /** @throws GraftError `MALFORMED_MESSAGE`. */
  receive(from: NodeId, frame: Uint8Array): void {
    // The driver may reuse the memory of the frame.
    const message = decodeSessionMessage(Buffer.from(frame));
    const { step, payload } = message;
    if (step === 'request' || step === 'release') {
      this.sessions.receive(from, message);
      return;
    }
    const receiver = this.#receivers.get(from);
    if (receiver?.incarnation !== message.incarnation || receiver.session !== message.session) return;
    if (step === 'closing') {
      receiver.isClosing = true;
      this.#releaseIfDone(receiver);
      return;
    }
    if (message.slot === PROBE.slot) receiver.outbox.onProbeResponse(message.serial);
    const sent = receiver.pending.get(message.slot);
    if (sent === undefined || !this.isResponseTo(sent.message, message)) return;
    if (step === 'running') {
      sent.message = { ...sent.message, payload: EMPTY_SESSION_MESSAGE.payload };
      receiver.outbox.cancel(sent.outgoing);
      // The request has only just been admitted, or its response waits for the link. Neither wait is the handler's.
      if (payload.length > 0) sent.sinceMs = this.#options.clock.nowMs();
    } else if (step === 'answer') sent.finish({ kind: step, payload });
    else sent.finish({ kind: step, reason: Buffer.from(payload).toString() });
  }

  /** A late "not run" for the slot's previous request would send the current one to a second host. */
  protected isResponseTo(request: SessionMessage, response: SessionMessage): boolean {
    return request.serial === response.serial;
  }

  /** Call it once in every heartbeat interval. */
  tick(): void {
    const { id, clock, silenceMs, isReachable, roundTrips } = this.#options;
    const nowMs = clock.nowMs();
    this.sessions.tick();
    for (const receiver of this.#receivers.values()) {
      const isRemote = receiver.id !== id;
      if (isRemote && nowMs - receiver.heardAtMs >= silenceMs) giveUp(receiver, 'has become unreachable');
      const isAnswering = isRemote && isReachable(receiver.id);
      if (isAnswering) receiver.outbox.tick(roundTrips.latestMs(receiver.id));
      for (const sent of receiver.pending.values()) {
        const { sinceMs, timeoutMs, sentAtMs = nowMs, outgoing } = sent;
        if (nowMs - sinceMs >= timeoutMs) sent.finish(unknown(`has not responded for ${timeoutMs} ms`));
        else if (isRemote && !isAnswering && sent.sentAtMs === undefined) sent.finish(notRun('is unreachable'));
        else if (isAnswering && nowMs - sentAtMs >= RETRY_AFTER_MS && !receiver.outbox.isUnderway(outgoing))
          this.#enqueue(receiver, sent);
      }
    }
  }

  #addReceiver(id: NodeId, name: Pick<Receiver, 'incarnation' | 'session'>): Receiver {
    const { clock, electionTimeoutMinMs, roundTrips } = this.#options;
    const load = { appliedBytes: 0, beats: roundTrips };
    const outbox: SessionOutbox = new SessionOutbox(new LinkWindow([id], { clock, electionTimeoutMinMs, load }), {
      nextSerial: () => ++this.#serial,
      sendProbe: (serial) => this.#transmit(id, { ...EMPTY_SESSION_MESSAGE, ...name, ...PROBE, serial }),
      onProgress: () => admission.resume(),
    });
    const admission = new RequestAdmission(clock, outbox);
    const initial = { pending: new Map(), freeSlots: [], beatNumber: 0, heardAtMs: 0, isClosing: false };
    const receiver = { id, ...name, ...initial, outbox, admission };
    this.#receivers.set(id, receiver);
    return receiver;
  }

  /** A window needs probes, and so a session. A host that has just started or joined may call before it has offered one. */
  #windowed(id: NodeId): Receiver | undefined {
    return id !== this.#options.id && !this.#isClosed && this.#receivers.get(id)?.session
      ? this.#receivers.get(id)
      : undefined;
  }

  #releaseIfDone({ id, incarnation, session, isClosing, pending }: Receiver): void {
    if (isClosing && pending.size === 0 && session !== 0)
      this.#transmit(id, { ...EMPTY_SESSION_MESSAGE, incarnation, session, step: 'release' });
  }

  #transmit(to: NodeId, message: SessionMessage): void {
    this.#options.lane.send(to, SESSION_FRAMES, encodeSessionMessage(message), message.group);
  }

  async #run(request: SessionRequest, from: NodeId, restartTimeout?: () => void): Promise<RequestOutcome> {
    const { handler, maxWaitMs } = this.#handlers.get(request.kind) ?? {};
    if (handler === undefined) return notRun(UNKNOWN_KIND);
    const isAdmitted =
      maxWaitMs === undefined || (this.#windowed(from)?.admission.admit(request.payload, maxWaitMs) ?? true);
    if (isAdmitted !== true) {
      if (!(await isAdmitted)) return notRun('has too many responses waiting for the link');
      restartTimeout?.();
    }
    try {
      const outcome = await handler(request, from);
      if (outcome.kind !== 'answer' || outcome.payload.length <= this.maxPayloadBytes) return outcome;
      return unknown(`cannot send its answer of ${outcome.payload.length} bytes in one message`);
    } catch (error) {
      return unknown(`has failed: ${causeText(error)}`);
    }
  }
}

export function notRun(reason: string): RequestOutcome {
  return { kind: 'notRun', reason };
}

function unknown(reason: string): RequestOutcome {
  return { kind: 'unknown', reason };
}

function giveUp({ pending, outbox, admission }: Receiver, reason: string): void {
  for (const sent of pending.values()) sent.finish(unknown(reason));
  admission.refuseAll();
  outbox.clear();
}
