/** `lead({ shards })` runs the work once for each shard that a copy leads (rule P12, fair share). */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ShardWork } from '../../../src/pool/index.ts';
import { WorkRegistry } from '../../../src/pool/member/election-work.ts';
import { PoolSim, type SimulatedMember } from '../pool-sim.ts';

const SHARDS = { shards: 30 };

/** The shards on which work runs, by member. */
class Shards {
  readonly running = new Map<string, Set<number>>();
  /** Every moment at which two members worked on one shard. */
  readonly overlaps: string[] = [];

  workOf({ pool }: SimulatedMember): ShardWork {
    const own = new Set<number>();
    this.running.set(pool.member, own);
    return async ({ shard, signal, isLeader }) => {
      for (const [other, shards] of this.running) {
        if (shards.has(shard)) this.overlaps.push(`${shard}: ${other} and ${pool.member}`);
      }
      expect(isLeader()).toBe(true);
      own.add(shard);
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
      own.delete(shard);
    };
  }

  get sizes(): readonly number[] {
    return [...this.running.values()].map(({ size }) => size).sort((one, other) => one - other);
  }

  get all(): number {
    return this.sizes.reduce((sum, size) => sum + size, 0);
  }
}

async function share(...names: readonly string[]) {
  const sim = new PoolSim();
  await sim.startVoters();
  const shards = new Shards();
  const join = async (name: string) => {
    const member = await sim.join(name);
    const over = member.pool.lead(SHARDS, shards.workOf(member));
    return { ...member, over };
  };
  const members = [];
  for (const name of names) members.push(await join(name));
  await sim.clock.advanceUntil(() => shards.all === SHARDS.shards, 10_000);
  return { sim, shards, join, members };
}

test('each instance works on its share, and a new instance gets one too', async () => {
  const { sim, shards, join } = await share('m1', 'm2');
  await join('m3');
  await sim.clock.advanceUntil(() => shards.sizes.join() === '10,10,10', 20_000);
  expect(shards.sizes).toEqual([10, 10, 10]);
  expect(shards.overlaps).toEqual([]);
});

test('an instance that closes hands its shards over within milliseconds, and gets no new ones meanwhile', async () => {
  const { sim, shards, members } = await share('m1', 'm2', 'm3');
  const [first] = members;
  await sim.run(first?.pool.close() ?? Promise.resolve());
  await first?.over;
  const startMs = sim.clock.nowMs();
  await sim.clock.advanceUntil(() => shards.all === SHARDS.shards, 10_000);
  expect(sim.clock.nowMs() - startMs).toBeLessThan(50);
  expect(shards.sizes).toEqual([0, 15, 15]);
  expect(shards.overlaps).toEqual([]);
});

test('an instance that gives its shards up while it campaigns for them leads none without work', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const [one, other] = [await sim.join('m1'), await sim.join('m2')];
  const shards = new Shards();
  const end = new AbortController();
  const over = one.pool.lead(SHARDS, shards.workOf(one), { signal: end.signal }).catch(() => undefined);
  await sim.clock.advanceUntil(() => one.pool.status().elections.some(({ role }) => role === 'standing'), 10_000);
  const told: unknown[] = [];
  one.pool.on('elected', (event) => told.push(event)).on('deposed', (event) => told.push(event));
  end.abort();
  await sim.run(over);
  void other.pool.lead(SHARDS, shards.workOf(other));
  await sim.clock.advanceUntil(() => shards.all === SHARDS.shards, 10_000);
  expect(shards.sizes).toEqual([0, 30]);
  expect(told).toEqual([]);
});

test('work sees which shards its instance leads, and one of them can be given away', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const one = await sim.join('m1');
  let led: () => readonly number[] = () => [];
  const work: ShardWork = async ({ ledShards, signal }) => {
    led = ledShards;
    await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
  };
  void one.pool.lead({ shards: 3, name: 'tenant' }, work);
  await sim.clock.advanceUntil(() => led().length === 3, 10_000);
  expect(led()).toEqual([0, 1, 2]);
  const two = await sim.join('m2');
  const shards = new Shards();
  void two.pool.lead({ shards: 3, name: 'tenant' }, shards.workOf(two));
  await sim.clock.advance(500);
  await sim.run(one.pool.stepDown('tenant.1'));
  await sim.clock.advanceUntil(() => shards.all === 1, 1_000);
  expect([...(shards.running.get('m2') ?? [])]).toEqual([1]);
  expect(led()).toEqual([0, 2]);
});

test('a shard that is given away stays away, though all instances have their share: another one comes in its place', async () => {
  const sim = new PoolSim();
  await sim.startVoters();
  const shards = new Shards();
  const one = await sim.join('m1');
  for (const member of [one, await sim.join('m2'), await sim.join('m3')])
    void member.pool.lead(SHARDS, shards.workOf(member));
  await sim.clock.advance(5_000);
  const [shard] = shards.running.get('m1') ?? [];
  await sim.run(one.pool.stepDown(`shard.${shard}`));
  await sim.clock.advance(2_000);
  expect(shards.running.get('m1')).not.toContain(shard);
  expect([shards.sizes, shards.overlaps]).toEqual([[10, 10, 10], []]);
});

