// A job that takes its signal, loses the lease and returns. Nobody knows whether it has done its work.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { Pool } from '../../src/pool/index.js';
import { timePassed } from '../../src/runtime/timeouts.js';
import { NodeClock } from '../../src/testing/clock/node-clock.js';
import { MockRpcDriver } from '../../src/testing/network/mock-rpc-driver.js';
import { seededRng } from '../../src/testing/random.js';
import { PoolSim, VOTERS } from '../pool/pool-sim.js';
import { every, MemoryStore, range, secondOf } from './stage.js';

const INTERVAL = 3_600;
const BLOCK_MS = 20_000;

/** Three members of a pool, shortly before the first run, or after it if there is a `stored` record. */
async function startPool(job, { rewrite = (text) => text, pattern = every(INTERVAL), stored } = {}) {
  const [sim, records, errors, calls] = [new PoolSim(), new MemoryStore(), [], []];
  records.text = stored;
  const store = {
    read: () => records.read(),
    replace: (name, expected, text) => records.replace(name, expected && rewrite(expected), rewrite(text)),
  };
  await sim.clock.advance((INTERVAL + (stored ? 30 : -30)) * 1_000);
  for (const id of VOTERS) await sim.startVoter(id, { promiseMs: 6_000 });
  for (const member of range(1, 3)) {
    const clock = new NodeClock(sim.clock);
    const rpc = new MockRpcDriver(sim.network, { clock });
    const pool = await sim.run(Pool.join({ name: 'orders', member: `m${member}`, rpc, clock, rng: seededRng(member) }));
    pool.on('asyncError', ({ code, message }) => code === 'WORK_FAILED' && errors.push(message));
    /** Resolves before any timer of the library fires, as a synchronous call returns. */
    const block = async (ms = BLOCK_MS) => {
      clock.pause();
      await timePassed(sim.clock, ms);
      clock.resume();
    };
    const counted = (run) => {
      calls.push(secondOf(run));
      return job(run, { block, clock, sim });
    };
    void pool.schedule('report', pattern, counted, { store });
  }
  return { sim, records, errors, calls };
}

const JOBS = {
  'then does all its work': async ({ signal: _taken }, { block, clock }) => {
    await block();
    await timePassed(clock, 100);
  },
  'returns as soon as it sees the loss': async ({ isLeader }, { block }) => {
    await block();
    isLeader();
  },
};

test.each(Object.entries(JOBS))(
  'a job that blocks beyond the lease and %s fails after two attempts',
  async (_, job) => {
    const { sim, records, errors, calls } = await startPool(job);
    await sim.clock.advance(200_000);
    expect(calls).toHaveLength(2);
    expect(records.record).toMatchObject({
      last: { state: 'failed' },
      error: expect.stringMatching(/blocked event loop/),
    });
    expect(errors).toEqual([expect.stringMatching(/has failed: .*blocked event loop/)]);
  },
);

test('mutant: if the first blocked attempt is not recorded, the run is repeated again and again', async () => {
  const rewrite = (text) => JSON.stringify({ ...JSON.parse(text), blockedAttempt: undefined });
  const { sim, calls } = await startPool(JOBS['then does all its work'], { rewrite });
  await sim.clock.advance(200_000);
  expect(calls.length).toBeGreaterThan(3);
});

test('one blocked attempt is repeated, and does not count against the next run', async () => {
  // The repetition is still running when the blocked attempt returns.
  const job = (run, tools) =>
    run.attempt === 1 ? JOBS['then does all its work'](run, tools) : timePassed(tools.clock, 2 * BLOCK_MS);
  const { sim, records, errors, calls } = await startPool(job, { pattern: every(120) });
  await sim.clock.advance(250_000);
  expect([calls, errors]).toEqual([[3_600, 3_600, 3_720, 3_720], []]);
  expect(records.record).toMatchObject({ last: { attempt: 2, state: 'finished' }, blockedAttempt: 1 });
});

test('a job that returns because of outages is repeated, although it has survived a block', async () => {
  const { sim, records, errors } = await startPool(async ({ attempt, signal }, { block, clock, sim }) => {
    if (attempt > 2) return;
    await block(2_800);
    await timePassed(clock, 6_000);
    expect(signal.aborted).toBe(false);
    for (const id of VOTERS) sim.network.isolate(id);
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
    sim.network.heal();
  });
  await sim.clock.advance(200_000);
  expect([records.record.last, errors]).toMatchObject([{ attempt: 3, state: 'finished' }, []]);
  expect(records.history.join()).not.toContain('blockedAttempt');
});

test('a stored blocked attempt counts for a later leader', async () => {
  const { sim, records, calls } = await startPool(JOBS['then does all its work'], {
    stored: readFileSync(new URL('../fixtures/stored-schedule-blocks/record.json', import.meta.url), 'utf8'),
  });
  await sim.clock.advance(200_000);
  expect([calls.length, records.record.last]).toMatchObject([1, { attempt: 3, state: 'failed' }]);
});
