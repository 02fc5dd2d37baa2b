// The memory of a host's groups is bounded as a whole (docs/internals/groups.md, rule G12, bounds).
import { buffer } from 'node:stream/consumers';
import { afterEach, expect, test, vi } from 'vitest';
import { CacheSweeper } from '../../src/host/capacity/cache-sweeper.ts';
import { HostDisk } from '../../src/host/capacity/host-disk.ts';
import { HostHeaps } from '../../src/host/capacity/host-heaps.ts';
import { Replica, ReplicatedMap } from '../../src/replica/index.ts';
import { verdictOf } from '../support/verdict.ts';
import { Hosts, startKeepingDriver } from './hosts.ts';
import { shellOf } from './shells.ts';

afterEach(() => void vi.restoreAllMocks());

/** Writes 300 entries while host `c` is down, and lets the group rest. */
async function usedGroup() {
  const hosts = await Hosts.start({ start: startKeepingDriver });
  await hosts.create(1);
  await hosts.untilResting();
  hosts.kill('c');
  for (let count = 1; count <= 300; count++) await hosts.settle(hosts.host('a').peek('g0').set('count', count));
  await hosts.clock.advance(11_000);
  const held = hosts.ids.map((id) => {
    const { replicator } = shellOf(hosts.host(id).peek('g0').driver).group;
    const last = replicator.position.index;
    return { cache: replicator.recent(last, 0) !== undefined, log: replicator.termOf(last - 2) !== undefined };
  });
  return { hosts, held };
}

test('an idle group drops its cache and log on leader and follower, and a host that was down catches up', async () => {
  const { hosts, held } = await usedGroup();
  expect(held).toEqual(new Array(2).fill({ cache: false, log: false }));
  hosts.kill('a');
  await Promise.all([hosts.start('a'), hosts.start('c')]);
  for (const id of hosts.ids) expect(await hosts.get(id, 'g0', 'count')).toBe(300);
});

test('mutant: without the sweep, an idle group keeps both', async () => {
  vi.spyOn(CacheSweeper.prototype, 'applied').mockReturnValue();
  expect((await usedGroup()).held).toEqual(new Array(2).fill({ cache: true, log: true }));
});

/** Starts three hosts with a map and a group `own` of another machine. The test says how full their heaps are. */
async function withHeaps() {
  const heaps = {};
  const start = (options, name) => {
    heaps[options.id] = options.rpc.environment.limits.heaps;
    const chunks = [];
    const apply = (text) => void chunks.push(Buffer.from(text));
    const machine = { apply, snapshot: () => chunks, restore: (all) => void chunks.splice(0, Infinity, ...all) };
    if (name === 'steady') return Replica.start({ ...options, machine: { ...machine, apply: () => undefined } });
    if (name === 'bounded') return ReplicatedMap.start({ ...options, maxBytes: 10_000_000 });
    return name === 'own' ? Replica.start({ ...options, machine }) : ReplicatedMap.start(options);
  };
  const hosts = await Hosts.start({ start });
  await hosts.create(1);
  const host = hosts.host('a');
  const own = await hosts.settle(host.open('own'));
  await hosts.untilResting();
  const fill = async (id, usage, limitBytes = 65_536) => {
    heaps[id].measured(id, { usage, limitBytes });
    await hosts.clock.advance(200);
  };
  const outcome = (call) => hosts.settle(call.then(() => 'ok').catch(({ code }) => code));
  return { hosts, host, map: host.peek('g0'), own, fill, outcome };
}

test('the verdict names a full heap until it has room, and the status shows its usage', async () => {
  const { hosts, fill } = await withHeaps();
  const verdict = () => verdictOf(hosts.ids.map((id) => hosts.host(id).election.status()));
  await fill('c', 0.75);
  expect(verdict()).toMatch(/^degraded; the heap is nearly full on c,/);
  expect(hosts.host('c').status().heapUsage).toBe(0.75);
  await fill('c', 0.25);
  expect(verdict()).toBe('healthy');
});

