import type { Visit } from './cluster.ts';
import { GrowingNumbers } from './growing-numbers.ts';
import { PairTable } from './pair-table.ts';
import { copyWords } from './state-store.ts';

/** What the steps of one voter add up to. */
export interface Tally {
  cutOff: number;
  cutShort: number;
  /** Timers that are due, and can fire within the bounds. */
  wakes: number;
}

/** Computes the steps of one voter, and adds to the tally. */
type VisitVoter = (state: Uint32Array, voter: number, visit: Visit, tally: Tally) => void;

/** 64 MB. */
const MOST_NUMBERS = 1 << 24;
const NUMBERS_PER_STEP = 6;

/**
 * The steps of a voter depend only on its machine, the messages in flight, the history and the durable terms of all voters.
 * Many states differ only in the timers of the others, so the steps are computed once and then read from a flat list.
 */
export class StepCache {
  readonly #voters: number;
  readonly #compute: VisitVoter;
  readonly #historiesWithTerms = new PairTable();
  readonly #contexts = new PairTable();
  /** By context and machine: where in `#numbers` its steps end. Their start and their tally are stored there. */
  readonly #ends = new PairTable();
  readonly #numbers = new GrowingNumbers();
  readonly #violations: (string | undefined)[] = [undefined];
  readonly #next: Uint32Array;
  readonly #step = { voter: 0, input: 0, outcome: 0 };

  constructor(voters: number, compute: VisitVoter) {
    this.#voters = voters;
    this.#compute = compute;
    this.#next = new Uint32Array(voters + 2);
  }

  /** The owner replaces a full cache by a new one. */
  get isFull(): boolean {
    return this.#numbers.length > MOST_NUMBERS;
  }

  /** @param terms is equal only for equal durable terms. */
  visitSteps(state: Uint32Array, terms: number, visit: Visit): Tally {
    const voters = this.#voters;
    const numbers = this.#numbers;
    const step = this.#step;
    const context = this.#contexts.idOf(
      state[voters] ?? 0,
      this.#historiesWithTerms.idOf(state[voters + 1] ?? 0, terms),
    );
    const tally = { cutOff: 0, cutShort: 0, wakes: 0 };
    for (let voter = 0; voter < voters; voter++) {
      let end = this.#ends.get(context, state[voter] ?? 0);
      if (end < 0) end = this.#record(state, voter, context);
      step.voter = voter;
      for (let at = numbers.at(end); at < end; at += NUMBERS_PER_STEP) {
        const next = copyWords(state, this.#next);
        next[voter] = numbers.at(at);
        next[voters] = numbers.at(at + 1);
        next[voters + 1] = numbers.at(at + 2);
        step.input = numbers.at(at + 3);
        step.outcome = numbers.at(at + 4);
        visit(next, step, this.#violations[numbers.at(at + 5)]);
      }
      tally.cutOff += numbers.at(end + 1);
      tally.cutShort += numbers.at(end + 2);
      tally.wakes += numbers.at(end + 3);
    }
    return tally;
  }

  #record(state: Uint32Array, voter: number, context: number): number {
    const numbers = this.#numbers;
    const start = numbers.length;
    const tally = { cutOff: 0, cutShort: 0, wakes: 0 };
    this.#compute(state, voter, this.#recordStep, tally);
    const end = numbers.length;
    for (const number of [start, tally.cutOff, tally.cutShort, tally.wakes]) numbers.push(number);
    this.#ends.set(context, state[voter] ?? 0, end);
    return end;
  }

  readonly #recordStep: Visit = (next, { voter, input, outcome }, violation) => {
    const numbers = this.#numbers;
    numbers.push(next[voter] ?? 0);
    numbers.push(next[this.#voters] ?? 0);
    numbers.push(next[this.#voters + 1] ?? 0);
    numbers.push(input);
    numbers.push(outcome);
    numbers.push(violation === undefined ? 0 : this.#violations.push(violation) - 1);
  };
}
