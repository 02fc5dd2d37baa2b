import type { GraftErrorCode } from '../../base/errors.ts';
import type { Message, Term, WriteNumber } from '../../base/messages.ts';
import type { NodeId } from '../../base/names.ts';
import type { Remedy } from '../../base/remedies.ts';
import type { ChangeReason, State } from '../../base/states.ts';

/** The node's visible state has changed. */
export interface StateChangeEffect {
  readonly kind: 'stateChange';
  readonly from: State;
  readonly to: State;
  /** The term of the change. When leadership ends, it is the term that was led. */
  readonly term: Term;
  readonly reason: ChangeReason;
}

/**
 * Requests a write of term and vote. Each write holds the whole hard state, so its completion covers all earlier
 * writes. The result comes back as a `persisted` or `persistFailed` input. Only messages that name this write or a
 * later one wait for it (rule 1).
 */
export interface Persist {
  readonly kind: 'persist';
  readonly write: WriteNumber;
  readonly term: Term;
  readonly votedFor: string | undefined;
  readonly isNew: boolean;
  readonly grantMs: number;
}

/** An outgoing message, to one node or to all others. */
export type Sending = {
  readonly message: Message;
  /** The write that must be durable before the message is sent; `0` to send it immediately. */
  readonly after: WriteNumber;
} & ({ readonly kind: 'send'; readonly to: NodeId } | { readonly kind: 'broadcast' });

/** The recipient of a message; undefined for a broadcast. */
export function receiverOf(sending: Sending): NodeId | undefined {
  return sending.kind === 'send' ? sending.to : undefined;
}

/**
 * Whether `sending` makes an older message obsolete that waits for the same write. While a disk is stalled, there would
 * otherwise be one response for every heartbeat.
 */
export function supersedes(sending: Sending, older: Sending): boolean {
  return (
    receiverOf(older) === receiverOf(sending) &&
    older.message.kind === sending.message.kind &&
    isPreVote(older.message) === isPreVote(sending.message)
  );
}

function isPreVote(message: Message): boolean {
  return message.kind === 'voteResponse' && message.preVote;
}

/**
 * An action for the runtime. Effects are ordered: loss of leadership, reports, `persist`, messages, any other state
 * change. Leadership is never gained while a write is pending, so a failed write has nothing to roll back.
 */
export type Effect =
  | StateChangeEffect
  | { readonly kind: 'report'; readonly code: GraftErrorCode; readonly text: string; readonly remedy?: Remedy }
  | Persist
  | Sending
  /** The known leader has changed, or there is none. */
  | { readonly kind: 'leaderChange'; readonly leader: NodeId | undefined; readonly term: Term };

/** The result of one input. */
export interface Outcome {
  readonly effects: readonly Effect[];
  /** When to deliver a `deadline` input if nothing else happens first; `Infinity` for never. */
  readonly nextDeadlineMs: number;
}

/** The visible changes caused by one input. */
interface VisibleChange {
  readonly change: StateChangeEffect | undefined;
  readonly leaderChange: { readonly leader: NodeId | undefined; readonly term: Term } | undefined;
  readonly persist: Omit<Persist, 'kind'> | undefined;
}

/** Collects the effects of one input and orders them as {@link Effect} describes. */
export class Outbox {
  // Allocated on first use: nearly every input has at most one effect, and V8 reserves room for many when an empty
  // array grows.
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
   * Holds all messages of this input until `write` is durable. That applies whichever input started the write: a vote
   * repeated from memory is no more durable than the original.
   */
  waitFor(write: WriteNumber): void {
    for (const sending of this.#sends ?? NO_SENDS) sending.after = write;
  }

  /** Returns the effects of an input that changed nothing visible. This is the hot path. */
  drain(): readonly Effect[] {
    if (this.#reports !== undefined) return this.drainWith(NO_VISIBLE_CHANGE);
    const sends = this.#sends;
    if (sends === undefined) return NOTHING;
    this.#sends = undefined;
    return sends;
  }

  /** Returns the effects of an input together with its visible changes. */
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
const NO_VISIBLE_CHANGE: VisibleChange = Object.freeze({
  change: undefined,
  leaderChange: undefined,
  persist: undefined,
});

/**
 * An elector's deadlines. Those that are due together fire in this order. They are array indexes because the table is
 * accessed several times per message.
 */
export const DUE = Object.freeze({
  /** Leader: the lease expires (rule 8). */
  lease: 0,
  /** Leader: the next heartbeat (rule 5). */
  heartbeat: 1,
  /** Voter: the startup wait of a new vote file, or for longer former grants, is over (rule 7). */
  settle: 2,
  /** Pre-candidate, candidate: retry the request (rule 6). */
  request: 3,
  /** The election timeout of a follower or candidate (rules 5 and 10). */
  election: 4,
  /** Former leader: resend TimeoutNow, which may have been lost (rule 9). */
  transfer: 5,
  /** Announce that this id is in use, or check whether the duplicate process is gone (rule 4). */
  presence: 6,
  /** Check whether there are still more live voters than the cluster size (rule 3). */
  surplusVoters: 7,
} as const);

export type DeadlineKind = (typeof DUE)[keyof typeof DUE];

/** One time per entry of {@link DUE}. */
type Times = [number, number, number, number, number, number, number, number];

const NONE = Number.POSITIVE_INFINITY;
const NEVER: Readonly<Times> = [NONE, NONE, NONE, NONE, NONE, NONE, NONE, NONE];

/** When each deadline is due by the monotonic clock; `Infinity` for never. */
export class DeadlineTable {
  readonly #atMs: Times = [...NEVER];

  set(deadline: DeadlineKind, atMs: number): void {
    this.#atMs[deadline] = atMs;
  }

  clear(deadline: DeadlineKind): void {
    this.#atMs[deadline] = NONE;
  }

  clearAll(): void {
    this.#atMs.fill(NONE);
  }

  at(deadline: DeadlineKind): number {
    return this.#atMs[deadline];
  }

  /** Returns whether the deadline is due, and clears it if so. */
  take(deadline: DeadlineKind, nowMs: number): boolean {
    if (this.at(deadline) > nowMs) return false;
    this.clear(deadline);
    return true;
  }

  /** The earliest deadline. Unrolled because it runs after every input and a loop takes twice as long. */
  next(): number {
    const all = this.#atMs;
    return Math.min(all[0], all[1], all[2], all[3], all[4], all[5], all[6], all[7]);
  }
}
