import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';

/** Repeats `attempt` until it neither throws nor returns `undefined` or `false`, and returns its result. */
export async function eventually(attempt) {
  const deadline = Date.now() + 90_000;
  for (;;) {
    try {
      const result = await attempt();
      assert.ok(result !== undefined && result !== false, `timed out: ${attempt}`);
      return result;
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
    await setTimeout(100);
  }
}

/** Starts the `graft` command, and collects its output. */
export function graft(args) {
  const child = spawn('graft', args, { stdio: ['ignore', 'pipe', 'pipe'] });
  const run = { child, stdout: '', stderr: '', exitCode: once(child, 'close').then(([code]) => code) };
  for (const stream of ['stdout', 'stderr']) {
    child[stream].setEncoding('utf8').on('data', (text) => {
      run[stream] += text;
    });
  }
  return run;
}
