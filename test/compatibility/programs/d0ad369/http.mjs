// A cluster over HTTP, mounted into the user's servers, and asked by a client and by plain requests.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { MemoryLog, Node } from 'graft-election';
import { ClusterClient } from 'graft-election/client';
import { HttpInquirer, HttpRpcDriver } from 'graft-election/http';
import * as undici from 'undici';
import { eventually, timings } from './support.mjs';

const cluster = { name: 'orders', voters: ['a', 'b', 'c'] };
const secret = 'a-secret-of-this-test';
const servers = cluster.voters.map(() => createServer().listen(0, '127.0.0.1'));
await Promise.all(servers.map((server) => once(server, 'listening')));
const peers = Object.fromEntries(
  cluster.voters.map((id, at) => [id, `http://127.0.0.1:${servers[at].address().port}`]),
);

const common = { peers, secret, listen: 'mounted', allowStepDown: true };
const drivers = [
  new HttpRpcDriver(common),
  new HttpRpcDriver({ ...common, body: 'json' }),
  // A bundle hands over only the part of undici that the driver asks for.
  new HttpRpcDriver({ ...common, undici: { Pool: undici.Pool } }),
];
const heartbeat = { kind: 'heartbeat', term: 1, leader: 'a', heir: undefined, round: 1, incarnation: 1 };
assert.equal(drivers[0].rehearse(heartbeat), undefined);
for (const [at, server] of servers.entries()) server.on('request', drivers[at].handler);
const nodes = await Promise.all(
  cluster.voters.map((id, at) =>
    Node.start({ cluster, id, rpc: drivers[at], handler: {}, log: new MemoryLog(), timings }),
  ),
);

const headers = { authorization: `Bearer ${secret}` };
const ask = (id, route, init = { headers }) => eventually(() => undici.fetch(`${peers[id]}/cluster/${route}`, init));
assert.deepEqual(await (await ask('a', 'id')).json(), { id: 'a', cluster: 'orders' });
assert.equal((await ask('a', 'status', {})).status, 401);

// Each driver gets its turn as the leader's.
for (const { id } of [...nodes, nodes[0]]) {
  await eventually(async () => {
    const status = await (await ask(id, 'status')).json();
    if (status.isLeader) return status.v === 1 && status.state === 'LEADER' && status.leader === id;
    const leader = nodes.find((node) => node.isLeader());
    const json = { ...headers, 'content-type': 'application/json' };
    if (leader)
      await (await ask(leader.id, 'stepdown', { method: 'POST', headers: json, body: `{"to":"${id}"}` })).text();
  });
}

const client = new ClusterClient({ cluster: 'orders', inquirer: new HttpInquirer({ peers, secret }) });
const { from, to } = await eventually(() => client.stepDown({ limitMs: 10_000 }));
assert.ok(cluster.voters.includes(from));
assert.notEqual(to, from);
await eventually(async () => (await client.status({ limitMs: 5_000 })).nodes.length === 3);

await client.close();
await Promise.all(nodes.map((node) => node.close()));
for (const server of servers) server.close().closeAllConnections();
