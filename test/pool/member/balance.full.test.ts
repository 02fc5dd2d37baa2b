// Rules P12 and J9 (fair share) with real pools in simulated time, on both backends.
import { describe, expect, test } from 'vitest';
import { Service, type ServicePlan } from '../../verification/simulation/balance/service.ts';

describe.each(['voters', 'jetstream'] as const)('on %s', (backend) => {
  async function serviceOf(count: number, plan: Partial<ServicePlan> = {}, maxMoves = 1_000): Promise<Service> {
    const service = new Service({ seed: 1, backend, shards: 24, drainMs: 2_000, badShards: 0, ...plan });
    await service.startBackend();
    for (let index = 0; index < count; index++) {
      await service.start({ maxMoves });
      await service.clock.advance(300);
    }
    await service.untilBalanced();
    return service;
  }

  test('instances that start together get even shares without a move', async () => {
    const { spread, starts } = await serviceOf(4);
    expect([spread, starts]).toEqual([[6, 6, 6, 6], 24]);
  });

  test('five new instances have their shares after the settling delay and one drain, with the fewest moves', async () => {
    const service = await serviceOf(1);
    for (let index = 0; index < 5; index++) await service.start();
    expect(await service.untilBalanced()).toBeLessThan(service.settleMs + 2_500);
    expect([service.starts - 24, service.violation]).toEqual([20, undefined]);
  });

  test('maxMoves limits how many shards stop at a time', async () => {
    const service = await serviceOf(1, { drainMs: 300 }, 3);
    await service.start();
    await service.untilBalanced();
    expect([service.spread, service.mostStopping]).toEqual([[12, 12], 3]);
  });

  test('a shard that always fails neither stops the balancing nor moves another', async () => {
    const service = await serviceOf(1, { badShards: 1 });
    await service.start();
    expect(await service.untilBalanced()).toBeLessThan(service.settleMs + 2_500);
    await service.clock.advance(10_000);
    expect([service.spread, service.starts - 23]).toEqual([[12, 11], 11]);
  });

  test('an instance on which all work fails gets one shard after each pause, and its share when it recovers', async () => {
    const service = await serviceOf(1, { drainMs: 10 });
    const sick = await service.start({ isSick: true });
    await service.clock.advance(service.settleMs + 5_000);
    const before = service.starts;
    await service.clock.advance(12_000);
    // After the pauses of 4 and 8 s, a shard starts there and then back on the healthy instance.
    expect([service.starts - before, service.spread]).toEqual([4, [24, 0]]);
    sick.isSick = false;
    await service.untilBalanced();
    expect([service.spread, service.violation]).toEqual([[12, 12], undefined]);
  });

  test('the shards of a crashed instance are led within promiseMs and a tenth', async () => {
    const service = await serviceOf(3);
    await service.clock.advance(700);
    for (const victim of service.instances.slice(0, 1)) service.kill(victim);
    expect(await service.untilBalanced()).toBeLessThanOrEqual(service.promiseMs * 1.1);
    expect(service.starts - 24).toBe(8);
  });

  test('no shard waits for an instance that has closed before it led any', async () => {
    const service = await serviceOf(2, { groups: [4, 4, 4, 4, 4, 4], drainMs: 10 });
    const idle = await service.start();
    await service.clock.advance(1_000);
    expect(idle.working.size).toBe(0);
    await service.stop(idle);
    await service.stop(service.instances[0]);
    await service.untilBalanced();
    expect(service.spread).toEqual([24]);
    expect(service.longestGapMs).toBeLessThan(50);
  });

  test('an instance whose leases have all expired has its share back after the settling delay and two drains', async () => {
    const service = await serviceOf(1);
    const [{ clock } = await service.start()] = service.instances;
    await service.clock.advance(service.settleMs);
    for (let index = 0; index < 2; index++) await service.start();
    await service.clock.advance(1_000);
    clock.pause();
    await service.clock.advance(service.promiseMs * 1.3);
    clock.resume();
    await service.clock.advance(20);
    expect(service.spread).toEqual([0, 12, 12]);
    // Voters learn of the first drain's end with one heartbeat, and advise the others with the next.
    expect(await service.untilBalanced()).toBeLessThan(service.settleMs + 2 * 2_000 + 300);
  });

  test('while instances disagree on the count, each shard is divided among those that have it', async () => {
    const service = await serviceOf(2, { shards: 12, drainMs: 10 });
    await service.start({ shards: 24 });
    await service.untilBalanced();
    await service.clock.advance(5_000);
    expect([service.spread, service.starts - 12]).toEqual([[4, 4, 16], 16]);
  });

  test('eight groups of three shards are even in total after a scale-out and a crash, with the fewest moves', async () => {
    const service = await serviceOf(3, { groups: Array(8).fill(3) });
    await service.clock.advance(1_000);
    for (let index = 0; index < 3; index++) await service.start();
    expect(await service.untilBalanced()).toBeLessThan(service.settleMs + 2_500);
    expect([service.spread, service.starts - 24]).toEqual([[4, 4, 4, 4, 4, 4], 12]);
    for (const victim of service.instances.slice(0, 1)) service.kill(victim);
    await service.clock.advance(service.settleMs + 2_500);
    expect([service.spread.toSorted(), service.starts - 36, service.isBalanced]).toEqual([[4, 5, 5, 5, 5], 4, true]);
  });

  test('an instance that steps down from a shard gets one of another group instead', async () => {
    const service = await serviceOf(2, { groups: [1, 1, 1, 1], drainMs: 10 });
    await service.clock.advance(service.settleMs);
    for (const { pool, working } of service.instances) {
      const [[shard], { starts }] = [working, service];
      await service.settled(pool.stepDown(`topic${shard}x.0`));
      await service.clock.advance(service.settleMs);
      expect([working.has(shard), service.spread, service.starts - starts]).toEqual([false, [2, 2], 2]);
    }
  });

  test('shards in a group of its own count toward the total of an instance', async () => {
    const service = await serviceOf(1, { groups: [1, 1, 1, 1, 1, 1, 3], drainMs: 10 });
    for (let index = 0; index < 2; index++) await service.start({ groups: [0, 1, 2, 3, 4, 5] });
    await service.clock.advance(2 * service.settleMs);
    expect([service.spread, service.starts - 9]).toEqual([[3, 3, 3], 6]);
  });

  test.each([
    ['group', 100, (index: number) => ({ shards: 1, name: `queue${index}` }), '100 groups of shards at most'],
    ['election', 1_000, (index: number) => `job${index}`, '1000 elections at most'],
  ])('one %s too many is rejected, and the others are unaffected', async (_, max, wantedOf, text) => {
    const service = await serviceOf(1, { shards: 1 });
    const [{ pool } = await service.start()] = service.instances;
    const ends = new AbortController();
    const lead = (index: number) => {
      const [wanted, options] = [wantedOf(index), { signal: ends.signal }];
      const work = () => undefined;
      return typeof wanted === 'string' ? pool.lead(wanted, work, options) : pool.lead(wanted, work, options);
    };
    // The service leads one group itself.
    const count = max === 100 ? 99 : max;
    const accepted = Promise.allSettled(Array.from({ length: count }, (_, index) => lead(index)));
    await expect(lead(count)).rejects.toMatchObject({ code: 'POOL_FULL', message: expect.stringContaining(text) });
    await service.clock.advance(service.promiseMs);
    expect([service.spread, service.starts, service.violation]).toEqual([[1], 1, undefined]);
    ends.abort('enough');
    expect(await service.settled(accepted)).toEqual(Array(count).fill({ status: 'rejected', reason: 'enough' }));
  });
});