test.each(['a', 'c'])('while the heap of %s is full, host a refuses only growth, and resumes later', async (id) => {
  const { hosts, host, map, own, fill, outcome } = await withHeaps();
  const backup = await hosts.settle(host.snapshot('g0').then(buffer));
  const grow = async () => [
    await outcome(map.set('new', 1)),
    await outcome(own.propose('x'.repeat(300))),
    await outcome(host.open('new')),
    await outcome(host.restore('restored', backup)),
  ];
  await fill(id, 0.7);
  expect(await grow()).toEqual(['MAP_FULL', 'BUSY', 'BUSY', 'BUSY']);
  await expect(hosts.settle(map.set('new', 1))).rejects.toThrow(`the heap of host ${id} is nearly full`);
  expect(await outcome(own.propose('delete'))).toBe('ok');
  await fill(id, 0.76);
  expect(await outcome(own.propose('delete'))).toBe('BUSY');
  expect(await outcome(map.set('name', 'ab'))).toBe('ok');
  expect(await hosts.get('a', 'g0', 'name')).toBe('ab');
  expect(await outcome(map.delete('name'))).toBe('ok');
  await fill(id, 0.5);
  expect(await grow()).toEqual(['ok', 'ok', 'ok', 'ok']);
  await fill(id, 0.9);
  expect(await outcome(host.remove('own'))).toBe('ok');
});

test('a full host does not stop groups that are placed elsewhere, nor any group once it has died', async () => {
  const { hosts, host, map, fill, outcome } = await withHeaps();
  await fill('c', 0.9);
  const elsewhere = await hosts.settle(host.open('elsewhere', { voters: ['a', 'b'] }));
  expect([await outcome(elsewhere.set('new', 1)), await outcome(map.set('new', 1))]).toEqual(['ok', 'MAP_FULL']);
  hosts.kill('c');
  await hosts.clock.advance(10_100);
  expect(await outcome(map.set('new', 1))).toBe('ok');
});

test('mutant: if hosts ignore the shortage in beats, a full follower has to grow', async () => {
  vi.spyOn(HostHeaps.prototype, 'received').mockReturnValue();
  const { hosts, map, fill } = await withHeaps();
  await fill('c', 0.9);
  await hosts.settle(map.set('new', 1));
  expect(await hosts.get('c', 'g0', 'new')).toBe(1);
});

test.each([
  ['map', 'MAP_FULL'],
  ['own', 'BUSY'],
])(
  'a program whose other data fills the heap can write to a small %s group, until that is large',
  async (kind, code) => {
    const { map, own, fill, outcome } = await withHeaps();
    const value = 'x'.repeat(10_000);
    const growAt = async (usage, key) => {
      await fill('a', usage, 8 * 1_048_576);
      return await outcome(kind === 'map' ? map.set(key, value) : own.propose(value));
    };
    expect([await growAt(0.7, 'a'), await growAt(0.85, 'b'), await growAt(0.92, 'c')]).toEqual(['ok', 'ok', code]);
    for (let key = 0; key < 30; key++) await growAt(0.5, `k${key}`);
    expect(await growAt(0.85, 'd')).toBe(code);
  },
);

test.each(['a', 'c'])('as the heap of %s fills, default maps stop growing before the other groups do', async (id) => {
  const { hosts, host, map, own, fill, outcome } = await withHeaps();
  const bounded = await hosts.settle(host.open('bounded'));
  const growAt = async (usage) => {
    await fill(id, usage);
    const key = `${usage}`;
    return [
      await outcome(map.set(key, 1)),
      await outcome(bounded.set(key, 1)),
      await outcome(own.propose('x'.repeat(300))),
    ];
  };
  expect(await growAt(0.62)).toEqual(['MAP_FULL', 'ok', 'ok']);
  expect(await growAt(0.68)).toEqual(['MAP_FULL', 'MAP_FULL', 'BUSY']);
});

