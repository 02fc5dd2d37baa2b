// No planned move fills a host (docs/internals/groups.md, rule G23, planned moves).
import { afterEach, expect, test, vi } from 'vitest';
import { HostHeaps } from '../../../src/host/capacity/host-heaps.ts';
import { HostRoom, NO_FOOTPRINT, summarizeSizes } from '../../../src/host/core/room.ts';
import { HostMonitor } from '../../../src/host/operations/host-monitor.ts';
import { Replica, ReplicatedMap } from '../../../src/replica/index.ts';
import { timePassed } from '../../../src/runtime/timeouts.ts';
import { seededRng } from '../../../src/testing/index.ts';
import { FiniteHostStorage } from '../../verification/simulation/hosts/finite-storage.ts';
import { Hosts } from '../hosts.ts';
import { eventually } from '../operations/scenarios.ts';
import { ZonedHosts } from './clusters.ts';
import { Planner, REPAIR_AFTER_MS } from './planner.ts';

afterEach(() => void vi.restoreAllMocks());

/** All groups have size 10, and d has measured room for 35. It never measures again, however quickly the moves end. */
function movesToSmallHost(resource, begin) {
  const planner = new Planner('a b c').create(40).join('d');
  const amount = (bytes) => ({ ...NO_FOOTPRINT, [resource]: bytes });
  const sizes = summarizeSizes(planner.listings.map(({ number }) => ({ group: number, size: amount(10) })));
  const vitals = { fault: 0, stuck: [], room: amount(35), catalogueIndex: planner.catalogue.index, ...sizes };
  planner.vitalsOf = () => vitals;
  begin(planner);
  return planner.run(REPAIR_AFTER_MS + 20_000).moves;
}

test.each([
  ['a repair', 'heap', (planner) => planner.lose('c')],
  ['a removal', 'log', ({ catalogue }) => catalogue.retirements.set('c', { id: 'c', confirmedBy: [] })],
  ['balancing', 'database', () => undefined],
])('%s stops where the room for the %s ends, but not in a mutant that ignores earlier moves', (_, resource, begin) => {
  expect(movesToSmallHost(resource, begin)).toBe(3);
  vi.spyOn(HostRoom.prototype, 'reserve').mockReturnValue(undefined);
  expect(movesToSmallHost(resource, begin)).toBeGreaterThan(20);
});

test('a repair takes what fits the heap, and continues when there is more room', async () => {
  const limits = {};
  const start = (options) => {
    limits[options.id] = options.rpc.environment.limits;
    return ReplicatedMap.start(options);
  };
  const hosts = await ZonedHosts.start('e1 n1 w1 w2', { start });
  await hosts.fill(8);
  await hosts.untilQuiet();
  const { heaps, caches } = limits.w1;
  const limitBytes = 2.4 * caches.heapBytes.all;
  const collect = (bytes) => heaps.measured('w1', { usage: caches.heapBytes.all / bytes, limitBytes: bytes });
  collect(limitBytes);
  hosts.kill('w2');
  await hosts.clock.advance(25_000);
  collect(limitBytes);
  expect([hosts.host('w1').status().local, heaps.ownLevel]).toEqual([5, 0]);

  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const waiting = hosts.names.find((name) => hosts.membersOf(name).includes('w2'));
  await hosts.settle(hosts.any.move(waiting, { voters: ['e1', 'n1', 'w1'] }));
  expect(warn.mock.calls[0][0]).toContain('may not fit the heap or disk of w1');

  collect(10 * limitBytes);
  await eventually(hosts, () => hosts.any.status().underReplicated === 0);
  await hosts.expectData();
});

test('groups that have just been given copies do not count as empty before they are sized', async () => {
  const hosts = await Hosts.start();
  const names = await hosts.create(4);
  await hosts.untilResting();
  vi.spyOn(HostHeaps.prototype, 'capacity').mockReturnValue({ roomBytes: 0, machineScale: 1 });
  await hosts.clock.advance(2_000);
  await hosts.settle(Promise.all(names.map((name) => hosts.host('a').move(name, { copies: 3 }))));
  await hosts.start('d');
  await hosts.clock.advance(5_000);
  expect(hosts.host('d').status().local).toBe(0);
});

test('a program whose own data fills most of the heap still has room for small groups', () => {
  const heaps = new HostHeaps({}, { heapBytes: { all: 1e6, machines: 0, defaultMaps: 1e6, largestGrowing: 0 } });
  heaps.measured('a', { usage: 0.75, limitBytes: 1e9 });
  expect(heaps.capacity().roomBytes).toBeGreaterThan(30e6);
});

