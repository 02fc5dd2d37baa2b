import type { Message } from '../../../src/base/messages.ts';
import { type Settings, settle } from '../../../src/election/core/options.ts';
import type { RaftGroup } from '../../../src/replica/core/raft/raft-group.ts';
import type { PostedRaftInput, RaftEffect } from '../../../src/replica/core/raft/raft-io.ts';
import type { LogPosition } from '../../../src/replica/core/replication/log.ts';
import { openLog } from '../../../src/replica/core/replication/log-view.ts';
import type { LogMessage } from '../../../src/replica/core/replication/messages.ts';
import type { FlightSets } from '../model/flight-sets.ts';
import { copyGraph, writeGraph } from '../model/object-graph.ts';
import { PairMap } from '../model/pair-table.ts';
import type { ReplicaConfiguration } from './configurations.ts';
import { forgetThePast, isShared } from './machines.ts';
import { apply, EMPTY_DISK, flush, idOf, type PlaceStorage, SEATS, VOTERS } from './places.ts';

/** The things that can happen to one machine. Some come with a number, their detail. */
export const RAFT_EVENT = {
  propose: 0,
  /** The detail is the number of unfinished writes that have reached the disk. */
  crash: 1,
  /** The detail is the successor. */
  transfer: 2,
  campaign: 3,
  written: 4,
  /** The detail is the number of the flight. */
  message: 5,
} as const;
const EVENTS = Object.keys(RAFT_EVENT).length;

/** The term of the first disks. With term 0 they would be new, and would not vote before a timer has fired. */
export const FIRST_TERM = 1;
/** Longer than any lease or wait of the election. */
const EPOCH_MS = 10_000;
const RNG = Object.freeze({ next: () => 0.5 });

export interface RaftFlight {
  readonly from: number;
  readonly to: number;
  readonly message: Message | Exclude<LogMessage, { readonly kind: 'seatNotice' }>;
}

/**
 * A RaftGroup with its disk and its clock. The clock stands still, and jumps by an epoch when the machine campaigns or
 * receives a request for a newer term. So every lease and stickiness may have expired on one machine while it still holds on
 * another, and the log has to be safe without them.
 */
export interface RaftMachine extends PlaceStorage {
  readonly group: RaftGroup;
  epoch: number;
}

/** What every step asks of a machine. It is read once, because the getters of a RaftGroup pass through many objects. */
export interface RaftSummary {
  readonly term: number;
  readonly role: RaftGroup['elector']['state'];
  readonly isTransferring: boolean;
  readonly unfinishedWrites: number;
}

/** What leaves a machine during one event. */
interface RaftMoveOutcome {
  readonly flights: RaftFlight[];
  readonly committed: LogPosition[];
  violation: string | undefined;
}

/** The result of an event, with the machine after it and the messages as numbers. */
export interface RaftMove extends Omit<RaftMoveOutcome, 'flights'> {
  readonly machine: number;
  readonly flights: readonly number[];
}

/** Numbers all machines that are reached. A machine is part of many states, so each of its moves is computed once. */
export class RaftMachines {
  /** The number of moves that a real RaftGroup has computed. */
  handled = 0;
  readonly #Group: typeof RaftGroup;
  readonly #settings: readonly Settings[];
  readonly #hasSlowWrites: boolean;
  readonly #flights: FlightSets<RaftFlight>;
  readonly #machines: RaftMachine[] = [];
  readonly #summaries: RaftSummary[] = [];
  readonly #ids = new Map<string, number>();
  readonly #moves = new PairMap<RaftMove>();

  constructor({ election }: ReplicaConfiguration, Group: typeof RaftGroup, flights: FlightSets<RaftFlight>) {
    const options = { cluster: { name: 'model', voters: VOTERS }, preVote: election?.preVote === true, firstTerm: 1 };
    this.#Group = Group;
    this.#settings = VOTERS.map((id) => Object.freeze(settle(id, options)));
    this.#hasSlowWrites = election?.slowWrites === true;
    this.#flights = flights;
  }

  get size(): number {
    return this.#machines.length;
  }

  first(index: number): number {
    const grantMs = this.#settings[index]?.timings.electionTimeoutMinMs;
    const hardState = { term: FIRST_TERM, votedFor: undefined, grantMs };
    return this.#idOf(this.#start(index, { ...EMPTY_DISK, hardState }));
  }

  at(id: number): RaftMachine {
    const machine = this.#machines[id];
    if (machine === undefined) throw new RangeError(`no machine ${id}`);
    return machine;
  }

  summaryOf(id: number): RaftSummary {
    const summary = this.#summaries[id];
    if (summary === undefined) throw new RangeError(`no machine ${id}`);
    return summary;
  }

  move(id: number, event: number, detail: number): RaftMove {
    const key = detail * EVENTS + event;
    return this.#moves.get(id, key) ?? this.#moves.set(id, key, this.#compute(id, event, detail));
  }

