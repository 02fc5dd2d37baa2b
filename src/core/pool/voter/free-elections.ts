import type { Term } from '../../../base/messages.js';
import type { ElectionName, Session } from '../ids.js';
import type { PoolIntervals } from '../options.js';
import type { KnownGroup, SharingMember } from './known-group.js';

/** With more open invitations than this, one after every frame would only cause more frames (rule P11). */
const MANY_INVITED = 100;

/** With more elections due than this, their order is not kept up to date after every change (rule P11). */
const LONG_QUEUE = 5_000;

/** An election in which a known session takes part, in memory only (rule P2, memory). The vote is in the journal. */
export interface KnownElection {
  readonly election: ElectionName;
  readonly sessions: Set<Session>;
  /** The session that this voter stands by; `0` while the election is free. */
  standsBy: Session;
  /** True if that session says that it leads. */
  isLed: boolean;
  /** The fencing token that the leader has named, while {@link isLed}. It is only displayed. */
  token: Term;
  /** The sessions that were invited since the election became free. */
  readonly invited: Set<Session>;
  /** `due`: free, and it is time to invite somebody. `waits`: free, until {@link inviteMs}. `taken`: not free. */
  turn: 'due' | 'waits' | 'taken';
  /** The time of the next invitation, if it waits for one. */
  inviteMs: number;
  /** The group to which the election belongs, if it is one for a shard (rule P12, fair share), and the shard's number. */
  group: KnownGroup | undefined;
  shard: number;
  /** The member whose share this shard is a part of: it leads it, stands for it, or was invited last. */
  holder: SharingMember | undefined;
}

/**
 * The elections in which a voter stands by nobody, in the order in which it invites members to them (rule P7,
 * invitations). Thousands become free at once when a member dies, and no frame may have to look at all of them.
 */
export class FreeElections {
  readonly #intervals: PoolIntervals;
  readonly #maxInvited: number;
  /** All elections that are due, in order, and some that no longer are. */
  #queue: KnownElection[] = [];
  /** The number of elections at the end of the queue that are not in order yet. */
  #unsorted = 0;
  /** The number of elections that are due. */
  #due = 0;
  readonly #waiting = new Set<KnownElection>();
  /** No waiting election is due before this time. */
  #waitMs = Number.POSITIVE_INFINITY;
  /** The earliest time of the next invitations, while many are open or after {@link pause}. */
  #roundMs = 0;

  /** @param maxInvited the most elections for which members may be invited at a time (rule P11, limits). */
  constructor(intervals: PoolIntervals, maxInvited: number) {
    this.#intervals = intervals;
    this.#maxInvited = maxInvited;
  }

  get size(): number {
    return this.#due + this.#waiting.size;
  }

  /** Makes it this election's turn. */
  add(known: KnownElection): void {
    if (known.turn === 'due') return;
    this.#waiting.delete(known);
    known.turn = 'due';
    this.#queue.push(known);
    this.#unsorted += 1;
    this.#due += 1;
  }

  /** Leaves this election alone until `untilMs`. */
  delay(known: KnownElection, untilMs: number): void {
    this.#dequeue(known);
    known.turn = 'waits';
    known.inviteMs = untilMs;
    this.#waiting.add(known);
    this.#waitMs = Math.min(this.#waitMs, untilMs);
  }

  /** Invites nobody until `untilMs`. */
  pause(untilMs: number): void {
    this.#roundMs = Math.max(this.#roundMs, untilMs);
  }

  delete(known: KnownElection): void {
    this.#dequeue(known);
    known.turn = 'taken';
    this.#waiting.delete(known);
  }

  /** Its entry stays in the queue until that is sorted, or until nothing is due. */
  #dequeue(known: KnownElection): void {
    if (known.turn !== 'due') return;
    this.#due -= 1;
    if (this.#due > 0) return;
    this.#queue = [];
    this.#unsorted = 0;
  }

  /** Returns the elections that have waited long enough. It is their turn now. */
  promoteDue(nowMs: number): readonly KnownElection[] {
    if (nowMs < this.#waitMs) return [];
    const over = [...this.#waiting].filter(({ inviteMs }) => nowMs >= inviteMs);
    for (const known of over) this.add(known);
    this.#waitMs = Number.POSITIVE_INFINITY;
    for (const { inviteMs } of this.#waiting) this.#waitMs = Math.min(this.#waitMs, inviteMs);
    return over;
  }

  /** Takes the elections for which somebody is to be invited now, and lets them wait for an answer. */
  take(nowMs: number): readonly KnownElection[] {
    if (!this.#hasRoom || nowMs < this.#roundMs) return [];
    this.#sort();
    const room = this.#maxInvited - this.#waiting.size;
    const taken: KnownElection[] = [];
    let passed = 0;
    for (const known of this.#queue) {
      if (taken.length === room) break;
      passed += 1;
      // One that was taken and has become free again is there twice.
      if (known.turn !== 'due') continue;
      taken.push(known);
      this.delay(known, Number.POSITIVE_INFINITY);
    }
    this.#queue.splice(0, passed);
    // Thousands of candidacies take longer than one. Further members would only stand against the first ones.
    const untilMs = nowMs + this.#intervals.heartbeatMs * Math.ceil(this.#waiting.size / 500);
    for (const known of taken) this.delay(known, untilMs);
    if (this.#waiting.size > MANY_INVITED) this.#roundMs = nowMs + this.#intervals.repeatMs / 10;
    return taken;
  }

  /** Returns the time of the next invitations; one in the past means at once. */
  nextMs(): number {
    return this.#hasRoom ? this.#roundMs : this.#waitMs;
  }

  /** True if there is room for a good part of the elections that are due. A few at a time would cost more frames. */
  get #hasRoom(): boolean {
    return this.#due > 0 && this.#maxInvited - this.#waiting.size >= Math.min(this.#due, this.#maxInvited / 2);
  }

  /**
   * Puts the queue into order. All voters have the same one, so that they invite the same members: first the elections to
   * which fewer members were invited, and then by the number of the shard.
   */
  #sort(): void {
    // A few newcomers stay at the end of a long queue. To sort it for each of them would keep frames waiting.
    const isLong = this.#due > LONG_QUEUE && this.#unsorted < this.#due / 4;
    if (this.#unsorted === 0 || isLong) return;
    this.#unsorted = 0;
    this.#queue = this.#queue.filter(({ turn }) => turn === 'due');
    this.#queue.sort((one, other) => one.invited.size - other.invited.size || one.shard - other.shard);
  }
}
