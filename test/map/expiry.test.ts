// Rule 49, expiry.
import { afterEach, describe, expect, test, vi } from 'vitest';
import { ExpiryClock, ExpiryTimer } from '../../src/map/expiry.ts';
import { MapMachine } from '../../src/map/map-machine.ts';
import { MapStore } from '../../src/map/map-store.ts';
import { Cluster, type Member, type StartOptions } from '../replica/members/cluster.ts';

afterEach(() => void vi.restoreAllMocks());

async function founded(options: StartOptions = {}) {
  const cluster = new Cluster();
  const [a, b, c] = await cluster.found('abc', () => options);
  return { cluster, a, b, c };
}

function shiftWallClock({ clock }: Member, byMs: number): void {
  const wallMs = clock.wallMs.bind(clock);
  vi.spyOn(clock, 'wallMs').mockImplementation(() => wallMs() + byMs);
}

function stopTimers(): void {
  vi.spyOn(ExpiryTimer.prototype, 'update').mockReturnValue(undefined);
}

describe('in an idle cluster', () => {
  async function afterDeadline() {
    const { cluster, a, b } = await founded();
    await cluster.settled(b.map.set('lock', 'b', { ttlMs: 1_000 }));
    const [next, { lastIndex }] = [b.map.watch().next(), a.status];
    await cluster.run(950);
    expect([b.map.peek('lock'), a.status.lastIndex]).toEqual(['b', lastIndex]);
    await cluster.run(200);
    return { value: b.map.peek('lock'), next, entries: a.status.lastIndex - lastIndex };
  }

  test('one entry removes a key at its deadline, and watchers see that it has expired', async () => {
    const { value, next, entries } = await afterDeadline();
    expect([value, entries]).toEqual([undefined, 1]);
    expect((await next).value?.changes).toMatchObject([{ key: 'lock', value: undefined, expired: true }]);
  });

  test("mutant: without the leader's timer the key stays", async () => {
    stopTimers();
    expect((await afterDeadline()).value).toBe('b');
  });
});

test('a new leader removes the keys that the former one has left', async () => {
  const { cluster, a, b } = await founded();
  await cluster.settled(b.map.set('lock', 'b', { ttlMs: 100 }));
  a.kill();
  await cluster.until(() => b.map.peek('lock') === undefined);
  expect(b.map.usage().keys).toBe(1);
});

test('a renewal moves the deadline, keeps the version, and is no change', async () => {
  const { cluster, b } = await founded();
  await cluster.settled(b.map.set('lock', 'b', { ttlMs: 300 }));
  const { version, expiresAtMs } = await cluster.settled(b.map.getEntry('lock'));
  const changes = b.map.changes();
  await cluster.run(200);
  expect(await cluster.settled(b.map.renew('lock', { ttlMs: 9_000, version: version + 1 }))).toBe(false);
  expect(await cluster.settled(b.map.renew('lock', { ttlMs: 300, version }))).toBe(true);
  await cluster.run(200);
  const renewed = await cluster.settled(b.map.getEntry('lock'));
  expect([renewed?.version, renewed?.expiresAtMs > expiresAtMs + 199]).toEqual([version, true]);
  expect((await cluster.settled(changes.next())).value).toStrictEqual({ key: 'lock', value: undefined });
  expect(await cluster.settled(b.map.renew('lock', { ttlMs: 300 }))).toBe(false);
});

test('update() keeps a deadline or sets a new one, and set() clears it', async () => {
  const { cluster, b } = await founded();
  const deadlineAfter = async (call: Promise<unknown>) =>
    (await cluster.settled(call.then(() => b.map.getEntry('count'))))?.expiresAtMs;
  const first = await deadlineAfter(b.map.update('count', () => 1, { ttlMs: 5_000 }));
  expect(first).toBeGreaterThan(cluster.clock.wallMs() + 4_900);
  expect(await deadlineAfter(b.map.update('count', () => 2))).toBe(first);
  expect(await deadlineAfter(b.map.set('count', 3))).toBeUndefined();
});

test("update() to the same value does not renew, so a contender cannot keep a dead holder's lock alive", async () => {
  const { cluster, a, b } = await founded();
  const claim = ({ map }: Member, id: string) =>
    cluster.settled(map.update('lock', (now) => now ?? id, { ttlMs: 500 }));
  expect(await claim(a, 'a')).toBe('a');
  await cluster.run(300);
  expect(await claim(b, 'b')).toBe('a');
  await cluster.run(300);
  expect(await claim(b, 'b')).toBe('b');
});

describe("a key that is due, and that the leader's timer has not removed,", () => {
  async function withDueKey(options?: StartOptions) {
    stopTimers();
    const { cluster, a, b } = await founded(options);
    await cluster.settled(a.map.set('lock', 'a', { ttlMs: 100 }));
    await cluster.run(100);
    expect(b.map.peek('lock')).toBe('a');
    return { cluster, map: b.map };
  }

  test.each([
    ['get()', (map) => map.get('lock'), undefined],
    ['list()', async (map) => (await map.list()).entries.map(({ key }) => key), ['first']],
    ['delete()', (map) => map.delete('lock'), false],
    ['renew()', (map) => map.renew('lock', { ttlMs: 100 }), false],
    [
      'a condition',
      (map) => map.transaction({ conditions: [{ key: 'lock', version: 0 }], writes: [] }),
      { succeeded: true, version: expect.any(Number) },
    ],
  ])('does not exist for %s', async (_name, call, result) => {
    const { cluster, map } = await withDueKey();
    expect(await cluster.settled(call(map))).toEqual(result);
  });

  test('is read without an error on a follower that does not forward proposals', async () => {
    const { cluster, map } = await withDueKey({ forward: false });
    expect(await cluster.settled(map.get('lock'))).toBe('a');
  });

  test('mutant: can be renewed if commands ignore deadlines', async () => {
    const { cluster, map } = await withDueKey();
    vi.spyOn(ExpiryClock.prototype, 'isDue').mockReturnValue(false);
    expect(await cluster.settled(map.renew('lock', { ttlMs: 100 }))).toBe(true);
  });
});

