// Ports for tests, benchmarks and package checks whose addresses must be known before their servers start.
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';

/**
 * These lie below the ephemeral ports, which the system could give to somebody else before the server listens. They are
 * also above 10080, to which `fetch` does not connect.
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
async function holdPort() {
  for (;;) {
    const { value: port } = await candidates.next();
    const holder = await occupy(port);
    if (holder !== undefined) return { port, holder };
  }
}

/**
 * Finds a port of 127.0.0.1 that refuses connections, and that no other call returns.
 * @returns {Promise<number>}
 */
export async function freePort() {
  const { port, holder } = await holdPort();
  holder.close();
  await once(holder, 'close');
  return port;
}

/** @param {number} count */
export function freePorts(count) {
  return Promise.all(Array.from({ length: count }, freePort));
}

/** Ports that are reserved until they are used, so that addresses are known before their nodes exist. */
export class ReservedPorts {
  /** @type {Map<number, import('node:net').Server>} */
  #holders = new Map();

  /**
   * Reserves ports. A connection to one that is not in use is closed at once.
   * @param {number} count
   */
  static async reserve(count) {
    const reserved = new ReservedPorts();
    await Promise.all(Array.from({ length: count }, () => reserved.#hold()));
    return reserved;
  }

  get all() {
    return [...this.#holders.keys()];
  }

  /** @param {number} port */
  isTaken(port) {
    return this.#holders.get(port)?.listening === false;
  }

  /**
   * Frees `port` for a server that is about to listen there. Does nothing the second time.
   * @param {number} port
   */
  async take(port) {
    const holder = this.#holders.get(port);
    if (!holder?.listening) return;
    holder.close();
    await once(holder, 'close');
  }

  async [Symbol.asyncDispose]() {
    await Promise.all([...this.#holders.keys()].map((port) => this.take(port)));
  }

  async #hold() {
    const { port, holder } = await holdPort();
    this.#holders.set(port, holder);
  }
}
