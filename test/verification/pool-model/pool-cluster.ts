import { quorumSize } from '../../../src/base/quorum.ts';
import type { Step, Visit } from '../model/cluster.ts';
import type { Explorable } from '../model/explorer.ts';
import { FlightSets } from '../model/flight-sets.ts';
import { PairTable } from '../model/pair-table.ts';
import { copyWords } from '../model/state-store.ts';
import type { PoolConfiguration } from './configuration.ts';
import { bound, fallingToken, overlap } from './invariants.ts';
import {
  CRASH,
  INVITED,
  isShared,
  MESSAGE,
  type PoolFlight,
  PoolMachines,
  type PoolStep,
  START,
  STEP_DOWN,
  TICK,
  WAKE,
  WRITTEN,
} from './machines.ts';
import type { Makers } from './places.ts';
import { VoterSymmetry } from './voter-symmetry.ts';

/**
 * The facts that a run has to remember. They are packed into one whole number, with three bits for each of the last
 * three.
 */
interface History {
  /** The greatest fencing token so far. */
  readonly token: number;
  readonly voterCrashes: number;
  readonly memberCrashes: number;
  readonly stepDowns: number;
}

const MOST_WAKES = 50;
const MOST_TICKS = 50;
const TICKS_TO_MEET = 2;
const FRAMES_TO_NOTICE = 3;

/**
 * A whole pool as whole numbers: a machine for each voter and member, the messages under way, and the history. This
 * class decides which steps are possible, and which properties every state must have.
 */
export class PoolCluster implements Explorable {
  readonly configuration: PoolConfiguration;
  readonly machines: PoolMachines;
  readonly flights = new FlightSets<PoolFlight>();
  readonly words: number;
  cutOff = 0;
  /** The number of steps that sent a frame beyond the limit. Such a frame got lost. */
  cutShort = 0;
  /** The steps before the first state. No fault is among them. */
  readonly beginning: readonly Step[];

  readonly #voters: number;
  readonly #size: number;
  readonly #next: Uint32Array;
  readonly #step = { voter: 0, input: 0, outcome: 0 };
  readonly #added = new PairTable();
  readonly #dropped = new PairTable();
  readonly #silenced = new PairTable();
  #first: Uint32Array = new Uint32Array();
  /** The steps of the beginning, or of calm time, while somebody wants to know them. */
  #recorded: Step[] | undefined;
  readonly #symmetry: VoterSymmetry | undefined;
  /** The limits beyond which a step is cut off, for each member and for all. */
  readonly #mostFrames: readonly number[] = [];
  readonly #mostTerm: number = Number.POSITIVE_INFINITY;

