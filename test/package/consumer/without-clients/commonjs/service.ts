// A service whose TypeScript becomes CommonJS. `npm run check:package` compiles it in each way that there is, and runs it
// against the packed tarball.
import { MemoryLog, Node, type NodeOptions } from 'graft-election';
import { ClusterClient } from 'graft-election/client';
import type { RpcDriver } from 'graft-election/driver';
import { GrpcRpcDriver } from 'graft-election/grpc';
import { HttpRpcDriver } from 'graft-election/http';
import { NodeMetrics } from 'graft-election/metrics';
import { NatsRpcDriver } from 'graft-election/nats';
import { MemoryNetwork, MockRpcDriver } from 'graft-election/testing';
import { ThreadedNode } from 'graft-election/thread';

const drivers: readonly RpcDriver[] = [new MockRpcDriver(new MemoryNetwork()), new NatsRpcDriver({})];
const others = [ClusterClient, GrpcRpcDriver, HttpRpcDriver, NodeMetrics, ThreadedNode];

async function main(): Promise<void> {
  const [rpc = new NatsRpcDriver({})] = drivers;
  const options: NodeOptions = {
    cluster: { name: 'consumer', voters: ['a'] },
    id: 'a',
    rpc,
    log: new MemoryLog(),
  };
  const node = await Node.start(options);
  const leader: string = await node.untilLeader();
  await node.close();
  console.log(`${leader} led; ${others.map(({ name }) => name).join(' ')}`);
}

void main();
