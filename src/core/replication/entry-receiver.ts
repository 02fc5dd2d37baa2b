import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { LogEntry, LogIndex } from './log.js';
import type { AppendRequest } from './messages.js';
import type { ReplicationState } from './replication-state.js';

/** The leader that a follower copies, and what is known of its log. It holds for one term. */
interface CopiedLeader {
  readonly term: Term;
  readonly id: NodeId;
  /**
   * The last entry that is proved to agree with the leader's log (docs/internals/replication.md, rule 17, acknowledgement). What
   * follows may come from an older leader, and be replaced.
   */
  proved: LogIndex;
  /** The last entry that the leader has called committed. It may arrive before the entry itself. */
  committed: LogIndex;
  acknowledged: LogIndex;
  /** True if the leader was told that this directory counts. */
  knowsSeat: boolean;
  /** True if the leader waits for an answer. */
  isWaiting: boolean;
}

/** Copies the leader's log into that of a follower (rules 17 and 21; diss. 3.5). */
export class EntryReceiver {
  protected readonly state: ReplicationState;
  #leader: CopiedLeader | undefined;

  constructor(state: ReplicationState) {
    this.state = state;
  }

  /**
   * Takes in entries. A request of a newer term is dropped: the election learns of that term by a heartbeat, and the
   * leader asks again.
   */
  onRequest(request: AppendRequest): void {
    const { election, term } = this.state;
    if (request.term !== term || election.leads) return;
    const leader = this.#follow(request);
    leader.isWaiting = true;
    const { previous, entries } = request;
    if (this.#contradicts(request)) {
      this.state.add({ kind: 'diverged', index: previous.index });
      return;
    }
    const disagreesAt = this.#disagreement(request);
    if (disagreesAt !== undefined) {
      leader.isWaiting = false;
      if (request.acknowledgedBy === this.state.voters.own.storageId) {
        this.state.add({ kind: 'forgotten', index: previous.index });
        return;
      }
      this.state.send(leader.id, {
        kind: 'mismatch',
        term,
        voter: this.state.id,
        previousIndex: previous.index,
        lastIndex: disagreesAt,
        storageId: this.state.voters.own.storageId,
      });
      return;
    }
    if (!this.takeEntries(entries)) return;
    leader.proved = Math.max(leader.proved, previous.index + entries.length);
    leader.committed = Math.max(leader.committed, request.commitIndex);
    this.state.commitIndex = Math.max(this.state.commitIndex, this.committedUpTo(leader));
    // Also where nothing is new: this node may have heard of the term, and not written it down yet.
    this.state.saveTerm();
    if (this.state.flushed.last >= leader.proved) this.acknowledge();
  }

  /** Takes in that the log up to `index` is that of a snapshot from the leader. */
  onInstalled(index: LogIndex): void {
    if (this.#leader !== undefined) this.#leader.proved = Math.max(this.#leader.proved, index);
  }

  /** Tells the leader what is on the disk and agrees with its log, if that is news or the leader waits for it. */
  acknowledge(): void {
    const { term, id, commitIndex, isTermDurable, election, voters } = this.state;
    const { isSeated } = voters;
    const leader = this.#leader;
    // Nothing is acknowledged under a term that is over (rule 19, position).
    if (leader === undefined || leader.term !== term || election.leads || !isTermDurable) return;
    const matchIndex = this.acknowledgedUpTo(leader);
    if (!leader.isWaiting && matchIndex <= leader.acknowledged && leader.knowsSeat === isSeated) return;
    leader.isWaiting = false;
    leader.acknowledged = matchIndex;
    leader.knowsSeat = isSeated;
    const { storageId } = voters.own;
    this.state.send(leader.id, {
      kind: 'acknowledgement',
      term,
      voter: id,
      matchIndex,
      commitIndex,
      storageId,
      isSeated,
    });
  }

  /** The last entry to acknowledge: on the disk, and proved to agree (rule 17). */
  protected acknowledgedUpTo({ proved }: Pick<CopiedLeader, 'proved'>): LogIndex {
    return Math.min(this.state.flushed.last, proved);
  }

  /** The last entry that is committed as far as this follower can tell (rule 17). */
  protected committedUpTo({ proved, committed }: Pick<CopiedLeader, 'proved' | 'committed'>): LogIndex {
    return Math.min(proved, committed);
  }

  /**
   * Appends the entries that are missing. Removes those that differ, from the first one on, and no others (rule 21,
   * matching): a request that arrives late has fewer entries than this log, which is no difference.
   * @returns false if a committed entry would have to go.
   */
  protected takeEntries(entries: readonly LogEntry[]): boolean {
    const { log, commitIndex } = this.state;
    const at = entries.findIndex(({ index, term }) => index > log.base.index && log.termOf(index) !== term);
    const first = entries[at];
    if (first === undefined) return true;
    const replaces = first.index <= log.last.index;
    if (replaces && first.index <= commitIndex) {
      this.state.add({ kind: 'diverged', index: first.index });
      return false;
    }
    this.state.change({ from: replaces ? first.index : undefined, entries: entries.slice(at) });
    return true;
  }

  #follow({ term, leader }: AppendRequest): CopiedLeader {
    if (this.#leader?.term === term) return this.#leader;
    // Committed entries agree with those of every later leader.
    const proved = this.state.commitIndex;
    this.#leader = { term, id: leader, proved, committed: 0, acknowledged: 0, knowsSeat: false, isWaiting: false };
    return this.#leader;
  }

  /** Tells whether the leader has another entry where this node has a committed one. */
  #contradicts({ previous: { index, term } }: AppendRequest): boolean {
    const own = index <= this.state.commitIndex ? this.state.log.termOf(index) : undefined;
    return own !== undefined && own !== term;
  }

  /** Returns the last entry that may agree with the leader's log, if the one before the new entries does not. */
  #disagreement({ previous }: AppendRequest): LogIndex | undefined {
    const { log, commitIndex } = this.state;
    if (previous.index > log.last.index) return log.last.index;
    if (previous.index <= log.base.index || log.termOf(previous.index) === previous.term) return undefined;
    // The leader lacks at least one entry of that term here, so probably all of them.
    return Math.max(commitIndex, log.startOfTerm(previous.index) - 1);
  }
}
