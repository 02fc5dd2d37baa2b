import type { Message } from '../../../src/base/messages.ts';
import type { Bounds, Configuration } from './configuration.ts';
import { FlightSets } from './flight-sets.ts';
import { PairTable } from './pair-table.ts';

/** A message on its way. */
export interface Flight {
  /** Which voter sent it, by position. */
  readonly from: number;
  /** Which voter gets it; -1 is every other. */
  readonly to: number;
  /** The write of its sender that it waits for: 1 is under way, 2 comes after it; 0 when it is really on its way. */
  readonly after: number;
  /** Candidates' rounds are 1, the round that the candidate is in, or 0, any earlier one. */
  readonly message: Message;
}

const LOST = -1;
const isKept = (flight: number): boolean => flight !== LOST;

/** The messages that were ever sent, as a set, and what becomes of them. */
export class Network extends FlightSets<Flight> {
  readonly postings: Posting[] = [];
  /** By posting: the bounds cut a message of it off. */
  readonly isCut: boolean[] = [];
  readonly #postingIds = new Map<string, number>();
  readonly #posted = new PairTable();
  readonly #pruned = new PairTable();
  /** By flight: what it becomes when its sender's write ends, and when its round is over. */
  readonly #written: number[] = [];
  readonly #old: number[] = [];
  readonly #hints: boolean;
  readonly #bounds: Bounds;

  constructor({ hints, bounds }: Configuration) {
    super();
    this.#hints = hints;
    this.#bounds = bounds;
    this.postingId({ newRoundOf: -1, held: undefined, flights: [] });
  }

  postingId(posting: Posting): number {
    const text = JSON.stringify(posting);
    const known = this.#postingIds.get(text);
    if (known !== undefined) return known;
    const id = this.postings.length;
    this.postings.push(posting);
    this.isCut.push(!posting.flights.every((flight) => this.#isWithinBounds(this.flightAt(flight))));
    this.#postingIds.set(text, id);
    return id;
  }

  /** The set after a posting; the empty set is 0, the empty posting too. */
  post(setId: number, postingId: number): number {
    if (postingId === 0) return setId;
    const known = this.#posted.get(setId, postingId);
    return known >= 0 ? known : this.#post(setId, postingId);
  }

  #post(setId: number, postingId: number): number {
    const { newRoundOf, held, flights } = this.postingAt(postingId);
    const all = this.setAt(setId);
    const old = held === undefined ? all : all.map((flight) => this.#afterWrite(flight, held)).filter(isKept);
    const kept = newRoundOf < 0 ? old : old.map((flight) => this.#grownOld(flight, newRoundOf)).filter(isKept);
    const result = this.setOf([...kept, ...flights.filter((flight) => this.#isWithinBounds(this.flightAt(flight)))]);
    this.#posted.set(setId, postingId, result);
    return result;
  }

  /**
   * The set without the messages that can do nothing any more, whatever happens, since their receiver has come to a
   * newer term, which it never leaves.
   *
   * @param terms the durable term of every voter.
   */
  prune(setId: number, terms: readonly number[]): number {
    const key = terms.reduce((sum, term) => sum * 64 + term, 0);
    const known = this.#pruned.get(setId, key);
    return known >= 0 ? known : this.#prune(setId, terms, key);
  }

  #prune(setId: number, terms: readonly number[], key: number): number {
    const result = this.setOf(this.setAt(setId).filter((flight) => !this.#isDead(this.flightAt(flight), terms)));
    this.#pruned.set(setId, key, result);
    return result;
  }

  /** The messages that leave when the write of `voter` that is under way ends. */
  waitingFor(setId: number, voter: number): readonly Flight[] {
    return this.listAt(setId)
      .map((flight) => this.flightAt(flight))
      .filter(({ from, after }) => from === voter && after === 1);
  }

  #afterWrite(id: number, { of, end }: HeldBy): number {
    const flight = this.flightAt(id);
    if (flight.from !== of || flight.after === 0) return id;
    if (end === 'lost') return LOST;
    this.#written[id] ??= this.flightId({ ...flight, after: flight.after - 1 });
    return this.#written[id];
  }

  /** What is said about terms that nobody may enter gets lost, and so do heartbeats beyond the bound. */
  #isWithinBounds({ message }: Flight): boolean {
    const { terms, heartbeats } = this.#bounds;
    return message.term <= terms && (message.kind !== 'heartbeat' || message.round <= heartbeats);
  }

  #isDead({ to, message }: Flight, terms: readonly number[]): boolean {
    const term = terms[to] ?? 0;
    switch (message.kind) {
      case 'timeoutNow':
      case 'heartbeatResponse':
        return message.term < term;
      case 'voteResponse':
        if (message.granted) return message.term < term;
        // A refusal of an old round says its term and no more.
        if (message.round === 0) return message.term <= term;
        return !this.#hints && (message.preVote ? message.term <= term : message.term < term);
      default:
        // Requests and heartbeats of old terms are answered with the newer one.
        return false;
    }
  }

  /**
   * What a message is once `candidate` has begun a new round. The core compares a candidate's rounds for equality only
   * and never asks in an old one again, so all old ones are alike, and of an old refusal only the term is left.
   * Pre-vote requests of an old round get lost: the answers to them, on their way, do not.
   */
  #grownOld(id: number, candidate: number): number {
    const { from, to, after, message } = this.flightAt(id);
    const asks = from === candidate && (message.kind === 'voteRequest' || message.kind === 'preVoteRequest');
    const answers = to === candidate && message.kind === 'voteResponse';
    if (!asks && !answers) return id;
    if (message.kind === 'preVoteRequest') return LOST;
    const isRefusal = message.kind === 'voteResponse' && !message.granted;
    const left = isRefusal ? { preVote: false, retryAfterMs: 0 } : {};
    this.#old[id] ??= this.flightId({ from, to, after, message: { ...message, ...left, round: 0 } });
    return this.#old[id];
  }

  postingAt(id: number): Posting {
    const posting = this.postings[id];
    if (posting === undefined) throw new RangeError(`no posting ${id}`);
    return posting;
  }
}

/** What one step does to the messages in flight. */
export interface Posting {
  /** Whose requests, and the answers to them, have become old; -1 for nobody's. */
  readonly newRoundOf: number;
  /** A voter whose write has ended, so that what waited for it leaves; or whose process has died, so that it is lost. */
  readonly held: HeldBy | undefined;
  readonly flights: readonly number[];
}

export interface HeldBy {
  readonly of: number;
  readonly end: 'written' | 'lost';
}
