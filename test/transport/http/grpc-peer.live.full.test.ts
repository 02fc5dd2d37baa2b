// An http: or https: address that leads to a node with a GrpcRpcDriver.
import { expect, onTestFinished, test, vi } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { ClusterClient } from '../../../src/client/index.ts';
import { GrpcRpcDriver } from '../../../src/transport/grpc/index.ts';
import { HttpInquirer, HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { recorder } from '../nats/recorder.ts';
import { Authority } from './certificates.ts';

const ADVICE = 'If the node there has a GrpcRpcDriver, its address is grpc: or grpcs:';

test.each(['', 's'])('a client and a node at http%s: are told that the peer may speak gRPC', async (s) => {
  await using authority = await Authority.create();
  const tls = s === '' ? undefined : await authority.issue(['a', 'b']);
  await using ports = await ReservedPorts.reserve(2);
  await ports[Symbol.asyncDispose]();
  const [a, b] = ports.all.map((port) => `${s}://127.0.0.1:${port}`);
  const peers = { a: `http${a}`, b: `http${b}` };
  const [grpc, http] = [new GrpcRpcDriver({ peers: { a: `grpc${a}` }, tls }), new HttpRpcDriver({ peers, tls })];
  for (const driver of [grpc, http]) onTestFinished(() => driver.close());
  const node = recorder({ id: 'b' });
  await Promise.all([grpc.init(recorder({ id: 'a' })), http.init(node)]);

  const inquirer = new HttpInquirer({ peers: { a: peers.a }, tls });
  await using client = new ClusterClient({ cluster: node.cluster, inquirer });
  await expect(client.status({ limitMs: 30_000 })).rejects.toThrow(ADVICE);
  await vi.waitUntil(() => node.errors.some(({ message }) => message.includes(ADVICE)), { timeout: 45_000 });
});
