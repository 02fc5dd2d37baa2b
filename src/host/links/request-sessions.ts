import type { Incarnation } from '../../base/messages.ts';
import type { GroupNumber, NodeId } from '../../base/names.ts';
import { MAX_MEMBERS } from '../../replica/core/membership/roster.ts';
import type { Clock } from '../../runtime/clock.ts';
import { EMPTY_SESSION_MESSAGE, SESSION_OVERHEAD_BYTES, type SessionMessage } from '../wire/codec.ts';
import type { OutboxMessage, SessionOutbox } from './session-outbox.ts';

/** What one host asks of another. */
export interface SessionRequest {
  /** Selects the handler. At most 32 ASCII characters. */
  readonly kind: string;
  readonly group: GroupNumber;
  /** Nothing may change it. The handler may keep it. */
  readonly payload: Uint8Array;
  /** Whether the group's followers should refuse a call. */
  readonly leaderOnly?: boolean | undefined;
}

/** A `reason` continues a sentence that begins with the receiver, as in `host b` + `is closing`. */
export type RequestOutcome =
  | { readonly kind: 'answer'; readonly payload: Uint8Array }
  /** The request has had no effect, and never will. */
  | { readonly kind: 'notRun'; readonly reason: string }
  /** It may have run, or may still run, once. */
  | { readonly kind: 'unknown'; readonly reason: string };

export interface RequestSessionsOptions {
  readonly incarnation: Incarnation;
  readonly clock: Pick<Clock, 'nowMs'>;
  /** A process counts as gone when it has been silent for this long. */
  readonly silenceMs: number;
  transmit(to: NodeId, message: SessionMessage): void;
  /** Never rejects. `restartTimeout` tells the sender that the time so far was spent in a queue. */
  run(request: SessionRequest, from: NodeId, restartTimeout: () => void): Promise<RequestOutcome>;
  outboxOf(id: NodeId): SessionOutbox | undefined;
  /** Whether the request has to pass the `RequestAdmission`. */
  isCall(request: SessionRequest): boolean;
  /** A call has run, and its response has been sent or queued. It is not called for refusals. */
  responded(to: NodeId): void;
}

interface Session {
  readonly number: number;
  readonly sender: Incarnation;
  /** The newest request in each slot. */
  readonly slots: Map<number, SlotEntry>;
  heardAtMs: number;
  isReleased: boolean;
}

interface SlotEntry {
  readonly serial: number;
  readonly isCall: boolean;
  step: RequestOutcome['kind'] | 'running';
  payload: Uint8Array;
  /** The latest transmission of the response through the outbox. */
  outgoing?: OutboxMessage;
}

const MAX_SESSIONS = 2 * MAX_MEMBERS;
/** The limits for responses that are kept in case they get lost. */
const KEPT = { bytes: 32 * 1_048_576, overheadBytes: 256, ms: 30_000 } as const;
/** The limit for responses that wait for their links. Only requests that began before the congestion can reach it. */
const MAX_QUEUED_BYTES = 256 * 1_048_576;
/** Shorter responses skip the outbox. That includes those to probes, without which two full windows would wait for each other. */
const MIN_WINDOWED_BYTES = 64;
/** A request of this size is acknowledged on arrival, so that its payload is not repeated if it runs for long. */
const MIN_ACKNOWLEDGED_BYTES = 4_096;
const MAX_REASON_LENGTH = 1_000;

/**
 * The receiving side of `HostRequests`, which runs each request at most once (docs/internals/groups.md, rule G28, calls).
 *
 * As in NFSv4.1, a session has a fixed number of slots, and remembers only the newest serial of each. Sessions are named by
 * the receiver and no name is used twice, so forgetting a session is safe too: its requests are dropped from then on.
 *
 * Tests override the protected methods to remove a rule.
 */
export class RequestSessions {
  readonly #options: RequestSessionsOptions;
  /** The least recently heard comes first. */
  readonly #sessions = new Map<NodeId, Session>();
  /** When each kept response expires, oldest first. */
  readonly #kept = new Map<SlotEntry, number>();
  readonly #discarded = Buffer.from('has responded, but the response was lost');
  readonly #queuedNotice = { step: 'running', payload: Buffer.from('queued') } as const;
  #queuedBytes = 0;
  #keptBytes = 0;
  #count = 0;
  #onReleased: (() => void) | undefined;

  constructor(options: RequestSessionsOptions) {
    this.#options = options;
  }