test('work that fails on one shard ends all of them, and another instance leads them', async () => {
  const { sim, shards, join } = await share('m1');
  const bad = await sim.join('bad');
  const running = new Set<number>();
  const over = bad.pool.lead(SHARDS, async ({ shard, signal }) => {
    running.add(shard);
    if (running.size === 5) throw new Error(`shard ${shard} is broken`);
    await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
    running.delete(shard);
  });
  const failure = over.catch((error: unknown) => error);
  expect(await sim.run(failure)).toMatchObject({ code: 'WORK_FAILED' });
  expect(running.size).toBe(1);
  await sim.clock.advanceUntil(() => shards.all === SHARDS.shards, 1_000);
  expect(shards.all).toBe(SHARDS.shards);
  void join;
});

test('an instance on which everything fails does not get one shard after the other', async () => {
  const { sim, shards } = await share('m1', 'm2');
  const bad = await sim.join('bad');
  let runs = 0;
  const fail = (): never => {
    runs += 1;
    throw new Error('no disk');
  };
  void bad.pool.lead(SHARDS, fail, { retry: { firstPauseMs: 60_000 } });
  await sim.clock.advance(30_000);
  expect(runs).toBeGreaterThan(0);
  expect(runs).toBeLessThanOrEqual(11);
  expect(shards.all).toBe(SHARDS.shards);
});

test('lead() with a signal gives the shards up when that aborts, and may be called again', async () => {
  const { sim, shards } = await share('m1');
  const two = await sim.join('m2');
  const leaving = new AbortController();
  const over = two.pool.lead(SHARDS, shards.workOf(two), { signal: leaving.signal });
  const ended = over.catch((reason: unknown) => reason);
  await sim.clock.advanceUntil(() => shards.sizes.join() === '15,15', 20_000);
  await expect(two.pool.lead(SHARDS, shards.workOf(two))).rejects.toMatchObject({ code: 'INVALID_OPTION' });
  leaving.abort('enough');
  expect(await sim.run(ended)).toBe('enough');
  await sim.clock.advanceUntil(() => shards.sizes.join() === '0,30', 1_000);
  void two.pool.lead(SHARDS, shards.workOf(two));
  await sim.clock.advanceUntil(() => shards.sizes.join() === '15,15', 20_000);
  expect(shards.sizes).toEqual([15, 15]);
});

test.each([
  ['numbered', { shards: 2 }],
  ['named', { name: 'shard', shards: ['0', '1'] }],
])('%s shards: work that outlasts drainTimeoutMs blocks its shard for the next lead()', async (_, shards) => {
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool } = await sim.join('m1', { drainTimeoutMs: 100 });
  const starts: string[] = [];
  let finish = (): void => undefined;
  const work: ShardWork = async ({ shard }) => {
    starts.push(String(shard));
    if (String(shard) === '0') await new Promise<void>((resolve) => (finish = resolve));
  };
  const leaving = new AbortController();
  const ended = pool.lead(shards, work, { signal: leaving.signal }).catch((reason: unknown) => reason);
  await sim.clock.advanceUntil(() => starts.length === 2, 10_000);
  leaving.abort('enough');
  expect(await sim.run(ended)).toBe('enough');
  starts.length = 0;
  void pool.lead(shards, work);
  await sim.clock.advance(2_000);
  expect([starts, pool.isLeader('shard.0')]).toEqual([['1'], false]);
  finish();
  await sim.clock.advance(1_000);
  expect(starts).toEqual(['1', '0']);
  finish();
});

test('a member remembers a removed shard only until its work has returned', async () => {
  const spy = vi.spyOn(WorkRegistry.prototype, 'getOrCreate');
  onTestFinished(() => spy.mockRestore());
  const remembered = () => [...spy.mock.contexts.at(-1).shardEnds.keys()];
  const sim = new PoolSim();
  await sim.startVoters();
  const { pool } = await sim.join('m1', { drainTimeoutMs: 100 });
  let finish = (): void => undefined;
  const work = ({ shard }) => (shard === 'slow' ? new Promise<void>((resolve) => (finish = resolve)) : undefined);
  const leaving = new AbortController();
  const ended = pool.lead({ name: 'job', shards: ['slow'] }, work, { signal: leaving.signal }).catch(() => undefined);
  await sim.clock.advanceUntil(() => pool.isLeader('job.slow'), 10_000);
  for (const name of ['a', 'b', 'c']) {
    pool.setShards('job', [name]);
    await sim.clock.advanceUntil(() => pool.isLeader(`job.${name}`), 10_000);
  }
  expect(remembered()).toEqual(['job.slow', 'job.c']);
  leaving.abort();
  await sim.run(ended);
  expect(remembered()).toEqual(['job.slow']);
  finish();
  await sim.clock.advance(1);
  expect(remembered()).toEqual([]);
});

test.each([
  [{ shards: 0 }, 'shards is 0: a whole number from 1 to 1000000'],
  [{ shards: 3, name: 'a b' }, 'election is "a b"'],
  [{ shards: 3, of: 'a' }, 'of'],
])('lead(%o) is refused', async (wanted, text) => {
  const sim = new PoolSim();
  const { pool } = await sim.join('m1');
  await expect(pool.lead(wanted, () => undefined)).rejects.toThrow(text);
});
