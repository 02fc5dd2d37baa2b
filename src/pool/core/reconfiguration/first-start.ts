import { ClusterSearch } from '../../../base/cluster-search.ts';
import type { NodeId } from '../../../base/names.ts';
import type { Introduction, ListReply, VoterList } from '../messages.ts';
import { intervalsOf, type VoterSettings } from '../options.ts';
import type { VoterDurableState } from '../voter/journal.ts';
import type { VoterOutbox } from '../voter/voter-io.ts';
import { type ChangedList, ListChange, type ListChangeOptions } from './list-change.ts';
import { introductionOf, isSameList, journalOf, sortSeats } from './voter-sets.ts';

/**
 * Bootstraps a voter set (rule P9, first start). The voters exchange introductions, store a list of all their journals,
 * and begin to vote once all of them have stored the same list.
 */
export class FirstStart {
  readonly #settings: VoterSettings;
  readonly #durable: VoterDurableState;
  readonly #outbox: VoterOutbox;
  readonly #met = new Map<NodeId, Introduction>();
  #introduceAgainMs = Number.POSITIVE_INFINITY;
  /** When a single voter may bootstrap on its own. */
  #beginsAloneMs = Number.POSITIVE_INFINITY;
  /** Since when another voter has had a different list. */
  #differsSinceMs: number | undefined;
  /** The last report, so that it is not repeated with every introduction. */
  #reported = '';
  /** Set while a voter in the state `existing` has not heard from a running set. */
  #search: ClusterSearch | undefined;
  #hasMark = false;

  constructor(settings: VoterSettings, durable: VoterDurableState, outbox: VoterOutbox) {
    this.#settings = settings;
    this.#durable = durable;
    this.#outbox = outbox;
  }

