// `schedules` of a pool on voters and of a replica, in simulated time.
import { expect, onTestFinished, test, vi } from 'vitest';
import { mapScheduleStore } from '../../src/replica/index.ts';
import { Schedules } from '../../src/schedule/schedules.ts';
import { SimulatedMaps } from '../map/simulated-maps.ts';
import { PoolSim } from '../pool/pool-sim.ts';
import { EPOCH_MS, every, MemoryStores, secondOf } from './stage.ts';

async function startPool() {
  const [sim, store, seconds, retired] = [new PoolSim(), new MemoryStores(), [] as number[], new AbortController()];
  await sim.startVoters();
  const job = (run) => seconds.push(secondOf(run)) === 1 && Promise.reject(new Error('down'));
  for (const name of ['a', 'b']) {
    const { pool } = await sim.join(name);
    pool.schedule('report', every(10), job, { store, signal: retired.signal }).catch(() => undefined);
  }
  const until = (second: number) => sim.clock.advance(second * 1_000 - sim.clock.nowMs());
  await until(15);
  const follower = sim.members.find(({ pool }) => !pool.isLeader('report')).pool;
  return { sim, store, seconds, retired, until, follower, job };
}

test('a member that does not lead sees the failure, and pauses, backfills and resumes', async () => {
  const { sim, seconds, until, follower } = await startPool();
  expect(await sim.run(follower.schedules.list())).toMatchObject([
    { name: 'report', error: 'down', nextMs: EPOCH_MS + 20_000 },
  ]);
  await sim.run(follower.schedules.pause('report'));
  await until(35);
  expect(await sim.run(follower.trigger('report', { scheduledAt: '2024-01-01T01:00:30+01:00' }))).toEqual(
    new Date(EPOCH_MS + 30_000),
  );
  await sim.run(follower.schedules.resume('report'));
  await until(41);
  expect(seconds).toEqual([10, 30, 20, 40]);
  expect(await sim.run(follower.schedules.runs('report'))).toMatchObject([
    { state: 'finished' },
    { state: 'finished' },
    { isManual: true },
    { error: 'down' },
  ]);
});

test('with skipMissed, a member that does not lead drops the times of a pause, and sees that they were skipped', async () => {
  const { sim, seconds, until, follower } = await startPool();
  await sim.run(follower.schedules.pause('report'));
  await until(35);
  await expect(follower.schedules.resume('report', { skipMissed: 'yes' })).rejects.toMatchObject({
    code: 'INVALID_OPTION',
  });
  await sim.run(follower.schedules.resume('report', { skipMissed: true }));
  await until(41);
  expect(seconds).toEqual([10, 40]);
  expect((await sim.run(follower.schedules.runs('report')))[1]).toMatchObject({
    state: 'skipped',
    atMs: EPOCH_MS + 20_000,
    reason: 'dropped',
  });
});

test.each([
  ['2024-01-01T00:00:05', /with its zone/],
  ['2024-01-01', /with its zone/],
  ['2023-02-30T00:00Z', /with its zone/],
  [new Date(Number.NaN), /scheduledAt/],
  [EPOCH_MS, /scheduledAt/],
  ['2024-01-02T00:00Z', /in the future/],
])('the time %j is refused', async (scheduledAt, message) => {
  const { sim, follower } = await startPool();
  await expect(sim.run(follower.trigger('report', { scheduledAt }))).rejects.toMatchObject({
    ...{ code: 'INVALID_OPTION', schedule: 'report' },
    message: expect.stringMatching(message),
  });
});

test('a misspelled name fails at once, with the right one', async () => {
  const { sim, follower } = await startPool();
  for (const call of [follower.trigger.bind(follower), follower.schedules.pause, follower.schedules.runs]) {
    await expect(sim.run(call('reprot'))).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringMatching(/did you mean report\?/),
    });
  }
  expect(sim.clock.nowMs()).toBeLessThan(16_000);
});

