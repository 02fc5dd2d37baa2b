import { candidateOf, mayVoteFor } from '../../../src/replica/core/raft/candidate.ts';
import type { LogPosition } from '../../../src/replica/core/replication/log.ts';
import type { ReplicatorParts } from '../../../src/replica/core/replication/replicator.ts';
import type { Step, Visit } from '../model/cluster.ts';
import type { Explorable } from '../model/explorer.ts';
import { FlightSets } from '../model/flight-sets.ts';
import { PairTable } from '../model/pair-table.ts';
import { copyWords } from '../model/state-store.ts';
import type { ReplicaConfiguration } from './configurations.ts';
import { EVENT, ReplicaMachines, voteOf } from './machines.ts';
import { idOf, type ReplicaFlight, type ReplicaPlace, VOTERS } from './places.ts';

// The `input` of a step is an event of its voter, or one of these three. Its `outcome` is the detail.
/** The voter is elected by the one in the detail, which makes two of three. */
const CAMPAIGN = -1;
/** The voter and its leader, in the detail, get all that they have for each other, and end their writes, until both are silent. */
const EXCHANGE = -2;
/** The same, but no write ends. Then the machine in the detail loses its power, and all that it had not synced. */
const CUT_EXCHANGE = -3;

// A state is the three machines, and then these words.
const FLIGHTS = VOTERS.length;
/** The terms of the entries that any machine has applied, a digit for each. */
const COMMITTED = FLIGHTS + 1;
/** The numbers of proposals, crashes and snapshots so far, a digit for each event. */
const USED = COMMITTED + 1;

export const DIGIT_BITS = 4;
export const countDigits = (word = 0): number => Math.ceil((32 - Math.clz32(word)) / DIGIT_BITS);
export const digitOf = (word: number | undefined, at: number): number => ((word ?? 0) >>> (at * DIGIT_BITS)) & 0xf;

/**
 * Three real replicators as whole numbers, with their disks and the messages in flight. An election is one step here, which
 * reaches longer logs than `RaftCluster` does with real elections.
 */
export class ReplicaCluster implements Explorable {
  readonly words = USED + 1;
  readonly flightsWord = FLIGHTS;
  readonly mostSteps = undefined;
  cutOff = 0;
  readonly cutShort = 0;
  /** True once a follower has installed a snapshot, in any run. */
  hasInstalled = false;
  readonly #configuration: ReplicaConfiguration;
  /** For the machines of a candidate and a voter: 1 if the vote is granted. */
  readonly #votes = new PairTable();
  readonly #next = new Uint32Array(this.words);
  readonly #flights = new FlightSets<ReplicaFlight>();
  readonly #machines: ReplicaMachines;
  /** The messages in flight during the step that is being taken, and the rule that it has broken. */
  #inFlight: number[] = [];
  #violation: string | undefined;

  constructor(configuration: ReplicaConfiguration, parts: ReplicatorParts) {
    if (configuration.terms + configuration.proposals > 32 / DIGIT_BITS) throw new RangeError('too many entries');
    this.#configuration = configuration;
    this.#machines = new ReplicaMachines(parts, this.#flights);
  }

  /** The number of different machines that were reached. */
  get machines(): number {
    return this.#machines.size;
  }

  get handled(): number {
    return this.#machines.handled;
  }

  /** The number of entries that are committed in this state. */
  committedIn(state: Uint32Array): number {
    return countDigits(state[COMMITTED]);
  }

