import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { NatsRpcDriver } from 'graft-election/nats';

/** Timings for real clocks. The programs tolerate a change of leader, so these only have to allow progress. */
export const timings = { electionTimeoutMinMs: 1_000, electionTimeoutMaxMs: 1_500, heartbeatIntervalMs: 100 };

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

/** Runs a `graft` command that has to succeed, and returns what it prints with `--json`. */
export async function graftJson(args) {
  const run = graft([...args, '--json']);
  assert.equal(await run.exitCode, 0, run.stderr);
  return JSON.parse(run.stdout);
}

export const nats = { servers: process.env.NATS_URL, timeout: 60_000 };

/** The options of a replica or host. A command is applied once, so a long timeout is all that a busy machine needs. */
export function replication(id, directory, rpc = new NatsRpcDriver(nats, { initTimeoutMs: 60_000, allowAdmin: true })) {
  return { id, directory, rpc, timings, timeoutMs: 90_000 };
}
