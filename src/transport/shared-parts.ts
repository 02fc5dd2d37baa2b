/**
 * Parts that the nodes of a process need only once, such as a timer. The first node that asks for a part makes it, and the
 * others get the same one. Nodes share parts if their drivers have the same `SharedParts`.
 */
export class SharedParts {
  readonly #parts = new Map<new () => unknown, unknown>();

  /** Returns the part of this class. */
  get<Part>(type: new () => Part): Part {
    const known = this.#parts.get(type);
    if (known instanceof type) return known;
    const made = new type();
    this.#parts.set(type, made);
    return made;
  }
}