  /** Returns the state in which `a` leads by the vote of `b`. Any other first leader would be the same with other names. */
  first(): Uint32Array {
    const machines = VOTERS.map((_, voter) => this.#machines.first(voter));
    return this.stateAfter(Uint32Array.from([...machines, 0, 0, 0]), { voter: 0, input: CAMPAIGN, outcome: 1 });
  }

  settle(): void {}

  violationIn(): undefined {}

  visitSteps(state: Uint32Array, visit: Visit): void {
    const { terms, proposals, crashes, snapshots, step: size } = this.#configuration;
    const flights = this.#flights.setAt(state[FLIGHTS] ?? 0);
    const used = (event: number): number => digitOf(state[USED], event);
    const go = (voter: number, input: number, outcome = 0): void => {
      const step = { voter, input, outcome };
      visit(this.#apply(copyWords(state, this.#next), step), step, this.#violation);
    };
    for (let voter = 0; voter < VOTERS.length; voter++) {
      const { unfinished, election, applied, disk } = this.#placeIn(state, voter);
      if (size === 'message' && unfinished.length > 0) go(voter, EVENT.written);
      if (election.leads && used(EVENT.propose) < proposals) go(voter, EVENT.propose);
      if (applied > (disk.snapshot?.index ?? 0) && used(EVENT.snapshot) < snapshots) go(voter, EVENT.snapshot);
      // Any first part of the unfinished writes may have reached the disk.
      for (let kept = 0; used(EVENT.crash) < crashes && kept <= unfinished.length; kept++) go(voter, EVENT.crash, kept);
      for (let other = 0; other < VOTERS.length; other++) {
        if (other === voter || !this.#mayElect(state, voter, other)) continue;
        if (election.term < terms) go(voter, CAMPAIGN, other);
        else this.cutOff += 1;
      }
      const waiting = size === 'exchange' ? flights.find((id) => this.#followerOf(id) === voter) : undefined;
      if (waiting === undefined) continue;
      const leader = this.#flights.flightAt(waiting).from;
      go(voter, EXCHANGE, leader);
      if (used(EVENT.crash) < crashes) for (const victim of [voter, leader]) go(voter, CUT_EXCHANGE, victim);
    }
    if (size === 'message') for (const id of flights) go(this.#flights.flightAt(id).to, EVENT.message, id);
  }

  stateAfter(before: Uint32Array, step: Step): Uint32Array {
    return this.#apply(before.slice(), step);
  }

  #apply(state: Uint32Array, { voter, input, outcome: detail }: Step): Uint32Array {
    this.#violation = undefined;
    this.#inFlight = this.#flights.listAt(state[FLIGHTS] ?? 0);
    if (input === CAMPAIGN) this.#elect(state, voter, detail);
    else if (input === EXCHANGE) this.#exchange(state, voter, detail);
    else if (input === CUT_EXCHANGE) {
      this.#deliverAll(state, voter);
      this.#move(state, detail, EVENT.crash);
    } else this.#move(state, voter, input, detail);
    state[FLIGHTS] = this.#flights.setOf(this.#inFlight.filter((id) => this.#matters(state, id)));
    return state;
  }

  /** Tells what happens in a step, and how the machines stand after it. */
  describe(state: Uint32Array, step: Step): string {
    const after = this.stateAfter(state, step);
    const machines = VOTERS.map((id, index) => {
      const { election, disk, replicator } = this.#placeIn(after, index);
      return `${id}: term ${election.term}${election.leads ? ', leads' : ''}, ${replicator.position.index} entries, ${disk.nextIndex - 1} on disk`;
    });
    return `${idOf(step.voter)} ${this.#wordsFor(step)}\n    ${machines.join(' | ')}`;
  }

  #wordsFor({ input, outcome: detail }: Step): string {
    if (input === EVENT.message) return `receives ${JSON.stringify(this.#flights.flightAt(detail).message)}`;
    if (input === EXCHANGE) return `and ${idOf(detail)} exchange all their messages, and end their writes`;
    if (input === CUT_EXCHANGE)
      return `and its leader exchange all their messages, and ${idOf(detail)} loses its power`;
    if (input === CAMPAIGN) return `is elected by ${idOf(detail)}`;
    if (input === EVENT.crash) return `loses its power, and ${detail} unfinished writes are on its disk`;
    if (input === EVENT.snapshot) return 'takes a snapshot';
    return input === EVENT.written ? 'ends all writes' : 'appends a command';
  }

  #move(state: Uint32Array, voter: number, event: number, detail = 0): void {
    if (event === EVENT.written && this.#placeIn(state, voter).unfinished.length === 0) return;
    if (event === EVENT.message) this.#inFlight.splice(this.#inFlight.indexOf(detail), 1);
    if (event === EVENT.propose || event === EVENT.crash || event === EVENT.snapshot) {
      state[USED] = (state[USED] ?? 0) + (1 << (event * DIGIT_BITS));
    }
    const move = this.#machines.move(state[voter] ?? 0, event, detail);
    state[voter] = move.machine;
    for (const id of move.flights) this.#inFlight.push(id);
    this.#violation ??= move.violation;
    this.hasInstalled ||= move.hasInstalled;
    for (const entry of move.committed) this.#commit(state, voter, entry);
  }

  /** Checks that a machine commits what all others have committed. */
  #commit(state: Uint32Array, voter: number, { term, index }: LogPosition): void {
    const known = digitOf(state[COMMITTED], index - 1);
    if (known === 0) state[COMMITTED] = (state[COMMITTED] ?? 0) + (term << ((index - 1) * DIGIT_BITS));
    else if (known !== term) {
      this.#violation ??= `entry ${index} was committed with term ${known}, and ${idOf(voter)} commits term ${term}`;
    }
  }

  #exchange(state: Uint32Array, follower: number, leader: number): void {
    this.#move(state, leader, EVENT.written);
    do {
      this.#move(state, follower, EVENT.written);
      this.#deliverAll(state, follower);
    } while (this.#placeIn(state, follower).unfinished.length > 0);
  }

  /** Delivers the messages between a follower and its leader, those about earlier entries first, until none is left. */
  #deliverAll(state: Uint32Array, follower: number): void {
    for (;;) {
      let next: number | undefined;
      for (const id of this.#inFlight) {
        if (this.#followerOf(id) !== follower || !this.#matters(state, id)) continue;
        if (next === undefined || this.#turnOf(id) < this.#turnOf(next)) next = id;
      }
      if (next === undefined) return;
      this.#move(state, this.#flights.flightAt(next).to, EVENT.message, next);
    }
  }

  #turnOf(flight: number): number {
    const { message } = this.#flights.flightAt(flight);
    return message.kind === 'appendRequest' ? message.previous.index : Number.POSITIVE_INFINITY;
  }

  #followerOf(flight: number): number {
    const { from, to, message } = this.#flights.flightAt(flight);
    return message.kind === 'appendRequest' || message.kind === 'snapshot' ? to : from;
  }

  /** Tells whether a message can still have an effect. One of an old term cannot, nor an answer to a former leader. */
  #matters(state: Uint32Array, flight: number): boolean {
    const { to, message } = this.#flights.flightAt(flight);
    const { term, leads } = this.#placeIn(state, to).election;
    return message.term >= term && (leads || this.#followerOf(flight) === to);
  }

  #mayElect(state: Uint32Array, candidate: number, voter: number): boolean {
    const known = this.#votes.get(state[candidate] ?? 0, state[voter] ?? 0);
    if (known >= 0) return known === 1;
    const [asking, asked] = [this.#placeIn(state, candidate), this.#placeIn(state, voter)];
    const mayElect =
      asked.election.term <= asking.election.term && mayVoteFor(candidateOf(asking.replicator), asked.replicator);
    this.#votes.set(state[candidate] ?? 0, state[voter] ?? 0, Number(mayElect));
    return mayElect;
  }

  /** Has the candidate win the next term with one other vote, and checks that it has all that is committed. */
  #elect(state: Uint32Array, candidate: number, voter: number): void {
    const { election, replicator, disk } = this.#placeIn(state, candidate);
    for (let index = (disk.snapshot?.index ?? 0) + 1; index <= this.committedIn(state); index++) {
      if (replicator.termOf(index) === digitOf(state[COMMITTED], index - 1)) continue;
      this.#violation ??= `entry ${index} was committed, and ${idOf(candidate)} is elected without it`;
    }
    if (this.#configuration.step === 'exchange') {
      for (let each = 0; each < VOTERS.length; each++) {
        if (this.#placeIn(state, each).election.leads) this.#move(state, each, EVENT.leaseEnds);
        this.#move(state, each, EVENT.written);
      }
      this.#inFlight = [];
    }
    for (const each of [voter, candidate]) this.#move(state, each, EVENT.vote, voteOf(election.term + 1, candidate));
  }

  #placeIn(state: Uint32Array, voter: number): ReplicaPlace {
    return this.#machines.at(state[voter] ?? 0);
  }
}
