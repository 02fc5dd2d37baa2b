import type { ElectionName } from '../ids.js';

/**
 * `say`: a voter that answers does not know the claim. `keep`: no such voter is left, but a quorum does not know it yet.
 * `none`: the claim is known.
 */
export type ClaimNeed = 'say' | 'keep' | 'none';

/**
 * The elections whose claims are not known to all voters yet, in the order in which they are said (rule P6, both sides
 * know the same; rule P11, limits). New claims come first. The others are repeated, longest silence first.
 */
export class ClaimQueue {
  readonly #unsaid = new Set<ElectionName>();
  readonly #said = new Set<ElectionName>();

  /** True if there are claims that no frame has carried yet. */
  get hasUnsaid(): boolean {
    return this.#unsaid.size > 0;
  }

  /** Returns every election with a claim that may have to be said. */
  *all(): Iterable<ElectionName> {
    yield* this.#unsaid;
    yield* this.#said;
  }

  /** Adds an election whose claim is new, or new to a voter. */
  add(election: ElectionName): void {
    this.#said.delete(election);
    this.#unsaid.add(election);
  }

  /** Adds an election whose claim can wait for its turn among those that are repeated. */
  repeat(election: ElectionName): void {
    if (!this.#unsaid.has(election)) this.#said.add(election);
  }

  delete(election: ElectionName): void {
    this.#said.delete(election);
    this.#unsaid.delete(election);
  }

  /**
   * Takes the elections for the next frame.
   * @param most the most claims in the frame.
   * @param mostRepeated the most of them that were said before.
   */
  take(
    { most, mostRepeated }: { readonly most: number; readonly mostRepeated: number },
    needOf: (election: ElectionName) => ClaimNeed,
  ): readonly ElectionName[] {
    const taken: ElectionName[] = [];
    // Claims that are said now go to the end, and must not come up a second time.
    let repeatable = this.#said.size;
    for (const election of this.#unsaid) {
      if (taken.length === most) break;
      this.#unsaid.delete(election);
      const need = needOf(election);
      if (need !== 'none') this.#said.add(election);
      if (need === 'say') taken.push(election);
    }
    const limit = Math.min(most, taken.length + mostRepeated);
    for (const election of this.#said) {
      if (taken.length >= limit || repeatable === 0) break;
      repeatable -= 1;
      const need = needOf(election);
      if (need === 'keep') continue;
      this.#said.delete(election);
      if (need === 'none') continue;
      this.#said.add(election);
      taken.push(election);
    }
    return taken;
  }
}
