import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { Cluster } from '../replica/members/cluster.ts';
import { SimulatedMaps } from './simulated-maps.ts';

test('a value that JSON does not keep is refused, and the key stays as it was', async () => {
  const world = new SimulatedMaps();
  const [map] = await world.start();
  if (map === undefined) throw new Error('there is no map');
  await world.settled(map.set('key', 'kept'));
  const refused = [() => 1, Symbol('text'), Number.NaN, { toJSON: () => undefined }];
  for (const value of refused) {
    const error = { code: 'INVALID_OPTION', message: expect.stringMatching(/: give one that JSON keeps$/) };
    await expect(world.settled(map.set('key', value))).rejects.toMatchObject(error);
    await expect(world.settled(map.update('key', () => value))).rejects.toMatchObject(error);
  }
  for (const value of [new Date(Number.NaN), { until: new Date(Number.NaN) }])
    await expect(world.settled(map.set('key', value))).rejects.toMatchObject({ code: 'INVALID_VALUE' });
  expect(await world.settled(map.get('key'))).toBe('kept');
});

test('the deepest value that set() accepts is in the next snapshot, and a deeper one is refused', async () => {
  const cluster = new Cluster();
  const [member] = await cluster.found('a');
  let depth = 8_192;
  const set = () => cluster.outcome(member.map.set('deep', JSON.parse('['.repeat(depth) + ']'.repeat(depth))));
  for (let outcome = await set(); outcome !== 'done'; outcome = await set()) {
    expect(outcome).toBe('INVALID_VALUE');
    depth = Math.floor(depth * 0.85);
  }
  const backup = await cluster.settled(member.map.snapshot().then(buffer));
  expect(backup.includes('['.repeat(depth) + ']'.repeat(depth))).toBe(true);
});

test('a value is stored as it was at the call, and peekAll() lists keys in the order of their creation', async () => {
  const world = new SimulatedMaps();
  const [map] = await world.start();
  const value = { list: [1] };
  // The first write waits for a leader before it is encoded.
  const written = map.set('z', value);
  value.list.push(2);
  await world.settled(written);
  for (const key of ['b', 'y', 'a', 'y']) await world.settled(map.set(key, 1));
  await world.settled(map.delete('b').then(() => map.set('b', 2)));
  expect(map.peekAll()).toEqual([
    ['z', { list: [1] }],
    ['y', 1],
    ['a', 1],
    ['b', 2],
  ]);
  expect([Object.isFrozen(value), Object.isFrozen(map.peek('z').list)]).toEqual([false, true]);
});
