// The leader calls `poll` again and again. Send the fencing token with its writes, and cancel them when `lost` aborts.
import type { Work } from 'graft-election';

export function polling(intervalMs: number, poll: (how: { token: number; lost: AbortSignal }) => Promise<void>): Work {
  return async ({ term, signal, lost, sleep }) => {
    while (!signal.aborted) {
      await poll({ token: term, lost }); // a planned transfer waits for this
      await sleep(intervalMs);
    }
  };
}
