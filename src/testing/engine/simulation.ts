import type { SimulatedClock } from '../clock/simulated-clock.js';
import type { Breach, Occurrence, Watch } from './monitor.js';

/** Thrown by a world at the event that has broken an invariant. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
  readonly breach: Breach;

  constructor(breach: Breach) {
    super(`${breach.invariant} (${breach.source}): ${breach.text}; step ${breach.step}, t = ${breach.atMs} ms`);
    this.breach = breach;
  }
}

/** The default limit for waiting. It is far longer than a healthy world needs. */
export const PATIENCE_MS = 60_000;

/** The parts of a world that its time belongs to. */
export interface WatchedWorld<Event extends Occurrence, World extends { readonly nowMs: number }> {
  readonly world: World;
  readonly clock: SimulatedClock;
  readonly watch: Watch<Event, World>;
  /** The event that follows each instant at which anything happened. */
  readonly step: Event;
}

/**
 * The time of a world. It stands still until a test lets it pass. After each event it shows the world to the
 * invariants. If one is broken, the call that lets time pass rejects.
 */
export class WatchedTime<Event extends Occurrence, World extends { readonly nowMs: number }> {
  readonly #parts: WatchedWorld<Event, World>;
  #isDirty = false;
  #broken: { readonly cause: unknown } | undefined;

  constructor(parts: WatchedWorld<Event, World>) {
    this.#parts = parts;
  }

  /** Shows an event to the invariants. */
  tell(event: Event): void {
    this.#isDirty = true;
    this.#parts.watch.tell(event, this.#parts.world);
  }

  /** Notes that the world may have changed, though nobody wants the event. */
  touch(): void {
    this.#isDirty = true;
  }

  /** Ends the world because of an error. The call that lets time pass rejects with `cause`. */
  break(cause: unknown): void {
    this.#broken ??= { cause };
  }

  /**
   * Lets `ms` milliseconds pass.
   * @throws InvariantViolation
   */
  async run(ms: number): Promise<void> {
    const { clock } = this.#parts;
    const endMs = clock.nowMs() + ms;
    await this.until(() => clock.nowMs() >= endMs, ms);
  }

  /**
   * Lets time pass until `condition` is true.
   * @returns the milliseconds that it took.
   * @throws AssertionError when it is still false after `limitMs` milliseconds; InvariantViolation.
   */
  async until(condition: () => boolean, limitMs = PATIENCE_MS): Promise<number> {
    const watched = (): boolean => {
      this.look();
      return condition();
    };
    // At the limit, the clock quotes the condition in its error. It should quote the caller's.
    return await this.#parts.clock.advanceUntil(Object.assign(watched, { toString: () => String(condition) }), limitMs);
  }

  /**
   * Lets time pass until `promise` settles.
   * @throws the errors of {@link until}, or the reason of the promise.
   */
  async settled<T>(promise: Promise<T>, limitMs = PATIENCE_MS): Promise<T> {
    let isSettled = false;
    const mark = (): void => {
      isSettled = true;
    };
    promise.then(mark, mark);
    await this.until(() => isSettled, limitMs);
    return await promise;
  }

  /**
   * Shows the world to the invariants if anything has happened.
   * @throws InvariantViolation
   */
  look(): void {
    const { watch, world, step } = this.#parts;
    if (this.#broken !== undefined) throw this.#broken.cause;
    if (this.#isDirty) {
      this.#isDirty = false;
      watch.step += 1;
      watch.tell(step, world);
    }
    if (watch.breach !== undefined) throw new InvariantViolation(watch.breach);
  }
}
