import type { Clock } from '../../runtime/clock.js';
import type { WorkerOutbox } from './worker-outbox.js';

/** The number of requests that may wait for an answer. */
const MOST_WAITING = 64;

/** Asks the user's `grantVote` in the main thread. If the answer does not come in time, the vote is refused. */
export class GrantVoteRequests {
  readonly #outbox: WorkerOutbox;
  readonly #clock: Clock;
  readonly #limitMs: number;
  readonly #waiting = new Map<number, (granted: boolean) => void>();
  #asked = 0;

  constructor({
    outbox,
    clock,
    limitMs,
  }: { readonly outbox: WorkerOutbox; readonly clock: Clock; readonly limitMs: number }) {
    this.#outbox = outbox;
    this.#clock = clock;
    this.#limitMs = limitMs;
  }

  ask(position: Uint8Array): Promise<boolean> {
    // A main thread that hangs would find these questions only later, when nobody needs the answer.
    if (this.#waiting.size >= MOST_WAITING || this.#outbox.isFull) return Promise.resolve(false);
    this.#asked += 1;
    const number = this.#asked;
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(this.#limitMs, () => this.answer(number, false));
      this.#waiting.set(number, (granted) => {
        timer.cancel();
        resolve(granted);
      });
      this.#outbox.post({ kind: 'grantVote', number, position });
    });
  }

  /** Takes an answer. One that comes too late has no effect. */
  answer(number: number, granted: boolean): void {
    const settle = this.#waiting.get(number);
    this.#waiting.delete(number);
    settle?.(granted);
  }
}
