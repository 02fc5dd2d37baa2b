// An election over gRPC, with one driver mounted on the service's own server, and a replica that joins by address.
import assert from 'node:assert/strict';
import { promisify } from 'node:util';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { Node } from 'graft-election';
import { ClusterClient } from 'graft-election/client';
import { GrpcInquirer, GrpcRpcDriver } from 'graft-election/grpc';
import { ReplicatedMap } from 'graft-election/replica';
import { eventually, freePort, replication, timings } from './support.mjs';

const secret = 'only-this-program-uses-it';
const newAddress = async () => `grpc://127.0.0.1:${await freePort()}`;

async function elect() {
  const server = new Server();
  const port = await promisify(server.bindAsync).call(server, '127.0.0.1:0', ServerCredentials.createInsecure());
  const peers = { a: `grpc://127.0.0.1:${port}`, b: await newAddress() };
  const common = { peers, secret, allowStepDown: true };
  const drivers = { a: new GrpcRpcDriver({ ...common, listen: 'mounted' }), b: new GrpcRpcDriver(common) };
  drivers.a.mount(server);
  const cluster = { name: 'orders', voters: ['a', 'b'] };
  const nodes = await Promise.all(
    cluster.voters.map((id) => Node.start({ id, cluster, rpc: drivers[id], log: `./${id}.json`, timings })),
  );
  const token = await eventually(() => nodes[0].fencingToken ?? nodes[1].fencingToken);
  const client = new ClusterClient({ cluster: 'orders', inquirer: new GrpcInquirer({ peers, secret }) });
  await eventually(async () => (await client.status()).nodes.length === 2);
  assert.ok((await eventually(() => client.stepDown())).term > token);
  await Promise.all([client, ...nodes].map((each) => each.close()));
  server.forceShutdown();
}

async function replicate() {
  const [first, second] = [await newAddress(), await newAddress()];
  const options = (id, address) => replication(id, `./${id}`, new GrpcRpcDriver({ address, secret }));
  const a = await ReplicatedMap.start({ ...options('a', first), cluster: { name: 'owners', voters: ['a'] } });
  await a.set('shard', 'a');
  const b = await ReplicatedMap.start({ ...options('b', second), cluster: { name: 'owners' }, join: first });
  assert.equal(await b.get('shard'), 'a');
  assert.equal((await b.replica.members.list()).find(({ id }) => id === 'b').address, second);
  const client = new ClusterClient({ cluster: 'owners', inquirer: new GrpcInquirer({ endpoints: [first], secret }) });
  await eventually(async () => (await client.status()).nodes.length === 2);
  await Promise.all([client, a, b].map((each) => each.close()));
}

await Promise.all([elect(), replicate()]);
