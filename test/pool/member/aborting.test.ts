/** Everything in a pool that waits takes an AbortSignal. */
import { expect, test } from 'vitest';
import { Pool, Voter } from '../../../src/pool/index.ts';
import { NodeClock } from '../../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import { ELECTION, PoolSim, VOTERS } from '../pool-sim.ts';

const ENOUGH = new Error('enough');

test('joining and starting end with the reason of their signal, and leave no timer', async () => {
  const sim = new PoolSim();
  const clock = new NodeClock(sim.clock);
  const rpc = () => new MockRpcDriver(sim.network, { clock });
  const abort = new AbortController();
  const { signal } = abort;
  const joining = Pool.join({ name: 'orders', rpc: rpc(), clock, signal });
  const starting = Voter.start({
    id: 'v1',
    voters: VOTERS,
    directory: sim.journals.get('v1') ?? '',
    rpc: rpc(),
    clock,
    signal,
  });
  const ended = Promise.all([
    expect(joining).rejects.toBe(ENOUGH),
    expect(starting).rejects.toBe(ENOUGH),
    expect(Pool.join({ name: 'orders', rpc: rpc(), clock, signal: AbortSignal.abort(ENOUGH) })).rejects.toBe(ENOUGH),
  ]);
  abort.abort(ENOUGH);
  await sim.run(ended);
  expect(sim.clock.pendingTimers).toBe(0);
});

test('stepDown() stops waiting for work that does not end, and the handover goes on', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool } = await sim.join('m1');
  let finish = () => {};
  void pool.lead(ELECTION, () => new Promise<void>((resolve) => (finish = resolve)));
  await sim.clock.advanceUntil(() => pool.isLeader(ELECTION), 10_000);
  const { pool: second, job } = await sim.join('m2');
  void second.lead(ELECTION, job.work);
  await sim.clock.advance(1_000);
  const abort = new AbortController();
  const steppingDown = expect(pool.stepDown(ELECTION, { signal: abort.signal })).rejects.toBe(ENOUGH);
  abort.abort(ENOUGH);
  await sim.run(steppingDown);
  expect(job.isRunning).toBe(false);
  finish();
  await sim.clock.advanceUntil(() => job.isRunning, 1_000);
});
