// Rule 48, map size: lifetimes and the order of writes at the limit.
import { afterEach, expect, test, vi } from 'vitest';
import { MapMachine } from '../../src/map/map-machine.ts';
import { MapStore } from '../../src/map/map-store.ts';
import { Cluster, codeOf } from '../replica/members/cluster.ts';
import { loneStore } from '../support/lone-store.ts';

afterEach(() => void vi.restoreAllMocks());

const TTL = { ttlMs: 5_000 };

/** Fills a map up to 5,000 bytes, and restarts it with the given limit. */
async function fullMap(maxBytes = 5_000) {
  const cluster = new Cluster();
  const [first] = await cluster.found('a', () => ({ maxBytes: 5_000 }));
  const keys: string[] = [];
  while ((await cluster.outcome(first.map.set(`${keys.length}`, 'value'))) === 'done') keys.push(`${keys.length}`);
  return { cluster, keys, map: (await cluster.restart(first, { maxBytes })).map };
}

test.each([
  ['set', 5_000],
  ['set', 1_000],
  ['renew', 5_000],
  ['renew', 1_000],
])('%s gives a lifetime to all keys of a map of 5000 bytes whose limit is %i', async (call, maxBytes) => {
  const { cluster, keys, map } = await fullMap(maxBytes);
  await cluster.settled(
    Promise.all(keys.map((key) => (call === 'set' ? map.set(key, 'value', TTL) : map.renew(key, TTL)))),
  );
  await cluster.run(6_000);
  expect(map.usage().keys).toBe(1);
  expect(await cluster.outcome(map.set('more', 'value'))).toBe('done');
});

async function growWithLifetime(): Promise<string[]> {
  const { cluster, map } = await fullMap();
  return await cluster.settled(Promise.all(['0', 'new'].map((key) => codeOf(map.set(key, 'x'.repeat(200), TTL)))));
}

test('a lifetime lets no longer value and no new key into a full map', async () => {
  expect(await growWithLifetime()).toEqual(['MAP_FULL', 'MAP_FULL']);
});

test('mutant: it does if the values are not measured', async () => {
  vi.spyOn(MapMachine.prototype, 'growthOf').mockReturnValue(0);
  expect(await growWithLifetime()).toEqual(['done', 'done']);
});

test('a key that trades its deadline for a longer value, again and again, stops at the allowance', async () => {
  const { cluster, map } = await fullMap();
  for (let round = 1; round <= 100; round++) {
    await cluster.outcome(map.renew('0', TTL));
    await cluster.outcome(map.set('0', 'x'.repeat(40 * round)));
  }
  expect(map.usage().bytes).toBeLessThanOrEqual(5_000 + 40 * map.usage().keys);
});

test.each([1, 2])('at machine version %i, a delete does not overtake a write that has to catch up', async (version) => {
  const { replica, machine, state, apply } = loneStore();
  state.machineVersion = version;
  const store = new MapStore({
    replica,
    machine,
    clock: { nowMs: () => 0 },
    maxBytes: 1_000,
    isDefaultLimit: version === 2,
  });
  const keys = [...'abcdefghij'];
  for (const key of keys) apply({ key, value: { name: 1 } });
  await store.catchUp();
  const { read } = replica;
  // Another replica has emptied the map, which this one learns when it catches up.
  replica.read = async (query) => {
    await Promise.resolve();
    for (const key of keys) apply({ key });
    return await read(query);
  };
  await Promise.all([store.write({ key: 'lock', value: 'mine' }), store.write({ key: 'lock' })]);
  expect(machine.get('lock')).toBeUndefined();
});
