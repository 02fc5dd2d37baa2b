// Work that outlasts drainTimeoutMs, on simulated voters.
import { expect, test } from 'vitest';
import { VoterClient } from '../../../src/pool/client/pool-client.ts';
import { NodeClock } from '../../../src/testing/clock/node-clock.ts';
import { MockRpcDriver } from '../../../src/testing/network/mock-rpc-driver.ts';
import { MemoryStore } from '../../schedule/stage.ts';
import { PoolSim } from '../pool-sim.ts';

async function working(kind: string) {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool } = await sim.join('a');
  let finish: (() => void) | undefined;
  const work = () =>
    new Promise<void>((resolve) => {
      finish ??= resolve;
    });
  void pool.lead(kind === 'an election' ? 'job' : { name: 'tenant', shards: ['acme'] }, work);
  await sim.clock.advanceUntil(() => finish !== undefined, 20_000);
  if (kind === 'a removed shard') pool.setShards('tenant', []);
  return { sim, pool, finish: () => finish?.() };
}

test.each(['an election', 'a shard', 'a removed shard'])('drain() waits for %s', async (kind) => {
  const { sim, pool, finish } = await working(kind);
  let drained = 0;
  const drain = () => pool.drain().then(() => ++drained);
  const first = drain();
  await sim.clock.advance(8_000);
  const second = drain();
  await sim.clock.advance(2_000);
  expect(drained).toBe(0);
  finish();
  await sim.run(Promise.all([first, second]));
});

test('a signal or a resume ends the wait for hung work', async () => {
  const { sim, pool } = await working('a shard');
  const stop = new AbortController();
  const [aborted, resumed] = [pool.drain({ signal: stop.signal }), pool.drain()];
  await sim.clock.advance(8_000);
  stop.abort(new Error('enough'));
  await expect(aborted).rejects.toThrow('enough');
  pool.resume();
  await sim.run(resumed);
});

test('a draining member reports its work before it is overdue, which is no problem yet', async () => {
  const { sim, pool } = await working('a shard');
  const { signal } = new AbortController();
  const driver = new MockRpcDriver(sim.network, { clock: new NodeClock(sim.clock) });
  const client = await sim.run(VoterClient.open(driver, pool.name, signal));
  void pool.drain();
  await sim.clock.advance(500);
  const { members, problems } = await sim.run(client.overview(pool.name, { timeoutMs: 20_000, signal }));
  expect(members).toMatchObject([{ isDraining: true, led: 1, unfinished: ['tenant.acme'] }]);
  expect(problems).toEqual([]);
  await sim.run(client[Symbol.asyncDispose]());
});

test('work that awaits its own drain goes on, as in release 0.3, and is reported', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool } = await sim.join('a');
  const messages = [];
  let isDrained = false;
  pool.on('asyncError', ({ message }) => messages.push(message));
  void pool.lead('job', async () => {
    await pool.drain();
    isDrained = true;
  });
  await sim.clock.advanceUntil(() => isDrained, 90_000);
  expect(messages.at(-1)).toMatch(/drain\(\) has stopped waiting, although the work on job still runs/);
});

test('with a signal, drain() waits for as long as the work takes', async () => {
  const { sim, pool, finish } = await working('a shard');
  let isDrained = false;
  const draining = pool.drain({ signal: new AbortController().signal }).then(() => {
    isDrained = true;
  });
  await sim.clock.advance(90_000);
  expect(isDrained).toBe(false);
  finish();
  await sim.run(draining);
});

test.each(['work', 'a job within its timeout', 'a job that has ignored its timeout'])(
  'close() ends the wait of drain() for %s, and leaves no timer',
  async (kind) => {
    const sim = new PoolSim();
    await sim.startVoters();
    const { pool, errors } = await sim.join('a');
    let [hasStarted, isDrained] = [false, false];
    const hang = (): Promise<void> => {
      hasStarted = true;
      return new Promise(() => undefined);
    };
    const store = new MemoryStore();
    const timeoutMs = kind === 'a job within its timeout' ? 3_600_000 : 100;
    void (kind === 'work' ? pool.lead('job', hang) : pool.schedule('job', '* * * * * *', hang, { timeoutMs, store }));
    await sim.clock.advanceUntil(() => hasStarted, 20_000);
    void pool.drain().then(() => {
      isDrained = true;
    });
    await sim.clock.advance(10_000);
    expect(isDrained).toBe(false);
    await sim.run(pool.close());
    for (const voter of sim.voters.values()) await sim.run(voter.close());
    await sim.clock.advance(100);
    expect([isDrained, sim.clock.pendingTimers]).toEqual([true, 0]);
    expect(errors.at(-1)?.message).toMatch(/drain\(\) has stopped waiting, although the work on job still runs/);
  },
);

test('a hung job leaves a run behind at every attempt, and drain() waits for the last of them', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool } = await sim.join('a', { drainTimeoutMs: 100 });
  const finishes: (() => void)[] = [];
  const hang = () => new Promise<void>((resolve) => finishes.push(resolve));
  void pool.schedule('job', '* * * * * *', hang, { timeoutMs: 100, store: new MemoryStore() });
  await sim.clock.advanceUntil(() => finishes.length === 3, 60_000);
  let isDrained = false;
  const draining = pool.drain({ signal: new AbortController().signal }).then(() => {
    isDrained = true;
  });
  for (const finish of finishes) {
    await sim.clock.advance(1_000);
    expect(isDrained).toBe(false);
    finish();
  }
  await sim.run(draining);
});
