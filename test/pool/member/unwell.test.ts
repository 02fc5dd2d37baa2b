// Rules P15 and J15, unwell members: whole pools in simulated time, each story also without the rule that it needs.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { GroupLedger } from '../../../src/pool/core/balance/group-ledger.ts';
import { Fitness } from '../../../src/pool/core/fitness.ts';
import { BucketElections } from '../../../src/pool/core/jetstream/bucket-elections.ts';
import { Elections } from '../../../src/pool/core/voter/elections.ts';
import { Service } from '../../verification/simulation/balance/service.ts';
import { ELECTION, PoolSim } from '../pool-sim.ts';

const CUT = Number.POSITIVE_INFINITY;
afterEach(() => void vi.restoreAllMocks());

/** A third member joins over a route that is slow, but good enough for a lease. Counts the starts of work once it should have its share. */
async function joinSlowly(backend, inMs: number) {
  const service = new Service({ seed: 1, backend, shards: 24, drainMs: 20, badShards: 0 });
  await service.startBackend();
  for (let count = 0; count < 2; count++) await service.start();
  await service.untilBalanced();
  service.setDelay(await service.start(), { inMs });
  await service.clock.advance(service.settleMs + 7_000);
  service.starts = 0;
  await service.clock.advance(2_000);
  return { spread: service.spread, starts: service.starts };
}

test('voters wait for a slow member that was outrun; mutant: otherwise, the others hand shards over forever', async () => {
  expect(await joinSlowly('voters', 300)).toEqual({ spread: [8, 8, 8], starts: 0 });
  vi.spyOn(Elections.prototype, 'noteCandidacy').mockReturnValue();
  expect((await joinSlowly('voters', 300)).starts).toBeGreaterThan(10);
});

test.each([1_500, CUT])("members name the servers' disks if JetStream takes %d ms to respond", async (inMs) => {
  const options = { backend: 'jetstream', shards: 12, drainMs: 0, badShards: 0, mayReport: ['BUCKET_SILENT'] };
  const service = new Service({ seed: 1, ...options });
  await service.startBackend();
  for (let count = 0; count < 2; count++) await service.start();
  await service.untilBalanced();
  for (const instance of service.instances) service.setDelay(instance, { inMs });
  await service.clock.advance(10_000);
  for (const { errors } of service.instances) expect(errors[0].message).toContain('disks');
});