  #compute(id: number, event: number, detail: number): RaftMove {
    this.handled += 1;
    const outcome: RaftMoveOutcome = { flights: [], committed: [], violation: undefined };
    let machine = copyGraph(this.at(id), isShared);
    if (event === RAFT_EVENT.crash) {
      flush(machine, detail);
      machine = this.#start(machine.index, machine.disk);
    } else if (event !== RAFT_EVENT.written) step(machine, this.#inputFor(machine, event, detail), outcome);
    while ((event === RAFT_EVENT.written || !this.#hasSlowWrites) && machine.unfinished.length > 0) {
      step(machine, { kind: 'written', write: flush(machine) }, outcome);
    }
    const flights = outcome.flights.map((flight) => this.#flights.flightId(flight));
    return { committed: outcome.committed, violation: outcome.violation, machine: this.#idOf(machine), flights };
  }

  #inputFor(machine: RaftMachine, event: number, detail: number): PostedRaftInput {
    if (event === RAFT_EVENT.propose) return { kind: 'propose', payloads: [new Uint8Array()] };
    if (event === RAFT_EVENT.transfer) return { kind: 'transfer', to: idOf(detail) };
    if (event === RAFT_EVENT.campaign) {
      machine.epoch = machine.group.elector.term + 1;
      return { kind: 'campaign' };
    }
    const { message } = this.#flights.flightAt(detail);
    if (isLogMessage(message)) return { kind: 'logMessage', message };
    machine.epoch = Math.max(machine.epoch, message.kind === 'timeoutNow' ? message.term + 1 : message.term);
    return { kind: 'message', message };
  }

  #start(index: number, disk: PlaceStorage['disk']): RaftMachine {
    const settings = this.#settings[index];
    if (settings === undefined) throw new RangeError(`no voter ${index}`);
    const { hardState } = disk;
    const configuration = { storageId: index + 1, voters: SEATS, snapshotVoters: undefined, votersInLog: [] };
    const log = { hardState, log: openLog(disk), snapshotIndex: 0, ...configuration };
    const group = new this.#Group({ settings, rng: RNG, incarnation: index + 1, log });
    // It starts an epoch earlier, so that its wait after a start is over.
    const machine = { index, group, disk, unfinished: [], applied: 0, epoch: hardState.term - 1 };
    step(machine, { kind: 'start' }, { flights: [], committed: [], violation: undefined });
    machine.epoch += 1;
    return machine;
  }

  #idOf(machine: RaftMachine): number {
    forgetThePast(machine.group, machine.unfinished.length, machine.group.elector.term);
    const key = writeGraph(machine, isShared);
    const known = this.#ids.get(key);
    if (known !== undefined) return known;
    this.#ids.set(key, this.#machines.length);
    const { elector, isTransferring } = machine.group;
    this.#summaries.push({
      term: elector.term,
      role: elector.state,
      isTransferring,
      unfinishedWrites: machine.unfinished.length,
    });
    return this.#machines.push(machine) - 1;
  }
}

export function isLogMessage(message: Message | LogMessage): message is LogMessage {
  const { kind } = message;
  return kind === 'appendRequest' || kind === 'acknowledgement' || kind === 'mismatch' || kind === 'seatNotice';
}

function step(machine: RaftMachine, input: PostedRaftInput, outcome: RaftMoveOutcome): void {
  const nowMs = machine.epoch * EPOCH_MS;
  const { effects } = machine.group.handle({ ...input, nowMs, wallMs: nowMs });
  for (const effect of effects) perform(machine, effect, outcome);
}

function perform(machine: RaftMachine, effect: RaftEffect, outcome: RaftMoveOutcome): void {
  const from = machine.index;
  if (effect.kind === 'write') machine.unfinished = [...machine.unfinished, effect];
  else if (effect.kind === 'committed') apply(machine, effect.upTo, outcome);
  else if (effect.kind === 'send' || effect.kind === 'sendLog' || effect.kind === 'broadcast') {
    const { message } = effect;
    if (message.kind === 'seatNotice') throw new Error('no disk is lost here, so the configuration never changes');
    const receivers = effect.kind === 'broadcast' ? VOTERS.filter((id) => id !== idOf(from)) : [effect.to];
    for (const to of receivers) outcome.flights.push({ from, to: VOTERS.indexOf(to), message });
  } else if (effect.kind === 'load') {
    const found = machine.disk.positions.filter(({ index }) => index >= effect.from);
    const entries = found.map((position) => ({ ...position, payload: new Uint8Array() }));
    step(machine, { kind: 'loaded', to: effect.to, entries }, outcome);
  } else if (effect.kind === 'diverged' || effect.kind === 'forgotten' || effect.kind === 'report') {
    outcome.violation = `${idOf(from)} reports ${JSON.stringify(effect)}`;
  }
}
