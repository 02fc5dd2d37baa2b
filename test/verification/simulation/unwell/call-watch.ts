/** Watches the calls of healthy machines, for the `findProblem` of a phase. */
export class CallWatch {
  readonly #world: { readonly nowMs: number };
  readonly #limitMs: number;
  /** Oldest first. */
  readonly #pending = new Set<{ readonly what: string; readonly sinceMs: number }>();
  #failure: string | undefined;

  /** @param limitMs how long a call may take. */
  constructor(world: { readonly nowMs: number }, limitMs: number) {
    this.#world = world;
    this.#limitMs = limitMs;
  }

  /** Settles as `result` does. */
  async watch<T>(what: string, result: Promise<T>): Promise<T> {
    const call = { what, sinceMs: this.#world.nowMs };
    this.#pending.add(call);
    try {
      return await result;
    } catch (error) {
      this.#failure = `${what} fails with ${error.code}`;
      throw error;
    } finally {
      this.#pending.delete(call);
    }
  }

  /** Names a call that has failed since the last time, or one that is overdue. */
  takeProblem(): string | undefined {
    const failure = this.#failure;
    this.#failure = undefined;
    const [oldest] = this.#pending;
    const isOverdue = oldest !== undefined && this.#world.nowMs - oldest.sinceMs > this.#limitMs;
    return failure ?? (isOverdue ? `${oldest.what} is overdue` : undefined);
  }
}