describe('a follower whose clock is a minute ahead', () => {
  async function reads(mutate?: (follower: Member) => void) {
    const { cluster, a, b } = await founded();
    shiftWallClock(b, 60_000);
    await cluster.settled(a.map.set('lock', 'a', { ttlMs: 5_000 }));
    await cluster.run(100);
    mutate?.(b);
    return [await cluster.settled(b.map.get('lock')), await cluster.settled(a.map.get('lock'))];
  }

  test('reads a key for as long as the log has it', async () => {
    expect(await reads()).toEqual(['a', 'a']);
  });

  test('mutant: if it hid the key by that clock, a later read would find it again', async () => {
    const hide = ({ clock }: Member) =>
      vi.spyOn(MapStore.prototype, 'get').mockImplementationOnce(async function (this: MapStore<unknown>, key) {
        const entry = this.machine.get(key);
        return entry?.expiresAtMs > clock.wallMs() ? entry : undefined;
      });
    expect(await reads(hide)).toEqual([undefined, 'a']);
  });
});

describe("after a leader whose clock was a year ahead, the log's time stands still", () => {
  /** Returns how long a key with a time to live of two seconds exists, or six seconds. */
  async function lifetimeMs() {
    const { cluster, a, b } = await founded();
    shiftWallClock(a, 365 * 86_400_000);
    // The jump ends its lease.
    await cluster.run(2_000);
    await cluster.elect(a);
    await cluster.write('future');
    a.kill();
    await cluster.until(() => cluster.hasLeader);
    await cluster.settled(b.map.set('other', 1, { ttlMs: 60_000 }));
    await cluster.run(1_100);
    const startMs = cluster.clock.nowMs();
    await cluster.settled(b.map.set('lock', 'b', { ttlMs: 2_000 }));
    await cluster.until(() => b.map.peek('lock') === undefined || cluster.clock.nowMs() > startMs + 6_000);
    return cluster.clock.nowMs() - startMs;
  }

  test('and keys still expire, never early', async () => {
    expect(await lifetimeMs()).toSatisfy((ms) => ms >= 2_000 && ms < 4_000);
  });

  test('mutant: without ticks no key expires', async () => {
    vi.spyOn(ExpiryClock.prototype, 'tick').mockReturnValue(undefined);
    expect(await lifetimeMs()).toBeGreaterThan(6_000);
  });

  test('mutant: without an extra second, the next tick shortens the life of a key', async () => {
    vi.spyOn(ExpiryClock.prototype, 'deadlineAfter').mockImplementation(function (this: ExpiryClock, ttlMs) {
      return this.logMs + this.aheadMs + ttlMs;
    });
    expect(await lifetimeMs()).toBeLessThan(2_000);
  });

  /** Two leaders propose each tick, and the map is then restored from a snapshot. */
  function secondsCounted(): number {
    const [machine, copy] = [new MapMachine(), new MapMachine()];
    for (const [at, ticks] of [0, 0, 1, 1].entries()) {
      machine.apply({ expire: [], stall: { atMs: 50, ticks } }, { index: at + 1, timeMs: 50, machineVersion: 2 });
    }
    copy.restore(machine.snapshot());
    return copy.aheadMs / 1_000;
  }

  test('and a tick that two leaders propose counts once', () => {
    expect(secondsCounted()).toBe(1);
  });

  test('mutant: unless it names its predecessor, it counts twice', () => {
    const { tick } = ExpiryClock.prototype;
    vi.spyOn(ExpiryClock.prototype, 'tick').mockImplementation(function (this: ExpiryClock) {
      tick.call(this, this.stall);
    });
    expect(secondsCounted()).toBe(3);
  });
});

test('2,500 keys with one deadline expire in commands of at most 1,000', async () => {
  const cluster = new Cluster();
  const [{ map }] = await cluster.found('a');
  const writesOf = (part: number) =>
    Array.from({ length: 125 }, (_, at) => ({ key: `${part}/${at}`, value: 1, ttlMs: 100 }));
  await cluster.settled(
    Promise.all(Array.from({ length: 20 }, (_, part) => map.transaction({ writes: writesOf(part) }))),
  );
  const watcher = map.watch();
  await cluster.until(() => map.usage().keys === 1);
  for (const count of [1_000, 1_000, 500])
    expect((await cluster.settled(watcher.next())).value?.changes.length).toBe(count);
});

test('a recovery keeps the deadlines, and the keys that are due by its time expire', () => {
  const machine = new MapMachine<number>();
  const writes = [100, 900].map((ttlMs) => ({ key: `${ttlMs}`, value: 1, ttlMs }));
  machine.apply({ conditions: [], writes }, { index: 1, timeMs: 1_000, machineVersion: 2 });
  machine.recovered({ index: 70, timeMs: 1_500, machineVersion: 2 });
  machine.apply({ expire: [] }, { index: 71, timeMs: 1_500, machineVersion: 2 });
  expect([...machine.view().entries([''])]).toEqual([{ key: '900', value: 1, version: 70, expiresAtMs: 1_900 }]);
});
