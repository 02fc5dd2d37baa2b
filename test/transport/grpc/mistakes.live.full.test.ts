// A wrong option, a missing package and a peer that is not ours each give an error that says what to do.
import { once } from 'node:events';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ReservedPorts } from '../../../scripts/harness/ports.mjs';
import { ClusterClient } from '../../../src/client/index.ts';
import type { RpcDriver } from '../../../src/election/rpc-driver.ts';
import { importGrpc } from '../../../src/transport/grpc/import-grpc.ts';
import { type GrpcDriverOptions, GrpcInquirer, GrpcRpcDriver } from '../../../src/transport/grpc/index.ts';
import { HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { Authority, type Identity } from '../http/certificates.ts';
import { recorder } from '../nats/recorder.ts';
import { until } from '../peers/peer-cluster.ts';
import { userServer } from './grpc-js.ts';

const secret = 'the-secret-of-the-cluster';

test.each<[object, RegExp]>([
  [{}, /^peers is undefined.*'grpcs:\/\/a:7400'/],
  [{ address: 'grpc://localhost' }, /^address is .*with a port/],
  [{ address: 'grpc://a%20b:1', secret }, /^address is /],
  [{ address: 'grpc://0:1', secret }, /at which the other nodes reach it/],
  [{ address: 'grpc://localhost:1/path' }, /without user, path and query/],
  [{ address: 'grpc://user:password@localhost:1' }, /^(?!.*password)address is/],
  [{ address: 'http://localhost:1' }, /or use HttpRpcDriver on all nodes/],
  [{ peers: { a: 'grpc://LOCALHOST:1', b: 'grpc://localhost:1/' } }, /one address is one node/],
  [{ address: 'grpc://a:1', tls: { cert: '', key: '', ca: '' } }, /give grpcs: addresses/],
  [{ address: 'grpc://localhost:1', prefix: '/cluster' }, /prefix/],
  [{ address: 'grpc://localhost:1', grpc: {} }, /^grpc is .*give the module/],
])('the options %j are rejected', (options, message) => {
  expect(() => new GrpcRpcDriver(options as GrpcDriverOptions)).toThrow(message);
});

test('the HTTP driver names the driver for a gRPC address', () => {
  expect(() => new HttpRpcDriver({ address: 'grpc://localhost:1' })).toThrow('or use GrpcRpcDriver on all nodes');
});

test('an own server without tls refuses to listen at a grpcs: address', async () => {
  const driver = new GrpcRpcDriver({ peers: { a: 'grpcs://127.0.0.1:1' } });
  await expect(driver.init(recorder())).rejects.toThrow(/would speak plain gRPC there/);
});

test('a package that is missing or too old is named with the command that installs it', async () => {
  const missing = importGrpc(() => Promise.reject(new Error('Cannot find package')));
  await expect(missing).rejects.toMatchObject({
    code: 'DRIVER_FAILED',
    message: expect.stringContaining('npm install @grpc/grpc-js'),
  });
  await expect(importGrpc(async () => ({ Server: class {} }))).rejects.toThrow(/too old: npm install/);
});

describe.concurrent('at the address of a peer is', () => {
  let authority: Authority;
  let tls: Readonly<Record<'a' | 'b' | 'c', Identity>>;
  beforeAll(async () => {
    authority = await Authority.create();
    tls = { a: await authority.issue(['a']), b: await authority.issue(['b']), c: await authority.issue(['c']) };
  });
  afterAll(() => authority[Symbol.asyncDispose]());

  type Start = (port: number) => Promise<() => unknown>;
  const node =
    (create: (host: string) => RpcDriver, cluster = 'orders'): Start =>
    async (port) => {
      const driver = create(`//127.0.0.1:${port}`);
      await driver.init(recorder({ id: 'b', cluster }));
      return () => driver.close();
    };
  const http2 =
    (respond: (stream: ServerHttp2Stream) => void): Start =>
    async (port) => {
      const server = createServer().on('stream', (stream) => respond(stream.on('error', () => undefined)));
      await once(server.listen(port, '127.0.0.1'), 'listening');
      return () => server.close();
    };
  const sending = (...bytes: number[]) =>
    http2((stream) => {
      stream.respond({ 'content-type': 'application/grpc' });
      stream.write(Buffer.from(bytes));
    });
  const plain = (at: string) => new GrpcRpcDriver({ peers: { b: `grpc:${at}` }, secret });
  const secure = (name: 'b' | 'c') => (at: string) =>
    new GrpcRpcDriver({ peers: { b: `grpcs:${at}` }, tls: tls[name] });

  test.for<[string, 'grpc' | 'grpcs', Start, RegExp]>([
    [
      'an HTTP driver',
      'grpc',
      node((at) => new HttpRpcDriver({ peers: { b: `http:${at}` } })),
      /with an HttpRpcDriver http:/,
    ],
    [
      'an HTTP driver with tls',
      'grpcs',
      node((at) => new HttpRpcDriver({ peers: { b: `https:${at}` }, tls: tls.b })),
      /with an HttpRpcDriver https:/,
    ],
    [
      'a foreign gRPC server',
      'grpc',
      async (port) => (await userServer(port))[Symbol.dispose],
      /no service graft.peer.Peer: check the address, or call driver.mount/,
    ],
    [
      'a web server',
      'grpc',
      http2((stream) => stream.respond({ ':status': 404 }, { endStream: true })),
      /HTTP status 404 and not with gRPC: check the address/,
    ],
    [
      'a server that sends 4 GB',
      'grpc',
      sending(0, 255, 255, 255, 255),
      /a message of 4294967295 bytes.*check the address/,
    ],
    ['a node of another cluster', 'grpc', node(plain, 'billing'), /node b of cluster billing.*"orders" was meant/],
    ['a node with tls, and we have none', 'grpc', node(secure('b')), /with tls its address is grpcs:/],
    ['a node without tls, and we have it', 'grpcs', node(plain), /without tls its address is grpc:/],
    ['a node with the certificate of another', 'grpcs', node(secure('c')), /its certificate is for "c", not for b$/],
  ])('%s: the node and a client say so', async ([, scheme, start, message], { expect, onTestFinished }) => {
    await using ports = await ReservedPorts.reserve(2);
    const [own = 0, other = 0] = ports.all;
    await Promise.all([ports.take(own), ports.take(other)]);
    const stop = await start(other);
    const peers = { a: `${scheme}://127.0.0.1:${own}`, b: `${scheme}://127.0.0.1:${other}` };
    const credentials = scheme === 'grpcs' ? { tls: tls.a } : { secret };
    const driver = new GrpcRpcDriver({ peers, ...credentials, connectTimeoutMs: 60_000 });
    const client = new ClusterClient({
      cluster: 'orders',
      inquirer: new GrpcInquirer({ peers: { b: peers.b }, ...credentials }),
    });
    onTestFinished(async () => {
      await Promise.all([driver.close(), client.close()]);
      await stop();
    });
    const context = recorder();
    await driver.init(context);
    await until(() => context.errors.length > 0);
    expect(context.errors).toMatchObject([{ message: expect.stringMatching(message) }]);
    expect(context.errors[0]?.message).toContain(`peer b at ${peers.b}`);
    await expect(client.status({ limitMs: 30_000 })).rejects.toThrow(new RegExp(message.source.replace('$', '')));
  });
});
