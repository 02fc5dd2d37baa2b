import type { GraftErrorCode } from '../../base/errors.js';
import type { Message, Term, WriteNumber } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { Effect, Persist, Sending, StateChangeEffect } from './effects.js';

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
