import type { NodeId } from '../../../base/names.ts';
import { quorumSize } from '../../../base/quorum.ts';
import type { JournalId, VoterSetId } from '../ids.ts';
import type { Introduction, Seat, VoterList } from '../messages.ts';
import type { VoterDurableState } from '../voter/journal.ts';

/** How many sets a process tracks (rule P11, limits). The least recently seen is evicted. */
const MAX_SETS = 8;
/** The minimum interval between identical reports about one set. */
const REPORT_INTERVAL_MS = 60_000;

/**
 * The id of a list's voter set (rule P13, voter sets). A list without one is a first list, or was written by a release
 * without ids. Every voter derives the same id from it, and the next list records that id.
 */
export function setIdOf({ set, seats }: VoterList): VoterSetId {
  return set ?? seats[0]?.journal ?? 0;
}

/**
 * Whether two lists belong to one voter set (rule P13). A shared journal proves it too: a stored list may lack
 * its id, and consecutive lists always share a journal.
 */
export function isSameSet(one: VoterList, other: VoterList): boolean {
  if (setIdOf(one) === setIdOf(other)) return true;
  return one.seats.some(({ journal }) => other.seats.some((seat) => seat.journal === journal));
}

export function describeSet(list: VoterList): string {
  return `set ${setIdOf(list).toString(36)} (${list.seats.map(({ voter }) => voter).join(', ')})`;
}

export class ObservedSet {
  list: VoterList;
  readonly firstSeenMs: number;
  lastSeenMs: number;
  /** Until when each voter on the list counts as alive. */
  readonly #aliveUntil = new Map<NodeId, number>();
  #report: { readonly topic: string; readonly atMs: number } | undefined;

  constructor(list: VoterList, nowMs: number) {
    this.list = list;
    this.firstSeenMs = nowMs;
    this.lastSeenMs = nowMs;
  }

  /** `voter` counts as alive for `aliveForMs` after this message. */
  receive(voter: NodeId, list: VoterList, nowMs: number, aliveForMs: number): void {
    this.lastSeenMs = nowMs;
    this.#aliveUntil.set(voter, nowMs + aliveForMs);
    if (list.number > this.list.number) this.list = list;
    if (this.#aliveUntil.size <= this.list.seats.length) return;
    for (const known of this.#aliveUntil.keys()) {
      if (!this.list.seats.some((seat) => seat.voter === known)) this.#aliveUntil.delete(known);
    }
  }

  aliveVoters(nowMs: number): readonly NodeId[] {
    return this.list.seats.map(({ voter }) => voter).filter((voter) => nowMs < (this.#aliveUntil.get(voter) ?? nowMs));
  }

  hasQuorum(nowMs: number): boolean {
    return this.aliveVoters(nowMs).length >= quorumSize(this.list.seats.length);
  }

  /** Rate-limits the reports about this set. A report on another topic is allowed immediately. */
  tryReport(topic: string, nowMs: number): boolean {
    if (this.#report?.topic === topic && nowMs < this.#report.atMs + REPORT_INTERVAL_MS) return false;
    this.#report = { topic, atMs: nowMs };
    return true;
  }
}

export class ObservedSets {
  #sets: readonly ObservedSet[] = [];

  get all(): readonly ObservedSet[] {
    return this.#sets;
  }

  /** Returns the set of `list`, tracking it if it is new. `kept` is never evicted. */
  of(list: VoterList, nowMs: number, kept?: ObservedSet): ObservedSet {
    if (kept !== undefined && isSameSet(kept.list, list)) return kept;
    const known = this.#sets.find((set) => isSameSet(set.list, list));
    if (known !== undefined) return known;
    const set = new ObservedSet(list, nowMs);
    const [oldest] = this.#sets.filter((each) => each !== kept).sort((a, b) => a.lastSeenMs - b.lastSeenMs);
    this.#sets = [...this.#sets.filter((each) => this.#sets.length < MAX_SETS || each !== oldest), set];
    return set;
  }
}

/** `undefined` if the voter is not on the list. */
export function journalOf({ seats }: VoterList, voter: NodeId): JournalId | undefined {
  return seats.find((seat) => seat.voter === voter)?.journal;
}

export function isSameList(a: VoterList | undefined, b: VoterList): boolean {
  if (a?.number !== b.number || a.seats.length !== b.seats.length) return false;
  return a.seats.every(({ voter, journal }, index) => {
    const seat = b.seats[index];
    return seat?.voter === voter && seat.journal === journal;
  });
}

export function introductionOf(voter: NodeId, { journal, list, hasBegun }: VoterDurableState): Introduction {
  return { kind: 'introduction', voter, journal: journal.id, createdMs: journal.createdMs, list, hasBegun };
}

/** Every list is sorted by voter name. */
export function sortSeats(seats: readonly Seat[]): readonly Seat[] {
  return [...seats].sort((a, b) => (a.voter < b.voter ? -1 : 1));
}
