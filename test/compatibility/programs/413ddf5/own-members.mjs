// Adds its own `status` and `on` to maps, replicas and hosts, and gives the library doubles that have neither.
import assert from 'node:assert/strict';
import { NodeMetrics } from 'graft-election/metrics';
import { mapScheduleStore, Replica, ReplicaHost, ReplicatedMap } from 'graft-election/replica';
import { MemoryNetwork, MockRpcDriver } from 'graft-election/testing';
import * as prom from 'prom-client';
import { eventually, replication } from './support.mjs';

const alone = (name) => ({
  ...replication('a', `./${name}`, new MockRpcDriver(new MemoryNetwork())),
  cluster: { name, voters: ['a'] },
});

// The constructors are private, so a program can only extend a class by its prototype, or an instance.
const own = { status: 'mine', on: true, once: true, off: false };
Object.assign(Replica.prototype, own);

class Settings extends ReplicatedMap {
  static async start(options) {
    return Object.setPrototypeOf(await ReplicatedMap.start(options), Settings.prototype);
  }

  status() {
    return this.peek('plan');
  }

  on() {
    assert.fail('the library has called a method of the subclass');
  }
}

async function useMap() {
  const map = await Settings.start(alone('settings'));
  await map.set('plan', 'gold', { ttlMs: 600_000 });
  assert.deepEqual([map.status(), map.replica.status], ['gold', 'mine']);

  const { election } = map.replica;
  const double = { replica: { election: { status: () => election.status() } }, usage: () => map.usage() };
  for (const watched of [map, double]) {
    const registry = new prom.Registry();
    new NodeMetrics({ prom, registry }).watchMap(watched);
    assert.match(await registry.metrics(), /^graft_map_keys\{cluster="settings",id="a"\} 1$/m);
  }

  const store = mapScheduleStore({ get: map.get.bind(map), update: map.update.bind(map) });
  let runs = 0;
  const scheduled = map.replica.schedule('tick', '* * * * * *', () => ++runs, { store });
  await eventually(() => runs > 0);
  await Promise.all([map.close(), scheduled]);
}

async function useHost() {
  const start = async (options, name) => ({ map: await Settings.start(options), ...(name === 'own' && own) });
  const host = await ReplicaHost.start({ ...alone('tenants'), start });
  // Code that is shared with event emitters may listen for an event that a host does not have.
  host.on?.('error', assert.fail);
  host.on = true;
  for (const name of ['own', 'plain']) await (await host.open(name)).map.set('plan', 'free');
  assert.deepEqual([host.peek('own').status, host.peek('plain').status], ['mine', undefined]);
  assert.deepEqual([host.status().local, host.election.status().groups.local], [2, 2]);
  await host.close();
}

await Promise.all([useMap(), useHost()]);
