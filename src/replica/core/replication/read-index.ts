import type { Term } from '../../../base/messages.ts';
import type { NodeId } from '../../../base/names.ts';
import type { Configuration } from '../membership/configuration.ts';
import type { ReadRound, ReadRoundAnswer } from './messages.ts';

/** Further reads are dropped (rule 29, bounds), and their replicas retry them. */
export const MAX_WAITING_READS = 65_536;
/** How long a round without a quorum delays the next one. A wrong clock only costs time here. */
const ROUND_MS = 50;

/**
 * Proves without a clock that a leader had not been deposed when a read arrived (rule 24, reads; diss. 6.4). A quorum
 * confirms afterwards that it knows no newer term, and a newer leader would have needed the vote of one of them.
 */
export class ReadIndex<Read> {
  readonly term: Term;
  readonly #configuration: Configuration;
  /** The reads in the order of arrival, each with the first round that can confirm it. */
  readonly #waiting: { readonly read: Read; readonly round: number }[] = [];
  /** The newest response of each other voter. It confirms all earlier rounds too. */
  readonly #answers = new Map<NodeId, ReadRoundAnswer>();
  #begun = 0;
  #begunAtMs = Number.NEGATIVE_INFINITY;

  constructor(term: Term, configuration: Configuration) {
    this.term = term;
    this.#configuration = configuration;
  }

  add(read: Read): void {
    if (this.#waiting.length < MAX_WAITING_READS) this.#waiting.push({ read, round: this.roundAfter(this.#begun) });
  }

  /** Lets the next round begin although one is in flight. */
  hurry(): void {
    this.#begunAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Begins a round if reads are waiting and none is in flight. Returns the message for the other voters. */
  begin(nowMs: number): ReadRound | undefined {
    const oldest = this.#waiting[0];
    if (oldest === undefined) return undefined;
    if (oldest.round <= this.#begun && nowMs - this.#begunAtMs < ROUND_MS) return undefined;
    this.#begun += 1;
    this.#begunAtMs = nowMs;
    const { own, hasRoles } = this.#configuration;
    return {
      kind: 'readRound',
      term: this.term,
      leader: own.voter,
      round: this.#begun,
      ...(hasRoles && { format: 2 }),
    };
  }

  onAnswer(answer: ReadRoundAnswer): void {
    const configuration = this.#configuration;
    const { term, voter, round } = answer;
    if (term !== this.term || round > this.#begun || voter === configuration.own.voter || !configuration.lists(answer))
      return;
    if (round > (this.#answers.get(voter)?.round ?? 0)) this.#answers.set(voter, answer);
  }

  /** Removes and returns the reads whose round a quorum has answered. */
  takeConfirmed(): readonly Read[] {
    const configuration = this.#configuration;
    const answers = [{ ...configuration.own, round: this.#begun }, ...this.#answers.values()].filter((answer) =>
      configuration.lists(answer),
    );
    const hasQuorum = (round: number): boolean =>
      configuration.electorate.isQuorum(answers.filter((answer) => answer.round >= round).map(({ voter }) => voter));
    const confirmed = Math.max(0, ...answers.map(({ round }) => round).filter(hasQuorum));
    const end = this.#waiting.findIndex(({ round }) => round > confirmed);
    return this.#waiting.splice(0, end === -1 ? this.#waiting.length : end).map(({ read }) => read);
  }

  /**
   * The round for a read that arrives now. The round in flight is too old: a voter may have answered it, and then have
   * elected a leader whose write this read has to see.
   */
  protected roundAfter(begun: number): number {
    return begun + 1;
  }
}

/**
 * Returns a voter's response to a round, unless it knows a newer term. In format 1 a learner gives none: the directory that
 * it replaces may have voted in a newer term.
 */
export function answerRound(
  { term, round, format }: ReadRound,
  ownTerm: Term,
  configuration: Configuration,
): ReadRoundAnswer | undefined {
  if (ownTerm > term || (format !== 2 && !configuration.isSeated)) return undefined;
  return { kind: 'readRoundAnswer', term, round, ...configuration.own };
}
