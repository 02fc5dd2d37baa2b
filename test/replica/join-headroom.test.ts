// Rule 37, joining: the bounds of what a staging member may cost the writers.
import { expect, test } from 'vitest';
import { JoinHeadroom } from '../../src/replica/capacity/join-headroom.js';

const STEP_MS = 20;
const STEPS = 15_000;

interface Scenario {
  /** The entries that the member fetches in a step. The voters can commit one. */
  readonly speed: (step: number) => number;
  /** The batches that are offered in a step. More than one is an overload. */
  readonly offered?: number;
  readonly minLag?: number;
  readonly batchBytes?: number;
}

/** Runs five minutes with a member that is never promoted. */
async function run({ speed, offered = 2, minLag = 0, batchBytes = 1_000 }: Scenario) {
  let [step, lag, backlog, longestWaitMs, mostBytes] = [0, 500, 0, 0, 0];
  const replicator = { commitIndex: 0, joining: [0] };
  const limits = { load: { isOverloaded: offered > 1 }, pending: { bytes: 0 } };
  const headroom = new JoinHeadroom({
    ...{ timeoutMs: 5_000, electionTimeoutMinMs: 500, group: { replicator }, limits },
    clock: { nowMs: () => step * STEP_MS, setTimer: () => ({}) },
    members: { list: async () => [{ id: 'd', role: 'staging', entriesBehind: Math.round(lag) }] },
  });
  for (; step < STEPS; step++) {
    backlog += offered;
    limits.pending.bytes = backlog * batchBytes;
    const queue = { longestWaitMs: (Math.max(0, backlog - 1) / offered) * STEP_MS };
    longestWaitMs = Math.max(longestWaitMs, queue.longestWaitMs);
    mostBytes = Math.max(mostBytes, limits.pending.bytes);
    if (backlog >= 1 && headroom.requestRoom({}, queue)) {
      headroom.add({ bytes: batchBytes, sentAtMs: step * STEP_MS }, queue);
      replicator.commitIndex += 1;
      lag += 1;
      backlog -= 1;
    }
    lag = Math.max(minLag, lag - speed(step));
    await Promise.resolve();
  }
  return { throughput: replicator.commitIndex / STEPS, lag, longestWaitMs, mostBytes };
}

test.each<[string, Scenario, number]>([
  ['is down', { speed: () => 0 }, 1],
  ['is half as fast as the voters', { speed: () => 0.5 }, 1],
  ['gains by itself', { speed: () => 1.3 }, 1],
  ['stops during a slowdown', { speed: (step) => (step < 100 ? 1 : 0) }, 0.99],
  ['keeps its distance at any rate', { speed: () => 1, minLag: 500 }, 0.94],
])('a member that %s costs little or no throughput', async (_what, scenario, least) => {
  expect((await run(scenario)).throughput).toBeGreaterThanOrEqual(least);
});

test('writes return to their full rate when the member has caught up', async () => {
  const { lag, throughput } = await run({ speed: () => 1 });
  expect(lag).toBe(0);
  expect(throughput).toBeGreaterThan(0.95);
});

test('a steady load that the voters can carry stays far from a refusal', async () => {
  const scenario = { speed: () => 0.6, offered: 0.8 };
  expect((await run(scenario)).longestWaitMs).toBeLessThan(500);
  expect((await run({ ...scenario, batchBytes: 4e6 })).mostBytes).toBeLessThan(24e6);
});
