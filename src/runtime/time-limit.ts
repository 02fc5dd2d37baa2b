import { LONGEST_TIMER_MS } from '../base/instants.js';
import { onAbort } from './on-abort.js';

/** A timer that calls `expired` after `limitMs`, unless {@link end} comes first. */
export class TimeLimit {
  readonly #timer: NodeJS.Timeout;

  constructor(limitMs: number, expired: () => void) {
    this.#timer = setTimeout(expired, limitMs);
  }

  end(): void {
    clearTimeout(this.#timer);
  }
}

/** Resolves after `ms` milliseconds (at most 24.8 days, the longest timer), or as soon as `signal` aborts. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted === true) return;
  let stopListening = (): void => undefined;
  await new Promise<void>((resolve) => {
    const limit = new TimeLimit(Math.min(ms, LONGEST_TIMER_MS), resolve);
    stopListening = onAbort(signal, () => {
      limit.end();
      resolve();
    });
  });
  stopListening();
}
