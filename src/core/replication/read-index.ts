import type { Term } from '../../base/messages.js';
import type { NodeId } from '../../base/names.js';
import type { SeatLists } from '../membership/configuration.js';
import type { Electorate } from '../membership/electorate.js';
import type { ReadRound, ReadRoundAnswer } from './messages.js';

/** The most reads that wait for a round (rule 29, bounds). Further ones are dropped, and their replicas repeat them. */
export const MOST_WAITING_READS = 65_536;
/** The milliseconds for which a round without a quorum holds up the next one. A wrong clock only costs time here. */
const ROUND_MS = 50;

/** The directories that count, as one node knows them (rule 22, lost disk). */
export type KnownSeats = Pick<SeatLists, 'own' | 'isSeated' | 'lists'>;

/** The leadership that {@link ReadRounds} belong to. */
export interface ReadRoundsStart {
  readonly term: Term;
  readonly electorate: Electorate;
  readonly seats: KnownSeats;
}

/**
 * Shows without a clock that a leader had not been replaced when a read arrived (rule 24, reads; diss. 6.4). A quorum says
 * afterwards that it knows no newer term. A newer leader would have needed the vote of one of them.
 */
export class ReadRounds<Read> {
  readonly term: Term;
  readonly #start: ReadRoundsStart;
  /** The reads in the order of arrival, each with the first round that can confirm it. */
  readonly #waiting: { readonly read: Read; readonly round: number }[] = [];
  /** The newest answer of each other voter. It stands for all rounds before, too. */
  readonly #answers = new Map<NodeId, ReadRoundAnswer>();
  #begun = 0;
  #begunAtMs = Number.NEGATIVE_INFINITY;

  constructor(start: ReadRoundsStart) {
    this.term = start.term;
    this.#start = start;
  }

  add(read: Read): void {
    if (this.#waiting.length < MOST_WAITING_READS) this.#waiting.push({ read, round: this.roundAfter(this.#begun) });
  }

  /** Begins a round, if reads wait and none is under way. Returns the message for all other voters then. */
  begin(nowMs: number): ReadRound | undefined {
    const oldest = this.#waiting[0];
    if (oldest === undefined) return undefined;
    if (oldest.round <= this.#begun && nowMs - this.#begunAtMs < ROUND_MS) return undefined;
    this.#begun += 1;
    this.#begunAtMs = nowMs;
    return { kind: 'readRound', term: this.term, leader: this.#start.seats.own.voter, round: this.#begun };
  }

  onAnswer(answer: ReadRoundAnswer): void {
    const { seats } = this.#start;
    const { term, voter, round } = answer;
    if (term !== this.term || round > this.#begun || voter === seats.own.voter || !seats.lists(answer)) return;
    if (round > (this.#answers.get(voter)?.round ?? 0)) this.#answers.set(voter, answer);
  }

  /** Removes and returns the reads whose round a quorum has answered. */
  takeConfirmed(): readonly Read[] {
    const { electorate, seats } = this.#start;
    const answers = [{ ...seats.own, round: this.#begun }, ...this.#answers.values()].filter((seat) =>
      seats.lists(seat),
    );
    const hasQuorum = (round: number): boolean =>
      electorate.isQuorum(answers.filter((answer) => answer.round >= round).map(({ voter }) => voter));
    const confirmed = Math.max(0, ...answers.map(({ round }) => round).filter(hasQuorum));
    const end = this.#waiting.findIndex(({ round }) => round > confirmed);
    return this.#waiting.splice(0, end === -1 ? this.#waiting.length : end).map(({ read }) => read);
  }

  /**
   * Returns the round for a read that arrives now. The round under way is too old: a voter may have answered it, and then
   * have elected a leader whose write this read has to see.
   */
  protected roundAfter(begun: number): number {
    return begun + 1;
  }
}

/**
 * Returns a voter's answer to a round, unless it knows a newer term. A directory that does not count gives none either: the
 * directory before it may have voted in a newer term.
 */
export function answerRound({ term, round }: ReadRound, ownTerm: Term, seats: KnownSeats): ReadRoundAnswer | undefined {
  if (ownTerm > term || !seats.isSeated) return undefined;
  return { kind: 'readRoundAnswer', term, round, ...seats.own };
}
