import type { GraftErrorCode } from '../../base/errors.js';
import type { Message, Term, WriteNumber } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { ChangeReason, State } from '../../base/states.js';

/** The state that a node shows has changed. */
export interface StateChangeEffect {
  readonly kind: 'stateChange';
  readonly from: State;
  readonly to: State;
  /** The term of the change. When leadership ends, it is the term that was led. */
  readonly term: Term;
  readonly reason: ChangeReason;
}

/**
 * Asks for a write of term and vote. It holds the whole state, so one that has ended makes all earlier ones durable as
 * well. The end of it comes back as an input, `persisted` or `persistFailed`. Nothing else
 * waits meanwhile but the messages that name this write, or a later one (rule 1).
 */
export interface Persist {
  readonly kind: 'persist';
  readonly write: WriteNumber;
  readonly term: Term;
  readonly votedFor: string | undefined;
  readonly isNew: boolean;
}

/** A message that has to leave, to one node or to all others. */
export type Sending = {
  readonly message: Message;
  /** The write that has to be durable before the message leaves; `0` for a message that may leave at once. */
  readonly after: WriteNumber;
} & ({ readonly kind: 'send'; readonly to: NodeId } | { readonly kind: 'broadcast' });

/** The node that a message is for; undefined for all others. */
export function receiverOf(sending: Sending): NodeId | undefined {
  return sending.kind === 'send' ? sending.to : undefined;
}

/**
 * Something that the runtime has to do after an input. Effects come in this order: loss of leadership; reports;
 * `persist`; messages; every other state change. While a write is pending no leadership is gained, so a write that fails
 * has nothing to take back.
 */
export type Effect =
  | StateChangeEffect
  | { readonly kind: 'report'; readonly code: GraftErrorCode; readonly text: string }
  | Persist
  | Sending
  /** Another node leads than before, as far as is known, or nobody does. */
  | { readonly kind: 'leaderChange'; readonly leader: NodeId | undefined; readonly term: Term };

/** The answer to one input. */
export interface Outcome {
  readonly effects: readonly Effect[];
  /** The time at which a `deadline` is due if nothing else happens before; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}

/** The visible changes that one input has caused. */
export interface VisibleChange {
  readonly change: StateChangeEffect | undefined;
  readonly leaderChange: { readonly leader: NodeId | undefined; readonly term: Term } | undefined;
  readonly persist: Omit<Persist, 'kind'> | undefined;
}

/** Collects the effects of one input, and puts them into the order of {@link Effect}. */
export class Outbox {
  // Undefined until the first one: nearly every input has one effect or none, and an empty list that grows takes room
  // for many.
  #sends: Unsealed<Sending>[] | undefined;
  #reports: Effect[] | undefined;

  broadcast(message: Message): void {
    this.#add({ kind: 'broadcast', message, after: 0 });
  }

  send(to: NodeId, message: Message): void {
    this.#add({ kind: 'send', to, message, after: 0 });
  }

  report(code: GraftErrorCode, text: string): void {
    this.#reports ??= [];
    this.#reports.push({ kind: 'report', code, text });
  }

  /**
   * Makes all messages of this input wait for a write. Every message does while a write is pending, whichever input began
   * it: a vote that is repeated from memory is no more durable than the first time.
   */
  waitFor(write: WriteNumber): void {
    for (const sending of this.#sends ?? NO_SENDS) sending.after = write;
  }

  /** Returns the effects of an input that has changed nothing visible. This is the common case, and kept cheap. */
  drain(): readonly Effect[] {
    if (this.#reports !== undefined) return this.drainWith(NOTHING_SHOWN);
    const sends = this.#sends;
    if (sends === undefined) return NOTHING;
    this.#sends = undefined;
    return sends;
  }

  /** Returns the effects of an input, with its visible changes, in the order of {@link Effect}. */
  drainWith({ change, leaderChange, persist }: VisibleChange): readonly Effect[] {
    const effects: Effect[] = [];
    const loses = change?.from === 'LEADER';
    if (change !== undefined && loses) effects.push(change);
    for (const report of this.#reports ?? NOTHING) effects.push(report);
    if (persist !== undefined) effects.push({ kind: 'persist', ...persist });
    for (const send of this.#sends ?? NOTHING) effects.push(send);
    if (change !== undefined && !loses) effects.push(change);
    if (leaderChange !== undefined) effects.push({ kind: 'leaderChange', ...leaderChange });
    this.#sends = undefined;
    this.#reports = undefined;
    return effects;
  }

  #add(sending: Unsealed<Sending>): void {
    if (this.#sends === undefined) this.#sends = [sending];
    else this.#sends.push(sending);
  }
}

type Unsealed<T> = T extends unknown ? { -readonly [Key in keyof T]: T[Key] } : never;

const NOTHING: readonly Effect[] = Object.freeze([]);
const NO_SENDS: readonly Unsealed<Sending>[] = Object.freeze([]);
const NOTHING_SHOWN: VisibleChange = Object.freeze({ change: undefined, leaderChange: undefined, persist: undefined });

/**
 * Everything that an elector waits for. Deadlines that are due together are taken in this order. They are numbers,
 * since the table is read and written several times for every message.
 */
export const DUE = Object.freeze({
  /** Leader: the lease runs out (rule 8). */
  lease: 0,
  /** Leader: the next heartbeat (rule 5). */
  heartbeat: 1,
  /** Voter: the wait of a new log is over (rule 7). */
  settle: 2,
  /** Pre-candidate, candidate: ask again (rule 6). */
  request: 3,
  /** No leader was heard for an election timeout, or a candidacy has lasted as long (rules 5 and 10). */
  election: 4,
  /** Former leader: TimeoutNow may have been lost (rule 9). */
  handover: 5,
  /** Say that this id is in use, or look whether its second owner is gone (rule 4). */
  presence: 6,
  /** Look whether more voters than the size are still alive (rule 3). */
  surplusVoters: 7,
} as const);

export type Deadline = (typeof DUE)[keyof typeof DUE];

/** One of {@link DUE}. */
type Times = [number, number, number, number, number, number, number, number];

const NONE = Number.POSITIVE_INFINITY;
const NEVER: Readonly<Times> = [NONE, NONE, NONE, NONE, NONE, NONE, NONE, NONE];

/** The table of deadlines: the time at which each is due, by the monotonic clock, or `Infinity` for never. */
export class DeadlineTable {
  readonly #atMs: Times = [...NEVER];

  set(deadline: Deadline, atMs: number): void {
    this.#atMs[deadline] = atMs;
  }

  clear(deadline: Deadline): void {
    this.#atMs[deadline] = NONE;
  }

  clearAll(): void {
    this.#atMs.fill(NONE);
  }

  at(deadline: Deadline): number {
    return this.#atMs[deadline];
  }

  /** Tells whether the deadline has come. If so, it is cleared. */
  take(deadline: Deadline, nowMs: number): boolean {
    if (this.at(deadline) > nowMs) return false;
    this.clear(deadline);
    return true;
  }

  /**
   * The earliest deadline. It is asked for after every input, and to compare one by one takes half as long as a loop.
   */
  next(): number {
    const all = this.#atMs;
    return Math.min(all[0], all[1], all[2], all[3], all[4], all[5], all[6], all[7]);
  }
}
