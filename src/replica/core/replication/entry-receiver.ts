import type { Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { LogEntry, LogIndex } from './log.ts';
import type { AppendRequest } from './messages.ts';
import type { ReplicationState } from './replication-state.ts';

/** What a follower knows about the leader of one term. */
interface FollowedLeader {
  readonly term: Term;
  readonly id: NodeId;
  /**
   * The last entry that is proved to match the leader's log (docs/internals/replication.md, rule 17, acknowledgement).
   * Later ones may come from an older leader, and be replaced.
   */
  proved: LogIndex;
  /** The leader's commit index. It may arrive before the entry itself. */
  committed: LogIndex;
  acknowledged: LogIndex;
  /** Whether the last acknowledgement said that this replica is a voter. */
  reportedAsVoter: boolean;
  /** Whether the leader waits for a response. */
  isWaiting: boolean;
}

/** The follower's side of log replication (rules 17 and 21; diss. 3.5). */
export class EntryReceiver {
  protected readonly state: ReplicationState;
  #leader: FollowedLeader | undefined;
  #servedIn: Term | undefined;

  constructor(state: ReplicationState) {
    this.state = state;
  }

  /** Whether this follower has caught up, at least once, with what the leader of `term` has committed. */
  isServedIn(term: Term): boolean {
    return this.#servedIn === term;
  }

  /** A request of a newer term is dropped: the election learns that term from a heartbeat, and the leader retries. */
  onRequest(request: AppendRequest): void {
    const { election, term } = this.state;
    if (request.term !== term || election.leads) return;
    // No leader has an entry of a later term than its own. Storing one would break an invariant of this replica.
    if (request.entries.some((entry) => entry.term > term)) return;
    const leader = this.#follow(request);
    leader.isWaiting = true;
    const { previous, entries } = request;
    if (this.#contradicts(request)) {
      this.state.add({ kind: 'diverged', index: previous.index });
      return;
    }
    const mismatchAt = this.#findMismatch(request);
    if (mismatchAt !== undefined) {
      leader.isWaiting = false;
      if (request.acknowledgedBy === this.state.configuration.own.storageId) {
        this.state.add({ kind: 'forgotten', index: previous.index });
        return;
      }
      this.state.send(leader.id, {
        kind: 'mismatch',
        term,
        voter: this.state.id,
        previousIndex: previous.index,
        lastIndex: mismatchAt,
        storageId: this.state.configuration.own.storageId,
      });
      return;
    }
    if (!this.takeEntries(entries)) return;
    leader.proved = Math.max(leader.proved, previous.index + entries.length);
    leader.committed = Math.max(leader.committed, request.commitIndex);
    this.state.commitIndex = Math.max(this.state.commitIndex, this.committedUpTo(leader));
    if (leader.proved >= leader.committed) this.#servedIn = term;
    // Even without new entries: an acknowledgement needs a durable term.
    this.state.saveHardState();
    if (this.state.flushed.last >= leader.proved) this.acknowledge();
  }

  /** Records that a snapshot from the leader has replaced the log up to `index`. */
  onInstalled(index: LogIndex): void {
    if (this.#leader !== undefined) this.#leader.proved = Math.max(this.#leader.proved, index);
  }

  /** Acknowledges the entries that are durable and match, if that has changed or the leader waits for it. */
  acknowledge(): void {
    const { term, id, commitIndex, isHardStateDurable, election, configuration } = this.state;
    const { isSeated: isVoter, knownFormat: format } = configuration;
    const leader = this.#leader;
    // Nothing is acknowledged under a term that is over (rule 19, position).
    if (leader === undefined || leader.term !== term || election.leads || !isHardStateDurable) return;
    const matchIndex = this.acknowledgedUpTo(leader);
    if (!leader.isWaiting && matchIndex <= leader.acknowledged && leader.reportedAsVoter === isVoter) return;
    leader.isWaiting = false;
    leader.acknowledged = matchIndex;
    leader.reportedAsVoter = isVoter;
    const { storageId } = configuration.own;
    this.state.send(leader.id, {
      kind: 'acknowledgement',
      term,
      voter: id,
      matchIndex,
      commitIndex,
      storageId,
      isSeated: isVoter,
      format,
    });
  }

  /** The last entry to acknowledge: durable, and proved to match (rule 17). */
  protected acknowledgedUpTo({ proved }: Pick<FollowedLeader, 'proved'>): LogIndex {
    return Math.min(this.state.flushed.last, proved);
  }

  /** The last entry that is committed as far as this follower can tell (rule 17). */
  protected committedUpTo({ proved, committed }: Pick<FollowedLeader, 'proved' | 'committed'>): LogIndex {
    return Math.min(proved, committed);
  }

  /**
   * Appends the missing entries. Truncates only at the first conflict (rule 21, matching): a late request has fewer entries
   * than this log, which is no conflict.
   * @returns false if a committed entry would have to be removed.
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

  #follow({ term, leader }: AppendRequest): FollowedLeader {
    if (this.#leader?.term === term) return this.#leader;
    // Committed entries match those of every later leader.
    const proved = this.state.commitIndex;
    this.#leader = {
      term,
      id: leader,
      proved,
      committed: 0,
      acknowledged: 0,
      reportedAsVoter: false,
      isWaiting: false,
    };
    return this.#leader;
  }

  /** Whether the leader has a different entry where this replica has a committed one. */
  #contradicts({ previous: { index, term } }: AppendRequest): boolean {
    const own = index <= this.state.commitIndex ? this.state.log.termOf(index) : undefined;
    return own !== undefined && own !== term;
  }

  /** If `previous` does not match this log, returns the last entry that may. */
  #findMismatch({ previous }: AppendRequest): LogIndex | undefined {
    const { log, commitIndex } = this.state;
    if (previous.index > log.last.index) return log.last.index;
    if (previous.index <= log.base.index || log.termOf(previous.index) === previous.term) return undefined;
    // The leader lacks at least one entry of that term here, so probably all of them.
    return Math.max(commitIndex, log.startOfTerm(previous.index) - 1);
  }
}
