// examples/recipes/key-locks.ts on real replicas, in simulated time. `npm run check:package` runs it on `graft kv`.
import { getEventListeners } from 'node:events';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { KeyLocks, type Lock } from '../../../examples/recipes/key-locks.ts';
import { GraftError } from '../../../src/index.ts';
import { NodeClock, seededRng } from '../../../src/testing/index.ts';
import { Cluster, type Member } from '../../replica/members/cluster.ts';

const TTL_MS = 3_000;

beforeEach(() => {
  const rng = seededRng(1);
  const jitter = vi.spyOn(Math, 'random').mockImplementation(() => rng.next());
  return () => jitter.mockRestore();
});

/** The locks of a replica's process. `changes` replaces methods of its map. */
function locksOf({ map, clock }: Pick<Member, 'map' | 'clock'>, changes = {}): KeyLocks {
  const store = { get: map.get.bind(map), renew: map.renew.bind(map), transaction: map.transaction.bind(map) };
  return new KeyLocks({ ...store, ...changes }, { ttlMs: TTL_MS, clock });
}

async function founded() {
  const cluster = new Cluster();
  const [a, b, c] = await cluster.found('abc');
  const acquire = (member, changes?) => cluster.settled(locksOf(member, changes).acquire('k'));
  return { cluster, a, b, c, acquire };
}

function sleep(clock, delayMs: number): Promise<void> {
  return new Promise((resolve) => clock.setTimer(delayMs, resolve));
}

test('two callers in one process take turns on one key, and do not block another key', async () => {
  const { cluster, b } = await founded();
  const locks = locksOf(b);
  const [first, refused, other] = await cluster.settled(
    Promise.all(['k', 'k', 'x'].map((key) => locks.tryAcquire(key))),
  );
  expect([first.isHeld(), refused, other.isHeld()]).toEqual([true, undefined, true]);
  const waiting = locks.acquire('k');
  await cluster.run(500);
  await cluster.settled(first.release());
  const second = await cluster.clock.settled(waiting, 200);
  expect([first.isHeld(), first.lost.aborted, second.token > first.token]).toEqual([false, true, true]);
});

describe('many waiters of one process', () => {
  test('get a key in order, for two writes each', async () => {
    const { cluster, b } = await founded();
    const transaction = vi.fn((request) => b.map.transaction(request));
    const locks = locksOf(b, { transaction });
    const [callers, served] = [[...Array(20).keys()], [] as number[]];
    const work = async (caller: number) => {
      const lock = await locks.acquire('k');
      served.push(caller);
      await sleep(b.clock, 14);
      await lock.release();
    };
    await cluster.settled(Promise.all(callers.map(work)));
    expect([served, transaction.mock.calls.length]).toEqual([callers, 40]);
  });

  test('leave the key to another process in between', async () => {
    const { cluster, b, c, acquire } = await founded();
    const locks = locksOf(b);
    const work = async () => {
      const lock = await locks.acquire('k');
      await sleep(b.clock, 14);
      await lock.release();
      return lock.token;
    };
    const tokens = Promise.all(Array.from({ length: 20 }, work));
    await cluster.run(10);
    const other = await acquire(c);
    await cluster.settled(other.release());
    expect(other.token).toBeLessThan((await cluster.settled(tokens)).at(-1));
  });

  test.each([0, 1])('keep their order when waiter %d gives up', async (leaving) => {
    const { cluster, b, c, acquire } = await founded();
    const holder = await acquire(c);
    const locks = locksOf(b);
    const controllers = Array.from({ length: 4 }, () => new AbortController());
    const served: number[] = [];
    const waits = controllers.map(async ({ signal }, caller) => {
      const lock = await locks.acquire('k', { signal });
      served.push(caller);
      await lock.release();
    });
    await cluster.run(250);
    controllers[leaving].abort(new Error('gave up'));
    await expect(waits[leaving]).rejects.toThrow('gave up');
    await cluster.settled(Promise.allSettled([holder.release(), ...waits]));
    expect(served).toEqual([1 - leaving, 2, 3]);
  });

  test('all fail with the first request in an outage, and can try again after it', async () => {
    const { cluster, b } = await founded();
    const transaction = vi.fn((request) => b.map.transaction(request));
    transaction.mockRejectedValueOnce(new GraftError('NO_LEADER', 'no leader'));
    const locks = locksOf(b, { transaction });
    const codes = Array.from({ length: 3 }, () =>
      locks.acquire('k').then(
        (lock) => lock.release(),
        ({ code }) => code,
      ),
    );
    expect(await cluster.settled(Promise.all(codes))).toEqual(Array(3).fill('NO_LEADER'));
    expect((await cluster.settled(locks.acquire('k'))).isHeld()).toBe(true);
  });
});

