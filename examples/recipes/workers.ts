// Each process is a node with its own id and vote file. A restarted worker must reuse the id of the one that died, so
// `cluster.worker.id`, which changes every time, does not work as an id.
//
// With several hosts, make the first worker on each host a voter, and the others observers.
import cluster from 'node:cluster';
import { Node } from 'graft-election';
import { NatsRpcDriver } from 'graft-election/nats';

const voters = ['worker-1', 'worker-2', 'worker-3'];
let isEnding = false;

/** Starts the worker `id`, and again whenever it dies. */
function keepRunning(id: string): void {
  if (isEnding) return;
  const worker = cluster.fork({ WORKER: id });
  worker.once('exit', () => setTimeout(keepRunning, 1_000, id));
}

async function work(id: string): Promise<void> {
  const node = await Node.start({
    cluster: { name: 'reports', voters },
    id,
    rpc: new NatsRpcDriver({ servers: process.env['NATS_URL'] ?? 'nats://127.0.0.1:4222' }),
    log: `./graft-${id}.vote`,
  });
  process.on('SIGTERM', () => node.close());
  await node.lead(async ({ term }) => console.log(`${id}, process ${process.pid}, leads term ${term}`));
  process.exit(); // the IPC channel to the primary would keep this process alive
}

if (cluster.isPrimary) {
  for (const id of voters) keepRunning(id);
  process.on('SIGTERM', () => {
    isEnding = true;
    for (const worker of Object.values(cluster.workers ?? {})) worker?.process.kill('SIGTERM');
  });
} else {
  await work(process.env['WORKER'] ?? '');
}
