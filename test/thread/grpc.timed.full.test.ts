import { expect, test, vi } from 'vitest';
import { ReservedPorts } from '../../scripts/harness/ports.mjs';
import { ClusterClient } from '../../src/client/index.ts';
import { GrpcInquirer } from '../../src/transport/grpc/index.ts';
import { LIMIT, Threads } from './threads.ts';

test('a node in a thread of its own serves gRPC', async () => {
  const threads = await Threads.create();
  await using ports = await ReservedPorts.reserve(1);
  const [port = 0] = ports.all;
  await ports.take(port);
  const grpc = { peers: { a: `grpc://127.0.0.1:${port}` }, secret: 'the-secret-of-the-cluster' };
  const node = await threads.start({ rpc: { grpc } });
  await using client = new ClusterClient({ cluster: node.status().cluster, inquirer: new GrpcInquirer(grpc) });
  await vi.waitFor(async () => expect((await client.status()).leader).toBe('a'), LIMIT);
});
