/**
 * Sets of the messages that were ever sent, by number. Any of them may arrive at any time, any number of times, at any of
 * those it was sent to, or never: loss, repetition, reordering and delay without end are all in that one sentence, and a
 * partition is one whose messages do not arrive.
 */
export class FlightSets<Flight> {
  readonly #flights: Flight[] = [];
  readonly #flightIds = new Map<string, number>();
  readonly #sets: Uint16Array[] = [];
  readonly #setIds = new Map<string, number>();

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
    const text = String.fromCharCode(...sorted);
    const known = this.#setIds.get(text);
    if (known !== undefined) return known;
    const id = this.#sets.length;
    this.#sets.push(new Uint16Array(sorted));
    this.#setIds.set(text, id);
    return id;
  }

  setAt(setId: number): Uint16Array {
    const set = this.#sets[setId];
    if (set === undefined) throw new RangeError(`no set ${setId}`);
    return set;
  }

  /** Copies a set into an array, which is much faster than spreading a typed array. */
  listAt(setId: number): number[] {
    const set = this.setAt(setId);
    const list: number[] = [];
    for (let at = 0; at < set.length; at++) list.push(set[at] ?? 0);
    return list;
  }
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
