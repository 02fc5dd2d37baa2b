import type { Term } from '../../../base/messages.js';
import type { ElectionName, JournalId, PoolName, Session } from '../ids.js';
import type { AcceptedList, ListRound, VoterList } from '../messages.js';

/**
 * One record in a voter's journal. Records are applied in the order in which they were written. A record is there as a
 * whole or not at all. The runtime appends them, several in one write. At any time it may replace all of them by
 * {@link VoterDurableState.records}.
 */
export type JournalRecord =
  /** The list of voters. Written before any other voter hears of it (rule P9, first start). */
  | { readonly kind: 'list'; readonly list: VoterList }
  /** Every voter on the list has written it. From now on this one may vote. */
  | { readonly kind: 'begun' }
  /**
   * The others have begun without this journal, and it takes a seat among them (rule P9, lost disk). Written before any
   * of them hears of it. So it never takes itself for a voter of the first start.
   */
  | { readonly kind: 'newcomer' }
  /** Takes no request for another list of an earlier round, and gives this one to nobody else (rule P9). */
  | { readonly kind: 'round'; readonly round: ListRound }
  /** Has accepted this list as the next one (rule P9). */
  | ({ readonly kind: 'accepted' } & AcceptedList)
  /**
   * Promises last `promiseMs`, in whole milliseconds (rule P4, promise). Written before anybody relies on a longer
   * promise, and after the end of all promises that were longer.
   */
  | { readonly kind: 'promise'; readonly promiseMs: number }
  /** The vote of this voter in `term` went to `session` (rule P1, votes). */
  | {
      readonly kind: 'vote';
      readonly pool: PoolName;
      readonly election: ElectionName;
      readonly term: Term;
      readonly session: Session;
    }
  /**
   * In all elections of the pool that are not remembered, the votes of terms up to `floor` are used (rule P2, memory).
   */
  | { readonly kind: 'floor'; readonly pool: PoolName; readonly floor: Term }
  /** The vote in this election is forgotten. Always written after a floor that covers it. */
  | { readonly kind: 'forget'; readonly pool: PoolName; readonly election: ElectionName };

/** The identity of a journal. The runtime writes it when it makes a new directory, before the voter starts. */
export interface JournalHeader {
  readonly id: JournalId;
  /** The time of that moment, in milliseconds of wall time. */
  readonly createdMs: number;
}

/** The newest vote of a voter in an election: its term, and the session that got it. */
export interface Vote {
  readonly term: Term;
  readonly session: Session;
}

interface PoolVotes {
  floor: Term;
  readonly votes: Map<ElectionName, Vote>;
}

/** The round of a voter that has given none. */
const NO_ROUND: ListRound = Object.freeze({ number: 0, proposer: 0 });

/** Terms beyond this one were made up by some member. They are left out of {@link VoterDurableState.greatestTerm}. */
const MAX_PLAUSIBLE_TERM = 2 ** 52;

/** Everything that a voter remembers after a crash (rule P2). */
export class VoterDurableState {
  readonly journal: JournalHeader;
  #list: VoterList | undefined;
  #hasBegun = false;
  #isNewcomer = false;
  #isListed = false;
  #round: ListRound = NO_ROUND;
  #accepted: AcceptedList | undefined;
  /** In milliseconds. The model checker takes names in `Ms` for points in time. */
  #promiseLength = 0;
  readonly #pools = new Map<PoolName, PoolVotes>();

  constructor(journal: JournalHeader) {
    this.journal = journal;
  }

  get list(): VoterList | undefined {
    return this.#list;
  }

  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** True if this journal is on the list. Another one has its seat otherwise, or nobody (rule P9, list of voters). */
  get isListed(): boolean {
    return this.#isListed;
  }

  /** True if this journal takes a seat among voters that had begun without it (rule P9, lost disk). */
  get isNewcomer(): boolean {
    return this.#isNewcomer;
  }

  /** The newest round that was given to anybody. */
  get round(): ListRound {
    return this.#round;
  }

