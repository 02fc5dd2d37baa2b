import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/**
 * The system gives out ports above these by itself, to clients too. So nobody gets one of these in the moment between its
 * release and its use. They also lie below those of `freePorts`, and above 10080, to which `fetch` does not connect.
 */
const BLOCKS = { firstPort: 10_100, size: 50, count: 158 };
/** The blocks of a process cover the ports of all tests that it runs at one time. */
const BLOCKS_KEPT = 6;

/** Listens at `port`, and hangs up on every client. Resolves with `undefined` if somebody has the port. */
async function occupy(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.on('error', () => undefined).destroy()).listen(port, '127.0.0.1');
  return await once(server, 'listening').then(
    () => server,
    () => undefined,
  );
}

/**
 * Yields ports that no other reservation gets, even while nothing listens there, as before a node starts or while it is
 * down. A process locks a block of ports by listening at the first one.
 */
async function* ownPorts(): AsyncGenerator<number, never> {
  const locks: Server[] = [];
  for (;;) {
    const first = BLOCKS.firstPort + BLOCKS.size * randomInt(BLOCKS.count);
    const lock = await occupy(first);
    if (lock === undefined) continue;
    if (locks.push(lock.unref()) > BLOCKS_KEPT) locks.shift()?.close();
    for (let offset = 1; offset < BLOCKS.size; offset++) yield first + offset;
  }
}

const candidates = ownPorts();

/** Returns a port that refuses connections. */
export async function vacantPort(): Promise<number> {
  await using reserved = await ReservedPorts.reserve(1);
  return reserved.all[0] ?? 0;
}

/** Ports that are reserved until they are used, so that addresses are known before their nodes exist. */
export class ReservedPorts implements AsyncDisposable {
  readonly #holders = new Map<number, Server>();

  /** Reserves ports. A connection to one that is not in use is closed at once. */
  static async reserve(count: number): Promise<ReservedPorts> {
    const reserved = new ReservedPorts();
    await Promise.all(Array.from({ length: count }, () => reserved.#hold()));
    return reserved;
  }

  get all(): readonly number[] {
    return [...this.#holders.keys()];
  }

  isTaken(port: number): boolean {
    return this.#holders.get(port)?.listening === false;
  }

  /** Frees `port` for a server that is about to listen there. Does nothing the second time. */
  async take(port: number): Promise<void> {
    const holder = this.#holders.get(port);
    if (!holder?.listening) return;
    holder.close();
    await once(holder, 'close');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#holders.keys()].map((port) => this.take(port)));
  }

  async #hold(): Promise<void> {
    for (;;) {
      const { value: port } = await candidates.next();
      const holder = await occupy(port);
      if (holder === undefined) continue;
      this.#holders.set(port, holder);
      return;
    }
  }
}
