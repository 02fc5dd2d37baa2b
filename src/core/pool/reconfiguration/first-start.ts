import type { NodeId } from '../../../base/names.js';
import type { Introduction, ListReply, VoterList } from '../messages.js';
import { intervalsOf, type VoterSettings } from '../options.js';
import type { VoterDurableState } from '../voter/journal.js';
import type { VoterOutbox } from '../voter/voter-io.js';
import { type ChangedList, ListChange, type ListChangeOptions } from './list-change.js';
import { introductionOf, isSameList, journalOf, sortSeats } from './voter-sets.js';

/**
 * The first start of a group of voters (rule P9, first start). They meet, write down a list of all journals, and begin
 * when all of them have written the same list.
 */
export class FirstStart {
  readonly #settings: VoterSettings;
  readonly #durable: VoterDurableState;
  readonly #outbox: VoterOutbox;
  /** The newest introduction of each other voter. */
  readonly #met = new Map<NodeId, Introduction>();
  #introduceAgainMs = Number.POSITIVE_INFINITY;
  /** The time from which a single voter may begin. */
  #beginsAloneMs = Number.POSITIVE_INFINITY;
  /** The time since which another voter has had another list; `undefined` while none has. */
  #differsSinceMs: number | undefined;
  /** The last report. The same problem is not reported again with every introduction. */
  #reported = '';

  constructor(settings: VoterSettings, durable: VoterDurableState, outbox: VoterOutbox) {
    this.#settings = settings;
    this.#durable = durable;
    this.#outbox = outbox;
  }

  /** The time of the next introduction; `Infinity` once this voter has begun. */
  get nextDeadlineMs(): number {
    return this.#isOver ? this.#introduceAgainMs : Math.min(this.#introduceAgainMs, this.#beginsAloneMs);
  }

  /** The other voters that have to be heard before anybody votes. */
  get waitsFor(): readonly NodeId[] {
    return this.#isOver ? [] : this.#others().filter((voter) => !this.#met.has(voter));
  }