  /** The list that was accepted to follow the present one. */
  get accepted(): AcceptedList | undefined {
    return this.#accepted;
  }

  /** The longest time for which a promise may still last after a crash; 0 if none was ever made (rule P4, promise). */
  get promiseMs(): number {
    return this.#promiseLength;
  }

  /** Returns the vote in this election, if it is remembered. */
  vote(pool: PoolName, election: ElectionName): Vote | undefined {
    return this.#pools.get(pool)?.votes.get(election);
  }

  /**
   * Returns the floor of the pool. In elections that are not remembered, votes of terms up to the floor count as used.
   */
  floor(pool: PoolName): Term {
    return Math.max(this.#pools.get(pool)?.floor ?? 0, this.#list?.number ?? 0);
  }

  /**
   * Returns the newest term in which this voter has voted. If it remembers none, that is the floor. Terms begin anew with
   * every list of voters, so none is below its number (rule P9).
   */
  newestTerm(pool: PoolName, election: ElectionName): Term {
    return Math.max(this.vote(pool, election)?.term ?? this.floor(pool), this.#list?.number ?? 0);
  }

  /** Returns the greatest term of all votes and floors, in all pools. */
  greatestTerm(): Term {
    let greatest = this.#list?.number ?? 0;
    const note = (term: Term): void => {
      if (term > greatest && term <= MAX_PLAUSIBLE_TERM) greatest = term;
    };
    for (const { floor, votes } of this.#pools.values()) {
      note(floor);
      for (const { term } of votes.values()) note(term);
    }
    return greatest;
  }

  /** Returns every pool of which anything is remembered. */
  pools(): Iterable<PoolName> {
    return this.#pools.keys();
  }

  /** Returns every election of the pool with a vote that is remembered. */
  electionsOf(pool: PoolName): Iterable<ElectionName> {
    return this.#pools.get(pool)?.votes.keys() ?? [];
  }

  apply(record: JournalRecord): void {
    switch (record.kind) {
      case 'list':
        this.#list = record.list;
        this.#isListed = record.list.seats.some(({ journal }) => journal === this.journal.id);
        this.#accepted = undefined;
        break;
      case 'newcomer':
        this.#isNewcomer = true;
        break;
      case 'round':
        this.#round = record.round;
        break;
      case 'accepted':
        this.#accepted = { round: record.round, list: record.list };
        break;
      case 'begun':
        this.#hasBegun = true;
        break;
      case 'promise':
        this.#promiseLength = record.promiseMs;
        break;
      case 'vote': {
        const { pool, election, term, session } = record;
        this.#votesOf(pool).votes.set(election, { term, session });
        break;
      }
      case 'floor': {
        const votes = this.#votesOf(record.pool);
        votes.floor = Math.max(votes.floor, record.floor);
        break;
      }
      case 'forget':
        this.#pools.get(record.pool)?.votes.delete(record.election);
        break;
    }
  }

  /** Returns the shortest list of records that leads to this state, for a journal that has grown long. */
  *records(): Generator<JournalRecord> {
    if (this.#list !== undefined) yield { kind: 'list', list: this.#list };
    if (this.#hasBegun) yield { kind: 'begun' };
    if (this.#isNewcomer) yield { kind: 'newcomer' };
    if (this.#round.number > 0) yield { kind: 'round', round: this.#round };
    if (this.#accepted !== undefined) yield { kind: 'accepted', ...this.#accepted };
    if (this.#promiseLength > 0) yield { kind: 'promise', promiseMs: this.#promiseLength };
    for (const [pool, { floor, votes }] of this.#pools) {
      if (floor > (this.#list?.number ?? 0)) yield { kind: 'floor', pool, floor };
      for (const [election, { term, session }] of votes) yield { kind: 'vote', pool, election, term, session };
    }
  }

  #votesOf(pool: PoolName): PoolVotes {
    let votes = this.#pools.get(pool);
    if (votes === undefined) {
      votes = { floor: this.floor(pool), votes: new Map() };
      this.#pools.set(pool, votes);
    }
    return votes;
  }
}
