// What voters report about work without a candidate, in simulated time.
import { expect, test } from 'vitest';
import { overviewOf } from '../../../src/pool/client/pool-overview.ts';
import { ORPHANED_FOR_MS } from '../../../src/pool/core/orphans.ts';
import { OrphanTracker } from '../../../src/pool/voter/orphan-tracker.ts';
import { ReportBuilder } from '../../../src/pool/voter/reports.ts';
import { rounds } from '../../support/rounds.ts';
import { ELECTION, PoolSim } from '../pool-sim.ts';

async function orphanedIn(sim: PoolSim) {
  await sim.clock.advance(3_000);
  return [...sim.voters.values()].map((voter) => voter.status().pools[0]?.orphaned ?? []);
}
const onAll = (...names: readonly string[]) => [names, names, names];

test('an election is orphaned only once its last candidate is dead, and until that is back', async () => {
  const sim = new PoolSim();
  const { leader, others } = await sim.elect('a', 'b');
  leader.clock.pause();
  expect(await orphanedIn(sim)).toEqual(onAll());
  others[0].clock.pause();
  expect(await orphanedIn(sim)).toEqual(onAll(ELECTION));
  leader.clock.resume();
  expect(await orphanedIn(sim)).toEqual(onAll());
});

test('an election is orphaned if its leader closes and the other candidate is drained', async () => {
  const sim = new PoolSim();
  const { leader, others } = await sim.elect('a', 'b');
  await sim.run(others[0].pool.drain());
  expect(await orphanedIn(sim)).toEqual(onAll());
  await sim.run(leader.pool.close());
  expect(await orphanedIn(sim)).toEqual(onAll(ELECTION));
  await sim.run(others[0].pool.close());
  expect(await orphanedIn(sim)).toEqual(onAll());
});

test.each([0, 3_000])('a close after a pause of %i ms retires all shards', async (pauseMs) => {
  const sim = new PoolSim();
  const { pool, job, clock } = (await sim.elect('a')).leader;
  // With --all, the releases do not fit into one heartbeat.
  const shards = rounds({ quick: 20, all: 1_100 });
  void pool.lead({ shards }, job.work);
  await sim.clock.advanceUntil(() => job.runs.length > shards, 30_000);
  clock.pause();
  await sim.clock.advance(pauseMs);
  clock.resume();
  await sim.run(pool.close());
  expect((await orphanedIn(sim)).map(({ length }) => length)).toEqual([0, 0, 0]);
});

test.each([
  [1, undefined],
  [2, ['backup']],
])('if %i of three voters report an orphan, the overview has %j', async (count, expected) => {
  const sim = new PoolSim();
  await sim.elect('a');
  const reports = [...sim.voters.values()].map((voter, index) => {
    const own = voter.status();
    const status = () => (index < count ? { ...own, pools: [{ ...own.pools[0], orphaned: ['backup'] }] } : own);
    return new ReportBuilder({ status, nowMs: () => 0, directoryOf: () => undefined }).answer(1, 'orders');
  });
  expect(overviewOf('orders', reports).orphaned).toEqual(expected);
});

test('a dead leader is forgotten a week after its last heartbeat, or first if there are too many elections', () => {
  const leaders = ([election]) => [{ session: Number(election), elections: [{ election }] }];
  const tracker = new OrphanTracker({ directoryOf: () => ({ leaders, members: () => [] }) }, 2);
  const lead = (session: number, nowMs: number) =>
    tracker.receive('orders', { session, claims: [{ election: String(session), kind: 'leads' }] }, nowMs);
  const orphanedAt = (nowMs: number) => tracker.addTo({ pool: 'orders', elections: [] }, nowMs).orphaned;
  lead(1, 0);
  lead(2, 0);
  tracker.receive('orders', { session: 1, claims: [] }, 10);
  lead(3, 20);
  expect([9, 10, 20].map((ms) => orphanedAt(ORPHANED_FOR_MS + ms))).toEqual([['1', '3'], ['3'], undefined]);
});