test('renewals keep a lock through a failed request and the loss of the leader', async () => {
  const { cluster, a, b, c, acquire } = await founded();
  let calls = 0;
  const renew = (...args) => (++calls === 1 ? Promise.reject(new GraftError('BUSY', 'busy')) : b.map.renew(...args));
  const lock = await acquire(b, { renew });
  a.kill();
  await cluster.run(3 * TTL_MS);
  expect([lock.isHeld(), await cluster.settled(locksOf(c).tryAcquire('k'))]).toEqual([true, undefined]);
});

test('a partitioned holder is told before another gets the lock, and its next wait fails', async () => {
  const { cluster, a, b, acquire } = await founded();
  const lock = await acquire(a);
  cluster.cutOff(a);
  await acquire(b);
  expect(lock.lost.reason.message).toBe('the lock locks/k was not renewed in time');
  await expect(acquire(a)).rejects.toMatchObject({ code: 'NO_LEADER' });
});

test.each(['pause', 'suspend'])('after a %s, a holder knows of its loss before any timer runs', async (stop) => {
  const { b, c, acquire } = await founded();
  const lock = await acquire(b);
  b.clock[stop]();
  await acquire(c);
  b.clock.resume();
  expect([lock.lost.aborted, lock.isHeld()]).toEqual([false, false]);
});

describe('a holder whose entry has been replaced', () => {
  async function story(changesOf = (_map) => ({})) {
    const { cluster, b, c, acquire } = await founded();
    const old = await acquire(b, changesOf(b.map));
    await cluster.settled(c.map.delete('locks/k'));
    await acquire(c);
    await cluster.run(TTL_MS / 2);
    const isOldHeld = old.isHeld();
    await cluster.settled(old.release());
    return { isOldHeld, entry: await cluster.settled(c.map.get('locks/k')) };
  }

  test("neither renews nor releases its successor's lock", async () => {
    expect(await story()).toEqual({ isOldHeld: false, entry: 'locked' });
  });

  test('mutant: without conditions on the version, it does both', async () => {
    const unconditional = (map) => ({
      renew: (key, { ttlMs }) => map.renew(key, { ttlMs }),
      transaction: ({ writes }) => map.transaction({ writes }),
    });
    expect(await story(unconditional)).toEqual({ isOldHeld: true, entry: undefined });
  });
});

test('a grant that arrives after its lease is not handed out', async () => {
  const { cluster, b } = await founded();
  const transaction = (request) => b.map.transaction(request).finally(() => sleep(b.clock, TTL_MS));
  expect(await cluster.settled(locksOf(b, { transaction }).tryAcquire('k'))).toBeUndefined();
});

test('a slow renewal counts from its request', async () => {
  const { cluster, b, c, acquire } = await founded();
  const renew = (...args) =>
    b.map.renew(...args).finally(() => {
      cluster.cutOff(b);
      return sleep(b.clock, TTL_MS / 2);
    });
  const lock = await acquire(b, { renew });
  await acquire(c);
  expect(lock.isHeld()).toBe(false);
});

test('after an unknown outcome, a waiter gets the lock once the orphaned entry has expired', async () => {
  const { b, acquire } = await founded();
  let orphan: number | undefined;
  const transaction = async (request) => {
    const result = await b.map.transaction(request);
    if (orphan !== undefined) return result;
    orphan = result.version;
    throw new GraftError('OUTCOME_UNKNOWN', 'the response was lost');
  };
  expect((await acquire(b, { transaction })).token).toBeGreaterThan(orphan);
});

