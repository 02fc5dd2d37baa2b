// Fills the heap of a host, empties it, and does both again: node fill-heap.mjs LIBRARY DIRECTORY map|own.
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

const [library, directory, kind] = process.argv.slice(2);
const { Replica, ReplicaHost, ReplicatedMap } = await import(pathToFileURL(`${library}/replica/index.js`).href);
const { MemoryNetwork, MockRpcDriver } = await import(pathToFileURL(`${library}/testing/index.js`).href);
const KEYS = 50;

async function startOwn(options) {
  const values = new Map();
  const apply = ([key, value]) => void (value === undefined ? values.delete(key) : values.set(key, value));
  const snapshot = () => [...values].map((entry) => Buffer.from(JSON.stringify(entry)));
  const restore = (chunks) => {
    values.clear();
    for (const chunk of chunks) apply(JSON.parse(Buffer.from(chunk).toString()));
  };
  const replica = await Replica.start({ ...options, machine: { apply, snapshot, restore } });
  const write = (...command) => replica.propose(command);
  return { set: write, delete: write, get: (key) => replica.read(() => values.get(key)) };
}

const host = await ReplicaHost.start({
  ...{
    id: 'a',
    cluster: { name: 'shop', voters: ['a'] },
    rpc: new MockRpcDriver(new MemoryNetwork()),
    initialClusterState: 'new',
    directory,
  },
  ...{ timeoutMs: 60_000, handler: { asyncError: () => undefined } },
  start: kind === 'own' ? startOwn : (options) => ReplicatedMap.start(options),
});
const names = Array.from({ length: 20 }, (_, at) => `g${at}`);
for (const name of names) await host.open(name);
const set = (name, key) => host.peek(name).set(`${key}`, 'x'.repeat(100_000));

async function fill() {
  for (const name of names) for (let key = 0; key < KEYS; key++) await set(name, key);
}

async function untilWritable() {
  while (await set('g0', 'new').then(() => false, Boolean)) await sleep(100);
  console.log('resumed');
}

// Twice the heap in garbage, which lives long enough to reach the old generation.
const recent = [];
for (let count = 0; count < 200; count++) {
  recent[count % 20] = new Array(125_000).fill(count);
  await host.peek('g0').set(`small${count}`, 'x'.repeat(300));
}
recent.length = 0;

await fill().catch(({ code }) => console.log(code));
console.log((await host.peek('g0').get('0')).length);
for (const name of names) await Promise.all(Array.from({ length: KEYS }, (_, key) => host.peek(name).delete(`${key}`)));
await untilWritable();
await host.peek('g0').delete('new');

await fill().catch(({ code }) => console.log(code));
for (const name of names.slice(1)) await host.remove(name);
await untilWritable();
await host.close();
