/**
 * `lead()` works on a pool as it does on a `Node` (docs/guide/elections.md), and only one member leads at a time (rule P4,
 * promise; rule P5, lease).
 */
import { describe, expect, test } from 'vitest';
import type { Clock } from '../../../src/runtime/clock.ts';
import { NodeClock } from '../../../src/testing/clock/node-clock.ts';
import { recordWarnings } from '../../support/warnings.ts';
import { ELECTION, Job, PoolSim, VOTERS } from '../pool-sim.ts';

test('one of three members leads, and does its work with the fencing token', async () => {
  const sim = new PoolSim();
  const { leader, others } = await sim.elect('m1', 'm2', 'm3');
  expect(leader.job.runs).toEqual([{ term: leader.pool.fencingToken(ELECTION), isOver: false }]);
  for (const { pool, job } of others) {
    expect(pool.isLeader(ELECTION)).toBe(false);
    expect(pool.fencingToken(ELECTION)).toBeUndefined();
    expect(job.runs).toEqual([]);
  }
});

test('when a leader dies another one leads, with a greater token, and never two at a time', async () => {
  const sim = new PoolSim();
  const { leader, others } = await sim.elect('m1', 'm2', 'm3');
  const token = leader.pool.fencingToken(ELECTION) ?? 0;
  sim.network.isolate(leader.pool.member);
  const startMs = sim.clock.nowMs();
  const next = await sim.untilLed(leader);
  expect(sim.clock.nowMs() - startMs).toBeLessThan(600);
  expect(others).toContain(next);
  expect(next.pool.fencingToken(ELECTION)).toBeGreaterThan(token);
  expect(leader.pool.isLeader(ELECTION)).toBe(false);
  expect(leader.told).toEqual([`elected ${ELECTION}`, `deposed ${ELECTION} leaseExpired`]);
  expect(leader.job.isRunning).toBe(false);
});

test('a leader that was stopped knows that it does not lead any more as soon as it runs again, before any event', async () => {
  const sim = new PoolSim();
  const { leader } = await sim.elect('m1', 'm2');
  leader.clock.pause();
  await sim.untilLed(leader);
  expect(leader.told).toEqual([`elected ${ELECTION}`]);
  expect(leader.pool.isLeader(ELECTION)).toBe(false);
});

test('stepDown() lets the work end, and another member leads within milliseconds', async () => {
  const sim = new PoolSim();
  const { leader } = await sim.elect('m1', 'm2', 'm3');
  await sim.run(leader.pool.stepDown(ELECTION));
  expect(leader.job.isRunning).toBe(false);
  const startMs = sim.clock.nowMs();
  await sim.untilLed(leader);
  expect(sim.clock.nowMs() - startMs).toBeLessThan(50);
  // The former leader has its turn again.
  const next = await sim.untilLed(leader);
  await sim.clock.advance(2_000);
  await sim.run(next.pool.close());
  expect(await sim.untilLed(next)).toBeDefined();
});

test('one signal ends lead() for dozens of elections and groups of shards, and Node warns of no leak', async () => {
  const warnings = recordWarnings();
  const sim = new PoolSim();
  const { leader } = await sim.elect('m1');
  const abort = new AbortController();
  const { signal } = abort;
  const reason = new Error('enough');
  const ends = Array.from({ length: 12 }, (_, index) => [
    leader.pool.lead(`e${index}`, new Job().work, { signal }),
    leader.pool.lead({ shards: 2, name: `group-${index}x` }, new Job().work, { signal }),
  ]).flat();
  const settled = Promise.allSettled(ends);
  await sim.clock.advance(100);
  abort.abort(reason);
  expect(await sim.run(settled)).toEqual(ends.map(() => ({ status: 'rejected', reason })));
  expect(await warnings()).toEqual([]);
});

test('close() ends the work while the lease still holds, hands over, and ends lead()', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool } = await sim.join('m1');
  const held: boolean[] = [];
  const leading = pool.lead(ELECTION, async ({ signal, isLeader }) => {
    await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
    held.push(isLeader());
  });
  await sim.clock.advanceUntil(() => pool.isLeader(ELECTION), 10_000);
  const { pool: second, job } = await sim.join('m2');
  void second.lead(ELECTION, job.work);
  await sim.clock.advance(1_000);
  const startMs = sim.clock.nowMs();
  await sim.run(pool.close());
  await leading;
  expect(held).toEqual([true]);
  await sim.clock.advanceUntil(() => job.isRunning, 1_000);
  expect(sim.clock.nowMs() - startMs).toBeLessThan(50);
  await expect(pool.lead(ELECTION, job.work)).rejects.toMatchObject({ code: 'POOL_CLOSED' });
});

test('after everything has closed, no timer is left', async () => {
  const sim = new PoolSim();
  await sim.elect('m1', 'm2');
  await sim.end();
  await sim.clock.advance(1_000);
  expect(sim.clock.pendingTimers).toBe(0);
});

