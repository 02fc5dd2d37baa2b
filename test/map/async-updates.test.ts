import { expect, test } from 'vitest';
import { SimulatedMaps } from './simulated-maps.ts';

async function start() {
  const world = new SimulatedMaps();
  const maps = await world.start();
  await world.settled(maps[0].set('count', 5));
  return { world, maps, map: maps[0] };
}

test('async updates on all replicas at once are awaited, and none is lost', async () => {
  const { world, maps, map } = await start();
  const increment = async (count) => {
    await new Promise((resolve) => world.clock.setTimer(20, resolve));
    return count + 1;
  };
  const results = await world.settled(Promise.all(maps.map((each) => each.update('count', increment))));
  expect([results.sort(), await world.settled(map.get('count'))]).toEqual([[6, 7, 8], 8]);
  expect(await world.settled(map.update('count', async () => undefined))).toBeUndefined();
  expect(await world.settled(map.get('count'))).toBeUndefined();
});

test('an update that rejects, is aborted or gives something that JSON loses writes nothing', async () => {
  const { world, map } = await start();
  const own = new Error('no such user');
  await expect(world.settled(map.update('count', () => Promise.reject(own)))).rejects.toBe(own);
  const abort = new AbortController();
  world.clock.setTimer(100, () => abort.abort(own));
  const hanging = map.update('count', () => new Promise(() => undefined), { signal: abort.signal });
  await expect(world.settled(hanging)).rejects.toBe(own);
  const refused = {
    code: 'INVALID_VALUE',
    message: expect.stringMatching(/^value is an object of the class Set/),
  };
  await expect(world.settled(map.update('count', async () => new Set()))).rejects.toMatchObject(refused);
  await expect(map.set('count', new Set())).rejects.toMatchObject(refused);
  await expect(map.set('count', Promise.resolve(6))).rejects.toMatchObject({ code: 'INVALID_VALUE' });
  await expect(map.update('count', 6)).rejects.toMatchObject({ code: 'INVALID_OPTION' });
  expect(await world.settled(map.get('count'))).toBe(5);
});
