/** The earliest of the times at which something is due. */
export class WakeTime {
  #ms = Number.POSITIVE_INFINITY;

  /** `Infinity` for never. */
  get ms(): number {
    return this.#ms;
  }

  clear(): void {
    this.#ms = Number.POSITIVE_INFINITY;
  }

  note(ms: number): void {
    this.#ms = Math.min(this.#ms, ms);
  }
}
