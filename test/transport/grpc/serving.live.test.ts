// The driver in a user's server, and the health service of its own.
import { once } from 'node:events';
import { connect } from 'node:http2';
import * as grpc from '@grpc/grpc-js';
import { expect, test, vi } from 'vitest';
import { GrpcRpcDriver } from '../../../src/transport/grpc/index.ts';
import { serviceDefinition } from '../../../src/transport/grpc/peer-service.ts';
import { b as B, recorder } from '../nats/recorder.ts';
import { reaches, until } from '../peers/peer-cluster.ts';
import { grpcCluster } from './grpc-cluster.ts';
import { RawClient, userServer } from './grpc-js.ts';

const secret = 'the-secret-of-the-cluster';

test("a mounted driver leaves the user's services alone, ignores the server's receive limit, and lets it shut down", async () => {
  await using cluster = await grpcCluster(['a', 'b']);
  using user = await userServer(await cluster.vacate('b'), undefined, { 'grpc.max_receive_message_length': 1_024 });
  user.server.addService(serviceDefinition('shop.Shop', { Echo: false }), {
    Echo: ({ request }, done) => done(null, request),
  });
  const a = await cluster.join('a', { grpc, secret });
  const channel = a.driver.openPeerChannel(() => undefined);
  using client = new RawClient(user.port);

  // The second driver takes the place of the first, as when a node is restarted in a running service.
  for (let life = 0; life < 2; life++) {
    const b = {
      driver: new GrpcRpcDriver({ peers: cluster.peers, secret, listen: 'mounted' }),
      node: recorder({ id: 'b' }),
    };
    const lengths: number[] = [];
    b.driver.openPeerChannel((_, { length }) => lengths.push(length));
    b.driver.mount(user.server);
    expect((await client.call('Status')).status).toBe('UNAVAILABLE');
    await b.driver.init(b.node);
    await reaches(b, a);
    await until(() => {
      channel.send(B, new Uint8Array(100_000));
      return lengths.length > 0;
    });
    await b.driver.close();
  }
  expect(await client.call('/shop.Shop/Echo', { request: Buffer.of(7) })).toEqual({
    status: 'OK',
    response: Buffer.of(7),
  });
  await new Promise((resolve) => user.server.tryShutdown(resolve));
});

test('mount says what is wrong with the driver or the server', async () => {
  const peers = { a: 'grpc://127.0.0.1:1' };
  const mounted = () => new GrpcRpcDriver({ peers, secret, listen: 'mounted' });
  const server = new grpc.Server();
  expect(() => new GrpcRpcDriver({ peers }).mount(server)).toThrow("give it listen: 'mounted'");
  expect(() => mounted().mount(Object(grpc))).toThrow('give a Server of @grpc/grpc-js');
  mounted().mount(server);
  expect(() => mounted().mount(server)).toThrow(expect.objectContaining({ code: 'DRIVER_IN_USE' }));
  server.forceShutdown();
});

test('the own server has the standard health service, which needs no secret', async () => {
  await using cluster = await grpcCluster(['a']);
  const { port, driver } = await cluster.join('a', { secret: 'the-secret-of-the-cluster' });
  using client = new RawClient(port);
  const about = (service: string) => ({ request: Buffer.from([0x0a, service.length, ...Buffer.from(service)]) });
  const SERVING = Buffer.of(0x08, 1);
  for (const options of [{}, about(''), about('graft.peer.Peer')]) {
    expect(await client.call('/grpc.health.v1.Health/Check', options)).toEqual({ status: 'OK', response: SERVING });
  }
  expect((await client.call('/grpc.health.v1.Health/Check', about('shop.Shop'))).status).toBe('NOT_FOUND');
  const { stream, ended } = client.stream('/grpc.health.v1.Health/Watch');
  expect(await new Promise((resolve) => stream.on('data', resolve))).toEqual(SERVING);
  await driver.close();
  expect(await ended).not.toBe('OK');
});

test('every health watcher receives NOT_SERVING before the driver closes its connection', async () => {
  await using cluster = await grpcCluster(['a']);
  const { port, driver } = await cluster.join('a');
  using client = new RawClient(port);
  const watchers = ['', 'graft.peer.Peer', 'shop.Shop', ''].map((service) => {
    const request = Buffer.from([0x0a, service.length, ...Buffer.from(service)]);
    const { stream, ended } = client.stream('/grpc.health.v1.Health/Watch', { request });
    const seen: string[] = [];
    stream.on('data', ([, status]) => seen.push(['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'][status]));
    return { stream, ended, seen };
  });
  await vi.waitUntil(() => watchers.every(({ seen }) => seen.length > 0), 30_000);
  watchers[3].stream.cancel();
  await driver.close();
  expect(await Promise.all(watchers.map(async ({ ended, seen }) => [seen, await ended]))).toEqual([
    [['SERVING', 'NOT_SERVING'], 'UNAVAILABLE'],
    [['SERVING', 'NOT_SERVING'], 'UNAVAILABLE'],
    [['SERVICE_UNKNOWN'], 'UNAVAILABLE'],
    [['SERVING'], 'CANCELLED'],
  ]);
});

test('a health watcher that accepts no data does not keep the driver from closing', async () => {
  await using cluster = await grpcCluster(['a']);
  const { port, driver } = await cluster.join('a');
  const session = connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize: 0 } }).on('error', () => {});
  const headers = { ':method': 'POST', ':path': '/grpc.health.v1.Health/Watch', 'content-type': 'application/grpc' };
  await once(
    session
      .request(headers)
      .on('error', () => {})
      .end(Buffer.alloc(5)),
    'response',
  );
  await driver.close();
  await vi.waitFor(() => expect(session.destroyed).toBe(true), 30_000);
});
