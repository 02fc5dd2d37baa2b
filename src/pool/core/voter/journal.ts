import type { Term } from '../../../base/messages.ts';
import type { ElectionName, JournalId, PoolName, Session } from '../ids.ts';
import type { AcceptedList, ListRound, VoterList } from '../messages.ts';

/**
 * One record in a voter's journal. Records are atomic, and are applied in the order they were written. The runtime
 * appends several per write, and may at any time compact the journal to {@link VoterDurableState.records}.
 */
export type JournalRecord =
  /** The voter list. Durable before any other voter learns of it (rule P9, first start). */
  | { readonly kind: 'list'; readonly list: VoterList }
  /** Every voter on the list has stored it, so this one may vote. */
  | { readonly kind: 'begun' }
  /**
   * This journal is joining a running set (rule P9, lost disk). Durable before any other voter learns of it, so that
   * this voter never mistakes itself for one that is bootstrapping.
   */
  | { readonly kind: 'newcomer' }
  /** A Paxos promise: earlier rounds are ignored, and this one goes to no other proposer (rule P9). */
  | { readonly kind: 'round'; readonly round: ListRound }
  /** This list was accepted as the next one (rule P9). */
  | ({ readonly kind: 'accepted' } & AcceptedList)
  /**
   * The duration of grants, in whole milliseconds (rule P4, promise). Written before anybody relies on a longer grant,
   * and after all longer grants have expired.
   */
  | { readonly kind: 'promise'; readonly promiseMs: number }
  /** This voter voted for `session` in `term` (rule P1, votes). */
  | {
      readonly kind: 'vote';
      readonly pool: PoolName;
      readonly election: ElectionName;
      readonly term: Term;
      readonly session: Session;
    }
  /** In the pool's forgotten elections, all terms up to `floor` count as voted in (rule P2, memory). */
  | { readonly kind: 'floor'; readonly pool: PoolName; readonly floor: Term }
  /** The vote in this election is forgotten. Always written after a floor that covers it. */
  | { readonly kind: 'forget'; readonly pool: PoolName; readonly election: ElectionName };

/** A journal's identity, written when its directory is created. */
export interface JournalHeader {
  readonly id: JournalId;
  /** Wall time. */
  readonly createdMs: number;
}

/** A voter's latest vote in an election. */
export interface Vote {
  readonly term: Term;
  readonly session: Session;
}

interface PoolVotes {
  floor: Term;
  readonly votes: Map<ElectionName, Vote>;
}

const NO_ROUND: ListRound = Object.freeze({ number: 0, proposer: 0 });

/** Higher terms can only come from a faulty member, and are ignored by {@link VoterDurableState.greatestTerm}. */
const MAX_PLAUSIBLE_TERM = 2 ** 52;

/** A voter's hard state: everything that survives a crash (rule P2). */
export class VoterDurableState {
  readonly journal: JournalHeader;
  #list: VoterList | undefined;
  #hasBegun = false;
  #isNewcomer = false;
  #isListed = false;
  #round: ListRound = NO_ROUND;
  #accepted: AcceptedList | undefined;
  /** In milliseconds. The model checker treats fields that end in `Ms` as points in time. */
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

  /** Whether this journal is on the list (rule P9, list of voters). */
  get isListed(): boolean {
    return this.#isListed;
  }

  /** Whether this journal joins, or has joined, a set that bootstrapped without it (rule P9, lost disk). */
  get isNewcomer(): boolean {
    return this.#isNewcomer;
  }

  get round(): ListRound {
    return this.#round;
  }

  /** The list accepted as the successor of the current one. */
  get accepted(): AcceptedList | undefined {
    return this.#accepted;
  }

  /** How long a grant may outlast a crash; 0 if none was ever made (rule P4, promise). */
  get promiseMs(): number {
    return this.#promiseLength;
  }

  vote(pool: PoolName, election: ElectionName): Vote | undefined {
    return this.#pools.get(pool)?.votes.get(election);
  }

  /** In forgotten elections, all terms up to the floor count as voted in. */
  floor(pool: PoolName): Term {
    return Math.max(this.#pools.get(pool)?.floor ?? 0, this.#list?.number ?? 0);
  }

  /**
   * The latest term in which this voter has voted, or the floor. It is never below the list's number, at which terms
   * restart (rule P9).
   */
  newestTerm(pool: PoolName, election: ElectionName): Term {
    return Math.max(this.vote(pool, election)?.term ?? this.floor(pool), this.#list?.number ?? 0);
  }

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

  pools(): Iterable<PoolName> {
    return this.#pools.keys();
  }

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

  /** The shortest sequence of records that reproduces this state, for compaction. */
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
