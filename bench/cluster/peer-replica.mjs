// One replica of a `PeerReplicas`, in a process of its own. Times are by the machine's monotonic clock.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { load } from '../replica/orders.mjs';

const { transport, library, driver, snapshotBytes = 0, ...options } = JSON.parse(process.argv[2]);
const importFile = (file) => import(pathToFileURL(join(library, file)).href);
const { Replica } = await importFile('replica/index.js');
const { HttpRpcDriver, GrpcRpcDriver, NatsRpcDriver } = await importFile(`transport/${transport}/index.js`);
const now = () => Number(process.hrtime.bigint()) / 1e6;
const CHUNK = randomBytes(100_000);

let listeningAtMs;
class TimedDriver extends (HttpRpcDriver ?? GrpcRpcDriver ?? NatsRpcDriver) {
  async init(context, signal) {
    await super.init(context, signal);
    listeningAtMs = now();
  }
}

let snapshots = 0;
/** It keeps nothing. Its second snapshot, which is the first to compact the log, has `snapshotBytes`. */
const machine = {
  apply: () => undefined,
  snapshot: () => Array.from({ length: ++snapshots < 2 ? 0 : snapshotBytes / CHUNK.length }, () => CHUNK),
  restore(chunks) {
    let bytes = 0;
    for (const { length } of chunks) bytes += length;
    process.send({ restoredBytes: bytes, ms: now() - listeningAtMs });
  },
};

const replica = await Replica.start({
  ...options,
  initialClusterState: 'new',
  rpc: new TimedDriver(driver),
  machine,
  codec: { encode: (bytes) => bytes, decode: (bytes) => bytes, readsInPlace: true },
  timeoutMs: 120_000,
  // Errors are ignored, since the parent prints nothing but figures.
  handler: { asyncError: () => undefined },
});
process.on('disconnect', () => process.exit());
const tellElected = () => process.send({ elected: options.id, atMs: now() });
replica.election.on('elected', tellElected);
if (replica.election.isLeader()) tellElected();
process.on('message', async ({ payloadBytes, ...order }) => {
  const payload = new Uint8Array(payloadBytes);
  process.send({ perSecond: await load(() => replica.propose(payload), order) });
});
await replica.read(() => undefined);
process.send({ hasRead: options.id, ms: now() - listeningAtMs });
