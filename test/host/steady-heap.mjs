// Writes to groups that do not grow, while other data fills two thirds of a heap of 128 MiB: node steady-heap.mjs LIBRARY DIRECTORY.
import { pathToFileURL } from 'node:url';

const [library, directory] = process.argv.slice(2);
const { Replica, ReplicaHost, ReplicatedMap } = await import(pathToFileURL(`${library}/replica/index.js`).href);
const { MemoryNetwork, MockRpcDriver } = await import(pathToFileURL(`${library}/testing/index.js`).href);

globalThis.otherData = Array.from({ length: 80 }, () => new Array(131_072).fill(0.5));
const createMachine = () => ({ apply: () => undefined, snapshot: () => [], restore: () => undefined });
const host = await ReplicaHost.start({
  ...{
    id: 'a',
    cluster: { name: 'shop', voters: ['a'] },
    rpc: new MockRpcDriver(new MemoryNetwork()),
    initialClusterState: 'new',
    directory,
  },
  ...{ timeoutMs: 60_000, handler: { asyncError: () => undefined } },
  start: (options, name) =>
    name === 'map'
      ? ReplicatedMap.start({ ...options, maxBytes: 100_000 })
      : Replica.start({ ...options, machine: createMachine() }),
});
const [own, map] = await Promise.all([host.open('own'), host.open('map')]);
for (let round = 0; round < 10; round++) {
  await Promise.all(Array.from({ length: 10 }, () => own.propose('x'.repeat(100_000))));
  globalThis.gc();
  await map.set(`${round}`, round);
}
await host.open('new');
console.log(map.usage().keys);
await host.close();
