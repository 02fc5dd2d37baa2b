import type { Incarnation, Term } from '../../../base/messages.ts';
import type { GroupNumber } from '../../../base/names.ts';
import type { GivenCover } from '../../../election/core/cover-port.ts';
import { type Beat, type BeatAnswer, type CoverNotice, type EpochName, isSameEpoch } from './messages.ts';

export interface EpochOptions {
  readonly name: EpochName;
  /** The process whose beats renew it. */
  readonly leader: Incarnation;
  /** How long each beat promises: `electionTimeoutMinMs`. */
  readonly promiseMs: number;
  /** The limit for the notices in one answer. */
  readonly maxNotices: number;
}

/**
 * The follower's side of covers: one unbroken promise of this process to another (docs/internals/groups.md, rules G5 and
 * G6). A beat renews it for all covered groups by changing one number.
 */
export class CoverEpoch {
  readonly options: EpochOptions;
  /** When the promise expires, unless another beat arrives. */
  untilMs = Number.NEGATIVE_INFINITY;
  /** The number of the newest beat. */
  beat = 0;
  /**
   * Whether a beat has named this epoch. Covers begin only then. If the answers are lost, the leader could never refuse
   * them, and they would keep this voter from electing another one.
   */
  #isConfirmed = false;
  readonly #covers = new Map<GroupNumber, EpochCover>();
  #acknowledged = 0;
  #notices: CoverNotice[] = [];

  constructor(options: EpochOptions) {
    this.options = options;
  }

  /** Whether this beat can be answered in this epoch. Not if the leader has dropped it, or the ends do not fit. */
  survives({ epoch, applied }: Beat): boolean {
    if (!isSameEpoch(epoch, this.options.name)) return !this.#isConfirmed;
    const waiting = this.#notices.length - Math.max(0, applied - this.#acknowledged);
    return waiting <= this.options.maxNotices;
  }

  /** Renews the promise. Adds the groups whose covers the beat has ended to `changed`. */
  answer(beat: Beat, nowMs: number, changed: Set<GroupNumber>): BeatAnswer {
    const { name, leader, promiseMs } = this.options;
    if (isSameEpoch(beat.epoch, name)) {
      this.#isConfirmed = true;
      const count = Math.min(this.#notices.length, beat.applied - this.#acknowledged);
      if (count > 0) this.#notices = this.#notices.slice(count);
      this.#acknowledged += Math.max(0, count);
    }
    for (const { group, term } of beat.refusals) {
      const cover = this.#covers.get(group);
      // The leader repeats a refusal until it sees the end.
      if (cover?.term !== term || this.#notices.length >= this.options.maxNotices) continue;
      cover.end();
      changed.add(group);
    }
    this.beat = beat.number;
    this.untilMs = nowMs + promiseMs;
    const notices = [...this.#notices];
    return {
      beatIncarnation: leader,
      beatNumber: beat.number,
      epoch: name,
      acknowledged: this.#acknowledged,
      notices,
      grantMs: promiseMs,
    };
  }

  /** Tests override it to remove the rule. */
  protected get mayGive(): boolean {
    return this.#isConfirmed;
  }

  /** Half of an answer stays free for ends, which cannot wait. */
  give(group: GroupNumber, term: Term, incarnation: Incarnation): GivenCover | undefined {
    if (!this.mayGive || 2 * this.#notices.length >= this.options.maxNotices) return undefined;
    const cover = new EpochCover(this, group, term);
    this.#covers.set(group, cover);
    this.#notices.push({ group, term, incarnation });
    return cover;
  }

  /** Ends all covers without notices, and adds their groups to `changed`. What was promised still runs its time. */
  end(changed: Set<GroupNumber>): void {
    for (const [group, cover] of this.#covers) {
      cover.freeze();
      changed.add(group);
    }
    this.#covers.clear();
  }

  noteEnd(group: GroupNumber): void {
    this.#covers.delete(group);
    this.#notices.push({ group, term: 0, incarnation: 0 });
  }
}

class EpochCover implements GivenCover {
  readonly term: Term;
  readonly #group: GroupNumber;
  /** Undefined once the cover is over. */
  #epoch: CoverEpoch | undefined;
  #finalUntilMs = 0;

  constructor(epoch: CoverEpoch, group: GroupNumber, term: Term) {
    this.term = term;
    this.#group = group;
    this.#epoch = epoch;
  }

  get untilMs(): number {
    return this.#epoch?.untilMs ?? this.#finalUntilMs;
  }

  get isOver(): boolean {
    return this.#epoch === undefined;
  }

  end(): void {
    this.#epoch?.noteEnd(this.#group);
    this.freeze();
  }

  freeze(): void {
    this.#finalUntilMs = this.untilMs;
    this.#epoch = undefined;
  }
}
