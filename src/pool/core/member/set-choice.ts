import { dateOf, type Instant } from '../../../base/instants.ts';
import type { MemberOutbox } from '../member-io.ts';
import type { Answer } from '../messages.ts';
import { describeSet, type ObservedSet, ObservedSets } from '../reconfiguration/voter-sets.ts';

/** After a contest, one set must be alone for this many `promiseMs`. The other may only be reconnecting. */
const PROMISES_AFTER_CONTEST = 4;

/** `switched`: the response counts, and all earlier responses of other voters are void. */
export type SetVerdict = 'followed' | 'switched' | 'foreign';

/**
 * Decides which voter set a member follows (rule P13, voter sets). Two sets grant leases independently, so members that
 * follow different ones can lead at once.
 *
 * A member has no disk and no configured voters, so it has to learn its set. It follows the set from which a quorum
 * responds, and is bound to it once that has been the only such set for `promiseMs`. If a second quorum responds before
 * then, the member cannot know which one the other members follow, and leads nothing until only one is left.
 */
export class SetChoice {
  readonly #outbox: MemberOutbox;
  readonly #sets = new ObservedSets();
  #followed: ObservedSet | undefined;
  /** From the followed set's latest response. */
  #last = { dateMs: 0, promiseMs: 0 };
  /** When this member becomes bound; `undefined` unless exactly one set has a quorum. */
  #bindsAtMs: number | undefined;
  #isBound = false;
  /** Set once two quorums have responded. */
  #hadContest = false;
  /** Set once a voter has reported another set. Without this, the faster set could elect this member first. */
  #wasWarned = false;

  constructor(outbox: MemberOutbox) {
    this.#outbox = outbox;
  }

  /** While true, this member may neither campaign nor lead. */
  get isContested(): boolean {
    return !this.#isBound && (this.#hadContest || this.#wasWarned);
  }

  /** @param sentMs when the heartbeat that `answer` responds to was sent. */
  receive(answer: Answer, sentMs: number, at: Instant): SetVerdict {
    const { nowMs } = at;
    const { voter, list, promiseMs, idleMs, hearsForeignSet = false } = answer;
    this.#wasWarned ||= hearsForeignSet;
    const set = this.#sets.of(list, nowMs, this.#followed);
    const before = this.#followed ?? set;
    if (!this.#isBound) this.#bindIfDue(before, sentMs, nowMs);
    set.receive(voter, list, nowMs, promiseMs + 2 * idleMs);
    this.#followed = this.#isBound
      ? this.#keepOrSucceed(before, set, nowMs)
      : this.#choose(before, set, promiseMs, nowMs);
    if (set !== this.#followed) return 'foreign';
    this.#last = { dateMs: dateOf(at), promiseMs };
    return set === before ? 'followed' : 'switched';
  }

  /** Uses the send time: a process that was blocked may not have read all responses to its first heartbeat yet. */
  #bindIfDue(followed: ObservedSet, sentMs: number, nowMs: number): void {
    if (!followed.hasQuorum(nowMs)) this.#bindsAtMs = undefined;
    this.#isBound = this.#bindsAtMs !== undefined && sentMs >= this.#bindsAtMs;
  }

  #choose(followed: ObservedSet, set: ObservedSet, promiseMs: number, nowMs: number): ObservedSet {
    const able = this.#sets.all.filter((each) => each.hasQuorum(nowMs));
    if (able.length > 1) {
      this.#hadContest = true;
      this.#bindsAtMs = undefined;
      if (followed.tryReport('contest', nowMs)) this.#outbox.report('FOREIGN_VOTER', describeContest(able));
      return followed;
    }
    if (able[0] !== set) return followed;
    this.#bindsAtMs ??= nowMs + promiseMs * (this.#hadContest ? PROMISES_AFTER_CONTEST : 1);
    return set;
  }

  /**
   * Stays with the followed set, unless `set` is its successor: it has the same names and was created after the followed
   * one fell silent, as when all directories were lost. A set from elsewhere is older than that, and a stray voter that is
   * started during an outage has another name.
   */
  #keepOrSucceed(followed: ObservedSet, set: ObservedSet, nowMs: number): ObservedSet {
    if (set === followed) return followed;
    const { dateMs, promiseMs } = this.#last;
    // Only a first list's number is a creation time. It must also exceed the old list's, or tokens would fall.
    const isNew = set.list.set === undefined && set.list.number > Math.max(dateMs, followed.list.number);
    if (isNew && namesOf(set) === namesOf(followed) && set.firstSeenMs > followed.lastSeenMs) {
      // Other members may hold leases from the former set for this long.
      return set.hasQuorum(nowMs) && nowMs >= set.firstSeenMs + promiseMs ? set : followed;
    }
    const isSilent = !followed.hasQuorum(nowMs);
    if (set.tryReport(isSilent ? 'alone' : 'beside', nowMs)) {
      this.#outbox.report('FOREIGN_VOTER', describeForeign(set, followed, isSilent));
    }
    return followed;
  }
}

/** Lists are sorted by name, so equal names give equal strings. */
function namesOf({ list }: ObservedSet): string {
  return list.seats.map(({ voter }) => voter).join();
}

function describeContest(sets: readonly ObservedSet[]): string {
  return (
    `voters of ${sets.map(({ list }) => describeSet(list)).join(' and of ')} answer, and this member has just started. It ` +
    'cannot tell which set the other members follow, and leads nothing until one is left: stop the voters that do not belong here'
  );
}

function describeForeign(foreign: ObservedSet, followed: ObservedSet, isSilent: boolean): string {
  return (
    `voters of ${describeSet(foreign.list)} answer and are ignored: this member follows ${describeSet(followed.list)}` +
    `${isSilent ? ', which has no quorum now' : ''}. Stop the voters that do not belong here. If this member follows the ` +
    'wrong set, restart it afterwards'
  );
}
