// A cluster over NATS with every kind of connection and one node in a thread, and a client that controls it.
import assert from 'node:assert/strict';
import { MemoryLog, Node } from 'graft-election';
import { adviseCluster, ClusterClient, changesBetween } from 'graft-election/client';
import { NatsInquirer, NatsRpcDriver, OWN_CONNECTION_DEFAULTS } from 'graft-election/nats';
import { ThreadedNode } from 'graft-election/thread';
import { connect } from 'nats';
import { eventually, timings } from './support.mjs';

const servers = process.env.NATS_URL;
const cluster = { name: 'nats', voters: ['a', 'b', 'c'] };
const options = { allowStepDown: true, initTimeoutMs: 60_000 };
const common = { cluster, handler: {}, timings };

const { name, maxReconnectAttempts, reconnectTimeWait, pingInterval, maxPingOut } = OWN_CONNECTION_DEFAULTS;
assert.deepEqual(
  [name, maxReconnectAttempts, reconnectTimeWait, pingInterval, maxPingOut],
  ['graft-election', -1, 250, 2_000, 2],
);
const connection = await connect({ ...OWN_CONNECTION_DEFAULTS, servers, timeout: 60_000 });

// These keys come from a configuration that other clients share. The driver ignores them.
const ignored = ['server', 'url', 'urls', 'uri', 'host', 'hosts', 'address', 'username', 'login', 'password'];
ignored.push('creds', 'credentials', 'credsFile');
const shared = { ...Object.fromEntries(ignored.map((key) => [key, servers])), timeout: 60_000 };
const overTcp = new NatsRpcDriver({ ...shared, servers: servers.replace('nats://', 'tcp://') }, options);

const nodes = await Promise.all([
  Node.start({ ...common, id: 'a', rpc: new NatsRpcDriver(connection, options), log: new MemoryLog() }),
  Node.start({ ...common, id: 'b', rpc: overTcp, log: new MemoryLog() }),
  ThreadedNode.start({ ...common, id: 'c', rpc: { nats: { servers, timeout: 60_000 }, options }, log: './c.json' }),
]);
const threaded = nodes[2];
const worked = [];
const leading = threaded.lead(({ term }) => void worked.push(term));

const inquirer = new NatsInquirer({ servers, timeout: 60_000 });
const client = new ClusterClient({ cluster: cluster.name, voters: cluster.voters, inquirer });
const status = await eventually(async () => {
  const now = await client.status({ limitMs: 5_000 });
  return now.leader !== undefined && now.missing.length === 0 && now;
});
assert.deepEqual(status.nodes.map(({ id }) => id).sort(), cluster.voters);
assert.equal(status.nodes.find(({ id }) => id === status.leader).state, 'LEADER');
assert.ok(changesBetween(undefined, status).length > 0);
assert.equal(adviseCluster(status).timings.electionTimeoutMinMs, timings.electionTimeoutMinMs);
for await (const now of client.watch({ intervalMs: 100 })) if (now.leader !== undefined) break;

// Leadership moves away from the thread and back, and the work runs on the main thread.
for (const target of ['a', 'c']) {
  await eventually(async () => {
    const { from, to } = await client.stepDown({ to: nodes[0].leader === target ? 'b' : target, limitMs: 10_000 });
    return to === target && from !== target;
  });
  // A stall of the machine may end this leadership before the work has started.
  await eventually(async () => {
    if (target === 'a' || worked.some((term) => term > status.term)) return true;
    if (!threaded.isLeader()) await client.stepDown({ to: 'c', limitMs: 10_000 });
  });
}
assert.equal(threaded.status().id, 'c');

// A driver may warm up by hand, before it has a node.
const heartbeat = { kind: 'heartbeat', term: 1, leader: 'a', heir: undefined, round: 1, incarnation: 1 };
assert.equal(new NatsRpcDriver(connection).rehearse(heartbeat), undefined);

await client.close();
await Promise.all(nodes.map((node) => node.close()));
await leading;
assert.equal(threaded.state, 'CLOSED');
assert.equal(connection.isClosed(), false);
await connection.close();