test.each([
  [300e6, 3],
  [50e6, 0.5],
])('machines that are estimated at 100 MB and have grown the heap by %d bytes count %d times', (grown, scale) => {
  const groups = { heapBytes: { all: 0, machines: 0, defaultMaps: 0, largestGrowing: 0 } };
  const heaps = new HostHeaps({}, groups);
  heaps.measured('a', { usage: 0.2, limitBytes: 1e9 });
  groups.heapBytes = { ...groups.heapBytes, all: 100e6, machines: 100e6 };
  heaps.measured('a', { usage: 0.2 + grown / 1e9, limitBytes: 1e9 });
  expect(heaps.capacity().machineScale).toBeCloseTo(scale);
});

test('nothing moves while the hosts are loading their copies, and do not know their sizes', () => {
  const loading = (planner) => Object.assign(planner.vitalsOf(), { largest: [], others: undefined });
  expect(movesToSmallHost('log', loading)).toBe(0);
});

test('a host gets one database, and then has to measure its disk', () => {
  const unmeasured = (planner) => Object.assign(planner.vitalsOf().room, { database: Number.MAX_SAFE_INTEGER });
  expect(movesToSmallHost('database', unmeasured)).toBe(1);
});

test('a move does not warn merely because the hosts have not measured the group yet', async () => {
  vi.spyOn(HostHeaps.prototype, 'capacity').mockReturnValue({ roomBytes: 1e9, machineScale: 1 });
  const hosts = await Hosts.start();
  await hosts.settle(hosts.host('a').open('g', { voters: ['a'] }));
  await hosts.clock.advance(1_000);
  hosts.kill('a');
  await hosts.start('a', {
    start: (options) => timePassed(hosts.clock, 3_000).then(() => ReplicatedMap.start(options)),
  });
  await hosts.clock.advance(1_500);
  const warn = vi.spyOn(process, 'emitWarning').mockClear().mockReturnValue(undefined);
  await hosts.settle(hosts.host('a').move('g', { voters: ['b'] }));
  expect(warn).not.toHaveBeenCalled();
});

test.each([
  ['no disk space for the data that it has', false],
  ['disk space if its data was lost', true],
])('a failed copy reserves %s', async (_, isLost) => {
  const hosts = new ZonedHosts(['a', 'b', 'c'], { copies: 3 });
  const installDisk = (seed: number): void => {
    const disk = new FiniteHostStorage({ owner: { cluster: 'shop', id: 'c' }, rng: seededRng(seed) });
    hosts.disks.set('c', Object.assign(disk, { capacityBytes: 4e6 }));
  };
  const received = vi.spyOn(HostMonitor.prototype, 'received');
  const roomOnC = async (): Promise<number> => {
    await hosts.clock.advance(8_000);
    return received.mock.calls.findLast(([from, { vitals }]) => from === 'c' && vitals)[1].vitals.room.log;
  };
  installDisk(100);
  await Promise.all(hosts.voters.map((id) => hosts.start(id)));
  await hosts.fill(1);
  await hosts.settle(hosts.mapOf('g0').set('k', '.'.repeat(100_000)));
  const before = await roomOnC();
  hosts.kill('c');
  if (isLost) installDisk(101);
  await hosts.start('c', { start: () => Promise.reject(new Error('no database')) });
  expect(Math.abs((await roomOnC()) - before)).toBeLessThan(50_000);
});

test('a move to named voters ends although the estimate of the group includes other data of the program', async () => {
  const limits = {};
  const start = (options) => {
    limits[options.id] = options.rpc.environment.limits;
    const machine = { apply: () => undefined, snapshot: () => [], restore: () => undefined };
    return Replica.start({ ...options, machine });
  };
  const hosts = await Hosts.start({ start });
  for (const id of 'ab')
    await hosts.settle(
      hosts
        .host(id)
        .open(id, { voters: [id] })
        .then((group) => group.propose(1)),
    );
  // Each group takes 1% of the heap, and each program then loads a cache that takes 40%.
  for (const id of 'ab') {
    const { heaps, caches } = limits[id];
    for (const usage of [0.05, 0.45]) heaps.measured(id, { usage, limitBytes: 100 * caches.heapBytes.all });
  }
  await hosts.clock.advance(2_000);
  const warn = vi.spyOn(process, 'emitWarning').mockClear().mockReturnValue(undefined);
  await hosts.settle(hosts.host('a').move('a', { voters: ['b'] }));
  expect(warn.mock.calls[0][0]).toContain('may not fit');
  await eventually(hosts, () => hosts.host('a').status().local === 0);
});