  constructor(configuration: PoolConfiguration, makers: Makers) {
    this.configuration = configuration;
    this.machines = new PoolMachines(configuration, this.flights, makers);
    this.#voters = configuration.voters;
    this.#size = configuration.voters + configuration.members;
    this.words = this.#size + 2;
    this.#next = new Uint32Array(this.words);
    this.beginning = this.#recording(() => {
      this.#first = this.#begin();
    });
    if (configuration.lastVoter === undefined && configuration.voters > 1)
      this.#symmetry = new VoterSymmetry(this.machines, this.flights, isShared, this.words);
    this.cutShort = 0;
    const members = [...this.#first.subarray(this.#voters, this.#size)];
    const { frames, terms } = configuration.bounds;
    this.#mostFrames = members.map((machine, index) => (this.machines.frames[machine] ?? 0) + (frames[index] ?? 0));
    this.#mostTerm = Math.max(1, ...members.map((machine) => this.machines.term[machine] ?? 0)) + terms;
  }

  get mostSteps(): number | undefined {
    return this.configuration.bounds.steps;
  }

  first(): Uint32Array {
    return this.#first.slice();
  }

  settle(state: Uint32Array): void {
    this.#symmetry?.settle(state);
  }

  /** Calls `visit` for every step within the limits, with the state that it leads to. */
  visitSteps(state: Uint32Array, visit: Visit): void {
    const { bounds, lateTimers } = this.configuration;
    const { machines } = this;
    const history = this.historyOf(state);
    if (this.#isOver(state)) return;
    let timePasses = true;
    for (let place = 0; place < this.#size; place++) {
      const machine = state[place] ?? 0;
      const isVoter = place < this.#voters;
      if (machines.isDue[machine] && this.#take(state, place, WAKE, visit) && !lateTimers) timePasses = false;
      if (machines.isWriting[machine]) this.#take(state, place, WRITTEN, visit);
      const mayCrash = isVoter
        ? history.voterCrashes < bounds.voterCrashes
        : history.memberCrashes < bounds.memberCrashes;
      if (mayCrash) this.#take(state, place, CRASH, visit);
      if (machines.isLeader[machine] && history.stepDowns < bounds.stepDowns) {
        this.#take(state, place, STEP_DOWN, visit);
      }
      // A member that may send nothing more need not stand.
      if (!isVoter && (machines.frames[machine] ?? 0) < this.#mostFramesOf(place)) {
        for (const term of this.#termsKnown(state)) this.#take(state, place, INVITED + term, visit);
      }
    }
    for (const flight of this.flights.setAt(state[this.#size] ?? 0)) {
      const { to } = this.flights.flightAt(flight);
      if (to >= 0) this.#take(state, this.#voters + to, MESSAGE + flight, visit);
      else for (let voter = 0; voter < this.#voters; voter++) this.#take(state, voter, MESSAGE + flight, visit);
    }
    if (timePasses) this.#tick(state, visit);
  }

  /**
   * Checks a state as a whole. There must never be two leases at once (rule P5, lease). And a voter that stands by a
   * member that does not ask for it must be told so (rule P6, both sides know the same). Otherwise it is bound for as
   * long as that member lives.
   */
  violationIn(state: Uint32Array): string | undefined {
    const leaders = this.leadersOf(state);
    if (leaders.length > 1) return overlap(leaders);
    const { isSilent, session, standsBy } = this.machines;
    for (let place = this.#voters; place < this.#size; place++) {
      const member = state[place] ?? 0;
      if (!isSilent[member]) continue;
      for (let voter = 0; voter < this.#voters; voter++) {
        if (standsBy[state[voter] ?? 0] === session[member]) return bound(this.nameOf(voter), this.nameOf(place));
      }
    }
    return undefined;
  }

  leadersOf(state: Uint32Array): readonly string[] {
    const leaders: string[] = [];
    for (let place = this.#voters; place < this.#size; place++) {
      if (this.machines.isLeader[state[place] ?? 0]) leaders.push(this.nameOf(place));
    }
    return leaders;
  }

  stateAfter(state: Uint32Array, { voter: place, input, outcome }: Step): Uint32Array {
    const next = state.slice();
    if (place < 0) this.#passTick(next);
    else {
      const step = this.machines.steps(state[place] ?? 0, input)[outcome];
      if (step === undefined) throw new RangeError(`no outcome ${outcome} of input ${input} at ${this.nameOf(place)}`);
      this.#apply(next, place, input, step);
    }
    return next;
  }

  nameOf(place: number): string {
    return place < this.#voters ? `v${place + 1}` : `m${place - this.#voters + 1}`;
  }

  historyOf(state: Uint32Array): History {
    const packed = state[this.#size + 1] ?? 0;
    return {
      token: packed >>> 9,
      voterCrashes: packed & 7,
      memberCrashes: (packed >>> 3) & 7,
      stepDowns: (packed >>> 6) & 7,
    };
  }

  // ------------------------------------------------------------ steps

  /** @returns true if any result is within the limits. */
  #take(state: Uint32Array, place: number, input: number, visit: Visit): boolean {
    const steps = this.machines.steps(state[place] ?? 0, input);
    let isAllowed = false;
    for (let outcome = 0; outcome < steps.length; outcome++) {
      const step = steps[outcome];
      if (step === undefined || isIdle(step, state[place] ?? 0)) continue;
      if (this.#isBeyondBounds(place, step)) {
        this.cutOff += 1;
        continue;
      }
      isAllowed = true;
      copyWords(state, this.#next);
      const violation = step.violation ?? this.#apply(this.#next, place, input, step);
      this.#step.voter = place;
      this.#step.input = input;
      this.#step.outcome = outcome;
      visit(this.#next, this.#step, violation);
    }
    return isAllowed;
  }

  #isBeyondBounds(place: number, { next }: PoolStep): boolean {
    if (place < this.#voters) return false;
    const { frames, term } = this.machines;
    // A few more frames are sent and lost, so that a member notices that it no longer leads or stands.
    return (frames[next] ?? 0) > this.#mostFramesOf(place) + FRAMES_TO_NOTICE || (term[next] ?? 0) > this.#mostTerm;
  }

  #mostFramesOf(place: number): number {
    return this.#mostFrames[place - this.#voters] ?? Number.POSITIVE_INFINITY;
  }

  /** Tells whether nothing important can happen any more: nobody leads or stands, or could within the limits. */
  #isOver(state: Uint32Array): boolean {
    for (let place = this.#voters; place < this.#size; place++)
      if (!this.#isFinished(state[place] ?? 0, place)) return false;
    return true;
  }

  #isFinished(member: number, place: number): boolean {
    const { isAsking, frames, term } = this.machines;
    if (isAsking[member]) return false;
    return (frames[member] ?? 0) >= this.#mostFramesOf(place) || (term[member] ?? 0) >= this.#mostTerm;
  }

  #apply(state: Uint32Array, place: number, input: number, { next, flights, won }: PoolStep): string | undefined {
    state[place] = next;
    if (input >= MESSAGE) this.#drop(state, input - MESSAGE);
    const isLost = place >= this.#voters && (this.machines.frames[next] ?? 0) > this.#mostFramesOf(place);
    if (isLost) this.cutShort += 1;
    else for (const flight of flights) this.#add(state, flight);
    if (place >= this.#voters && this.#isFinished(next, place)) this.#silence(state, place);
    return this.#updateHistory(state, place, input, won);
  }

  /** @returns the violation, if a token has not risen. */
  #updateHistory(state: Uint32Array, place: number, input: number, won: number): string | undefined {
    if (input === CRASH || input === STEP_DOWN || won > 0) {
      const { token, voterCrashes, memberCrashes, stepDowns } = this.historyOf(state);
      if (won > 0 && won <= token) return fallingToken(this.nameOf(place), won, token);
      const isVoter = place < this.#voters;
      state[this.#size + 1] =
        (Math.max(token, won) << 9) |
        ((stepDowns + (input === STEP_DOWN ? 1 : 0)) << 6) |
        ((memberCrashes + (input === CRASH && !isVoter ? 1 : 0)) << 3) |
        (voterCrashes + (input === CRASH && isVoter ? 1 : 0));
    }
    return undefined;
  }

  /** Adds a message, unless it comes too late to have an effect. */
  #add(state: Uint32Array, flight: number): void {
    const { to, message } = this.flights.flightAt(flight);
    if (message.kind === 'answer') {
      const member = state[this.#voters + to] ?? 0;
      if (this.machines.session[member] !== message.session) return;
      const answered = this.machines.answered[member]?.[this.#seatOf(message.voter)] ?? 0;
      if (message.frame <= answered && message.stances.length === 0) return;
    }
    const set = state[this.#size] ?? 0;
    let added = this.#added.get(set, flight);
    if (added < 0) {
      added = this.flights.setOf([...this.flights.listAt(set), flight]);
      this.#added.set(set, flight, added);
    }
    state[this.#size] = added;
  }

  /**
   * Removes a message that has arrived, and all others that can have no effect any more: frames that all voters have taken,
   * and answers that were overtaken and say nothing about an election.
   */
  #drop(state: Uint32Array, flight: number): void {
    const { message } = this.flights.flightAt(flight);
    if (message.kind === 'frame') {
      const { session, number } = message;
      for (let voter = 0; voter < this.#voters; voter++) {
        if ((this.machines.heard[state[voter] ?? 0]?.get(session) ?? 0) < number) return;
      }
    }
    const set = state[this.#size] ?? 0;
    let left = this.#dropped.get(set, flight);
    if (left < 0) {
      left = this.flights.setOf(this.flights.listAt(set).filter((other) => !this.#isCovered(other, flight)));
      this.#dropped.set(set, flight, left);
    }
    state[this.#size] = left;
  }

  /** Removes all messages to and from a member that can have no effect any more. They might as well get lost. */
  #silence(state: Uint32Array, place: number): void {
    const set = state[this.#size] ?? 0;
    let left = this.#silenced.get(set, place);
    if (left < 0) {
      const isOther = (flight: number) => {
        const { message } = this.flights.flightAt(flight);
        return Math.floor(message.session / 10) - 1 !== place - this.#voters;
      };
      left = this.flights.setOf(this.flights.listAt(set).filter(isOther));
      this.#silenced.set(set, place, left);
    }
    state[this.#size] = left;
  }

  #isCovered(other: number, flight: number): boolean {
    if (other === flight) return true;
    const [old, heard] = [this.flights.flightAt(other).message, this.flights.flightAt(flight).message];
    if (old.kind !== 'answer' || heard.kind !== 'answer') return false;
    if (old.voter !== heard.voter || old.session !== heard.session) return false;
    return old.frame < heard.frame && old.stances.length === 0;
  }

  #seatOf(voter: string): number {
    return this.machines.settings.findIndex(({ id }) => id === voter);
  }

  /** Returns the newest terms that the voters of some quorum may know. */
  #termsKnown(state: Uint32Array): readonly number[] {
    const terms: number[] = [];
    // An insertion sort, since `sort` takes long to start and this runs for every state.
    for (let voter = 0; voter < this.#voters; voter++) {
      const term = this.machines.term[state[voter] ?? 0] ?? 0;
      let at = voter;
      for (; at > 0 && (terms[at - 1] ?? 0) > term; at--) terms[at] = terms[at - 1] ?? 0;
      terms[at] = term;
    }
    return terms.filter((term, at) => at >= quorumSize(this.#voters) - 1 && term !== terms[at + 1]);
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
    this.#recorded?.push({ voter: -1, input: TICK, outcome: 0 });
    for (let place = 0; place < this.#size; place++) {
      state[place] = this.machines.steps(state[place] ?? 0, TICK)[0]?.next ?? state[place] ?? 0;
    }
  }

  // ------------------------------------------------------------ how runs begin

  /**
   * Starts the voters, and lets them wait. Then the members come, one after the other, and every message arrives at
   * once.
   */
  #begin(): Uint32Array {
    const state = new Uint32Array(this.words);
    const { begins, promiseTicks, lastVoter } = this.configuration;
    for (let place = 0; place < this.#voters; place++) this.#start(state, place);
    // A voter that is ahead receives nothing until a member leads. Otherwise the member would ask in a greater term.
    const listening = lastVoter === 'ahead' ? this.#voters - 1 : this.#voters;
    for (let tick = 0; tick < promiseTicks; tick++) this.#passTick(state);
    for (let place = this.#voters; place < this.#size; place++) {
      this.#deliverAll(state, this.#start(state, place), listening, place);
      const leads = begins === 'led' && place === this.#voters;
      // Two ticks are enough for a member to meet every voter, and to make its claim.
      for (let tick = 0; tick < TICKS_TO_MEET || (leads && !this.#isFollowed(state, listening)); tick++) {
        if (tick > MOST_TICKS) throw new Error(`${this.configuration.name}: nobody comes to lead`);
        this.#passTick(state);
        this.#wakeAll(state, listening, place);
      }
    }
    for (let tick = 0; lastVoter === 'forgetful' && tick <= promiseTicks; tick++) {
      this.#passTick(state);
      this.#force(state, this.#voters - 1, WAKE);
      this.#wakeAll(state, this.#voters - 1, this.#size - 1);
    }
    state[this.#size] = 0;
    return state;
  }

  /** @returns the messages that are sent. */
  #start(state: Uint32Array, place: number): readonly number[] {
    const { next, flights } = this.machines.first(place);
    state[place] = next;
    this.#recorded?.push({ voter: place, input: START, outcome: 0 });
    return flights;
  }

  #isFollowed(state: Uint32Array, listening: number): boolean {
    const { isLeader, standsBy, isDue } = this.machines;
    const leader = state[this.#voters] ?? 0;
    const voters = [...state.subarray(0, listening)];
    return isLeader[leader] === true && !isDue[leader] && voters.every((voter) => standsBy[voter] !== 0);
  }

  /** Lets so many ticks pass without any fault. @returns the steps. */
  calmSteps(state: Uint32Array, ticks: number): readonly Step[] {
    return this.#recording(() => {
      for (let tick = 0; tick < ticks; tick++) this.passCalmTick(state);
    });
  }

  #recording(act: () => void): readonly Step[] {
    const steps: Step[] = [];
    this.#recorded = steps;
    act();
    this.#recorded = undefined;
    return steps;
  }

  /** Lets one tick pass without any fault: all timers fire, and every message arrives at once. */
  passCalmTick(state: Uint32Array): void {
    this.#passTick(state);
    this.#wakeAll(state, this.#voters, this.#size - 1);
    this.#inviteSomebody(state);
  }

  /**
   * Invites the first member that then stands, if none does. The order in which voters invite is no part of a state, so
   * they might never invite the same member by themselves (rest.ts).
   */
  #inviteSomebody(state: Uint32Array): void {
    const isAsking = (place: number) => this.machines.isAsking[state[place] ?? 0];
    for (let place = this.#voters; place < this.#size; place++) if (isAsking(place)) return;
    const term = this.#termsKnown(state).at(-1) ?? 0;
    for (let place = this.#voters; place < this.#size; place++) {
      this.#deliverAll(state, this.#force(state, place, INVITED + term), this.#voters, this.#size - 1);
      if (isAsking(place)) return;
    }
  }

  #wakeAll(state: Uint32Array, listening: number, newest: number): void {
    for (let place = 0; place <= newest; place++) {
      if (place >= listening && place < this.#voters) continue;
      for (let wakes = 0; this.machines.isDue[state[place] ?? 0] && wakes < MOST_WAKES; wakes++) {
        const before = state[place];
        const sent = this.#force(state, place, WAKE);
        if (state[place] === before && sent.length === 0) break;
        this.#deliverAll(state, sent, listening, newest);
      }
    }
  }

  #deliverAll(state: Uint32Array, flights: readonly number[], listening: number, newest: number): void {
    if (flights.length === 0) return;
    const queue = [...flights];
    for (const flight of queue) {
      const { to } = this.flights.flightAt(flight);
      const first = to >= 0 ? this.#voters + to : 0;
      const last = Math.min(newest, to >= 0 ? first : listening - 1);
      for (let place = first; place <= last; place++) {
        for (const sent of this.#force(state, place, MESSAGE + flight)) queue.push(sent);
        if (this.machines.isWriting[state[place] ?? 0]) queue.push(...this.#force(state, place, WRITTEN));
      }
    }
  }

  /** @returns the messages that are sent. The caller delivers or drops them, so they do not enter the state. */
  #force(state: Uint32Array, place: number, input: number): readonly number[] {
    const step = this.machines.steps(state[place] ?? 0, input)[0];
    if (step === undefined) return [];
    if (!isIdle(step, state[place] ?? 0)) this.#recorded?.push({ voter: place, input, outcome: 0 });
    state[place] = step.next;
    this.#updateHistory(state, place, input, step.won);
    const invites = this.configuration.begins === 'led' && step.invitations.length > 0;
    return invites ? [...step.flights, ...step.invitations] : step.flights;
  }
}

function isIdle({ next, flights, won, violation }: PoolStep, machine: number): boolean {
  return next === machine && flights.length === 0 && won === 0 && violation === undefined;
}
