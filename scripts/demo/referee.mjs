/**
 * Checks whether the answers of the members can all be true. There must be one leader at any instant, one leader in
 * each term, and terms must grow.
 *
 * A leadership lasts from a leader's first answer that it leads to its last one in the same term. It led all the time
 * between, since a lease that has lapsed is never revived (rule 8, lease).
 */
export class Referee {
  /** The number of answers in which a member said that it leads. */
  answers = 0;
  #leaderships = [];
  #newestTerms = new Map();

  /** The number of leaderships so far. */
  get leaderships() {
    return this.#leaderships.length;
  }

  /**
   * Takes one answer.
   * @returns a sentence that says what is wrong with it, or undefined.
   */
  take({ id, incarnation, term, isLeader, atMs }) {
    // Terms are compared within one start of a member. A higher term that it has seen counts once it is durable, and
    // a kill may come before.
    const start = `${id}/${incarnation}`;
    const newestTerm = this.#newestTerms.get(start) ?? 0;
    if (term < newestTerm) return `the term of ${id} went back from ${newestTerm} to ${term}`;
    this.#newestTerms.set(start, term);
    if (!isLeader) return undefined;
    this.answers += 1;
    return this.#lead({ id, start, term, atMs });
  }

  #lead({ id, start, term, atMs }) {
    let leadership = this.#leaderships.find((known) => known.start === start && known.term === term);
    if (leadership === undefined) {
      leadership = { id, start, term, firstMs: atMs, lastMs: atMs };
      this.#leaderships.push(leadership);
    }
    leadership.firstMs = Math.min(leadership.firstMs, atMs);
    leadership.lastMs = Math.max(leadership.lastMs, atMs);
    for (const other of this.#leaderships) {
      if (other === leadership) continue;
      if (other.term === term) return `${other.id} and ${id} both led term ${term}`;
      if (other.firstMs <= leadership.lastMs && leadership.firstMs <= other.lastMs) {
        return `${other.id} (term ${other.term}) and ${id} (term ${term}) led at one instant`;
      }
      if (other.term > term !== other.firstMs > leadership.firstMs) {
        return `${id} led term ${term} and ${other.id} term ${other.term}, the greater one first`;
      }
    }
    return undefined;
  }
}
