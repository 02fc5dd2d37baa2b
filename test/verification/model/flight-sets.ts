import { PairTable } from './pair-table.ts';

/**
 * Sets of the messages that were ever sent, by number. Any of them may arrive at any time, any number of times, at any of
 * those it was sent to, or never: loss, repetition, reordering and delay without end are all in that one sentence, and a
 * partition is one whose messages do not arrive.
 */
export class FlightSets<Flight> {
  readonly #flights: Flight[] = [];
  readonly #flightIds = new Map<string, number>();
  readonly #sets: (readonly number[])[] = [];
  /** The number of a set, by its hash and its position among the sets with that hash. */
  readonly #setIds = new PairTable();

  /** The empty set is 0. */
  constructor() {
    this.setOf([]);
  }

  flightId(flight: Flight): number {
    const text = JSON.stringify(flight);
    const known = this.#flightIds.get(text);
    if (known !== undefined) return known;
    const id = this.#flights.length;
    if (id > 0xffff) throw new RangeError('more than 65536 different messages: lower the bounds');
    this.#flights.push(flight);
    this.#flightIds.set(text, id);
    return id;
  }

  flightAt(id: number): Flight {
    const flight = this.#flights[id];
    if (flight === undefined) throw new RangeError(`no message ${id}`);
    return flight;
  }

  setOf(flights: readonly number[]): number {
    const sorted = sortedOnce(flights);
    let hash = 0;
    for (const flight of sorted) hash = Math.imul(hash ^ (hash >>> 15) ^ (flight + 1), 0x9e3779b1);
    for (let position = 0; ; position++) {
      const known = this.#setIds.get(hash >>> 2, position);
      if (known < 0) {
        this.#setIds.set(hash >>> 2, position, this.#sets.length);
        // The copy has no spare capacity.
        return this.#sets.push(sorted.slice()) - 1;
      }
      if (areEqual(this.setAt(known), sorted)) return known;
    }
  }

  setAt(setId: number): readonly number[] {
    const set = this.#sets[setId];
    if (set === undefined) throw new RangeError(`no set ${setId}`);
    return set;
  }

  /** Returns a copy that the caller may change. */
  listAt(setId: number): number[] {
    return this.setAt(setId).slice();
  }
}

function areEqual(one: readonly number[], other: readonly number[]): boolean {
  if (one.length !== other.length) return false;
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false;
  return true;
}

/** In order, each once. The lists are short and mostly in order, which insertion makes the most of. */
function sortedOnce(numbers: readonly number[]): number[] {
  const sorted: number[] = [];
  for (const number of numbers) {
    let place = sorted.length;
    while (place > 0 && (sorted[place - 1] ?? 0) > number) place -= 1;
    if (place > 0 && sorted[place - 1] === number) continue;
    sorted.push(number);
    for (let at = sorted.length - 1; at > place; at--) sorted[at] = sorted[at - 1] ?? 0;
    sorted[place] = number;
  }
  return sorted;
}