test('a schedule is removed only once nobody has it, and then begins afresh, also if it was paused', async () => {
  const { sim, store, seconds, retired, until, follower, job } = await startPool();
  const { pool: admin } = await sim.join('admin');
  await sim.run(admin.schedules.pause('report'));
  await expect(sim.run(admin.schedules.remove('report', { store }))).rejects.toThrow(/still has it/);
  retired.abort();
  await until(20);
  await expect(sim.run(admin.schedules.remove('report'))).rejects.toThrow(/pass its store/);
  await expect(sim.run(admin.schedules.remove('other', { store }))).rejects.toThrow(/there is no schedule other/);
  for (const _ of ['once', 'again']) await sim.run(admin.schedules.remove('report', { store }));
  await until(55);
  void follower.schedule('report', every(10), job, { store });
  await until(61);
  expect(seconds).toEqual([10, 60]);
  expect(await sim.run(admin.schedules.runs('report'))).toHaveLength(1);
});

test.each([
  ['hands it over', (worker) => worker.stepDown('report')],
  ['is drained', (worker) => worker.drain()],
])('a schedule is not removed while its only member %s', async (_what, leave) => {
  const [sim, store] = [new PoolSim(), new MemoryStores()];
  await sim.startVoters();
  const [{ pool: worker }, { pool: admin }] = [await sim.join('worker'), await sim.join('admin')];
  void worker.schedule('report', every(10), () => undefined, { store });
  await sim.clock.advance(15_000);
  await sim.run(admin.schedules.pause('report'));
  await sim.run(leave(worker));
  await expect(sim.run(admin.schedules.remove('report', { store }))).rejects.toThrow(/still has it/);
  expect(await store.read('report')).toContain('pausedMs');
});

test('a similar name is looked for only if a removal fails, since many removals would block the owner', async () => {
  const [sim, store, compared] = [new PoolSim(), new MemoryStores(), vi.spyOn(Schedules.prototype, 'names')];
  onTestFinished(() => compared.mockRestore());
  await sim.startVoters();
  const [{ pool }, tenant] = [await sim.join('a'), (id: string) => ({ id, pattern: '@daily' })];
  void pool.schedule({ name: 'digest', schedules: ['acme', 'globex'].map(tenant) }, () => undefined, { store });
  await sim.clock.advance(15_000);
  pool.setSchedules('digest', [tenant('globex')]);
  await sim.run(pool.schedules.remove('digest.acme', { store }));
  expect(compared).not.toHaveBeenCalled();
  await expect(sim.run(pool.schedules.remove('digest.golbex', { store }))).rejects.toThrow(/mean digest.globex\?/);
  await expect(sim.run(pool.schedules.runs('digest.golbex'))).rejects.toThrow(/mean digest.globex\?/);
});

test('the leader of a replica has the same calls and the event, and a follower says who leads', async () => {
  const world = new SimulatedMaps();
  const maps = await world.start();
  const events = [];
  const calls = maps.map((map) => {
    map.on('run', (event) => events.push(event));
    return map.replica.schedule('report', every(10), () => undefined, { store: mapScheduleStore(map) });
  });
  await world.clock.advanceUntil(() => events.length === 1, 30_000);
  const [leader, follower] = [true, false].map(
    (leads) => maps.find(({ replica }) => replica.election.isLeader() === leads).replica,
  );
  await world.settled(leader.schedules.pause('report'));
  await world.clock.advance(25_000);
  await world.settled(leader.trigger('report', { scheduledAt: new Date(EPOCH_MS) }));
  await world.clock.advance(1_000);
  expect(events).toMatchObject([{ isManual: false }, { atMs: EPOCH_MS, isManual: true, instance: leader.election.id }]);
  expect(await leader.schedules.list()).toMatchObject([{ pausedMs: expect.any(Number) }]);
  expect(await leader.schedules.runs('report')).toHaveLength(2);
  await expect(follower.schedules.resume('report')).rejects.toThrow(/call resume\(\) on the leader/);
  await expect(leader.schedules.pause('reprot')).rejects.toThrow(/did you mean report/);
  await world.settled(Promise.all([...maps.map((map) => map.close()), ...calls]));
});

test('a Date in place of the options is refused, and not taken for a plain trigger', async () => {
  const { follower } = await startPool();
  await expect(follower.trigger('report', new Date(EPOCH_MS))).rejects.toThrow(
    /give it an object, { signal, scheduledAt }/,
  );
});
