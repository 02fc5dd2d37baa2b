import { expect, onTestFinished, test, vi } from 'vitest';
import { MapStore } from '../../src/map/map-store.ts';
import { SimulatedMaps } from './simulated-maps.ts';

const times = (length, call) => Array.from({ length }, (_, at) => call(at));
const increment = (count) => count + 1;

async function start() {
  const world = new SimulatedMaps();
  const maps = await world.start();
  await world.settled(maps[0].set('n', 0));
  const write = vi.spyOn(MapStore.prototype, 'write');
  onTestFinished(() => write.mockRestore());
  return { world, maps, writes: write.mock.calls };
}

test('concurrent updates of one key take one write each, and a watcher sees every value', async () => {
  const { world, maps, writes } = await start();
  const watcher = maps[0].watch();
  const counts = await world.settled(Promise.all(times(100, () => maps[0].update('n', increment))));
  expect([counts, writes.length]).toEqual([times(100, increment), 100]);
  for (const value of counts) expect((await world.settled(watcher.next())).value.changes).toMatchObject([{ value }]);
});

test('concurrent updates on three replicas take fewer than two writes each', async () => {
  const { world, maps, writes } = await start();
  await world.settled(Promise.all(times(150, (at) => maps[at % 3].update('n', increment))));
  expect(await world.settled(maps[0].get('n'))).toBe(150);
  expect(writes.length).toBeLessThan(300);
});

test('closing the map rejects the queued updates', async () => {
  const { world, maps } = await start();
  const updates = times(100, () => maps[0].update('n', increment).catch(({ code }) => code));
  await world.settled(updates[0].then(() => maps[0].close()));
  expect((await world.settled(Promise.all(updates))).at(-1)).toBe('NODE_CLOSED');
});
