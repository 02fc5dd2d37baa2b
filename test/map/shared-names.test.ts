// Rule 48, map size: the default limit allows for property names that V8 stores once.
import { afterEach, expect, test, vi } from 'vitest';
import { MapStore } from '../../src/map/map-store.ts';
import { SharedNames } from '../../src/map/shared-names.ts';
import { Cluster } from '../replica/members/cluster.ts';
import { loneStore } from '../support/lone-store.ts';

afterEach(() => void vi.restoreAllMocks());

const LIMIT = 20_000;
const RECORD = { customerId: 1, storageMegabytes: 2, requestsPerMinute: 3 };
const NAME_BYTES = 91;

/** Writes until the map is full. */
async function filled(valueAt: (at: number) => unknown, machineVersion = 2) {
  const { replica, machine, state } = loneStore();
  state.machineVersion = machineVersion;
  const store = new MapStore({ replica, machine, clock: { nowMs: () => 0 }, maxBytes: LIMIT, isDefaultLimit: true });
  const set = (at: number, value: unknown) =>
    store.write({ key: `${at}`, value }).then(
      () => 'done',
      ({ code }) => code,
    );
  let outcome = 'done';
  for (let at = 0; outcome === 'done' && at < 1_000; at++) outcome = await set(at, valueAt(at));
  expect(outcome).toBe('MAP_FULL');
  return { store, set };
}

test('repeated names raise the default limit, and change neither the size nor a given limit', async () => {
  const cluster = new Cluster();
  const [a, b] = await cluster.found('ab', (id) => (id === 'a' ? {} : { maxBytes: LIMIT }));
  for (const { key } of (await cluster.settled(a.map.list())).entries) await cluster.settled(a.map.delete(key));
  const { maxBytes } = a.map.usage();
  for (const key of 'xyz') await cluster.settled(a.map.set(key, RECORD));
  await cluster.settled(b.map.get('z'));
  expect(a.map.usage()).toEqual({ keys: 3, bytes: 924, maxBytes: maxBytes + 2 * NAME_BYTES });
  expect(b.map.usage()).toEqual({ keys: 3, bytes: 924, maxBytes: LIMIT });
  for (const key of 'xyz') await cluster.settled(a.map.delete(key));
  expect(a.map.usage()).toEqual({ keys: 0, bytes: 0, maxBytes });
});

test.each([1, 2])('at machine version %i, records fill the limit with their names counted once', async (version) => {
  const { keys, bytes } = (await filled(() => RECORD, version)).store.usage;
  expect(bytes - (keys - 1) * NAME_BYTES).toSatisfy((net) => net > LIMIT - 310 && net <= LIMIT);
});

test.each<[string, number, (at: number) => unknown]>([
  ['unique names', LIMIT, (at) => ({ [`user-${at}`]: 1 })],
  ['array indexes as names', LIMIT, () => ({ 1000: 1 })],
  ['hash tables', LIMIT, () => Object.fromEntries(Array.from({ length: 128 }, (_, at) => [`k${at}`, 1]))],
  ['very long names', 2 * LIMIT, () => ({ ['n'.repeat(1_000)]: 1 })],
])('with %s the limit is %i', async (_, limit, valueAt) => {
  expect((await filled(valueAt)).store.usage.maxBytes).toBe(limit);
});

/** Replaces each record of a full map by a string of the same size. Returns how far the map is over its limit. */
async function excessAfterReplacing(): Promise<number> {
  const { store, set } = await filled(() => RECORD);
  for (let at = 0; at < store.usage.keys; at++) await set(at, 'x'.repeat(195));
  expect(await set(store.usage.keys - 1, RECORD)).toBe('done');
  return store.usage.bytes - store.usage.maxBytes;
}

test('values that share nothing cannot take over the allowance of the records that they replace', async () => {
  expect(await excessAfterReplacing()).toBeLessThanOrEqual(NAME_BYTES);
});

test('mutant: they can if a replacement is judged by its size alone', async () => {
  vi.spyOn(SharedNames.prototype, 'bytesIn').mockReturnValue(0);
  expect(await excessAfterReplacing()).toBeGreaterThan(LIMIT / 3);
});

function sharedAmong(values: readonly unknown[]): SharedNames {
  const names = new SharedNames();
  for (const value of values) names.add(value);
  return names;
}

test('records keep their allowance when a snapshot restores many unrelated shapes before them', () => {
  const others = Array.from({ length: 2_000 }, (_, at) => ({ [`user-${at}`]: 1 }));
  expect(sharedAmong([RECORD, RECORD, ...others]).bytes).toBe(NAME_BYTES);
  expect(sharedAmong([...others, RECORD, RECORD]).bytes).toBe(NAME_BYTES);
});

test('records have no allowance while V8 may be unable to share their shape after a restart', () => {
  const others = Array.from({ length: 2_000 }, (_, at) => ({ [`user-${at}`]: 1, b: 2, c: 3 }));
  const names = sharedAmong([RECORD, RECORD, ...others]);
  expect([names.bytes, names.bytesIn(RECORD)]).toEqual([0, 0]);
  for (const value of others) names.delete(value);
  expect([names.bytes, names.bytesIn(RECORD)]).toEqual([NAME_BYTES, NAME_BYTES]);
});
