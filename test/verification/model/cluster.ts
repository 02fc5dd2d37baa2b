import type { Configuration, PreludeStep } from './configuration.ts';
import type { Explorable } from './explorer.ts';
import { Histories } from './history.ts';
import { type MachineStep, Machines, MESSAGE, RESTART, TICK, TRANSFER, WAKE, WRITTEN } from './machines.ts';
import { Network } from './network.ts';
import { notesOf, overlap } from './observations.ts';
import type { MakeElector } from './opened-elector.ts';
import { PairTable } from './pair-table.ts';
import { copyWords } from './state-store.ts';
import { StepCache, type Tally } from './step-cache.ts';
import { Symmetry } from './symmetry.ts';

/** One step of the whole cluster. */
export interface Step {
  /** To whom it happens; -1 when a tick passes for all. */
  readonly voter: number;
  readonly input: number;
  /** Which of the things it can lead to. */
  readonly outcome: number;
}

/** Told of every step that a state allows. `next` is only lent: it changes with the next call. */
export type Visit = (next: Uint32Array, step: Step, violation: string | undefined) => void;

/**
 * A cluster as whole numbers: one machine per voter, the messages in flight, the history. Which steps it can take is
 * decided here, and what must hold of every state.
 */
export class Cluster implements Explorable {
  readonly configuration: Configuration;
  readonly network: Network;
  readonly histories: Histories;
  readonly machines: Machines;
  /** How many whole numbers one state is. */
  readonly words: number;
  readonly flightsWord: number;
  /** Steps that the bounds cut off. */
  cutOff = 0;
  /** Steps taken without a message that the bounds cut off: it gets lost. */
  cutShort = 0;

  readonly #voters: number;
  readonly #names: readonly string[];
  readonly #symmetry: Symmetry | undefined;
  readonly #next: Uint32Array;
  readonly #terms: number[];
  readonly #waitingNotes = new PairTable();
  #cache: StepCache | undefined;
  readonly #step = { voter: 0, input: 0, outcome: 0 };

  /** @throws RangeError when the configuration asks for a symmetry that is none. */
  constructor(configuration: Configuration, make: MakeElector) {
    this.configuration = configuration;
    this.#voters = configuration.voters;
    this.network = new Network(configuration);
    this.histories = new Histories(configuration.voters, (voter) => this.machines.ids[voter] ?? 'nobody');
    this.machines = new Machines(configuration, this.network, this.histories, make);
    this.#names = this.machines.ids;
    this.words = configuration.voters + 2;
    this.flightsWord = configuration.voters;
    this.#next = new Uint32Array(this.words);
    this.#terms = Array.from({ length: configuration.voters }, () => 0);
    if (configuration.symmetric) {
      const { clockRates, priorities, heirs, voters, bounds } = configuration;
      // Of equal heirs the core takes the first by id: who is who then makes a difference.
      if (heirs || (voters > 3 && bounds.transfers > 0)) {
        throw new RangeError(`${configuration.name}: heirs are told apart by their ids, so it is not symmetric`);
      }
      if (configuration.processTimings)
        throw new RangeError(`${configuration.name}: unequal timings are not symmetric`);
      const kinds = this.machines.ids.map((_, voter) => `${clockRates?.[voter]} ${priorities?.[voter]}`);
      this.#symmetry = new Symmetry(this.machines, this.network, this.histories, kinds);
    }
  }

  get mostSteps(): number | undefined {
    return this.configuration.bounds.steps;
  }

  /** The state that runs begin in, after the prelude. */
  first(): Uint32Array {
    return this.prelude().at(-1)?.state ?? this.start();
  }

  /** The steps of the prelude, each with the state after it. */
  prelude(): { readonly step: Step; readonly state: Uint32Array }[] {
    let state = this.start();
    return (this.configuration.prelude ?? []).map((told) => {
      const step = this.#find(state, told);
      state = this.stateAfter(state, step);
      return { step, state };
    });
  }