test('a member needs a single timer, whether it leads no election or two', async () => {
  const sim = new PoolSim();
  const clock = new NodeClock(sim.clock);
  const live = new Set<object>();
  let most = 0;
  const counting: Clock = {
    isSimulated: true,
    nowMs: () => clock.nowMs(),
    wallMs: () => clock.wallMs(),
    afterPendingInput: (callback) => clock.afterPendingInput(callback),
    setTimer(delayMs, callback) {
      const key = {};
      live.add(key);
      most = Math.max(most, live.size);
      const end = () => live.delete(key);
      const timer = clock.setTimer(delayMs, () => {
        end();
        callback();
      });
      return {
        cancel() {
          end();
          timer.cancel();
        },
      };
    },
  };
  await sim.elect('m1');
  const { pool, job } = await sim.join('m2', { clock: counting });
  void pool.lead(ELECTION, job.work);
  await sim.clock.advance(3_000);
  expect([live.size, most]).toEqual([1, 1]);
  void pool.lead('other', job.work);
  await sim.clock.advanceUntil(() => pool.isLeader('other'), 10_000);
  await sim.clock.advance(1_000);
  expect([live.size, most]).toEqual([1, 1]);
});

describe('work that throws', () => {
  async function failingLeader(sim: PoolSim, retry: boolean) {
    await sim.startVoters();
    const { pool, errors } = await sim.join('m1');
    let fail = (_error: Error): void => undefined;
    let runs = 0;
    const work = () => {
      runs += 1;
      return new Promise<void>((_resolve, reject) => {
        fail = reject;
      });
    };
    const over = pool.lead(ELECTION, work, { retry });
    await sim.clock.advanceUntil(() => runs === 1, 10_000);
    const second = await sim.join('m2');
    void second.pool.lead(ELECTION, second.job.work);
    await sim.clock.advance(1_000);
    fail(new Error('no database'));
    return { pool, errors, over, second, runs: () => runs };
  }

  test('ends lead() with WORK_FAILED: another member leads, and this one does not come back', async () => {
    const sim = new PoolSim();
    const { pool, over, second } = await failingLeader(sim, false);
    await expect(sim.run(over)).rejects.toMatchObject({
      code: 'WORK_FAILED',
      message: expect.stringContaining('no database'),
    });
    await sim.clock.advanceUntil(() => second.job.isRunning, 100);
    await sim.run(second.pool.close());
    await sim.clock.advance(3_000);
    expect(pool.isLeader(ELECTION)).toBe(false);
  });

  test('with retry is reported, and tried again after a pause, when this member has its turn', async () => {
    const sim = new PoolSim();
    const { errors, second, runs } = await failingLeader(sim, true);
    await sim.clock.advanceUntil(() => second.job.isRunning, 100);
    expect(errors).toEqual([expect.objectContaining({ code: 'WORK_FAILED' })]);
    await sim.clock.advance(1_500);
    await sim.run(second.pool.close());
    await sim.clock.advanceUntil(() => runs() === 2, 100);
  });
});

test('a lead() that is aborted gives the election up, once its work has returned', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool, job } = await sim.join('m1');
  const abort = new AbortController();
  const leading = pool.lead(ELECTION, job.work, { signal: abort.signal });
  await sim.clock.advanceUntil(() => job.isRunning, 10_000);
  const second = await sim.join('m2');
  void second.pool.lead(ELECTION, second.job.work);
  await sim.clock.advance(1_000);
  abort.abort(new Error('enough'));
  await expect(sim.run(leading)).rejects.toThrow('enough');
  expect(job.isRunning).toBe(false);
  await sim.clock.advanceUntil(() => second.job.isRunning, 100);
  expect(pool.status().elections).toEqual([]);
});

test('a hundred elections that are joined at once end no leadership', async () => {
  const sim = new PoolSim();
  const { leader } = await sim.elect('m1');
  const deposed: string[] = [];
  leader.pool.on('deposed', ({ election }) => deposed.push(election));
  for (let more = 0; more < 100; more++) void leader.pool.lead(`more-${more}`, new Job().work);
  await sim.clock.advance(3_000);
  expect(deposed).toEqual([]);
  expect(leader.pool.status().elections.filter(({ role }) => role === 'leading')).toHaveLength(101);
});

test('two elections of one pool have separate leaders and tokens', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool } = await sim.join('m1');
  const jobs = [new Job(), new Job()];
  void pool.lead('a', jobs[0]?.work ?? (() => undefined));
  void pool.lead('b.c', jobs[1]?.work ?? (() => undefined));
  await sim.clock.advanceUntil(() => jobs.every((job) => job.isRunning), 10_000);
  expect(pool.status()).toMatchObject({
    pool: 'orders',
    name: 'm1',
    voters: VOTERS.map((voter) => ({ voter })),
    elections: [
      { election: 'a', role: 'leading', work: 'running' },
      { election: 'b.c', role: 'leading', work: 'running' },
    ],
    errors: {},
  });
});

// `graft run` derives its margins from `leaseMs`, and stops its program if they exceed the time that is left.
test('while one voter has a longer promiseMs, leaseMs is a lease that the member really gets', async () => {
  const sim = new PoolSim();
  for (const id of VOTERS) await sim.startVoter(id, { promiseMs: id === 'v1' ? 8_000 : 1_000 });
  const { pool } = await sim.join('m1');
  void pool.lead('nightly', ({ signal }) => new Promise((resolve) => signal.addEventListener('abort', resolve)));
  await sim.clock.advance(20_000);
  const { leaseMs, elections } = pool.status();
  expect(elections[0].leaseLeftMs).toBeGreaterThan(leaseMs / 2);
});
