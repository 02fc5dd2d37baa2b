// Changes the timings in a rolling restart, and runs a pattern with CRON_TZ, in simulated time.
import assert from 'node:assert/strict';
import { MemoryLog, Node } from 'graft-election';
import { MemoryNetwork, MockRpcDriver, SimulatedClock } from 'graft-election/testing';

const clock = new SimulatedClock();
const network = new MemoryNetwork({ clock });
const cluster = { name: 'reports', voters: ['a', 'b', 'c'] };
const logs = new Map(cluster.voters.map((id) => [id, new MemoryLog()]));
const nodes = new Map();
const leaders = () => [...nodes.values()].filter((node) => node.isLeader());

async function start(id, timings) {
  const [rpc, handler] = [new MockRpcDriver(network), { asyncError() {} }];
  nodes.set(id, await Node.start({ id, cluster, clock, rpc, log: logs.get(id), timings, handler }));
}

for (const id of cluster.voters) await start(id, 'default');
for (const id of cluster.voters) {
  await clock.settled(nodes.get(id).close());
  await start(id, 'relaxed');
  await clock.advance(20_000);
  const [before] = leaders();
  network.partition([before.id]);
  await clock.advanceUntil(() => leaders().some((node) => node !== before), 120_000);
  assert.equal(leaders().length, 1);
  network.heal();
}

const records = new Map();
const store = {
  read: async (name) => records.get(name),
  replace: async (name, expected, record) => records.get(name) === expected && Boolean(records.set(name, record)),
};

// Kathmandu is 5 h 45 min ahead of UTC.
const [leader] = leaders();
void leader.schedule('report', 'CRON_TZ=Asia/Kathmandu 0 9 * * *', () => undefined, { store });
await clock.advance(10_000);
const [{ nextMs }] = leader.status().schedules;
assert.match(new Date(nextMs).toISOString(), /T03:15:00/);
await clock.settled(Promise.all([...nodes.values()].map((node) => node.close())));
