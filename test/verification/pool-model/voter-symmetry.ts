import type { FlightSets } from '../model/flight-sets.ts';
import { copyGraph, type Fields, type IsShared, visitGraph } from '../model/object-graph.ts';
import { copyWords } from '../model/state-store.ts';
import { permutations } from '../model/symmetry.ts';
import type { PoolFlight, PoolMachines } from './machines.ts';

/** An exchange of voters, by position, and of the numbers that change with it, as far as they are known. */
interface Exchange {
  readonly to: readonly number[];
  readonly machines: Map<number, number>;
  readonly flights: Map<number, number>;
  readonly sets: Map<number, number>;
}

/**
 * Treats states as equal if they differ only in the order of the voters. Nothing but their names distinguishes voters.
 */
export class VoterSymmetry {
  readonly #machines: PoolMachines;
  readonly #flights: FlightSets<PoolFlight>;
  readonly #isShared: IsShared;
  readonly #voters: number;
  readonly #exchanges: readonly Exchange[];
  readonly #original: Uint32Array;
  readonly #permuted: Uint32Array;

  constructor(machines: PoolMachines, flights: FlightSets<PoolFlight>, isShared: IsShared, words: number) {
    this.#original = new Uint32Array(words);
    this.#permuted = new Uint32Array(words);
    this.#machines = machines;
    this.#flights = flights;
    this.#isShared = isShared;
    this.#voters = machines.settings.length;
    this.#exchanges = permutations(this.#voters)
      .slice(1)
      .map((to) => ({ to, machines: new Map(), flights: new Map(), sets: new Map() }));
  }

  /** Replaces a state by the least of all states that differ from it only in the order of the voters. */
  settle(state: Uint32Array): void {
    const original = copyWords(state, this.#original);
    const permuted = copyWords(state, this.#permuted);
    const set = state.length - 2;
    for (const exchange of this.#exchanges) {
      for (let place = 0; place < set; place++) {
        const id = original[place] ?? 0;
        permuted[exchange.to[place] ?? place] = exchange.machines.get(id) ?? this.#machine(id, exchange);
      }
      const order = compare(permuted, state, set);
      if (order > 0) continue;
      // There are many sets of messages, so they are exchanged only if the machines do not decide.
      permuted[set] = this.#set(original[set] ?? 0, exchange);
      if (order < 0 || (permuted[set] ?? 0) < (state[set] ?? 0)) copyWords(permuted, state);
    }
  }

  #machine(id: number, exchange: Exchange): number {
    return remember(exchange.machines, id, () => {
      const { settings } = this.#machines;
      const { to } = exchange;
      const permuted = copyGraph(this.#machines.at(id), this.#isShared);
      const news = new Map<unknown, unknown>();
      for (const [voter, old] of settings.entries()) {
        const other = settings[to[voter] ?? 0];
        news.set(old, other).set(old.id, other?.id);
      }
      const exchanged = (value: unknown) => {
        // The elections of a member are sorted by the names of the voters that stand by it.
        if (typeof value !== 'string' || !/^(leads|stands) /.test(value)) return news.get(value) ?? value;
        const [kind, ...names] = value.split(' ');
        return [kind, ...names.map((name) => news.get(name) ?? name).sort()].join(' ');
      };
      visitGraph(permuted, this.#isShared, (object) => {
        if (object instanceof Float64Array) return;
        if (object instanceof Map) {
          const entries = [...object].map(([key, value]) => [exchanged(key), value] as const);
          object.clear();
          for (const [key, value] of entries) object.set(key, value);
          return;
        }
        if (object instanceof Set) {
          const members = [...object].map(exchanged);
          object.clear();
          for (const member of members) object.add(member);
          return;
        }
        const fields: Fields = Object.assign(object);
        for (const key of Object.keys(fields)) fields[key] = exchanged(fields[key]);
        // A member's list of voters is sorted by name, and names the journal of each.
        if (!isListOfLinks(object)) return;
        object.sort((a, b) => (a.voter < b.voter ? -1 : 1));
        for (const [index, link] of object.entries()) link.journal = index + 1;
      });
      if ('voter' in permuted) {
        Object.assign(permuted, {
          index: to[permuted.index] ?? 0,
          held: permuted.held.map((flight) => this.#flight(flight, exchange)),
        });
      }
      return this.#machines.idOf(permuted);
    });
  }

  #set(id: number, exchange: Exchange): number {
    return remember(exchange.sets, id, () =>
      this.#flights.setOf(this.#flights.listAt(id).map((flight) => this.#flight(flight, exchange))),
    );
  }

  #flight(id: number, exchange: Exchange): number {
    return remember(exchange.flights, id, () => {
      const { to, message } = this.#flights.flightAt(id);
      const { settings } = this.#machines;
      const nameOf = (voter: string) => {
        const position = settings.findIndex((one) => one.id === voter);
        return settings[exchange.to[position] ?? 0]?.id ?? settings[0]?.id;
      };
      if (message.kind !== 'frame') {
        return this.#flights.flightId({ to, message: Object.assign({ ...message }, { voter: nameOf(message.voter) }) });
      }
      const epochs = message.epochs
        .map(({ voter, epoch }) => Object.assign({ voter, epoch }, { voter: nameOf(voter) }))
        .sort((a, b) => (a.voter < b.voter ? -1 : 1));
      return this.#flights.flightId({ to, message: { ...message, epochs } });
    });
  }
}

function remember(known: Map<number, number>, id: number, work: () => number): number {
  let result = known.get(id);
  if (result === undefined) {
    result = work();
    known.set(id, result);
  }
  return result;
}

function isListOfLinks(object: object): object is { readonly voter: string; journal: number }[] {
  return (
    Array.isArray(object) &&
    object.length > 0 &&
    object.every((element) => Object(element) === element && 'answered' in element)
  );
}

function compare(a: Uint32Array, b: Uint32Array, words: number): number {
  for (let word = 0; word < words; word++) {
    const difference = (a[word] ?? 0) - (b[word] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}
