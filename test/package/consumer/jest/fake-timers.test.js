// Jest's fake timers also replace process.nextTick and queueMicrotask. Simulated time must not depend on either.
const { ReplicaHost } = require('graft-election/replica');
const {
  MemoryNetwork,
  MockRpcDriver,
  SimulatedClock,
  SimulatedHostStorage,
  seededRng,
  World,
} = require('graft-election/testing');

afterEach(() => jest.useRealTimers());

async function elect() {
  const world = await World.start({ seed: 42, voters: ['a', 'b', 'c'] });
  const { id, term } = await world.untilLeader();
  await world.close();
  return { id, term, endMs: world.clock.nowMs() };
}

test('a seed gives the same election with and without fake timers', async () => {
  const expected = await elect();
  jest.useFakeTimers();
  expect(await elect()).toEqual(expected);
}, 60_000);

test('a host writes to its simulated storage under fake timers', async () => {
  jest.useFakeTimers();
  const clock = new SimulatedClock();
  const rpc = new MockRpcDriver(new MemoryNetwork({ clock }));
  const storage = new SimulatedHostStorage({ owner: { cluster: 'jest', id: 'a' }, rng: seededRng(1) });
  const host = await clock.settled(
    ReplicaHost.start({ id: 'a', cluster: { name: 'jest', voters: ['a'] }, rpc, storage, clock }),
  );
  const map = await clock.settled(host.open('counts'));
  // A long run of writes by one group is scheduled differently from the first ones.
  for (let count = 1; count <= 10; count++) await clock.settled(map.set('count', count));
  expect(await clock.settled(map.get('count'))).toBe(10);
  await clock.settled(host.close());
}, 60_000);
