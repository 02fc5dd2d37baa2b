// An import adds each row's category to a list unless it is there, with a deadline. Only five of its calls write.
import assert from 'node:assert/strict';
import { ReplicaHost } from 'graft-election/replica';
import { MemoryNetwork, MockRpcDriver, SimulatedClock, SimulatedHostStorage, seededRng } from 'graft-election/testing';

const [clock, rng] = [new SimulatedClock(), seededRng(1)];
const network = new MemoryNetwork({ clock, rng, delayMs: [2, 2] });
const cluster = { name: 'shop', voters: ['a', 'b', 'c'] };
function start(id) {
  const storage = new SimulatedHostStorage({ owner: { cluster: cluster.name, id }, rng });
  return ReplicaHost.start({ id, cluster, rpc: new MockRpcDriver(network), storage, clock, rng });
}
const hosts = await clock.settled(Promise.all(cluster.voters.map(start)));
const maps = await clock.settled(Promise.all(hosts.map((host) => host.open('catalogue'))));
await clock.advance(5_000);
const map = maps.find((each) => !each.status().isLeader);

function addCategory(category) {
  const deadline = new AbortController();
  clock.setTimer(500, () => deadline.abort(new Error('too late')));
  const add = (list = []) => (list.includes(category) ? list : [...list, category]);
  return map.update('categories', add, { signal: deadline.signal });
}
await clock.settled(Promise.all(Array.from({ length: 500 }, (_, row) => addCategory(Math.floor(row / 100)))));
assert.deepEqual((await clock.settled(map.get('categories'))).toSorted(), [0, 1, 2, 3, 4]);
await clock.settled(Promise.all(hosts.map((host) => host.close())));