  get nextDeadlineMs(): number {
    if (this.#isOver || !this.mayFound()) return this.#introduceAgainMs;
    return Math.min(this.#introduceAgainMs, this.#beginsAloneMs);
  }

  /** The voters whose introductions are still missing. */
  get waitsFor(): readonly NodeId[] {
    return this.#isOver ? [] : this.#others().filter((voter) => !this.#met.has(voter));
  }

  get awaitsCluster(): boolean {
    return this.#search !== undefined && !this.mayFound();
  }

  start(nowMs: number): void {
    const { id, voters, promiseMs } = this.#settings;
    if (this.#others().length === 0) this.#beginsAloneMs = nowMs + this.waitAlone();
    if (!this.mayFound() && !this.#isOver) {
      this.#search = new ClusterSearch({ id, voters, responseMs: intervalsOf(promiseMs).presenceMs });
    }
    if (!this.#isOver) this.#advance(nowMs);
    // Others respond to a bootstrapped voter only if the list has changed while it was down.
    if (!this.#isOver || this.#durable.hasBegun) this.#introduce(nowMs);
  }

  /**
   * Keeps a single voter from bootstrapping until its next start, because it has seen another set (rule P13, voter
   * sets). If it only waited for silence, a lost connection would be enough to create a second set.
   */
  blockSoloStart(): void {
    this.#beginsAloneMs = Number.POSITIVE_INFINITY;
  }

  onFoundingMark(isPresent: boolean, nowMs: number): void {
    this.#hasMark = isPresent;
    if (!isPresent || this.#isOver) return;
    // The wait may have been long, and the list must not name a directory that has been replaced meanwhile.
    this.#met.clear();
    this.#beginsAloneMs = Math.max(this.#beginsAloneMs, nowMs + this.waitAlone());
  }

  onDeadline(nowMs: number): void {
    if (!this.#isOver && nowMs >= this.#beginsAloneMs) this.#advance(nowMs);
    if (nowMs >= this.#introduceAgainMs) this.#introduce(nowMs);
  }

  receive(introduction: Introduction, nowMs: number): void {
    if (introduction.journal === this.#durable.journal.id) return;
    if (this.#durable.hasBegun) {
      // A voter that is not bootstrapped learns from the reply whether it may begin, and one with an older list learns
      // the newer one. A replaced voter replies too, since it may be the only one left that knows.
      const isBehind = !introduction.hasBegun || (introduction.list?.number ?? 0) < (this.#durable.list?.number ?? 0);
      if (isBehind) this.#introduce(nowMs);
      return;
    }
    const isOther = this.#others().includes(introduction.voter);
    // The bootstrapped voters may by now have other names than this one was configured with.
    if (this.#isOver || (!isOther && !introduction.hasBegun)) return;
    const { newestWrite } = this.#outbox;
    if (isOther) this.#met.set(introduction.voter, introduction);
    const begun = this.begunList(introduction);
    if (begun !== undefined) {
      this.#beginsAloneMs = Number.POSITIVE_INFINITY;
      this.#search = undefined;
      this.#join(begun);
    } else {
      this.#search?.onResponse(introduction.voter, 'empty');
      this.#advance(nowMs);
    }
    // Send changes immediately, so that bootstrapping takes no longer than its messages.
    if (this.#outbox.newestWrite !== newestWrite) this.#introduce(nowMs);
  }

  /** A set needs the stored list of every voter, so one that refuses keeps all the others from bootstrapping too. */
  protected mayFound(): boolean {
    return this.#settings.initialClusterState !== 'existing' || this.#hasMark;
  }

  /**
   * How long a single voter listens before it bootstraps. Other voters, which its options need not name, may have
   * bootstrapped with its former directory. They would respond to its introduction.
   */
  protected waitAlone(): number {
    return this.#settings.promiseMs;
  }

  /** Whether every voter on the list has stored it. None of them can then bootstrap with another list. */
  protected isConfirmed(list: VoterList): boolean {
    return this.confirming(list).length === list.seats.length - 1;
  }

  protected confirming(list: VoterList): readonly NodeId[] {
    return this.#others().filter((voter) => isSameList(this.#met.get(voter)?.list, list));
  }

  /** A bootstrapped voter's list is final, so this voter need not wait for all the others. */
  protected begunList({ hasBegun, list }: Introduction): VoterList | undefined {
    return hasBegun ? list : undefined;
  }

  /** Joins bootstrapped voters if their list contains this journal. */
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
    if (!this.mayFound()) return;
    const isTooEarly = this.#others().length === 0 && nowMs < this.#beginsAloneMs;
    if (this.#durable.list === undefined && !isTooEarly) this.#writeList();
    const { list } = this.#durable;
    if (list === undefined) return;
    if (this.isConfirmed(list)) this.#begin();
    else this.#reportOtherLists(list, nowMs);
  }

  /** The list is written once, when all voters have met, and never changed, so that a confirmation stays true. */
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
    this.#search = undefined;
  }

  #introduce(nowMs: number): void {
    this.#introduceAgainMs = this.#isOver
      ? Number.POSITIVE_INFINITY
      : nowMs + intervalsOf(this.#settings.promiseMs).idleMs;
    this.#outbox.introduce(introductionOf(this.#settings.id, this.#durable));
    const text = this.mayFound() ? undefined : this.#search?.takeReport(nowMs);
    if (text !== undefined) this.#outbox.report('CLUSTER_NOT_FOUND', text);
  }

  /** Whether this voter has bootstrapped, or the others have without it. */
  get #isOver(): boolean {
    return this.#durable.hasBegun || this.#durable.isNewcomer;
  }

  #others(): readonly NodeId[] {
    return this.#settings.voters.filter((voter) => voter !== this.#settings.id);
  }

  /**
   * Reports only a lasting difference. A new directory may first receive delayed introductions from before the others
   * had bootstrapped.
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
          `${this.#settings.id} (${namesOf(list)}), and neither has started voting: give all voters the same names, and start them ` +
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
    `the voters do not know this directory of ${id}: it is new or belongs to another voter, so it may not vote. If the old ` +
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
  /** A random number, drawn at every start. */
  readonly proposer: number;
}

/**
 * A voter with a new directory that joins a running set by proposing a change of the list (rule P9, lost disk). It has
 * no votes to copy, since terms restart above all earlier ones with that list.
 */
export class Newcomer {
  readonly #options: NewcomerOptions;
  #change: ListChange | undefined;
  /** Each abandoned change needs its own proposer id, or this voter could propose twice in one round. */
  #abandoned = 0;

  constructor(options: NewcomerOptions) {
    this.#options = options;
  }

  /** True from the decision to join until this voter is on the list. */
  get isActive(): boolean {
    const { durable } = this.#options;
    return durable.isNewcomer && !durable.hasBegun;
  }

  get nextDeadlineMs(): number {
    return this.isActive ? (this.#change?.nextDeadlineMs ?? Number.NEGATIVE_INFINITY) : Number.POSITIVE_INFINITY;
  }

  get waitsFor(): readonly NodeId[] {
    return this.isActive ? (this.#change?.waitsFor ?? []) : [];
  }

  /** Starts over if the change was begun with a voter set that is no longer clearly the right one (rule P13). */
  abandonUnless(isOwn: (list: VoterList) => boolean): void {
    const list = this.isActive ? this.#change?.list : undefined;
    if (list === undefined || isOwn(list)) return;
    this.#change = undefined;
    this.#abandoned += 1;
  }

  advance(nowMs: number): void {
    if (!this.isActive) return;
    this.#change ??= this.#begin();
    const request = this.#change.poll(nowMs);
    if (request !== undefined) this.#options.outbox.sendToVoters(request);
  }

  /**
   * Completes the join once enough voters have adopted a list with this journal.
   * @returns how long to wait before voting; `undefined` if this reply did not complete the join.
   */
  receive(reply: ListReply, nowMs: number): number | undefined {
    const changed = this.isActive ? this.#change?.receive(reply, nowMs) : undefined;
    if (changed === undefined) return undefined;
    const { outbox } = this.#options;
    const waitMs = Math.ceil(this.waitFor(changed));
    outbox.record({ kind: 'list', list: changed.list });
    // It must wait just as long after a crash.
    if (waitMs > 0) outbox.record({ kind: 'promise', promiseMs: waitMs });
    outbox.record({ kind: 'begun' });
    return waitMs;
  }

  /** The replaced journal may have granted a lease that lasts this long. An added voter has no predecessor. */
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
