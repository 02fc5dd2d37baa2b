// The leader calls `poll` again and again.
import { setTimeout } from 'node:timers/promises';
import type { Work } from 'graft-election';

export function polling(intervalMs: number, poll: (lost: AbortSignal) => Promise<void>): Work {
  return async ({ signal, lost = signal }) => {
    while (!signal.aborted) {
      await poll(lost); // a planned transfer waits for this
      await setTimeout(intervalMs, undefined, { signal });
    }
  };
}
