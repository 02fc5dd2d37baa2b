// Readers of changes() hear of each change once it is new, and never wait in vain.
import { expect, test } from 'vitest';
import type { ReplicatedMap } from '../../src/replica/index.ts';
import { SimulatedMaps } from './simulated-maps.ts';

/** Starts the map anew on the machine of a follower, which has three old changes in its log. */
async function startedAgain(world: SimulatedMaps) {
  const maps = await world.start();
  const [first] = maps;
  for (const value of [1, 2, 3]) await world.settled(first?.set('old', value) ?? Promise.reject());
  await world.clock.advance(500);
  const at = maps.findIndex(({ replica }) => !replica.election.isLeader());
  const machine = world.machines[at];
  const other = maps.find((_map, place) => place !== at);
  if (machine === undefined || other === undefined) throw new Error('there is no follower');
  machine.kill();
  return { again: await world.settled(machine.start()), machine, other };
}

async function heard(map: ReplicatedMap<unknown>, count: number): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of map.changes()) if (values.push(value) === count) break;
  return values;
}

test('changes() of a process that has started again leaves out old changes', async () => {
  const world = new SimulatedMaps();
  const { again, other } = await startedAgain(world);
  const values = heard(again, 2);
  // Its own first change is new, however early it comes.
  await world.settled(again.set('new', 'own'));
  await world.settled(other.set('new', 'of another'));
  expect(await world.settled(values)).toEqual(['own', 'of another']);
});

test('changes() has the first change of a new map', async () => {
  const world = new SimulatedMaps();
  const [map] = await world.start();
  if (map === undefined) throw new Error('there is no map');
  const values = heard(map, 1);
  await world.settled(map.set('first', 1));
  expect(await world.settled(values)).toEqual([1]);
});

test('changes() ends when the replica closes by itself', async () => {
  const world = new SimulatedMaps();
  const { again, machine } = await startedAgain(world);
  machine.isUnreadable = true;
  expect(await world.settled(again.changes().next())).toEqual({ done: true, value: undefined });
  expect(await world.settled(again.changes().next())).toEqual({ done: true, value: undefined });
});

test('each call of next() that waits gets a change, in order, or hears of the end', async () => {
  const world = new SimulatedMaps();
  const [map] = await world.start();
  if (map === undefined) throw new Error('there is no map');
  const changes = map.changes();
  const answers = Promise.all([1, 2, 3, 4].map(async () => (await changes.next()).value?.value));
  await world.settled(map.set('key', 1));
  await world.settled(map.set('key', 2));
  await world.settled(map.close());
  expect(await world.settled(answers)).toEqual([1, 2, undefined, undefined]);
});
