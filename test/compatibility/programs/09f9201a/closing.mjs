// Closes a map with a write in flight, as in a rolling restart. The write is not left in doubt.
import assert from 'node:assert/strict';
import { ReplicatedMap } from 'graft-election/replica';
import { MemoryNetwork, MockRpcDriver } from 'graft-election/testing';

async function startCluster(name, voters) {
  const network = new MemoryNetwork();
  const start = (id) =>
    ReplicatedMap.start({
      id,
      cluster: { name, voters },
      rpc: new MockRpcDriver(network),
      directory: `./${name}-${id}`,
      timings: { electionTimeoutMinMs: 2_500, electionTimeoutMaxMs: 3_000 },
      timeoutMs: 90_000,
      handler: { asyncError() {} },
    });
  const maps = await Promise.all(voters.map(start));
  for (const map of maps) await map.set('ready', true);
  return maps;
}

const [[alone], maps] = await Promise.all([startCluster('alone', ['a']), startCluster('orders', ['a', 'b', 'c'])]);

// A sole voter has no successor, and completes its own writes before it steps down.
await Promise.all([alone.set('last', 1), alone.close()]);

const follower = maps.find((map) => !map.status().isLeader);
await Promise.all([follower.set('order', 17), follower.close()]);
assert.equal(await maps.find((map) => map !== follower).get('order'), 17);
await Promise.all(maps.map((map) => map.close()));
