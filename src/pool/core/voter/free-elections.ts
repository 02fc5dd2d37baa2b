import type { Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { GroupLedger } from '../balance/group-ledger.ts';
import type { ElectionName, Session } from '../ids.ts';
import type { PoolIntervals } from '../options.ts';
import type { ShardKey } from '../shards.ts';

/** Above this many open invitations, inviting after every heartbeat would only cause more heartbeats (rule P11). */
const MANY_INVITED = 100;

/** Above this many due elections, the queue is not sorted after every change (rule P11). */
const LONG_QUEUE = 5_000;

/** The largest factor by which invitations slow down, and the number of timed-out candidacies that reach it. */
const MAX_SLOWDOWN = 20;

/** The longest that an invitation stays open, in heartbeat intervals. It outlasts a candidacy that starts late. */
const MAX_OPEN_INTERVALS = 10;

/** A voter's in-memory state of an active election (rule P2, memory). The vote is in the journal. */
export interface KnownElection {
  readonly election: ElectionName;
  readonly sessions: Set<Session>;
  /** The session that holds this voter's grant; `0` while the election is free. */
  standsBy: Session;
  /** Whether that session claims to lead. */
  isLed: boolean;
  /** The leader's fencing token, while {@link isLed}. For display only. */
  token: Term;
  /** The sessions invited since the election became free; `0` marks a shard that nobody can take. */
  readonly invited: Set<Session>;
  /** When the current grant began. */
  grantedMs: number;
  /** The member whose grant was the last to expire. */
  expiredMember: NodeId | undefined;
  /** `due`: free, and ready for an invitation. `waits`: free, and delayed until {@link inviteMs}. `taken`: not free. */
  turn: 'due' | 'waits' | 'taken';
  inviteMs: number;
  /** For a shard, its group, its key, and its place in the order of invitations (rule P12, fair share). */
  group: GroupLedger | undefined;
  key: ShardKey;
  order: number;
}

/**
 * The elections in which a voter has no outstanding grant, in invitation order (rule P7, invitations). Thousands become
 * free at once when a member dies, and no heartbeat may have to scan them all.
 */
export class FreeElections {
  readonly #intervals: PoolIntervals;
  readonly #maxInvited: number;
  /** All due elections in order, plus stale entries. */
  #queue: KnownElection[] = [];
  /** How many entries of the queue may be out of order. */
  #unsorted = 0;
  #due = 0;
  readonly #waiting = new Set<KnownElection>();
  /** No waiting election is due before this time. */
  #waitMs = Number.POSITIVE_INFINITY;
  /** The earliest time of the next invitations, while many are open or after {@link pause}. */
  #roundMs = 0;
  /** When the effect of {@link slowDown} has worn off. */
  #slowUntilMs = 0;
  /** How many invitations may be open at present. */
  #window: number;

  constructor(intervals: PoolIntervals, maxInvited: number) {
    this.#intervals = intervals;
    this.#maxInvited = maxInvited;
    this.#window = maxInvited;
  }

  get size(): number {
    return this.#due + this.#waiting.size;
  }

  add(known: KnownElection): void {
    if (known.turn === 'due') return;
    this.#waiting.delete(known);
    known.turn = 'due';
    this.#queue.push(known);
    this.#unsorted += 1;
    this.#due += 1;
  }

  delay(known: KnownElection, untilMs: number): void {
    this.#dequeue(known);
    known.turn = 'waits';
    known.inviteMs = untilMs;
    this.#waiting.add(known);
    this.#waitMs = Math.min(this.#waitMs, untilMs);
  }

  pause(untilMs: number): void {
    this.#roundMs = Math.max(this.#roundMs, untilMs);
  }

  /** Makes invitations fewer and rarer by one step. One step wears off in each `promiseMs` (rule P11). */
  slowDown(nowMs: number): void {
    const { promiseMs } = this.#intervals;
    this.#slowUntilMs = Math.min(Math.max(this.#slowUntilMs, nowMs) + promiseMs, nowMs + MAX_SLOWDOWN * promiseMs);
  }

  delete(known: KnownElection): void {
    this.#dequeue(known);
    known.turn = 'taken';
    this.#waiting.delete(known);
  }

  /** Gives the shards that nobody could take their place in the order back, since a member's offer has changed. */
  reconsider(group: GroupLedger): void {
    for (const free of [this.#queue, this.#waiting]) {
      for (const known of free) {
        if (known.group === group && known.invited.delete(0) && known.turn === 'due') this.#unsorted += 1;
      }
    }
  }

  /** The entry stays in the queue until the next sort, or until nothing is due. */
  #dequeue(known: KnownElection): void {
    if (known.turn !== 'due') return;
    this.#due -= 1;
    if (this.#due > 0) return;
    this.#queue = [];
    this.#unsorted = 0;
  }

  /** Marks the elections whose delay is over as due, and returns them. */
  promoteDue(nowMs: number): readonly KnownElection[] {
    if (nowMs < this.#waitMs) return [];
    const over = [...this.#waiting].filter(({ inviteMs }) => nowMs >= inviteMs);
    for (const known of over) this.add(known);
    this.#waitMs = Number.POSITIVE_INFINITY;
    for (const { inviteMs } of this.#waiting) this.#waitMs = Math.min(this.#waitMs, inviteMs);
    return over;
  }

  /** Takes the elections for the next round of invitations, and delays them while the invitations are open. */
  take(nowMs: number): readonly KnownElection[] {
    const steps = Math.max(0, this.#slowUntilMs - nowMs) / this.#intervals.promiseMs;
    const slowdown = MAX_SLOWDOWN ** (steps / MAX_SLOWDOWN);
    this.#window = Math.round(this.#maxInvited / slowdown);
    if (!this.#hasRoom || nowMs < this.#roundMs) return [];
    this.#sort();
    const room = this.#window - this.#waiting.size;
    const taken: KnownElection[] = [];
    let passed = 0;
    for (const known of this.#queue) {
      if (taken.length === room) break;
      passed += 1;
      // An election that was taken and has become free again is queued twice.
      if (known.turn !== 'due') continue;
      taken.push(known);
      this.delay(known, Number.POSITIVE_INFINITY);
    }
    this.#queue.splice(0, passed);
    // Thousands of candidacies take longer than one. Further candidates would only compete with the first ones.
    const intervals = Math.ceil(this.#waiting.size / 500) * Math.min(Math.floor(slowdown), MAX_OPEN_INTERVALS);
    const untilMs = nowMs + this.#intervals.heartbeatMs * intervals;
    for (const known of taken) this.delay(known, untilMs);
    if (this.#waiting.size > MANY_INVITED) this.#roundMs = nowMs + this.#intervals.repeatMs / 10;
    return taken;
  }

  /** May be in the past. */
  nextMs(): number {
    return this.#hasRoom ? this.#roundMs : this.#waitMs;
  }

  /** Waits for room for a sizeable batch. Inviting a few at a time would cost more heartbeats. */
  get #hasRoom(): boolean {
    return this.#due > 0 && this.#window - this.#waiting.size >= Math.min(this.#due, this.#window / 2);
  }

  /**
   * All voters use the same order, so that they invite the same members: fewest invitations first, then by shard. Shards
   * that nobody can take come last, or enough of them would fill every round.
   */
  #sort(): void {
    // Leave a short tail of a long queue unsorted. Sorting for each new entry would delay heartbeats.
    const isLong = this.#due > LONG_QUEUE && this.#unsorted < this.#due / 4;
    if (this.#unsorted === 0 || isLong) return;
    this.#unsorted = 0;
    this.#queue = this.#queue.filter(({ turn }) => turn === 'due');
    this.#queue.sort((one, other) => rankOf(one) - rankOf(other) || one.order - other.order);
  }
}

function rankOf({ invited }: KnownElection): number {
  return invited.has(0) ? Number.MAX_SAFE_INTEGER : invited.size;
}