describe.each([
  { backend: 'voters', code: 'VOTERS_SILENT', lateMs: 400 },
  { backend: 'jetstream', code: 'BUCKET_SILENT', lateMs: 1_500 },
])('three members share 12 shards on $backend', ({ backend, code, lateMs }) => {
  async function start() {
    const service = new Service({ seed: 1, backend, shards: 12, drainMs: 0, badShards: 0, mayReport: [code] });
    await service.startBackend();
    for (let count = 0; count < 3; count++) await service.start();
    await service.untilBalanced();
    await service.clock.advance(service.settleMs);
    service.starts = 0;
    return { service, unwell: service.instances[0], advance: (ms: number) => service.clock.advance(ms) };
  }

  test.each([
    ['receives late', { inMs: lateMs }, /too late to keep a lease/],
    ['sends late', { outMs: lateMs }, /too late to keep a lease/],
    ['does both', { inMs: lateMs, outMs: lateMs }, /too late to keep a lease/],
    ['cannot receive', { inMs: CUT }, /this member's connection/],
  ])('one that %s leaves its share to the others, says why, and gets it back', async (_, delays, reason) => {
    const { service, unwell, advance } = await start();
    service.setDelay(unwell, delays);
    await advance(3 * service.promiseMs);
    expect(service.spread).toEqual([0, 6, 6]);
    service.starts = 0;
    await advance(8_000);
    expect([service.spread, service.starts]).toEqual([[0, 6, 6], 0]);
    const error = expect.objectContaining({ code, message: expect.stringMatching(reason) });
    expect(service.instances.map(({ errors }) => errors)).toEqual([[error], [], []]);

    service.setDelay(unwell, {});
    expect(await service.untilBalanced()).toBeLessThan(10_000);
    expect(service.violation).toBeUndefined();
  });

  test('mutant: if a late member asks for its share, shards stay without a leader', async () => {
    vi.spyOn(Fitness.prototype, 'lapse').mockReturnValue();
    const { service, unwell, advance } = await start();
    service.setDelay(unwell, { inMs: lateMs, outMs: lateMs });
    await advance(6 * service.promiseMs);
    expect(service.spread.reduce((sum, count) => sum + count)).toBeLessThan(12);
  });

  test('a round trip of 200 ms is not late', async () => {
    const { service, unwell, advance } = await start();
    service.setDelay(unwell, { inMs: 100, outMs: 100 });
    await advance(8_000);
    expect([service.spread, service.starts, unwell.errors]).toEqual([[4, 4, 4], 0, []]);
  });

  test.each([0.3, 0.5])('one that joins with %f of that delay gets its share, and shards stop moving', async (part) => {
    expect(await joinSlowly(backend, part * lateMs)).toEqual({ spread: [8, 8, 8], starts: 0 });
  });

  /** Counts the starts of work during the last two of six bad spells. The good spells outlast the settling delay. */
  async function flap({ isDrained = false } = {}) {
    const { service, unwell, advance } = await start();
    if (isDrained) await service.drain(unwell);
    for (let round = 0; round < 6; round++) {
      if (round === 4) service.starts = 0;
      service.setDelay(unwell, { inMs: lateMs });
      await advance(2 * service.promiseMs);
      service.setDelay(unwell, {});
      await advance(1.5 * service.settleMs);
    }
    return { service, unwell };
  }

  test('a route that keeps changing stops moving shards', async () => {
    const { service, unwell } = await flap();
    expect([service.spread, service.starts]).toEqual([[0, 6, 6], 0]);
    expect(unwell.errors.map(({ message }) => message)).toContainEqual(expect.stringContaining('repeatedly'));
    expect(await service.untilBalanced()).toBeLessThan(2 * service.settleMs);
  });

  test('a drained member does not report its backoff', async () => {
    const { unwell } = await flap({ isDrained: true });
    expect(unwell.errors.join()).not.toContain('repeatedly');
  });

  test('mutant: without the backoff, it keeps moving them', async () => {
    vi.spyOn(Fitness.prototype, 'nextBackoffMs').mockReturnValue(0);
    expect((await flap()).service.starts).toBeGreaterThanOrEqual(12);
  });

  test('after each of three outages of all members, every shard starts once, without waiting for a backoff', async () => {
    const { service, advance } = await start();
    for (let round = 1; round <= 3; round++) {
      for (const instance of service.instances) service.setDelay(instance, { inMs: CUT, outMs: CUT });
      await advance(3 * service.promiseMs);
      for (const instance of service.instances) service.setDelay(instance, {});
      expect(await service.untilBalanced()).toBeLessThan(1_000);
      await advance(service.settleMs + 1_000);
      expect(service.starts).toBe(12 * round);
    }
    expect(service.instances.flatMap(({ errors }) => errors).join()).not.toContain('too late');
  });

  /** Two of the three members relapse together. Returns the spread while their backoffs last. */
  async function relapseTogether() {
    const { service, advance } = await start();
    for (let round = 0; round < 3; round++) {
      for (const instance of service.instances.slice(1)) service.setDelay(instance, { inMs: lateMs });
      await advance(3 * service.promiseMs);
      for (const instance of service.instances) service.setDelay(instance, {});
      await advance(1.6 * service.settleMs);
    }
    return service.spread;
  }

  test('if most members relapse, their backoffs do not count', async () => {
    expect(await relapseTogether()).toEqual([4, 4, 4]);
  });

  test('mutant: if they count, one member keeps all shards', async () => {
    vi.spyOn(GroupLedger.prototype, 'areMostUnsteady').mockReturnValue(false);
    expect(await relapseTogether()).toEqual([12, 0, 0]);
  });

  /** Returns the spread after a member has crashed and restarted so often. */
  async function crash(times: number) {
    const { service, advance } = await start();
    for (let count = 0; count < times; count++) {
      service.kill(service.instances.at(-1));
      await advance(50);
      await service.start();
      await advance(1.4 * service.promiseMs);
    }
    return service.spread;
  }

  test('a restarted member inherits the shards after one crash, but not in a crash loop', async () => {
    expect(await crash(1)).toEqual([4, 4, 4]);
    expect(await crash(8)).toEqual([6, 6, 0]);
  });

  test('mutant: without that rule, the crash loop keeps them', async () => {
    vi.spyOn(GroupLedger.prototype, 'noteExpiry').mockReturnValue();
    expect(await crash(8)).toEqual([4, 4, 4]);
  });
});

test.each([
  ['another member takes over from a leader in a crash loop', false],
  ['mutant: without that rule, the crash loop keeps the election', true],
])('on voters, %s', async (_, isMutant) => {
  if (isMutant) vi.spyOn(Elections.prototype, 'expire').mockReturnValue();
  const sim = new PoolSim();
  let { leader } = await sim.elect('m1', 'm2');
  const { member } = leader.pool;
  for (let count = 0; count < 2; count++) {
    leader.clock.pause();
    const { pool, job } = await sim.join(member);
    void pool.lead(ELECTION, job.work);
    leader = await sim.untilLed(leader);
  }
  expect(leader.pool.member === member).toBe(isMutant);
});

test.each([
  ['another member takes over from a leader whose lease keeps expiring', false],
  ['mutant: without that rule, the leader resumes every time', true],
])('on JetStream, %s', async (_, isMutant) => {
  if (isMutant) vi.spyOn(BucketElections.prototype, 'giveWay').mockReturnValue();
  const service = new Service({ seed: 1, backend: 'jetstream', shards: 2, drainMs: 0, badShards: 0 });
  for (let count = 0; count < 2; count++) void (await service.start()).pool.lead(ELECTION, () => undefined);
  await service.clock.advance(5_000);
  const findLeader = () => service.instances.find(({ pool }) => pool.isLeader(ELECTION));
  const leader = findLeader();
  const leaders = [];
  for (let count = 0; count < 3; count++) {
    leader.clock.pause();
    await service.clock.advance(
      leader.pool.status().elections.find(({ election }) => election === ELECTION).leaseLeftMs + 1,
    );
    leader.clock.resume();
    await service.clock.advance(2_000);
    leaders.push(findLeader().name);
  }
  expect(leaders.map((name) => name === leader.name)).toEqual([true, true, isMutant]);
});

test.each([
  ['members that relapse together resume their elections', false],
  ['mutant: if each blames itself, the election stays vacant while they give way', true],
])('on JetStream, %s', async (_, isMutant) => {
  if (isMutant) vi.spyOn(Fitness.prototype, 'excuseRelapses').mockReturnValue();
  const service = new Service({ seed: 1, backend: 'jetstream', shards: 2, drainMs: 0, badShards: 0 });
  const { pool } = await service.start();
  void pool.lead(ELECTION, () => undefined);
  await service.start();
  await service.clock.advance(5_000);
  const resumed = [];
  for (let count = 0; count < 3; count++) {
    for (const { clock } of service.instances) clock.pause();
    await service.clock.advance(service.promiseMs);
    for (const { clock } of service.instances) clock.resume();
    await service.clock.advance(1_000);
    resumed.push(pool.isLeader(ELECTION));
    await service.clock.advance(3_000);
  }
  expect(resumed).toEqual([true, true, !isMutant]);
});

test('on JetStream, a member that hands over 100 shards does not scan its elections for each of them at every step', async () => {
  const service = new Service({ seed: 1, backend: 'jetstream', shards: 200, drainMs: 0, badShards: 0 });
  await service.start();
  await service.untilBalanced();
  const scans = vi.spyOn(BucketElections.prototype, 'isHandingOver', 'get');
  const steps = vi.spyOn(BucketElections.prototype, 'endLapsed');
  await service.start();
  await service.untilBalanced();
  expect(service.spread).toEqual([100, 100]);
  expect(scans.mock.calls.length).toBeLessThan(steps.mock.calls.length);
});

test('the backoff doubles up to a minute, and is forgotten after a minute without a lapse', () => {
  const fitness = new Fitness();
  let nowMs = 0;
  const backoffs = [0, 0, 0, 0, 0, 0, 59_000, 0, 60_000].map((fitForMs) => {
    nowMs += fitness.backoffMs + fitForMs;
    fitness.lapse(nowMs, 3_000);
    fitness.recover(nowMs);
    return fitness.backoffMs / 1_000;
  });
  expect(backoffs).toEqual([0, 3, 6, 12, 24, 48, 60, 60, 0]);
});
