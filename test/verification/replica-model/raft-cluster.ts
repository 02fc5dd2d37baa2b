import type { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import type { Step, Visit } from '../model/cluster.ts';
import type { Explorable } from '../model/explorer.ts';
import { FlightSets } from '../model/flight-sets.ts';
import { copyWords } from '../model/state-store.ts';
import type { ReplicaConfiguration } from './configurations.ts';
import { idOf, VOTERS } from './places.ts';
import {
  FIRST_TERM,
  isLogMessage,
  RAFT_EVENT,
  type RaftFlight,
  type RaftMachine,
  RaftMachines,
} from './raft-machines.ts';
import { countDigits, DIGIT_BITS, digitOf } from './replica-cluster.ts';

// A state is the three machines, and then these words.
const FLIGHTS = VOTERS.length;
/** The terms of the entries that any machine has applied, a digit for each. */
const COMMITTED = FLIGHTS + 1;
/** The winner of each term, counted from 1, a digit for each term. */
const WINNERS = COMMITTED + 1;
/** The numbers of proposals, crashes, transfers and campaigns so far, a digit for each event. */
const USED = WINNERS + 1;

/**
 * Three real RaftGroups as whole numbers, with their disks and the messages in flight. Votes, heartbeats and entries are
 * separate messages, which arrive in any order or never. It checks that a term has one leader, that a leader has all committed
 * entries, that all machines apply the same entries, and that a successor has the whole log before it is asked to campaign.
 */
export class RaftCluster implements Explorable {
  readonly words = USED + 1;
  readonly flightsWord = FLIGHTS;
  readonly mostSteps = undefined;
  cutOff = 0;
  readonly cutShort = 0;
  /** Whether a leader has asked its successor to campaign, in any run. */
  hasTransferred = false;
  readonly #configuration: ReplicaConfiguration;
  readonly #next = new Uint32Array(this.words);
  readonly #flights = new FlightSets<RaftFlight>();
  readonly #machines: RaftMachines;
  /** The invariant that the last step has broken. */
  #violation: string | undefined;

  constructor(configuration: ReplicaConfiguration, Group: typeof RaftGroup) {
    this.#configuration = configuration;
    this.#machines = new RaftMachines(configuration, Group, this.#flights);
  }

  get machines(): number {
    return this.#machines.size;
  }

  get handled(): number {
    return this.#machines.handled;
  }

  committedIn(state: Uint32Array): number {
    return countDigits(state[COMMITTED]);
  }

  /** Returns the state in which `a` campaigns. Any other first candidate would be the same with other names. */
  first(): Uint32Array {
    const state = Uint32Array.from([...VOTERS.map((_, voter) => this.#machines.first(voter)), 0, 0, 0, 0]);
    return this.stateAfter(state, { voter: 0, input: RAFT_EVENT.campaign, outcome: 0 });
  }

  settle(): void {}

  violationIn(): undefined {}

  visitSteps(state: Uint32Array, visit: Visit): void {
    const { terms, proposals, crashes, election } = this.#configuration;
    const isLeft = (event: number, limit = 0): boolean => digitOf(state[USED], event) < limit;
    const go = (voter: number, input: number, outcome = 0): void => {
      const step = { voter, input, outcome };
      visit(this.#apply(copyWords(state, this.#next), step), step, this.#violation);
    };
    for (let voter = 0; voter < VOTERS.length; voter++) {
      const { term, role, isTransferring, unfinishedWrites } = this.#machines.summaryOf(state[voter] ?? 0);
      const hasTermLeft = term < FIRST_TERM + terms;
      if (unfinishedWrites > 0) go(voter, RAFT_EVENT.written);
      // Any prefix of the unfinished writes may have reached the disk.
      const keepable = isLeft(RAFT_EVENT.crash, crashes) ? unfinishedWrites : -1;
      for (let kept = 0; kept <= keepable; kept++) go(voter, RAFT_EVENT.crash, kept);
      if (hasTermLeft && isLeft(RAFT_EVENT.campaign, election?.campaigns)) go(voter, RAFT_EVENT.campaign);
      else this.cutOff += 1;
      if (role !== 'LEADER' || isTransferring) continue;
      if (isLeft(RAFT_EVENT.propose, proposals)) go(voter, RAFT_EVENT.propose);
      const successors =
        hasTermLeft && isLeft(RAFT_EVENT.transfer, election?.transfers)
          ? this.#machineIn(state, voter).group.elector.heirs()
          : [];
      for (const successor of successors) go(voter, RAFT_EVENT.transfer, VOTERS.indexOf(successor));
    }
    for (const id of this.#flights.setAt(state[FLIGHTS] ?? 0))
      go(this.#flights.flightAt(id).to, RAFT_EVENT.message, id);
  }

  stateAfter(before: Uint32Array, step: Step): Uint32Array {
    return this.#apply(before.slice(), step);
  }

  #apply(state: Uint32Array, { voter, input: event, outcome: detail }: Step): Uint32Array {
    const move = this.#machines.move(state[voter] ?? 0, event, detail);
    state[voter] = move.machine;
    if (event <= RAFT_EVENT.campaign) addDigit(state, USED, event, 1);
    this.#violation = move.violation;
    for (const { term, index } of move.committed) {
      const known = addDigitOnce(state, COMMITTED, index - 1, term);
      if (known === term) continue;
      this.#violation ??= `entry ${index} was committed with term ${known}, and ${idOf(voter)} commits term ${term}`;
    }
    const inFlight: number[] = [];
    for (const id of this.#flights.setAt(state[FLIGHTS] ?? 0)) {
      if (event === RAFT_EVENT.message && id === detail) continue;
      // Only this voter has changed, so the messages to the others still matter.
      if (this.#flights.flightAt(id).to !== voter || this.#matters(state, id)) inFlight.push(id);
    }
    for (const id of move.flights) {
      const flight = this.#flights.flightAt(id);
      if (flight.message.kind === 'heartbeat') this.#checkWinner(state, voter, flight.message.term);
      if (flight.message.kind === 'timeoutNow') this.#checkSuccessor(state, flight);
      if (this.#matters(state, id)) inFlight.push(id);
    }
    state[FLIGHTS] = this.#flights.setOf(inFlight);
    return state;
  }

  /** Describes a step, and the machines after it. */
  describe(state: Uint32Array, step: Step): string {
    const after = this.stateAfter(state, step);
    const machines = VOTERS.map((id, index) => {
      const { group, disk } = this.#machineIn(after, index);
      const { term, state: role } = group.elector;
      return `${id}: term ${term}, ${role}, ${group.replicator?.position.index} entries, ${disk.nextIndex - 1} on disk`;
    });
    return `${idOf(step.voter)} ${this.#wordsFor(step)}\n    ${machines.join(' | ')}`;
  }

  #wordsFor({ input: event, outcome: detail }: Step): string {
    if (event === RAFT_EVENT.crash) return `loses its power, and ${detail} unfinished writes are on its disk`;
    if (event === RAFT_EVENT.transfer) return `is asked to transfer leadership to ${idOf(detail)}`;
    if (event === RAFT_EVENT.campaign) return 'campaigns';
    if (event !== RAFT_EVENT.message) return event === RAFT_EVENT.written ? 'finishes all writes' : 'appends a command';
    const { from, message } = this.#flights.flightAt(detail);
    return `receives ${message.kind} of term ${message.term} from ${idOf(from)}`;
  }

  #checkWinner(state: Uint32Array, winner: number, term: number): void {
    const known = addDigitOnce(state, WINNERS, term, winner + 1) - 1;
    if (known !== winner) this.#violation ??= `${idOf(known)} and ${idOf(winner)} have both won term ${term}`;
    const count = this.committedIn(state);
    // Votes may arrive after a later leader has committed entries. This winner can commit nothing then.
    if (count === 0 || digitOf(state[COMMITTED], count - 1) >= term) return;
    const { replicator } = this.#machineIn(state, winner).group;
    for (let index = 1; index <= count; index++) {
      if (replicator?.termOf(index) === digitOf(state[COMMITTED], index - 1)) continue;
      this.#violation ??= `entry ${index} was committed, and ${idOf(winner)} is elected without it`;
    }
  }

  #checkSuccessor(state: Uint32Array, { from, to, message }: RaftFlight): void {
    this.hasTransferred = true;
    const { disk } = this.#machineIn(state, to);
    const last = this.#machineIn(state, from).group.replicator?.position;
    // A newer leader may have replaced the successor's entries since it acknowledged them.
    if (disk.hardState.term > message.term) return;
    if (disk.positions.some(({ index, term }) => index === last?.index && term === last.term)) return;
    this.#violation ??= `${idOf(to)} is asked to take over without entry ${last?.index}`;
  }

  /** Drops the messages that cannot change a log or a leader, as if they were lost. The election's model has those. */
  #matters(state: Uint32Array, flight: number): boolean {
    const { to, message } = this.#flights.flightAt(flight);
    const { term, role } = this.#machines.summaryOf(state[to] ?? 0);
    if (message.term < term) return false;
    if (message.kind === 'voteResponse') return message.granted && (message.preVote || role === 'CANDIDATE');
    if (message.kind === 'heartbeatResponse') {
      return role !== 'LEADER' || (this.#configuration.election?.transfers ?? 0) > 0;
    }
    return !isLogMessage(message) || message.kind === 'appendRequest' || role === 'LEADER';
  }

  #machineIn(state: Uint32Array, voter: number): RaftMachine {
    return this.#machines.at(state[voter] ?? 0);
  }
}

function addDigit(state: Uint32Array, word: number, at: number, digit: number): void {
  state[word] = (state[word] ?? 0) + (digit << (at * DIGIT_BITS));
}

/** Sets a digit unless it is set already. Returns the digit as it is afterwards. */
function addDigitOnce(state: Uint32Array, word: number, at: number, digit: number): number {
  if (digitOf(state[word], at) === 0) addDigit(state, word, at, digit);
  return digitOf(state[word], at);
}
