// A voter drops the status queries that exceed its time budget (rule P11). That must not look like an outage.

import { expect, onTestFinished, test, vi } from 'vitest';
import { VoterClient } from '../../src/pool/client/pool-client.ts';
import { parsePoolName } from '../../src/pool/core/ids.ts';
import { ReportBuilder } from '../../src/pool/voter/reports.ts';
import { systemClock } from '../../src/runtime/clock.ts';
import { NodeClock } from '../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../src/testing/network/mock-rpc-driver.ts';
import { PoolSim } from '../pool/pool-sim.ts';

const TIMEOUT_MS = 1_000;

/** Starts a pool whose voters drop queries for the given times, and returns a function that queries it. */
async function startPool(busyMs: Readonly<Record<string, number>>) {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool, job } = await sim.join('a');
  void pool.lead('report', job.work);
  await sim.clock.advanceUntil(() => job.isRunning, 10_000);
  await sim.clock.advance(TIMEOUT_MS);

  const clock = new NodeClock(sim.clock);
  const begunMs = clock.nowMs();
  const { answer } = ReportBuilder.prototype;
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(systemClock, 'setTimer').mockImplementation((ms, callback) => clock.setTimer(ms, callback));
  vi.spyOn(ReportBuilder.prototype, 'answer').mockImplementation(function (this: ReportBuilder, ...question) {
    const report = answer.apply(this, question);
    return report && clock.nowMs() - begunMs < (busyMs[report.voter] ?? 0) ? undefined : report;
  });

  const name = parsePoolName('orders');
  const stop = new AbortController();
  const client = await sim.run(VoterClient.open(new MockRpcDriver(sim.network, { clock }), name, stop.signal));
  onTestFinished(() => client[Symbol.asyncDispose]());
  return {
    sim,
    stop,
    query: (timeoutMs = TIMEOUT_MS) => sim.run(client.overview(name, { timeoutMs, signal: stop.signal })),
    seconds: () => Math.round((clock.nowMs() - begunMs) / 1_000),
  };
}

test.each([
  ['all voters are', { v1: 2_500, v2: 2_500, v3: 2_500 }],
  ['one voter is', { v2: 2_500 }],
])('if %s busy, the query is repeated until each has reported', async (_, busyMs) => {
  const { query, seconds } = await startPool(busyMs);
  expect(await query()).toMatchObject({ missing: [], troubles: [], elections: [{ leader: 'a' }] });
  expect(seconds()).toBe(3);
});

test('a voter that is down is missing after one timeout, or as soon as the busy ones have reported', async () => {
  const { sim, query, seconds } = await startPool({ v1: 1_500 });
  await sim.run(Promise.resolve(sim.voters.get('v3')?.close()));
  expect((await query()).missing).toEqual(['v3']);
  expect(seconds()).toBe(3);
  expect((await query()).missing).toEqual(['v3']);
  expect(seconds()).toBe(4);
});

test('a longer timeout delays no retry, and is still given to a voter that is silent', async () => {
  const { sim, query, seconds } = await startPool({ v1: 1_500 });
  expect((await query(10_000)).missing).toEqual([]);
  expect(seconds()).toBe(2);
  await sim.run(Promise.resolve(sim.voters.get('v3')?.close()));
  // Its response to the last retry is still on its way.
  await sim.clock.advance(10);
  expect((await query(10_000)).missing).toEqual(['v3']);
  expect(seconds()).toBe(12);
});

test('a busy voter that stops is no longer waited for', async () => {
  const { sim, query, seconds } = await startPool({ v1: Number.POSITIVE_INFINITY });
  new NodeClock(sim.clock).setTimer(1_500, () => void sim.voters.get('v1')?.close());
  expect((await query()).missing).toEqual(['v1']);
  expect(seconds()).toBe(3);
});

test('the wait for busy voters has a limit, and its error does not advise starting them', async () => {
  const { query, seconds } = await startPool({ v1: 60_000, v2: 60_000, v3: 60_000 });
  await expect(query()).rejects.toMatchObject({ code: 'DRIVER_FAILED', message: expect.stringContaining('busy') });
  expect(seconds()).toBe(30);
});

test('an abort ends the wait for busy voters', async () => {
  const { sim, stop, query, seconds } = await startPool({ v1: 60_000 });
  new NodeClock(sim.clock).setTimer(2_200, () => stop.abort(new Error('interrupted')));
  await expect(query()).rejects.toThrow('interrupted');
  expect(seconds()).toBe(2);
});
