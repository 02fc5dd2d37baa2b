// Whatever is a date follows the system's clock when that is corrected, although the process started before.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { firstTermOf } from '../../src/election/node/options.ts';
import { MemoryJournal } from '../../src/pool/index.ts';
import { LeaderDate } from '../../src/replica/requests/leader-date.ts';
import { systemClock } from '../../src/runtime/clock.ts';
import { joinAndLead } from '../pool/buckets/jetstream/members.ts';
import { PoolSim, VOTERS } from '../pool/pool-sim.ts';
import { Cluster } from '../replica/members/cluster.ts';
import { JetstreamCluster } from '../support/jetstream-cluster.ts';
import { STURDY_PROMISE_MS } from '../support/machine-delays.ts';
import { clockWithWrongDate } from '../support/settable-clock.ts';

const HOUR_MS = 3_600_000;

/** `b` starts with a wrong date, which is then corrected. A lock is taken under one leader, and the other takes over. */
async function lockAcrossLeaders(errorMs: number, adapt = (clock) => clock) {
  // A failover would otherwise hide the error.
  const spy = vi.spyOn(LeaderDate.prototype, 'continueLog').mockImplementation((stamp) => stamp);
  onTestFinished(() => spy.mockRestore());
  const cluster = new Cluster();
  const { clock, correct } = clockWithWrongDate(cluster.clock, errorMs);
  const [a, b] = await cluster.found('abc', (id) => (id === 'b' ? { clock: adapt(clock) } : {}));
  correct();
  const [first, second] = errorMs > 0 ? [a, b] : [b, a];
  await cluster.elect(first);
  await cluster.run(4_000);
  await cluster.settled(a.map.set('lock', 'held', { ttlMs: 3_000 }));
  await cluster.elect(second);
  const before = await cluster.settled(b.map.get('lock'));
  await cluster.run(3_000);
  return [before, a.map.peek('lock')];
}

describe.each([2 * HOUR_MS, -2 * HOUR_MS])('after a date that was wrong by %i ms has been corrected', (errorMs) => {
  test('a key lives for its ttl', async () => {
    expect(await lockAcrossLeaders(errorMs)).toEqual(['held', undefined]);
  });

  test('mutant: with the date from the start of the process, a held lock expires', async () => {
    expect(await lockAcrossLeaders(errorMs, ({ wallTime: _, ...clock }) => clock)).toEqual([undefined, undefined]);
  });

  test('the first term of a node is the date', () => {
    const { clock, correct } = clockWithWrongDate({ ...systemClock, wallMs: () => 1e12, nowMs: () => 0 }, errorMs);
    correct();
    expect(firstTermOf({}, clock)).toBe(1e12);
  });

  test('a token on JetStream is the date', async () => {
    const server = await JetstreamCluster.start(1);
    onTestFinished(() => server[Symbol.asyncDispose]());
    const { clock, correct } = clockWithWrongDate(systemClock, errorMs);
    correct();
    const beforeMs = Date.now();
    const { pool } = await joinAndLead(
      { name: 'p', jetstream: { servers: server.urls }, promiseMs: STURDY_PROMISE_MS, clock },
      'e',
    );
    const token = await vi.waitUntil(() => pool.fencingToken('e'), { timeout: 30_000 });
    expect(token).toBeGreaterThanOrEqual(beforeMs);
    expect(token).toBeLessThanOrEqual(Date.now());
  });
});

test('a member whose date was ahead at its start follows the voters that replace a lost set', async () => {
  const sim = new PoolSim();
  const { clock, correct } = clockWithWrongDate(sim.clock, 2 * HOUR_MS);
  for (const id of VOTERS) await sim.startVoter(id);
  const { pool, job } = await sim.join('m1', { clock });
  void pool.lead('nightly', job.work);
  correct();
  await sim.clock.advance(5_000);
  for (const voter of sim.voters.values()) await sim.run(voter.close());
  await sim.clock.advance(5_000);
  expect(job.runs).toMatchObject([{ isOver: true }]);
  for (const id of VOTERS) await sim.startVoter(id, { directory: new MemoryJournal() });
  await sim.clock.advance(10_000);
  expect(job.isRunning).toBe(true);
});
