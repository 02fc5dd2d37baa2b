// What the programs in this folder have in common. They use public entry points only, and run unchanged on both
// releases. Each takes its settings as JSON on the command line, and prints one line of JSON for each `Report` of
// deployment.ts.
import { readFileSync, writeSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

const WORK_INTERVAL_MS = 5;
const ORDERS_INTERVAL_MS = 25;

const LIBRARY = import.meta.resolve('graft-election');

export const settings = JSON.parse(process.argv[2]);

/** Microseconds on the monotonic clock, which all processes of a machine share. */
function nowUs() {
  return Number(process.hrtime.bigint() / 1000n);
}

export function report(fields) {
  // Synchronous, so that nothing is lost when the process is killed.
  writeSync(1, `${JSON.stringify({ atUs: nowUs(), ...fields })}\n`);
}

export function reportError({ code, message }) {
  report({ kind: 'error', code, message });
}

/** Reports the start with the file that the package name resolves to, and closes `resource` on SIGTERM. */
export function serve(resource) {
  process.once('SIGTERM', () => void resource.close());
  report({ kind: 'started', library: LIBRARY });
}

/** Uses gRPC if the settings have `peers`. It is imported on demand, since loading it takes time. */
export async function createDriver() {
  const { peers, servers } = settings;
  if (peers === undefined) return new (await import('graft-election/nats')).NatsRpcDriver({ servers });
  return new (await import('graft-election/grpc')).GrpcRpcDriver({ peers });
}

/** Reads the test's current `Orders`. */
export function orders() {
  return JSON.parse(readFileSync(settings.ordersFile, 'utf8'));
}

/** Calls `handOver` whenever the test wants a leader other than this process. Failures are retried. */
export async function followOrders(handOver) {
  for (;;) {
    const { leader } = orders();
    if (leader !== undefined && leader !== settings.id) await handOver(leader).catch(reportError);
    await setTimeout(ORDERS_INTERVAL_MS, undefined, { ref: false });
  }
}

/** The leader's work. It checks its leadership before each step, as a service does before it changes anything. */
export async function work(election, { term, signal, isLeader }) {
  while (!signal.aborted) {
    const atUs = nowUs();
    if (isLeader()) report({ kind: 'answer', election, term, atUs, untilUs: nowUs() });
    await setTimeout(WORK_INTERVAL_MS);
  }
}

/** Takes a snapshot after every tenth write. The log grows by whole segments, so no size threshold would be reached in time. */
export async function snapshotPeriodically(replica, writes) {
  if (writes % 10 !== 0) return;
  await replica.takeSnapshot();
  report({ kind: 'snapshot' });
}
