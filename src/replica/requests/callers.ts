import { onAbort } from '../../runtime/timeouts.ts';

export interface Caller<Result> {
  readonly resolve: (result: Result) => void;
  readonly reject: (error: unknown) => void;
  readonly signal: AbortSignal | undefined;
}

/**
 * The calls that share one request to the leader (docs/internals/replication.md, rule 32, batches). A signal rejects only
 * its own calls, and the request continues for the others.
 */
export class Callers<Result> {
  /** Called when the last waiting call has been aborted. */
  onAbandoned: (() => void) | undefined;
  #callers: Caller<Result>[] = [];
  #aborted = 0;
  /** For each signal, the function that removes its listener. */
  #listening: Map<AbortSignal, () => void> | undefined;

  get isAbandoned(): boolean {
    return this.#aborted === this.#callers.length;
  }

  /** `signal` must not have aborted. */
  add(signal: AbortSignal | undefined): Promise<Result> {
    if (signal !== undefined && !this.#listening?.has(signal)) {
      this.#listening ??= new Map();
      this.#listening.set(
        signal,
        onAbort(signal, () => this.#abort(signal)),
      );
    }
    return new Promise((resolve, reject) => this.#callers.push({ resolve, reject, signal }));
  }

  /** Forgets the aborted calls. Given one item for each call, returns those of the remaining calls. */
  dropAborted<Item>(items: Item[]): Item[] {
    if (this.#aborted === 0) return items;
    const isKept = this.#callers.map(({ signal }) => signal === undefined || this.#listening?.has(signal));
    this.#callers = this.#callers.filter((_, at) => isKept[at]);
    this.#aborted = 0;
    return items.filter((_, at) => isKept[at]);
  }

  /** Stops listening to the signals, and returns the calls in order. Settling an aborted one has no effect. */
  finish(): readonly Caller<Result>[] {
    if (this.#listening !== undefined) for (const stopListening of this.#listening.values()) stopListening();
    // A finished request can linger in V8's old generation, and would drag every caller's promise there with it.
    return this.#callers.splice(0);
  }

  /** Settles all calls as `result` does. */
  follow(result: Promise<Result>): void {
    result.then(
      (value) => {
        for (const { resolve } of this.finish()) resolve(value);
      },
      (error) => this.rejectAll(error),
    );
  }

  rejectAll(error: unknown): void {
    for (const { reject } of this.finish()) reject(error);
  }

  #abort(signal: AbortSignal): void {
    this.#listening?.delete(signal);
    for (const caller of this.#callers) {
      if (caller.signal !== signal) continue;
      this.#aborted += 1;
      caller.reject(signal.reason);
    }
    if (this.isAbandoned) this.onAbandoned?.();
  }
}
