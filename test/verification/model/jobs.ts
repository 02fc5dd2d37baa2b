import { once } from 'node:events';
import { parentPort, Worker } from 'node:worker_threads';

const HOOKS = import.meta.resolve('./open-names.ts');

export interface Job {
  readonly name: string;
  readonly mostStates?: number | undefined;
}

/**
 * Explores configurations, `atOnce` of them at a time.
 * A thread takes one after another, because loading and optimizing the model again costs more than a small configuration does.
 * @param module calls {@link serveJobs}.
 * @returns what each came to, in the order asked for.
 */
export async function exploreAll<Checked>(
  module: URL,
  jobs: readonly Job[],
  atOnce: number,
): Promise<readonly Checked[]> {
  const results: Checked[] = [];
  const queue = jobs.entries();
  const lane = async (): Promise<void> => {
    // Each thread needs the hooks, and `new Worker(url)` would drop the query.
    const worker = new Worker(`import("${HOOKS}").then(() => import("${module}?opened"))`, { eval: true });
    const exited = new AbortController();
    worker.once('exit', () => exited.abort());
    try {
      for (const [at, job] of queue) {
        worker.postMessage(job);
        [results[at]] = await once(worker, 'message', { signal: exited.signal });
      }
    } finally {
      await worker.terminate();
    }
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, jobs.length) }, lane));
  return results;
}

/** Answers each job that this worker thread receives with the result of its exploration. */
export function serveJobs(explore: (job: Job) => unknown): void {
  parentPort?.on('message', (job: Job) => parentPort?.postMessage(explore(job)));
}