  /** The state before the prelude: everyone has just started. */
  start(): Uint32Array {
    const state = new Uint32Array(this.words);
    for (let voter = 0; voter < this.#voters; voter++) state[voter] = this.machines.first(voter);
    return state;
  }

  /** Turns a state into the one that stands for all that differ from it in who is who. */
  settle(state: Uint32Array): void {
    this.#symmetry?.settle(state);
  }

  /** Every step that the bounds allow, and what it leads to. */
  visitSteps(state: Uint32Array, visit: Visit): void {
    if (this.#cache === undefined || this.#cache.isFull)
      this.#cache = new StepCache(this.#voters, this.#visitVoter.bind(this));
    let terms = 0;
    for (let voter = 0; voter < this.#voters; voter++)
      terms = terms * 64 + (this.machines.durableTerm[state[voter] ?? 0] ?? 0);
    const { cutOff, cutShort, wakes } = this.#cache.visitSteps(state, terms, visit);
    this.cutOff += cutOff;
    this.cutShort += cutShort;
    if (wakes === 0 || this.configuration.lateTimers) this.#tick(state, visit);
  }

  /** The result is cached, so it must depend on nothing of the other voters but their durable terms. */
  #visitVoter(state: Uint32Array, voter: number, visit: Visit, tally: Tally): void {
    const { bounds } = this.configuration;
    const { machines, network } = this;
    const history = this.histories.at(state[this.#voters + 1] ?? 0);
    const machine = state[voter] ?? 0;
    if (machines.isDue[machine] && this.#take(state, voter, WAKE, visit, tally)) tally.wakes += 1;
    if (machines.isWriting[machine]) this.#take(state, voter, WRITTEN, visit, tally);
    if (history.restarts < bounds.restarts) this.#take(state, voter, RESTART, visit, tally);
    if (history.transfers < bounds.transfers && machines.mayHandOver[machine]) {
      for (let to = 0; to < this.#voters; to++) {
        if (to !== voter) this.#take(state, voter, TRANSFER + to, visit, tally);
      }
    }
    for (const flight of network.setAt(state[this.#voters] ?? 0)) {
      const { from, to, after } = network.flightAt(flight);
      if (after === 0 && (to >= 0 ? to === voter : from !== voter))
        this.#take(state, voter, MESSAGE + flight, visit, tally);
    }
  }

  /** A step that nobody should wait for. */
  isFault({ voter, input, outcome }: Step, state: Uint32Array): boolean {
    if (input === RESTART || (input >= TRANSFER && input < MESSAGE)) return true;
    if (input === TICK || this.configuration.bounds.failedWrites === 0) return false;
    return this.machines.steps(state[voter] ?? 0, input)[outcome]?.write !== 'done';
  }

  /** What must hold of a state as a whole (rule 8): no two leases at once. */
  violationIn(state: Uint32Array): string | undefined {
    return this.countLeaders(state) < 2 ? undefined : overlap(this.leadersOf(state));
  }

  countLeaders(state: Uint32Array): number {
    let leaders = 0;
    for (let voter = 0; voter < this.#voters; voter++) if (this.machines.isLeader[state[voter] ?? 0]) leaders += 1;
    return leaders;
  }

  /** Of whom isLeader() is true. */
  leadersOf(state: Uint32Array): readonly string[] {
    const { ids, isLeader } = this.machines;
    return ids.filter((_, voter) => isLeader[state[voter] ?? 0]);
  }

  /** The state that one step leads to. */
  stateAfter(state: Uint32Array, { voter, input, outcome }: Step): Uint32Array {
    const next = state.slice();
    if (voter < 0) this.#passTick(next);
    else {
      const step = this.machines.steps(state[voter] ?? 0, input)[outcome];
      if (step === undefined)
        throw new RangeError(`no outcome ${outcome} of input ${input} at ${this.machines.ids[voter]}`);
      this.#apply(next, voter, step);
    }
    return next;
  }

  /** @returns whether any outcome is within the bounds. */
  #take(state: Uint32Array, voter: number, input: number, visit: Visit, tally: Tally): boolean {
    const steps = this.machines.steps(state[voter] ?? 0, input);
    if (steps.length === 0) return false;
    let isAllowed = false;
    for (let outcome = 0; outcome < steps.length; outcome++) {
      const step = steps[outcome];
      if (step === undefined) continue;
      const { next, violation } = step;
      if (this.machines.isBeyondBounds[next] || this.#failsTooOften(state, step)) {
        tally.cutOff += 1;
        continue;
      }
      isAllowed = true;
      if (this.network.isCut[step.posting]) tally.cutShort += 1;
      copyWords(state, this.#next);
      const broken = this.#apply(this.#next, voter, step);
      this.#step.voter = voter;
      this.#step.input = input;
      this.#step.outcome = outcome;
      visit(this.#next, this.#step, violation ?? broken);
    }
    return isAllowed;
  }

  #failsTooOften(state: Uint32Array, { write }: MachineStep): boolean {
    if (write === 'done' || write === 'reached') return false;
    return this.histories.at(state[this.#voters + 1] ?? 0).failedWrites >= this.configuration.bounds.failedWrites;
  }

  #apply(state: Uint32Array, voter: number, { next, posting, notes }: MachineStep): string | undefined {
    const { durableTerm } = this.machines;
    const { held } = this.network.postingAt(posting);
    const left = held?.end === 'written' ? this.#notesOfWaiting(state[this.#voters] ?? 0, voter) : 0;
    const newTerm = durableTerm[next] !== durableTerm[state[voter] ?? 0];
    state[voter] = next;
    const before = state[this.#voters] ?? 0;
    const posted = this.network.post(before, posting);
    // The set of a state is already pruned for its terms.
    if (posted !== before || newTerm) {
      for (let other = 0; other < this.#voters; other++) this.#terms[other] = durableTerm[state[other] ?? 0] ?? 0;
      state[this.#voters] = this.network.prune(posted, this.#terms);
    }
    const broken = this.#note(state, left);
    return broken ?? this.#note(state, notes);
  }

  /** The notes of the messages that leave when the write of `voter` ends. */
  #notesOfWaiting(set: number, voter: number): number {
    let notes = this.#waitingNotes.get(set, voter);
    if (notes < 0) {
      notes = this.histories.noteListId(notesOf(voter, this.network.waitingFor(set, voter)));
      this.#waitingNotes.set(set, voter, notes);
    }
    return notes;
  }

  /** Adds notes to the history. @returns the invariant that they break, if any. */
  #note(state: Uint32Array, noteList: number): string | undefined {
    if (noteList === 0) return undefined;
    const history = this.histories.after(state[this.#voters + 1] ?? 0, noteList);
    if (history < 0) return this.histories.violation(history);
    state[this.#voters + 1] = history;
    return undefined;
  }

  #tick(state: Uint32Array, visit: Visit): void {
    copyWords(state, this.#next);
    this.#passTick(this.#next);
    this.#step.voter = -1;
    this.#step.input = TICK;
    this.#step.outcome = 0;
    visit(this.#next, this.#step, undefined);
  }

  #passTick(state: Uint32Array): void {
    for (let voter = 0; voter < this.#voters; voter++) {
      state[voter] = this.machines.steps(state[voter] ?? 0, TICK)[0]?.next ?? 0;
    }
  }

  #find(state: Uint32Array, told: PreludeStep): Step {
    const of = (name: string) => this.#names.indexOf(name);
    switch (told.kind) {
      case 'tick':
        return { voter: -1, input: TICK, outcome: 0 };
      case 'wake':
        return { voter: of(told.voter), input: WAKE, outcome: 0 };
      case 'restart':
        return { voter: of(told.voter), input: RESTART, outcome: 0 };
      case 'transfer':
        return { voter: of(told.voter), input: TRANSFER + of(told.to), outcome: 0 };
      case 'deliver': {
        const flight = [...this.network.setAt(state[this.#voters] ?? 0)]
          .filter((id) => {
            const { from, to, message } = this.network.flightAt(id);
            return from === of(told.from) && (to < 0 || to === of(told.to)) && message.kind === told.message;
          })
          .sort((one, other) => this.network.flightAt(one).message.term - this.network.flightAt(other).message.term)
          .at(-1);
        if (flight === undefined) throw new Error(`no ${told.message} from ${told.from} to ${told.to} is in flight`);
        return { voter: of(told.to), input: MESSAGE + flight, outcome: 0 };
      }
      default:
        return never(told);
    }
  }
}

function never(told: never): never {
  throw new Error(`not a step of a prelude: ${JSON.stringify(told)}`);
}
