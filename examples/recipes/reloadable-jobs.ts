// Jobs in Next.js, or in another server that evaluates edited modules again in the same process. The pool of the old
// module would keep leading and running the old code, so each version finds its predecessor on `globalThis` and closes it.
import { Pool } from 'graft-election/pool';

/** Your work here. Start several schedules or `lead()` calls with `Promise.all`. */
async function runJobs(pool: Pool): Promise<void> {
  await pool.schedule(
    'report',
    '* * * * * *',
    async ({ term }) => {
      console.log(`report sent with token ${term}`);
    },
    { missed: 'latest' },
  );
}

declare global {
  var runningJobs: { stop(): Promise<void> } | undefined;
}

/** Replaces the running jobs, if any. It joins in the background, so the server starts even while NATS is down. */
export function startJobs(): void {
  const { NATS_URL: servers = 'nats://127.0.0.1:4222' } = process.env;
  const stopping = new AbortController();
  const { signal } = stopping;
  const joining = stopJobs().then(() =>
    Pool.join({ name: 'web', jetstream: { servers }, initTimeoutMs: Infinity, signal, logger: console }),
  );
  // This is set before anything is awaited. Otherwise a reload during the join would leave two pools running.
  globalThis.runningJobs = {
    async stop() {
      stopping.abort();
      const pool = await joining.catch(() => undefined);
      await pool?.close();
    },
  };
  joining.then(runJobs).catch((error) => {
    if (!signal.aborted) console.error('the jobs have failed:', error);
  });
}

/** Lets a running job finish, for up to the pool's `drainTimeoutMs`, and hands leadership over. Never rejects. */
export async function stopJobs(): Promise<void> {
  await globalThis.runningJobs?.stop();
}

/**
 * Delays the server's signal handlers until the jobs have stopped. Those of Next.js call `process.exit()` without waiting
 * for other handlers. Call this once, after the server has installed them.
 */
export function stopJobsBeforeExit(): void {
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    const handlers = process.listeners(signal);
    process.removeAllListeners(signal);
    process.on(signal, async () => {
      await stopJobs();
      if (handlers.length === 0) process.exit();
      for (const handler of handlers) handler(signal);
    });
  }
}

// An edited version takes over. An import alone starts nothing, since builds and worker processes import this file too.
if (process.env['NODE_ENV'] !== 'production' && globalThis.runningJobs !== undefined) startJobs();
