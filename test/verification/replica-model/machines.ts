import type { ReplicatorParts } from '../../../src/replica/core/replication/replicator.ts';
import type { FlightSets } from '../model/flight-sets.ts';
import { copyGraph, hasFields, isObject, objectsOf, writeGraph } from '../model/object-graph.ts';
import { PairMap } from '../model/pair-table.ts';
import {
  EMPTY_DISK,
  endWrites,
  enterTerm,
  flush,
  idOf,
  type PlaceOutcome,
  type ReplicaFlight,
  type ReplicaPlace,
  receive,
  startPlace,
  takeSnapshot,
  tell,
  VOTERS,
} from './places.ts';

/** The things that can happen to one machine. Some come with a number, their detail. */
export const EVENT = {
  written: 0,
  propose: 1,
  /** The detail is the number of unfinished writes that have reached the disk. */
  crash: 2,
  snapshot: 3,
  /** The detail is the result of {@link voteOf}. */
  vote: 4,
  /** The detail is the number of the flight. */
  message: 5,
  leaseEnds: 6,
} as const;
const EVENTS = Object.keys(EVENT).length;

export const voteOf = (term: number, candidate: number): number => term * VOTERS.length + candidate;

/** The result of an event, with the machine after it and the messages as numbers. */
export interface Move extends Omit<PlaceOutcome, 'flights'> {
  readonly machine: number;
  readonly flights: readonly number[];
}

/** Payloads make no difference: term and index name an entry. */
export const isShared = (object: object): boolean => object instanceof Uint8Array || Object.isFrozen(object);

/** Numbers all machines that are reached. A machine is part of many states, so each of its moves is worked out once. */
export class ReplicaMachines {
  /** The number of moves that were worked out by a real replicator. */
  handled = 0;
  readonly #parts: ReplicatorParts;
  readonly #flights: FlightSets<ReplicaFlight>;
  readonly #places: ReplicaPlace[] = [];
  readonly #ids = new Map<string, number>();
  readonly #moves = new PairMap<Move>();

  constructor(parts: ReplicatorParts, flights: FlightSets<ReplicaFlight>) {
    this.#parts = parts;
    this.#flights = flights;
  }

  get size(): number {
    return this.#places.length;
  }

  /** Returns the machine of a voter that has just started for the first time. */
  first(voter: number): number {
    return this.#idOf(startPlace(voter, EMPTY_DISK, this.#parts));
  }

  at(machine: number): ReplicaPlace {
    const place = this.#places[machine];
    if (place === undefined) throw new RangeError(`no machine ${machine}`);
    return place;
  }

  move(machine: number, event: number, detail: number): Move {
    const key = detail * EVENTS + event;
    return this.#moves.get(machine, key) ?? this.#moves.set(machine, key, this.#compute(machine, event, detail));
  }

  #compute(machine: number, event: number, detail: number): Move {
    this.handled += 1;
    const outcome: PlaceOutcome = { flights: [], committed: [], hasInstalled: false, violation: undefined };
    const place = this.#after(copyGraph(this.at(machine), isShared), event, detail, outcome);
    const flights = outcome.flights.map((flight) => this.#flights.flightId(flight));
    return {
      committed: outcome.committed,
      violation: outcome.violation,
      hasInstalled: outcome.hasInstalled,
      machine: this.#idOf(place),
      flights,
    };
  }

  #after(place: ReplicaPlace, event: number, detail: number, outcome: PlaceOutcome): ReplicaPlace {
    if (event === EVENT.crash) {
      flush(place, detail);
      const started = startPlace(place.index, place.disk, this.#parts);
      tell(started, { kind: 'tick' }, outcome);
      return started;
    }
    if (event === EVENT.written) endWrites(place, outcome);
    else if (event === EVENT.propose) tell(place, { kind: 'propose', payloads: [new Uint8Array()] }, outcome);
    else if (event === EVENT.snapshot) takeSnapshot(place, outcome);
    else if (event === EVENT.message) receive(place, this.#flights.flightAt(detail), outcome);
    else {
      const candidate = event === EVENT.vote ? detail % VOTERS.length : undefined;
      if (candidate !== undefined) {
        // A vote counts when it is on the disk.
        enterTerm(place, { term: Math.floor(detail / VOTERS.length), votedFor: idOf(candidate) }, outcome);
        endWrites(place, outcome);
      }
      place.election = { ...place.election, leads: candidate === place.index };
      tell(place, { kind: 'tick' }, outcome);
    }
    return place;
  }

  #idOf(place: ReplicaPlace): number {
    forgetThePast(place.replicator, place.unfinished.length, place.election.term);
    const text = writeGraph(place, isShared);
    const known = this.#ids.get(text);
    if (known !== undefined) return known;
    this.#ids.set(text, this.#places.length);
    return this.#places.push(place) - 1;
  }
}

/**
 * Makes machines equal that differ only in what has no effect any more: the number of writes that have ended, and what a
 * follower knew of the leader of an older term.
 */
export function forgetThePast(core: object, unfinishedWrites: number, term: number): void {
  for (const object of objectsOf(core, isShared)) {
    if (!hasFields(object)) continue;
    for (const key in object) {
      if (key === '$newestWrite' && unfinishedWrites === 0) {
        Object.assign(object, { $newestWrite: 0, $written: 0, $hardStateWrite: 0 });
      }
      if (key !== '$leader') continue;
      const leader = object[key];
      if (isObject(leader) && 'term' in leader && leader['term'] !== term) object[key] = undefined;
    }
  }
}
