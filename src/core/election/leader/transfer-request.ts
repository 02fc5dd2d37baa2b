import type { Term } from '../../../base/messages.js';
import type { NodeId } from '../../../base/names.js';

/** The number of messages to the first heir before the others are asked too. */
const FIRST_HEIR_TURNS = 4;

/**
 * Decides which voter is asked to take over (rule 9, leadership transfer). A message may get lost, so there are
 * several.
 */
export class TransferRequest {
  readonly #term: Term;
  readonly #heirs: readonly NodeId[];
  readonly #endsAtMs: number;
  #sent = 0;

  /** @param heirs the voters that could take over, the best first; not empty. */
  constructor(term: Term, heirs: readonly NodeId[], endsAtMs: number) {
    this.#term = term;
    this.#heirs = heirs;
    this.#endsAtMs = endsAtMs;
  }

  /** The voter to ask now; undefined once the term or the time for it is over. */
  next(term: Term, nowMs: number): NodeId | undefined {
    if (term !== this.#term || nowMs >= this.#endsAtMs) return undefined;
    const turn = Math.max(0, this.#sent - FIRST_HEIR_TURNS + 1);
    this.#sent += 1;
    return this.#heirs[turn % this.#heirs.length];
  }
}
