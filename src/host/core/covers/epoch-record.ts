import type { Instant } from '../../../base/instants.ts';
import type { Incarnation, Term } from '../../../base/messages.ts';
import type { GroupNumber, NodeId } from '../../../base/names.ts';
import type { BeatSupport, ReceivedCover } from '../../../election/core/cover-port.ts';
import type { BeatAnswer, CoverRefusal, EpochName } from './messages.ts';

/** The groups of a host, as far as a record deals with them. */
export interface CoverHolders {
  /** @returns false if the group does not run here. */
  add(group: GroupNumber, cover: ReceivedCover): boolean;
  remove(group: GroupNumber, cover: ReceivedCover): void;
}

/** When the newest beat that counts was sent. Leases read it, so a beat touches no group (rule G7, leases). */
export class BeatRecord implements BeatSupport {
  sent: Instant;
  readonly leaseMs: number;
  isOver = false;

  constructor(sent: Instant, leaseMs: number) {
    this.sent = sent;
    this.leaseMs = leaseMs;
  }

  /** Whether a lease that counts from it has expired, by either clock. */
  hasRunOut({ nowMs, wallMs }: Instant): boolean {
    return nowMs >= this.sent.nowMs + this.leaseMs || wallMs >= this.sent.wallMs + this.leaseMs;
  }
}

/** The leader's side of covers: what it knows of one follower's epoch (docs/internals/groups.md, rules G6 and G7). */
export class EpochRecord extends BeatRecord {
  readonly voter: NodeId;
  readonly name: EpochName;
  /** How many of the epoch's notices have been applied. */
  applied = 0;
  readonly #holders: CoverHolders;
  readonly #covers = new Map<GroupNumber, RecordedCover>();
  /** The covers that the follower still has to end, with their terms. */
  readonly #refused = new Map<GroupNumber, Term>();

  constructor(voter: NodeId, name: EpochName, first: BeatSupport, holders: CoverHolders) {
    super(first.sent, first.leaseMs);
    this.voter = voter;
    this.name = name;
    this.#holders = holders;
  }

  /**
   * Counts the answer to a beat that was sent at `sent`. The notices come first: a cover that has ended must not be
   * renewed. Adds the groups that are affected to `changed`.
   */
  count(answer: BeatAnswer, sent: Instant, changed: Set<GroupNumber>): void {
    this.applyNotices(answer, changed);
    this.sent = sent;
  }

  protected applyNotices({ acknowledged, notices }: BeatAnswer, changed: Set<GroupNumber>): void {
    for (const { group, term, incarnation } of notices.slice(this.applied - acknowledged)) {
      this.applied += 1;
      this.#release(group);
      this.#refused.delete(group);
      changed.add(group);
      if (term === 0) continue;
      const cover = new RecordedCover(this, group, term, incarnation);
      if (this.#holders.add(group, cover)) this.#covers.set(group, cover);
      else this.#refused.set(group, term);
    }
  }

  refusals(limit: number): readonly CoverRefusal[] {
    const refusals: CoverRefusal[] = [];
    for (const [group, term] of this.#refused) if (refusals.push({ group, term }) >= limit) break;
    return refusals;
  }

  refuse(group: GroupNumber, term: Term): void {
    this.#release(group);
    this.#refused.set(group, term);
  }

  /** Ends all covers, and adds their groups to `changed`. */
  drop(changed: Set<GroupNumber>): void {
    this.isOver = true;
    for (const group of this.#covers.keys()) {
      this.#release(group);
      changed.add(group);
    }
  }

  #release(group: GroupNumber): void {
    const cover = this.#covers.get(group);
    if (cover === undefined) return;
    this.#covers.delete(group);
    cover.freeze();
    this.#holders.remove(group, cover);
  }
}

class RecordedCover implements ReceivedCover {
  readonly voter: NodeId;
  readonly term: Term;
  readonly incarnation: Incarnation;
  readonly #group: GroupNumber;
  readonly leaseMs: number;
  /** Undefined once the cover is over. */
  #record: EpochRecord | undefined;
  #finalSent: Instant;

  constructor(record: EpochRecord, group: GroupNumber, term: Term, incarnation: Incarnation) {
    this.voter = record.voter;
    this.term = term;
    this.incarnation = incarnation;
    this.#group = group;
    this.leaseMs = record.leaseMs;
    this.#record = record;
    this.#finalSent = record.sent;
  }

  get sent(): Instant {
    return this.#record?.sent ?? this.#finalSent;
  }

  get isOver(): boolean {
    return this.#record === undefined;
  }

  refuse(): void {
    this.#record?.refuse(this.#group, this.term);
  }

  freeze(): void {
    this.#finalSent = this.sent;
    this.#record = undefined;
  }
}
