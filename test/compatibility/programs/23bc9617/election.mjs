// Callbacks keep their AsyncLocalStorage context, and a node keeps leading while its job fails, in simulated time.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { MemoryLog, Node } from 'graft-election';
import { MemoryNetwork, MockRpcDriver, SimulatedClock } from 'graft-election/testing';

const clock = new SimulatedClock();
const network = new MemoryNetwork({ clock });
const cluster = { name: 'reports', voters: ['a', 'b', 'c'] };
const context = new AsyncLocalStorage();
const seen = new Set();
const record = (callback) => void seen.add(`${callback} in ${context.getStore()}`);

const records = new Map();
const store = {
  read: async (name) => records.get(name),
  replace: async (name, expected, next) => records.get(name) === expected && Boolean(records.set(name, next)),
};

const nodes = [];
const runs = [];
for (const id of cluster.voters) {
  const handler = { stateChange: () => record('handler'), asyncError() {} };
  const options = { id, cluster, clock, rpc: new MockRpcDriver(network), log: new MemoryLog(), handler };
  const node = await context.run('start', () => Node.start(options));
  const work = async ({ signal }) => {
    record('work');
    await once(signal, 'abort');
  };
  const job = () => {
    record('job');
    runs.push(id);
    throw new Error('the database is down');
  };
  context.run('on', () => node.on('stateChange', () => record('listener')));
  void context.run('lead', () => node.lead(work));
  void context.run('schedule', () => node.schedule('report', '*/5 * * * * *', job, { store }));
  nodes.push(node);
}

await clock.advanceUntil(() => runs.length >= 12, 600_000);
assert.deepEqual([...seen].sort(), ['handler in start', 'job in schedule', 'listener in on', 'work in lead']);
assert.deepEqual([...new Set(runs)], [nodes.find((node) => node.isLeader()).id]);
await clock.settled(Promise.all(nodes.map((node) => node.close())));
