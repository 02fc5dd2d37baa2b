// One of three replicas, in a process of its own: node ours.mjs <JSON>. Its state machine keeps nothing.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { median } from '../statistics.mjs';
import { load, takeOrders } from './orders.mjs';

const { place, library, natsUrl, directory, payloadBytes, keepsLog } = JSON.parse(process.argv[2]);
const { Replica } = await import(pathToFileURL(join(library, 'replica/index.js')).href);
const { NatsRpcDriver } = await import(pathToFileURL(join(library, 'transport/nats/index.js')).href);

const voters = ['a', 'b', 'c'];
const replica = await Replica.start({
  cluster: { name: 'bench', voters },
  id: voters[place],
  rpc: new NatsRpcDriver({ servers: natsUrl }),
  initialClusterState: 'new',
  directory,
  machine: { apply: () => undefined, snapshot: () => [], restore: () => undefined },
  codec: { encode: (bytes) => bytes, decode: (bytes) => bytes, readsInPlace: true },
  timeoutMs: 120_000,
  snapshotAfterBytes: keepsLog ? Number.MAX_SAFE_INTEGER : undefined,
  // Errors are ignored, since the parent prints nothing but figures.
  handler: { asyncError: () => undefined },
});
const { election } = replica;
const payload = new Uint8Array(payloadBytes);
const query = () => true;

async function nsPerCall(call, count) {
  const begunMs = performance.now();
  for (let done = 0; done < count; done++) await call();
  const ns = ((performance.now() - begunMs) * 1e6) / count;
  // Heartbeats need a turn of the event loop.
  await new Promise((resolve) => setTimeout(resolve, 1));
  return ns;
}

await takeOrders({
  leads: () => election.isLeader(),
  load: (order) => load(() => replica.propose(payload), order),
  commit: () => replica.propose(payload).then(() => true),
  async reads({ rounds }) {
    const [reads, bare] = [[], []];
    const [read, askTwice] = [() => replica.read(query), async () => election.isLeader() && election.isLeader()];
    for (let round = 0; round < rounds; round++) {
      reads.push(await nsPerCall(read, 5_000));
      bare.push(await nsPerCall(askTwice, 5_000));
    }
    return { readNs: median(reads), bareNs: median(bare) };
  },
});
