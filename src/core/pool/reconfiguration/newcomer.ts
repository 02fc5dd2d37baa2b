import type { NodeId } from '../../../base/names.js';
import type { ListReply, VoterList } from '../messages.js';
import type { VoterSettings } from '../options.js';
import type { VoterDurableState } from '../voter/journal.js';
import type { VoterOutbox } from '../voter/voter-outbox.js';
import { type ChangedList, ListChange, type ListChangeStart } from './list-change.js';

export interface NewcomerStart {
  readonly settings: VoterSettings;
  readonly durable: VoterDurableState;
  readonly outbox: VoterOutbox;
  /** A random number that is different in each life of the voter. */
  readonly proposer: number;
}

/**
 * A voter with a new directory, among others that have begun without it (rule P9, lost disk). It takes its seat by a change
 * of the list. It has no votes to copy, since terms begin anew with that list.
 */
export class Newcomer {
  readonly #start: NewcomerStart;
  #change: ListChange | undefined;
  /** The number of changes that were abandoned. Each needs its own proposer, or it could propose twice in one round. */
  #abandoned = 0;

  constructor(start: NewcomerStart) {
    this.#start = start;
  }

  /** True from the moment at which it asks for a seat, until it has one. */
  get isActive(): boolean {
    const { durable } = this.#start;
    return durable.isNewcomer && !durable.hasBegun;
  }

  get nextDeadlineMs(): number {
    return this.isActive ? (this.#change?.nextDeadlineMs ?? Number.NEGATIVE_INFINITY) : Number.POSITIVE_INFINITY;
  }

  /** The voters that it has not heard. */
  get waitsFor(): readonly NodeId[] {
    return this.isActive ? (this.#change?.waitsFor ?? []) : [];
  }

  /** Starts over if the change has begun with a voter set that is no longer clearly the right one (rule P13, voter sets). */
  abandonUnless(isOwn: (list: VoterList) => boolean): void {
    const list = this.isActive ? this.#change?.list : undefined;
    if (list === undefined || isOwn(list)) return;
    this.#change = undefined;
    this.#abandoned += 1;
  }

  /** Goes on with the change, if it is time. */
  goOn(nowMs: number): void {
    if (!this.isActive) return;
    this.#change ??= this.#begin();
    const request = this.#change.ask(nowMs);
    if (request !== undefined) this.#start.outbox.tellVoters(request);
  }

  /**
   * Takes an answer. Begins when enough others have taken over a list with this journal in it.
   * @returns the milliseconds that it has to wait before it votes; `undefined` if it has not begun now.
   */
  hear(reply: ListReply, nowMs: number): number | undefined {
    const changed = this.isActive ? this.#change?.hear(reply, nowMs) : undefined;
    if (changed === undefined) return undefined;
    const { outbox } = this.#start;
    const waitMs = Math.ceil(this.waitFor(changed));
    outbox.record({ kind: 'list', list: changed.list });
    // It has to wait for as long after a crash, too.
    if (waitMs > 0) outbox.record({ kind: 'promise', promiseMs: waitMs });
    outbox.record({ kind: 'begun' });
    return waitMs;
  }

  /**
   * Returns the milliseconds before it may vote. The former voter of this seat may have promised to stand by a leader, and
   * that promise goes on for so long. Nobody had a seat that is new.
   */
  protected waitFor({ longestPromise, isNewSeat }: ChangedList): number {
    return isNewSeat ? 0 : longestPromise;
  }

  #begin(): ListChange {
    const { settings, durable, proposer } = this.#start;
    const change = { kind: 'take', voter: settings.id, journal: durable.journal.id } as const;
    return this.createChange({ change, proposer: proposer + this.#abandoned, promiseMs: settings.promiseMs });
  }

  protected createChange(start: ListChangeStart): ListChange {
    return new ListChange(start);
  }
}
