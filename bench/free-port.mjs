import { once } from 'node:events';
import { createServer } from 'node:net';

/**
 * The system gives out only higher ports by itself. So nobody gets one of these before its process has started, or while
 * that process is down.
 */
const [FIRST, END] = [30_000, 32_750];
const BLOCK_SIZE = 250;

/** Listens at `port`. Resolves with undefined if somebody has it. */
function occupy(port) {
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  return once(server, 'listening').then(
    () => server,
    () => undefined,
  );
}

/** Goes round the ports of one block. Listening at the first of them keeps other runs out of that block. */
async function* candidates() {
  for (let first = FIRST; first < END; first += BLOCK_SIZE) {
    const lock = await occupy(first);
    if (lock === undefined) continue;
    lock.unref();
    for (let count = 0; ; count++) yield first + 1 + (count % (BLOCK_SIZE - 1));
  }
}

const ports = candidates();

/** Finds a port on which nobody listens, and which no other process of a benchmark is about to take. */
export async function freePort() {
  for (let tries = 0; tries < BLOCK_SIZE; tries++) {
    const { done, value: port } = await ports.next();
    if (done) break;
    const probe = await occupy(port);
    if (probe === undefined) continue;
    await once(probe.close(), 'close');
    return port;
  }
  throw new Error(`found no free port from ${FIRST} to ${END}`);
}
