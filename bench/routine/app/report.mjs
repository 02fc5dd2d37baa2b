// Makes calls, and prints their outcomes as the lines that ../deployment.mjs reads.
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

const CALLS_PER_LINE = 100;
/** How a closing library ends the calls that certainly had no effect. */
const CLOSED = /^(NODE_CLOSED|POOL_CLOSED|NO_ANSWER)$/;
let calls = 0;

const stopping = new AbortController();
setMaxListeners(0, stopping.signal);
process.once('SIGTERM', () => stopping.abort());

/** Stands for the signal of leader work that lasts for months, and to which that work listens. */
export const { signal } = new AbortController();
signal.addEventListener('abort', () => undefined);

/**
 * Repeats `call` in `loops` loops until the library closes under it, as background work does that no HTTP server drains.
 * SIGTERM ends the pauses, so that calls are in flight at `close()`, as in a busy service.
 */
export function keepCalling({ loops = 1, pauseMs }, call) {
  let serial = 0;
  async function loop() {
    for (;;) {
      try {
        await call(serial++);
        if (++calls % CALLS_PER_LINE === 0) console.log(`routine calls ${CALLS_PER_LINE}`);
      } catch ({ code, message }) {
        if (stopping.signal.aborted && CLOSED.test(code)) return;
        console.log(`routine failed ${code} ${message}`);
      }
      if (stopping.signal.aborted) await sleep(1, undefined, { ref: false });
      else await sleep(pauseMs, undefined, { signal: stopping.signal }).catch(() => undefined);
    }
  }
  for (let count = 0; count < loops; count++) void loop();
}