test.each([1, 2, 3, 4])(
  'after a restart of NATS, members on JetStream start each shard once: seed %i',
  async (seed) => {
    const service = new Service({ seed, backend: 'jetstream', shards: 24, drainMs: 2_000, badShards: 0 });
    for (let index = 0; index < 4; index++) await service.start();
    await service.clock.advance(8_000 + 450 * seed);
    service.bucket.restart(4_000, 500);
    await service.clock.advance(4_500);
    expect(await service.untilBalanced()).toBeLessThan(3_000);
    expect([service.starts - 24, service.violation]).toEqual([24, undefined]);
  },
);

test('on JetStream, a crash soon after a restart of NATS moves only the shards of that instance', async () => {
  const service = new Service({ seed: 1, backend: 'jetstream', shards: 64, drainMs: 2_000, badShards: 0 });
  for (let index = 0; index < 4; index++) await service.start();
  await service.clock.advance(8_000);
  service.bucket.restart(4_000, 100);
  await service.clock.advance(4_100);
  await service.untilBalanced();
  await service.clock.advance(2_000);
  const { starts } = service;
  for (const victim of service.instances.slice(0, 1)) service.kill(victim);
  await service.untilBalanced();
  expect([service.starts - starts, service.spread.toSorted()]).toEqual([16, [21, 21, 22]]);
});

test('on JetStream, drain() right after a presence notice moves only the shards of that instance', async () => {
  const service = new Service({ seed: 1, backend: 'jetstream', shards: 13, drainMs: 10, badShards: 0 });
  for (let index = 0; index < 2; index++) await service.start();
  const { pool } = await service.start();
  await service.clock.advance(service.settleMs + 2_000);
  const [, , moves] = service.spread;
  // A further group makes it send a notice.
  void pool.lead({ name: 'other', shards: 1 }, () => undefined);
  await service.clock.advance(5);
  await service.settled(pool.drain());
  await service.clock.advance(1_000);
  expect([service.starts - 13, service.spread.toSorted()]).toEqual([moves, [0, 6, 7]]);
});

test('maxMoves of 0 is rejected', async () => {
  const service = new Service({ seed: 1, backend: 'voters', shards: 1, drainMs: 0, badShards: 0 });
  const { pool } = await service.start();
  await expect(pool.lead({ shards: 2, name: 'other', maxMoves: 0 }, () => undefined)).rejects.toMatchObject({
    code: 'INVALID_OPTION',
    message: expect.stringContaining('maxMoves is 0'),
  });
});
