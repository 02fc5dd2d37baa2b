// Rule 48, map size.
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { MapMachine } from '../../src/map/map-machine.ts';
import { defaultMaxBytes, freezeAndMeasure } from '../../src/map/map-size.ts';
import { MachineVersions } from '../../src/replica/core/raft/machine-versions.ts';
import { Cluster, codeOf, type Member } from '../replica/members/cluster.ts';

afterEach(() => void vi.restoreAllMocks());

const MIB = 1_048_576;
const VALUE = 'x'.repeat(900);

/** Each member writes 30 keys at once. Returns the distinct outcomes. */
async function flood(cluster: Cluster, members: readonly Member[]): Promise<string[]> {
  const calls = members.flatMap(({ id, map }) => Array.from({ length: 30 }, (_, at) => map.set(id + at, VALUE)));
  const outcomes = await cluster.settled(Promise.all(calls.map(codeOf)));
  await cluster.run(100);
  return [...new Set(outcomes)].sort();
}

describe.each([
  [4, 10_000],
  [1, 30_000],
])('at machine version %i', (machineVersion, mostBytes) => {
  beforeEach(() => void vi.spyOn(MachineVersions.prototype, 'commonVersion').mockReturnValue(machineVersion));

  async function flooded() {
    const cluster = new Cluster();
    const members = await cluster.found('abc', () => ({ maxBytes: 10_000 }));
    const outcomes = await flood(cluster, members);
    expect(members[0].status.machineVersion).toBe(machineVersion);
    return { cluster, members, outcomes, bytes: members[0].map.usage().bytes };
  }

  test(`concurrent writers stop at ${mostBytes} bytes, and reads, deletes and overwrites continue`, async () => {
    const { cluster, members, outcomes, bytes } = await flooded();
    const [{ map }, other] = members;
    expect(outcomes).toEqual(['MAP_FULL', 'done']);
    expect(bytes).toSatisfy((size) => size > 9_000 && size <= mostBytes);
    await expect(cluster.settled(map.set('more', VALUE))).rejects.toThrow(/^the map has \d+ bytes.* limit of 10000:/);
    await cluster.settled(map.set('a0', VALUE.toUpperCase()));
    expect(await cluster.settled(other.map.get('a0'))).toBe(VALUE.toUpperCase());
    await cluster.settled(Promise.all(map.peekAll().map(([key]) => map.delete(key))));
    expect(await cluster.outcome(other.map.set('more', VALUE))).toBe('done');
  });

  test('mutant: if writes in flight do not count, all of them pass', async () => {
    const { apply } = MapMachine.prototype;
    vi.spyOn(MapMachine.prototype, 'growthOf').mockReturnValue(1);
    vi.spyOn(MapMachine.prototype, 'apply').mockImplementation(function (this: MapMachine<unknown>, command, entry) {
      return apply.call(this, { ...command, limit: undefined }, entry);
    });
    expect((await flooded()).bytes).toBeGreaterThan(90_000);
  });

  test('a stored map that is over the limit opens whole, and can shrink', async () => {
    const cluster = new Cluster();
    const [large] = await cluster.found('a', () => ({ snapshotAfterBytes: 10_000 }));
    await flood(cluster, [large]);
    await cluster.write('after the snapshot');
    const { map } = await cluster.restart(large, { maxBytes: 1_000 });
    expect((await cluster.settled(map.list())).entries).toHaveLength(32);
    expect(await cluster.outcome(map.set('more', 1))).toBe('MAP_FULL');
    expect(await cluster.outcome(map.set('a0', 'shorter'))).toBe('done');
    expect(await cluster.settled(map.delete('a1'))).toBe(true);
  });
});

describe('replicas with different limits', () => {
  async function sizes() {
    const cluster = new Cluster();
    const members = await cluster.found('abc', (id) => ({ maxBytes: id === 'a' ? 20_000 : 5_000 }));
    await flood(cluster, members);
    return new Set(members.map(({ map }) => map.usage().keys));
  }

  test('hold the same keys', async () => {
    expect(await sizes()).toEqual(new Set([20]));
  });

  test('mutant: diverge if each applies its own', async () => {
    const { apply } = MapMachine.prototype;
    const machines = new Set<unknown>();
    vi.spyOn(MapMachine.prototype, 'apply').mockImplementation(function (this: MapMachine<unknown>, command, entry) {
      const [first] = machines.add(this);
      return apply.call(this, { ...command, limit: this === first ? 20_000 : 5_000 }, entry);
    });
    expect((await sizes()).size).toBe(2);
  });
});

test.each([
  ['x'.repeat(100), 213],
  [`€${'x'.repeat(99)}`, 313],
  [[{}, {}], 257],
  [{ count: 1, isSet: true, none: null }, 263],
])('the size of %j, on which replicas must agree, is %i', (value, bytes) => {
  expect(freezeAndMeasure('k', value)).toBe(bytes);
});

test.each([
  [48, undefined, 14],
  [524, 1_024, 228],
  [4_096, 512, 128],
  [4_096, undefined, 768],
  [8, undefined, 1],
])('a heap of %i MiB in a container of %s MiB has a default limit of %i MiB', (heap, container, limit) => {
  expect(defaultMaxBytes({ heapBytes: heap * MIB, containerBytes: container && container * MIB })).toBe(limit * MIB);
});

test.each([
  [{ maxBytes: '1GB' }, 'maxBytes is "1GB": a whole number of bytes'],
  [{ historyBytes: 0 }, 'historyBytes is 0'],
  [{ maxbytes: 5 }, 'did you mean maxBytes?'],
])('the option %j is refused', async (options, text) => {
  await expect(new Cluster().start('a', { voters: ['a'], ...options })).rejects.toThrow(text);
});
