// One of three replicas of a stock count: `node stock.mjs a`, and b and c in two more terminals.
// Optional arguments are the ports of the three peers, and this replica's API port: `a 7400,7401,7402 7500`.
// Before the first start, run `graft init stock-a stock-b stock-c`.
import { createServer } from 'node:http';
import { HttpRpcDriver } from 'graft-election/http';
import { Replica } from 'graft-election/replica';

/** The state machine. Every replica applies the same commands in the same order, so it must be deterministic. */
class Stock {
  #counts = new Map();

  apply({ item, change }) {
    const count = this.countOf(item);
    if (count + change < 0) throw new RangeError(`only ${count} in stock`);
    this.#counts.set(item, count + change);
    return count + change;
  }

  countOf(item) {
    return this.#counts.get(item) ?? 0;
  }

  snapshot() {
    return [Buffer.from(JSON.stringify([...this.#counts]))];
  }

  restore(chunks) {
    this.#counts = new Map(JSON.parse(Buffer.concat([...chunks]).toString()));
  }
}

const voters = ['a', 'b', 'c'];
const [id = 'a', ports = '7400,7401,7402', apiPort = 7500 + voters.indexOf(id)] = process.argv.slice(2);
const peers = Object.fromEntries(ports.split(',').map((port, index) => [voters[index], `http://127.0.0.1:${port}`]));

const replica = await Replica.start({
  cluster: { name: 'stock', voters },
  id,
  rpc: new HttpRpcDriver({ peers }),
  directory: `./stock-${id}`,
  machine: new Stock(),
  logger: console,
});

async function handle({ method, url }) {
  const { pathname, searchParams } = new URL(url, 'http://localhost');
  const item = pathname.slice(1);
  if (method !== 'POST') return [200, await replica.read((stock) => stock.countOf(item))];
  const change = Number(searchParams.get('change'));
  if (!Number.isSafeInteger(change)) return [400, 'change must be an integer'];
  return [200, await replica.propose({ item, change })];
}

function describeFailure(error) {
  if (error instanceof RangeError) return [409, error.message];
  // After OUTCOME_UNKNOWN the change may still be applied, so the client must not simply retry.
  return [error.code === 'OUTCOME_UNKNOWN' ? 504 : 503, error.message];
}

const server = createServer(async (request, response) => {
  const [status, body] = await handle(request).catch(describeFailure);
  response.writeHead(status).end(`${body}\n`);
}).listen(Number(apiPort), '127.0.0.1', () => console.log(`${id} serves on port ${apiPort}`));

async function stop() {
  server.close();
  await replica.close();
  server.closeAllConnections();
}
process.on('SIGINT', stop);
process.on('SIGTERM', stop);

// A replica closes by itself after a fatal error. Exit then, instead of answering every request with 503.
replica.on('stateChange', async ({ to }) => {
  if (to !== 'CLOSED' || !server.listening) return;
  process.exitCode = 1;
  await stop();
});