  /** Returns the number of the session for a process whose beat is being answered. A closing host begins none. */
  offer(to: NodeId, sender: Incarnation): number | undefined {
    let session = this.#sessions.get(to);
    this.#sessions.delete(to);
    if (session?.sender !== sender) {
      if (this.#onReleased !== undefined) return undefined;
      session = { number: ++this.#count, sender, slots: new Map(), heardAtMs: 0, isReleased: false };
    }
    session.heardAtMs = this.#options.clock.nowMs();
    this.#sessions.set(to, session);
    const [oldest = to] = this.#sessions.keys();
    if (this.#sessions.size > MAX_SESSIONS) this.#sessions.delete(oldest);
    return session.number;
  }

  /** A drain does not wait for that process, which offers no session, is closing or has been removed. */
  excuse(id: NodeId, sender: Incarnation): void {
    const session = this.#sessions.get(id);
    if (session?.sender === sender) session.isReleased = true;
  }

  /** Handles a request or a release. */
  receive(from: NodeId, message: SessionMessage): void {
    const session = this.#sessions.get(from);
    if (session === undefined || !this.isForThisProcess(message) || !this.isInSession(message, session.number)) return;
    if (message.step === 'release') {
      session.isReleased = true;
      if (this.#inUse().length === 0) this.#onReleased?.();
      return;
    }
    const entry = session.slots.get(message.slot);
    if (entry === undefined || this.isNew(message, entry)) void this.#run(from, session, message);
    else if (message.serial === entry.serial) this.#respond(from, message, entry);
  }

  /** Resolves when every other host has received its responses and stopped sending, or is silent. */
  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#onReleased = resolve;
      this.tick();
    });
  }

  tick(): void {
    this.#trim();
    if (this.#onReleased === undefined) return;
    const { incarnation, transmit } = this.#options;
    const inUse = this.#inUse();
    for (const [to, { number }] of inUse)
      transmit(to, { ...EMPTY_SESSION_MESSAGE, incarnation, session: number, step: 'closing' });
    if (inUse.length === 0) this.#onReleased();
  }

  #inUse(): readonly (readonly [NodeId, Session])[] {
    const sinceMs = this.#options.clock.nowMs() - this.#options.silenceMs;
    return [...this.#sessions].filter(([, { isReleased, heardAtMs }]) => !isReleased && heardAtMs > sinceMs);
  }

  async #run(from: NodeId, { slots }: Session, request: SessionMessage): Promise<void> {
    const { slot, serial } = request;
    const isCall = this.#options.isCall(request);
    const entry: SlotEntry = { serial, isCall, step: 'running', payload: EMPTY_SESSION_MESSAGE.payload };
    const previous = slots.get(slot);
    this.#options.outboxOf(from)?.cancel(previous?.outgoing);
    if (previous !== undefined) this.#discard(previous);
    slots.set(slot, entry);
    if (request.payload.length >= MIN_ACKNOWLEDGED_BYTES) this.#respond(from, request, entry);
    const outcome = await this.#options.run(request, from, () => this.#transmit(from, request, this.#queuedNotice));
    // The sender has given up, and reused the slot.
    if (slots.get(slot) !== entry) return;
    entry.step = outcome.kind;
    entry.payload = 'payload' in outcome ? outcome.payload : Buffer.from(outcome.reason.slice(0, MAX_REASON_LENGTH));
    this.#respond(from, request, entry);
    if (isCall && outcome.kind === 'answer') this.#options.responded(from);
  }

  #transmit(to: NodeId, request: SessionMessage, { step, payload }: Pick<SlotEntry, 'step' | 'payload'>): void {
    const { incarnation, session, slot, serial, group } = request;
    this.#options.transmit(to, { incarnation, session, step, slot, serial, kind: '', group, payload });
  }

  #respond(to: NodeId, request: SessionMessage, entry: SlotEntry): void {
    const transmit = (): void => this.#transmit(to, request, entry);
    const outbox = this.#options.outboxOf(to);
    if (outbox === undefined || entry.payload.length < MIN_WINDOWED_BYTES) {
      transmit();
      this.#keep(entry);
      return;
    }
    if (!outbox.isUnderway(entry.outgoing)) this.#enqueue(outbox, entry, transmit);
    if (outbox.isQueued(entry.outgoing)) this.#transmit(to, request, this.#queuedNotice);
  }

  /** A response for which the queues have no room is treated like one that was lost on its way. */
  #enqueue(outbox: SessionOutbox, entry: SlotEntry, transmit: () => void): void {
    const bytes = entry.payload.length + SESSION_OVERHEAD_BYTES;
    const drop = (): void => {
      this.#queuedBytes -= bytes;
      this.#keep(entry);
    };
    const send = (): void => {
      transmit();
      drop();
    };
    this.#queuedBytes += bytes;
    entry.outgoing = { queue: entry.isCall ? 'callResponses' : 'otherResponses', bytes, send, drop };
    outbox.add(entry.outgoing);
    if (this.#queuedBytes > MAX_QUEUED_BYTES) outbox.cancel(entry.outgoing);
  }

  #keep(entry: SlotEntry): void {
    if (entry.step === 'running' || this.#kept.has(entry)) return;
    this.#kept.set(entry, this.#options.clock.nowMs() + KEPT.ms);
    this.#keptBytes += entry.payload.length + KEPT.overheadBytes;
    if (this.#keptBytes > KEPT.bytes) this.#trim();
  }

  #trim(): void {
    const nowMs = this.#options.clock.nowMs();
    for (const [entry, expiresAtMs] of this.#kept) {
      if (nowMs < expiresAtMs && this.#keptBytes <= KEPT.bytes) return;
      this.#discard(entry);
    }
  }

  /** Frees a response. Its serial stays in the slot. */
  #discard(entry: SlotEntry): void {
    if (!this.#kept.delete(entry)) return;
    this.#keptBytes -= entry.payload.length + KEPT.overheadBytes;
    entry.step = 'unknown';
    entry.payload = this.#discarded;
  }

  // ---------------------------------------------------------------- the conditions

  /** A former process of this host may have run the request, and has numbered its sessions from 1 too. */
  protected isForThisProcess({ incarnation }: SessionMessage): boolean {
    return incarnation === this.#options.incarnation;
  }

  /** The slots of an earlier session are forgotten. */
  protected isInSession({ session }: SessionMessage, current: number): boolean {
    return session === current;
  }

  /** A request that was refused stays refused, because its sender may have taken it to another host. */
  protected isNew({ serial }: SessionMessage, newest: SlotEntry): boolean {
    return serial > newest.serial;
  }
}