test('a long log causes no refusal until the heap has really grown by half of what is left', async () => {
  const { host, own, fill, outcome } = await withHeaps();
  const writeAt = async (usage) => {
    await fill('a', usage, 16 * 1_048_576);
    return await outcome(own.propose('x'.repeat(100_000)));
  };
  for (let count = 0; count < 8; count++) expect(await writeAt(0.76)).toBe('ok');
  expect(await outcome(host.open('new'))).toBe('ok');
  expect([await writeAt(0.79), await writeAt(0.85)]).toEqual(['ok', 'BUSY']);
});

test.each([
  ['steady', 'ok'],
  ['own', 'BUSY'],
])('if the heap fills while the %s group has a long log, its snapshot decides: %s', async (name, expected) => {
  const { hosts, host, fill, outcome } = await withHeaps();
  vi.spyOn(HostDisk.prototype, 'compact').mockReturnValue();
  const group = await hosts.settle(host.open(name));
  for (let count = 0; count < 8; count++) await hosts.settle(group.propose('x'.repeat(100_000)));
  for (let count = 0; count < 2; count++) await fill('a', 0.78, 16 * 1_048_576);
  expect(await outcome(group.propose('small'))).toBe(expected);
});

test('a full heap causes no snapshot of a group that may be too large to serialize in what is left', async () => {
  const { hosts, own, fill } = await withHeaps();
  vi.spyOn(HostDisk.prototype, 'compact').mockReturnValue();
  for (let count = 0; count < 16; count++) await hosts.settle(own.propose('x'.repeat(100_000)));
  await fill('a', 0.78, 16 * 1_048_576);
  expect(await hosts.snapshotsOf('a')).toEqual([]);
});

test.each([
  ['still grows', 500_000, 'BUSY'],
  ['has stopped growing', 1, 'ok'],
])('a large machine in a tight heap that %s', async (_what, addedBytes, expected) => {
  const { hosts, own, fill, outcome } = await withHeaps();
  vi.spyOn(HostDisk.prototype, 'compact').mockReturnValue();
  for (const bytes of [500_000, addedBytes]) {
    await hosts.settle(own.propose('x'.repeat(bytes)));
    await hosts.settle(own.takeSnapshot());
  }
  await fill('a', 0.62, 4 * 1_048_576);
  expect(await outcome(own.propose('x'.repeat(300)))).toBe(expected);
});

test('beside other data, a machine that takes three times its estimate is stopped before V8 would abort', async () => {
  const { own, fill, outcome } = await withHeaps();
  for (const usage of [0.6, 0.636, 0.672, 0.708, 0.744]) {
    await fill('a', usage, 16 * 1_048_576);
    await outcome(own.propose('x'.repeat(100_000)));
  }
  await fill('a', 0.78, 16 * 1_048_576);
  expect(await outcome(own.propose('small'))).toBe('BUSY');
});

test.each([
  ['keeps its log while its members differ, so that corrected code can replay it', true, 0],
  ['takes its snapshot if checksums are not compared', false, 1],
])('an idle group %s', async (_what, compareChecksums, snapshots) => {
  // The simulated log is so small that cleaning would ask for snapshots too.
  vi.spyOn(HostDisk.prototype, 'compact').mockReturnValue();
  const start = (options) => {
    const machine = { apply: () => options.id === 'a', snapshot: () => [], restore: () => undefined };
    return Replica.start({ ...options, machine, compareChecksums });
  };
  const hosts = await Hosts.start({ start }, ['a', 'b']);
  const group = await hosts.settle(hosts.host('a').open('own'));
  for (let count = 0; count < 300; count++) await hosts.settle(group.propose(count));
  await hosts.clock.advance(16_000);
  expect(hosts.errors.some(({ code }) => code === 'REPLICAS_DIFFER')).toBe(compareChecksums);
  for (const id of hosts.ids) expect(await hosts.snapshotsOf(id)).toHaveLength(snapshots);
});
