// Ports for tests, benchmarks and package checks whose addresses must be known before their servers start.
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';

/**
 * These lie below the ephemeral ports, which the system could give to somebody else before the server listens. They are
 * also below those of the chaos tests, and above 10080, to which `fetch` does not connect.
 */
const BLOCKS = { firstPort: 10_100, size: 50, count: 158 };
/** The blocks of a process cover the ports of all tests that it runs at one time. */
const BLOCKS_KEPT = 6;

/** Listens at `port`, and hangs up on every client. Resolves with `undefined` if the port is in use. */
async function occupy(port) {
  const server = createServer((socket) => socket.on('error', () => undefined).destroy()).listen(port, '127.0.0.1');
  return await once(server, 'listening').then(
    () => server,
    () => undefined,
  );
}

/**
 * Yields ports that no other process gets, even while nothing listens there, as before a node starts or while it is
 * down. A process locks a block of ports by listening at the first one.
 */
async function* ownPorts() {
  const locks = [];
  for (;;) {
    const first = BLOCKS.firstPort + BLOCKS.size * randomInt(BLOCKS.count);
    const lock = await occupy(first);
    if (lock === undefined) continue;
    if (locks.push(lock.unref()) > BLOCKS_KEPT) locks.shift().close();
    for (let offset = 1; offset < BLOCKS.size; offset++) yield first + offset;
  }
}

const candidates = ownPorts();

/** Finds an unused port of 127.0.0.1, and listens there until the caller closes `holder`. */
export async function holdPort() {
  for (;;) {
    const { value: port } = await candidates.next();
    const holder = await occupy(port);
    if (holder !== undefined) return { port, holder };
  }
}

/** Finds a port of 127.0.0.1 that refuses connections, and that no other call returns. */
export async function freePort() {
  const { port, holder } = await holdPort();
  holder.close();
  await once(holder, 'close');
  return port;
}
