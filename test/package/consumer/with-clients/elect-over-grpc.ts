// A user's program: three nodes over gRPC, and a client that asks them. `npm run check:package` compiles it, and runs it
// against the packed tarball, also as a bundle.
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import { ChanHandler, Node } from 'graft-election';
import { ClusterClient } from 'graft-election/client';
import { GrpcInquirer, GrpcRpcDriver } from 'graft-election/grpc';

const [folder = '', ...ports] = process.argv.slice(2);
const voters = ['a', 'b', 'c'];
const peers = Object.fromEntries(voters.map((id, index) => [id, `grpc://127.0.0.1:${ports[index]}`]));
const secret = 'the-secret-of-the-cluster';

const server = new grpc.Server();
await promisify(server.bindAsync).call(server, `127.0.0.1:${ports[0]}`, grpc.ServerCredentials.createInsecure());
// One is mounted into the user's server, one brings the module, and one finds the installed package.
const mounted = new GrpcRpcDriver({ peers, secret, listen: 'mounted' });
mounted.mount(server);
const drivers = { a: mounted, b: new GrpcRpcDriver({ peers, secret, grpc }), c: new GrpcRpcDriver({ peers, secret }) };

const nodes = await Promise.all(
  Object.entries(drivers).map(([id, rpc]) =>
    Node.start({ cluster: { name: 'consumer', voters }, id, rpc, handler: new ChanHandler(), log: join(folder, id) }),
  ),
);
await Promise.all(nodes.map((node) => node.untilLeader()));
const client = new ClusterClient({ cluster: 'consumer', inquirer: new GrpcInquirer({ peers, secret }) });
const status = await client.status({ limitMs: 30_000 });
await Promise.all([client, ...nodes].map((each) => each.close()));
await promisify(server.tryShutdown).call(server);
console.log(`elected, and answered by ${status.nodes.map(({ id }) => id).join(', ')}`);