test.each(['writing', 'polling'])('a wait that is aborted while %s ends at once, and leaves no lock', async (phase) => {
  const { cluster, b, c, acquire } = await founded();
  const holder = phase === 'polling' ? await acquire(c) : undefined;
  const controller = new AbortController();
  const waiting = locksOf(b).acquire('k', { signal: controller.signal });
  await cluster.run(phase === 'polling' ? 250 : 1);
  controller.abort(new Error('gave up'));
  await expect(waiting).rejects.toThrow('gave up');
  void holder?.release();
  await cluster.run(300);
  expect(c.map.peek('locks/k')).toBeUndefined();
});

test('released locks leave no entries, timers or listeners, and those of a crashed holder expire', async () => {
  const { cluster, a, b } = await founded();
  const before = { usage: a.map.usage(), timers: cluster.clock.pendingTimers };
  const clock = new NodeClock(cluster.clock);
  const locks = locksOf({ map: b.map, clock });
  const { signal } = new AbortController();
  for (let key = 0; key < 30; key++) {
    await cluster.settled(locks.acquire(`${key}`, { signal }).then((lock) => lock.release()));
  }
  expect([a.map.usage(), getEventListeners(signal, 'abort')]).toEqual([before.usage, []]);
  // The replicas' own timers vary by a few.
  expect(cluster.clock.pendingTimers).toBeLessThan(before.timers + 10);
  await cluster.settled(locks.acquire('k'));
  clock.kill();
  await cluster.run(TTL_MS + 100);
  expect(a.map.usage()).toEqual(before.usage);
});

test.each([10, 1_000.5, Infinity])('a ttlMs of %d is refused', (ttlMs) => {
  expect(() => new KeyLocks({}, { ttlMs })).toThrow(`ttlMs is ${ttlMs}`);
});

describe('six callers in three processes, with partitions, pauses and lost messages', () => {
  async function story(seed: number, isHeld: (lock: Lock) => boolean) {
    const { cluster, a, b, c } = await founded();
    const rng = seededRng(seed);
    const granted: { lock: Lock; member: Member }[] = [];
    let mostHolders = 0;
    const call = async (member: Member) => {
      const lock = await locksOf(member).acquire('k');
      granted.push({ lock, member });
      mostHolders = Math.max(mostHolders, granted.filter((each) => isHeld(each.lock)).length);
      await sleep(member.clock, rng.next() * TTL_MS * 0.5);
      await lock.release();
    };
    const keepCalling = async (member: Member) => {
      while (true) {
        await call(member).catch((error) => expect(['NO_LEADER', 'NO_ANSWER']).toContain(error.code));
        await sleep(member.clock, 200);
      }
    };
    for (const member of [a, a, b, b, c, c]) void keepCalling(member);
    cluster.drop(() => rng.next() < 0.02);
    for (const fault of ['pause', 'cut off the holder', 'suspend', 'cut off the leader']) {
      const count = granted.length;
      await cluster.until(() => granted.length > count + 1 && cluster.hasLeader);
      const member = fault === 'cut off the leader' ? cluster.leader : granted.at(-1).member;
      const heal = fault.startsWith('cut off') ? cluster.cutOff(member) : member.clock[fault]();
      await cluster.run(TTL_MS * (1.5 + rng.next()));
      heal?.();
      member.clock.resume();
    }
    return { mostHolders, tokens: granted.map(({ lock }) => lock.token) };
  }

  test.each([1, 2])('hold the lock one at a time, with rising tokens (seed %d)', async (seed) => {
    const { mostHolders, tokens } = await story(seed, (lock) => lock.isHeld());
    expect(mostHolders).toBe(1);
    expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other));
  });

  test('mutant: holders that rely on timers alone overlap', async () => {
    expect((await story(1, (lock) => !lock.lost.aborted)).mostHolders).toBe(2);
  });
});
