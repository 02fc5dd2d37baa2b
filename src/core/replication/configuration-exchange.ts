import type { NodeId } from '../../base/names.js';
import { has } from '../membership/configuration.js';
import type { ReplicaSeat, SeatList } from '../membership/seats.js';
import type { SeatNotice } from './messages.js';
import type { ReplicationState } from './replication-state.js';

/**
 * Finds out whether the directory of this node counts (docs/internals/replication.md, rule 22, lost disk).
 *
 * **First start.** The voter with the first id proposes a list of all voters and their directories. Each of them writes it
 * down and says so. When all have, the list is in force. If fewer were enough, two voters with empty directories could
 * begin anew, while the third one has committed entries.
 *
 * **Later.** A node whose directory is not in the list says so, until the leader has given it the seat.
 */
export class SeatDuties {
  readonly #state: ReplicationState;
  readonly #others: readonly NodeId[];
  readonly #proposer: NodeId | undefined;
  /** The last word of each other voter. */
  readonly #heard = new Map<NodeId, SeatNotice>();
  /** The list that the others were told of. */
  #told: SeatList | undefined;
  #tellAtMs = Number.NEGATIVE_INFINITY;

  constructor(state: ReplicationState) {
    const { id, electorate, voters } = state;
    const all = [...(electorate.voters ?? [])].sort();
    this.#state = state;
    this.#proposer = all[0];
    this.#others = all.filter((voter) => voter !== id);
    this.#told = voters.written;
  }

  /** The time to speak again. */
  get nextDeadlineMs(): number {
    return this.#state.voters.isSeated ? Number.POSITIVE_INFINITY : this.#tellAtMs;
  }

  /** Tells the others of this directory while it does not count, and of each new list that is on this disk. */
  look(nowMs: number): void {
    const { voters, resendAfterMs } = this.#state;
    if (this.#told === voters.written && (voters.isSeated || nowMs < this.#tellAtMs)) return;
    this.#told = voters.written;
    this.#tellAtMs = nowMs + resendAfterMs;
    for (const other of this.#others) this.#tell(other);
    this.#agree();
  }

  onNotice(notice: SeatNotice): void {
    const { voters } = this.#state;
    const { written } = voters;
    this.#heard.set(notice.voter, notice);
    if (notice.voters?.isInForce && this.#believes(notice, notice.voters)) {
      this.#state.saveVoters(notice.voters);
    } else if (written?.isInForce) {
      if (!notice.voters?.isInForce || notice.voters.version < written.version) this.#tell(notice.voter);
    } else if (notice.voter === this.#proposer && notice.voters !== undefined) {
      this.#accept(notice.voters);
    } else {
      this.#agree();
    }
  }

  /**
   * Tells whether a list that is said to be in force is news, and true. Before this node knows of one, late messages
   * could still tell of a cluster that has never begun: the only voter that knew of it has lost its disk, and another
   * list was proposed since. If that one is to come in force, all its voters have to write it down. So if one of them
   * knows of another list in force, it never will.
   */
  #believes(from: ReplicaSeat, { version }: SeatList): boolean {
    const { saved } = this.#state.voters;
    if (saved === undefined) return true;
    return saved.isInForce ? version > saved.version : has(saved, from);
  }

  /** Writes a proposal down, unless it is older than the last one. */
  #accept(proposal: SeatList): void {
    const { voters } = this.#state;
    if (proposal.version > (voters.saved?.version ?? 0) && has(proposal, voters.own)) this.#state.saveVoters(proposal);
  }

  /** Proposes a list, or puts it in force once everybody has it on disk. */
  #agree(): void {
    const { id, voters } = this.#state;
    const { saved, written, own } = voters;
    const heard = this.#others.flatMap((other) => this.#heard.get(other) ?? []);
    if (id !== this.#proposer || saved?.isInForce || heard.length < this.#others.length) return;
    const seats = [own, ...heard.map(({ voter, storageId }) => ({ voter, storageId }))];
    const known = heard.flatMap((notice) => notice.voters ?? []);
    const isCurrent = saved !== undefined && seats.every((seat) => has(saved, seat));
    const isOvertaken = known.some((list) => list.version >= (saved?.version ?? 0) && !isSame(list, saved));
    if (!isCurrent || isOvertaken) {
      const version = 1 + Math.max(saved?.version ?? 0, ...known.map((list) => list.version));
      this.#state.saveVoters({ version, seats, isInForce: false });
    } else if (written === saved && known.filter((list) => isSame(list, saved)).length === this.#others.length) {
      this.#state.saveVoters({ ...saved, isInForce: true });
    }
  }

  #tell(other: NodeId): void {
    const { id, voters } = this.#state;
    const { storageId } = voters.own;
    this.#state.send(other, { kind: 'seatNotice', voter: id, storageId, voters: voters.written });
  }
}

/** Tells whether two lists are the same proposal. */
function isSame(one: SeatList, other: SeatList | undefined): boolean {
  return one.version === other?.version && one.seats.every((seat) => has(other, seat));
}
