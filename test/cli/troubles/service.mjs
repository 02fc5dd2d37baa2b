// A service of the usual kind. It exits as soon as `lead()` has resolved. When `lead()` rejects, it logs that and lives on.
import { setTimeout } from 'node:timers/promises';
import { isOrdered, STAMP_EVERY_MS, stamp } from './orders.mjs';

const { dist, node: options, url, stamps, orders } = JSON.parse(process.argv[2]);
const { Node } = await import(`${dist}/index.js`);
const { NatsRpcDriver } = await import(`${dist}/transport/nats/index.js`);

const { id } = options;
const node = await Node.start({ ...options, rpc: new NatsRpcDriver({ servers: url }) });
process.once('SIGTERM', () => node.close());

async function work({ term, signal, isLeader }) {
  while (!signal.aborted) {
    // Taken before the question: a node that leads now led at that instant too.
    const atNs = process.hrtime.bigint();
    if (isLeader()) stamp(stamps, { term, id, atNs });
    if (isOrdered(orders, id, 'fail')) throw new Error('the database is away');
    if (isOrdered(orders, id, 'block')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_500);
    await setTimeout(STAMP_EVERY_MS);
  }
}

try {
  await node.lead(work);
  process.exit(0);
} catch (error) {
  console.error(error.message);
}
