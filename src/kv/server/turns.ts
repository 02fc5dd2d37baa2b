/** How long the steps of one {@link Turns} together may run in one turn of the event loop. */
const SLICE_MS = 10;
/**
 * The time between two slices while clients are connecting. Node.js accepts one connection per turn, so with a slice in each
 * turn the last of thousands of new clients would time out in the accept queue. Shorter slices would shrink the batches.
 */
const ACCEPTING_MS = 10;

/**
 * Runs one kind of client work in the order of its arrival, for a slice of each turn of the event loop. Messages of peers,
 * disk writes and timers are handled between the slices, so they never wait for all clients. A connection has at most one
 * step in the queue, and those that handle its close.
 */
export class Turns {
  readonly #isAccepting: () => boolean;
  readonly #steps: (() => void)[] = [];
  #spentMs = 0;
  #lastSliceAtMs = Number.NEGATIVE_INFINITY;
  #isScheduled = false;

  constructor(isAccepting = (): boolean => false) {
    this.#isAccepting = isAccepting;
  }

  /** Runs `step` at once if the slice has time left. Only its synchronous part is measured. */
  run<Result>(step: () => Result | Promise<Result>): Result | Promise<Result> {
    return this.#steps.length === 0 && this.#hasTime ? this.#measure(step) : this.enqueue(step);
  }

  /** Runs `step` after the pending input at the earliest. */
  enqueue<Result>(step: () => Result | Promise<Result>): Promise<Result> {
    this.#schedule();
    return new Promise((resolve, reject) => {
      this.#steps.push(() => {
        try {
          resolve(this.#measure(step));
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  get #hasTime(): boolean {
    if (this.#isAccepting() && performance.now() - this.#lastSliceAtMs < ACCEPTING_MS) return false;
    return this.#spentMs < SLICE_MS;
  }

  #measure<Result>(step: () => Result): Result {
    const startMs = performance.now();
    try {
      return step();
    } finally {
      this.#spentMs += performance.now() - startMs;
      this.#schedule();
    }
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    let done = 0;
    while (done < this.#steps.length && this.#hasTime) this.#steps[done++]?.();
    this.#steps.splice(0, done);
    if (this.#spentMs > 0) this.#lastSliceAtMs = performance.now();
    this.#spentMs = 0;
    this.#isScheduled = false;
    if (this.#steps.length > 0) this.#schedule();
  };
}
