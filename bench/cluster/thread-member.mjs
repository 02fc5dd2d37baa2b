// One node of the benchmark `thread`, in a process of its own, and there on the main thread or in a worker. Reports its
// events to its parent. Times are by the machine's monotonic clock, which all processes share.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

const { threaded, library, id, voters, log, natsUrl } = JSON.parse(process.argv[2]);
const load = (file) => import(pathToFileURL(join(library, file)).href);
const { Node } = await load('index.js');
const now = () => Number(process.hrtime.bigint()) / 1e6;
const options = { cluster: { name: 'bench-thread', voters }, id, log };

const { start } = threaded ? await prepareThread() : await preparePlain();
globalThis.gc?.();
const rssBefore = process.memoryUsage.rss();
const beforeMs = now();
const node = await start();
const startMs = now() - beforeMs;

async function preparePlain() {
  const { NatsRpcDriver } = await load('transport/nats/index.js');
  return { start: () => Node.start({ ...options, rpc: new NatsRpcDriver({ servers: natsUrl }) }) };
}

async function prepareThread() {
  const { ThreadedNode } = await load('thread/index.js');
  return { start: () => ThreadedNode.start({ ...options, rpc: { nats: { servers: natsUrl } } }) };
}

node.on('elected', ({ term }) => process.send({ kind: 'gained', id, term, atMs: now() }));
node.on('leaderChange', ({ leader, term }) => leader && process.send({ kind: 'follows', id, leader, term }));
if (node.leader) process.send({ kind: 'follows', id, leader: node.leader, term: node.term });
if (node.isLeader()) process.send({ kind: 'gained', id, term: node.term, atMs: now() });
process.send({ kind: 'ready', id, startMs });
process.on('message', async ({ order }) => {
  if (order === 'memory') {
    globalThis.gc?.();
    process.send({ kind: 'memory', id, bytes: process.memoryUsage.rss() - rssBefore });
  }
  if (order !== 'stepDown') return;
  process.send({ kind: 'steppingDown', id, atMs: now() });
  await node.stepDown();
});
process.on('disconnect', () => process.exit());