  start(nowMs: number): void {
    if (this.#others().length === 0) this.#beginsAloneMs = nowMs + this.waitAlone();
    if (!this.#isOver) this.#advance(nowMs);
    // Others answer a voter that has begun only if the list has changed while it was away.
    if (!this.#isOver || this.#durable.hasBegun) this.#introduce(nowMs);
  }

  /**
   * Keeps a single voter from beginning before its next start, since it has heard another set (rule P13, voter sets). If it only
   * waited for silence, a lost connection would be enough to create a second set.
   */
  blockSoloStart(): void {
    this.#beginsAloneMs = Number.POSITIVE_INFINITY;
  }

  onDeadline(nowMs: number): void {
    if (!this.#isOver && nowMs >= this.#beginsAloneMs) this.#advance(nowMs);
    if (nowMs >= this.#introduceAgainMs) this.#introduce(nowMs);
  }

  receive(introduction: Introduction, nowMs: number): void {
    if (introduction.journal === this.#durable.journal.id) return;
    if (this.#durable.hasBegun) {
      // A voter that has not begun learns from this one that it may begin, or that it may not. One with an older list
      // learns the newer one. A voter that was replaced tells it too, since it may be the only one left that knows.
      const isBehind = !introduction.hasBegun || (introduction.list?.number ?? 0) < (this.#durable.list?.number ?? 0);
      if (isBehind) this.#introduce(nowMs);
      return;
    }
    const isOther = this.#others().includes(introduction.voter);
    // Voters that have begun may have other names by now than those that this one was given.
    if (this.#isOver || (!isOther && !introduction.hasBegun)) return;
    const { newestWrite } = this.#outbox;
    if (isOther) this.#met.set(introduction.voter, introduction);
    const begun = this.begunList(introduction);
    if (begun !== undefined) {
      this.#beginsAloneMs = Number.POSITIVE_INFINITY;
      this.#join(begun);
    } else {
      this.#advance(nowMs);
    }
    // News is sent at once, so that a first start takes no longer than its messages.
    if (this.#outbox.newestWrite !== newestWrite) this.#introduce(nowMs);
  }

  /**
   * Returns the milliseconds for which a single voter listens before it begins. Others may have begun together with a former
   * directory of it, and its options may not name them. They answer its introduction.
   */
  protected waitAlone(): number {
    return this.#settings.promiseMs;
  }

  /** Tells whether every voter on the list has written it. Then none of them can ever begin with another list. */
  protected isConfirmed(list: VoterList): boolean {
    return this.confirming(list).length === list.seats.length - 1;
  }

  /** Returns the other voters that have written exactly this list. */
  protected confirming(list: VoterList): readonly NodeId[] {
    return this.#others().filter((voter) => isSameList(this.#met.get(voter)?.list, list));
  }

  /**
   * Returns the list of a voter that has begun. There can never be another list, so this voter need not hear all the
   * others.
   */
  protected begunList({ hasBegun, list }: Introduction): VoterList | undefined {
    return hasBegun ? list : undefined;
  }

  /** Joins voters that have begun, if their list contains this journal. */
  #join(list: VoterList): void {
    const { id, replace, add } = this.#settings;
    const { journal } = this.#durable;
    const listed = journalOf(list, id);
    if (listed !== journal.id) {
      if (listed === undefined ? add : replace) this.#outbox.record({ kind: 'newcomer' });
      else this.#report('VOTER_DISK_LOST', listed === undefined ? unlisted(id, list) : lostDisk(id));
      return;
    }
    if (!isSameList(this.#durable.list, list)) this.#outbox.record({ kind: 'list', list });
    this.#begin();
  }

  #advance(nowMs: number): void {
    const isTooEarly = this.#others().length === 0 && nowMs < this.#beginsAloneMs;
    if (this.#durable.list === undefined && !isTooEarly) this.#writeList();
    const { list } = this.#durable;
    if (list === undefined) return;
    if (this.isConfirmed(list)) this.#begin();
    else this.#reportOtherLists(list, nowMs);
  }

  /**
   * Writes the list when all voters have met. It is written once and never changed, so that a confirmation stays true.
   */
  #writeList(): void {
    const { id } = this.#settings;
    const { journal } = this.#durable;
    const seats = [{ voter: id, journal: journal.id }];
    let number = journal.createdMs;
    for (const voter of this.#others()) {
      const met = this.#met.get(voter);
      if (met === undefined) return;
      seats.push({ voter, journal: met.journal });
      number = Math.max(number, met.createdMs);
    }
    this.#outbox.record({ kind: 'list', list: { number, seats: sortSeats(seats) } });
  }

  #begin(): void {
    this.#outbox.record({ kind: 'begun' });
    this.#met.clear();
  }

  #introduce(nowMs: number): void {
    this.#introduceAgainMs = this.#isOver
      ? Number.POSITIVE_INFINITY
      : nowMs + intervalsOf(this.#settings.promiseMs).idleMs;
    this.#outbox.introduce(introductionOf(this.#settings.id, this.#durable));
  }

  /** True once this voter has begun, or once the others have begun without it. */
  get #isOver(): boolean {
    return this.#durable.hasBegun || this.#durable.isNewcomer;
  }

  #others(): readonly NodeId[] {
    return this.#settings.voters.filter((voter) => voter !== this.#settings.id);
  }

  /**
   * Reports another list that stays. A new directory may first hear late words of the others, from before they had begun.
   */
  #reportOtherLists(list: VoterList, nowMs: number): void {
    for (const [voter, met] of this.#met) {
      const other = met.list;
      if (other === undefined ? met.journal === journalOf(list, voter) : isSameList(other, list)) continue;
      this.#differsSinceMs ??= nowMs;
      if (nowMs < this.#differsSinceMs + this.#settings.promiseMs) return;
      this.#report(
        'VOTERS_DIFFER',
        `${voter} has another list of voters (${other === undefined ? 'a new journal of its own' : namesOf(other)}) than ` +
          `${this.#settings.id} (${namesOf(list)}), and none of them has begun: give all the same names, and start all ` +
          'with empty directories',
      );
      return;
    }
    this.#differsSinceMs = undefined;
  }

  #report(code: 'VOTER_DISK_LOST' | 'VOTERS_DIFFER', text: string): void {
    if (text === this.#reported) return;
    this.#reported = text;
    this.#outbox.report(code, text);
  }
}

function lostDisk(id: NodeId): string {
  return (
    `the voters have begun without this directory of ${id}: it is new, or not its own, so it may not vote. If the old ` +
    'one is lost for good, start with --replace (replace: true)'
  );
}

function unlisted(id: NodeId, list: VoterList): string {
  return (
    `${id} is not one of the voters (${list.seats.map(({ voter }) => voter).join(', ')}), so it may not vote. If it should ` +
    'become one, start with --add (add: true)'
  );
}

function namesOf({ seats }: VoterList): string {
  return seats.map(({ voter, journal }) => `${voter}/${journal.toString(36)}`).join(', ');
}

export interface NewcomerOptions {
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
  readonly #options: NewcomerOptions;
  #change: ListChange | undefined;
  /** The number of changes that were abandoned. Each needs its own proposer, or it could propose twice in one round. */
  #abandoned = 0;

  constructor(options: NewcomerOptions) {
    this.#options = options;
  }

  /** True from the moment at which it asks for a seat, until it has one. */
  get isActive(): boolean {
    const { durable } = this.#options;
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
  advance(nowMs: number): void {
    if (!this.isActive) return;
    this.#change ??= this.#begin();
    const request = this.#change.poll(nowMs);
    if (request !== undefined) this.#options.outbox.sendToVoters(request);
  }

  /**
   * Takes an answer. Begins when enough others have taken over a list with this journal in it.
   * @returns the milliseconds that it has to wait before it votes; `undefined` if it has not begun now.
   */
  receive(reply: ListReply, nowMs: number): number | undefined {
    const changed = this.isActive ? this.#change?.receive(reply, nowMs) : undefined;
    if (changed === undefined) return undefined;
    const { outbox } = this.#options;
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
  protected waitFor({ maxPromise, isNewVoter }: ChangedList): number {
    return isNewVoter ? 0 : maxPromise;
  }

  #begin(): ListChange {
    const { settings, durable, proposer } = this.#options;
    const change = { kind: 'join', voter: settings.id, journal: durable.journal.id } as const;
    return this.createChange({ change, proposer: proposer + this.#abandoned, promiseMs: settings.promiseMs });
  }

  protected createChange(options: ListChangeOptions): ListChange {
    return new ListChange(options);
  }
}
