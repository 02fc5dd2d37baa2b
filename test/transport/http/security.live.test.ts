// Authentication: accepted and refused senders, and the ids that they may use. The certificates are real, and made
// here.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server } from 'node:net';
import { Agent, request } from 'undici';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { NodeControls } from '../../../src/election/rpc-driver.ts';
import { HttpRpcDriver } from '../../../src/transport/http/index.ts';
import { heartbeat } from '../nats/recorder.ts';
import { Authority, type Identity } from './certificates.ts';
import { HttpCluster, PATIENT } from './http-cluster.ts';

const SECRET = 'correct-horse-battery-staple';
const HEARTBEAT = { method: 'POST', body: JSON.stringify({ term: 7, leader_id: 'a' }) } as const;
const JSON_TYPE = { 'content-type': 'application/json' };

/** Passes connections on to another port, each after some time. */
class SlowToConnect implements AsyncDisposable {
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server;
  }

  static async start(port: number, delayMs: number): Promise<SlowToConnect> {
    const server = createServer((client) => {
      client.on('error', () => undefined);
      setTimeout(() => {
        const line = connect(port, '127.0.0.1').on('error', () => undefined);
        line.on('close', () => client.destroy());
        client
          .on('close', () => line.destroy())
          .pipe(line)
          .pipe(client);
      }, delayMs);
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new SlowToConnect(server);
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.close();
  }
}

describe('A shared secret', () => {
  test.each([
    ['none', undefined],
    ['another of the same length', SECRET.replace('c', 'C')],
    ['the beginning of it', SECRET.slice(0, -1)],
    ['more than it', `${SECRET}x`],
  ])('refuses a sender that shows %s, counts it, and delivers nothing', async (_, shown) => {
    await using cluster = await HttpCluster.of(['a', 'b']);
    const { url, driver, node } = await cluster.join('b', { secret: SECRET });
    const authorization = shown === undefined ? {} : { authorization: `Bearer ${shown}` };
    const response = await request(`${url}/appendentries`, {
      ...HEARTBEAT,
      headers: { ...JSON_TYPE, ...authorization },
    });
    expect(response.statusCode).toBe(401);
    expect(response.headers['www-authenticate']).toBe('Bearer');
    expect((await request(`${url}/status`, { headers: authorization })).statusCode).toBe(401);
    expect(driver.counts.rejected).toEqual({ wrongSecret: 2 });
    expect(node.received).toEqual([]);
  });

  test('accepts nodes and operators that know it', async () => {
    await using cluster = await HttpCluster.of(['a', 'b']);
    const b = await cluster.join('b', { secret: SECRET });
    const a = await cluster.join('a', { secret: SECRET, ...PATIENT });
    a.driver.broadcast(heartbeat(1));
    await vi.waitUntil(() => b.node.received.length === 1, 10_000);
    expect((await request(`${b.url}/id`, { headers: { authorization: `Bearer ${SECRET}` } })).statusCode).toBe(200);
  });
});

describe('Mutual TLS', () => {
  let ours: Authority;
  let theirs: Authority;
  let a: Identity;
  let b: Identity;
  beforeAll(async () => {
    [ours, theirs] = await Promise.all([Authority.create(), Authority.create()]);
    [a, b] = [await ours.issue(['a']), await ours.issue(['b'])];
  });
  afterAll(async () => {
    await ours[Symbol.asyncDispose]();
    await theirs[Symbol.asyncDispose]();
  });
  const ask = (url: string, identity: Partial<Identity>, options: Parameters<typeof request>[1] = {}) =>
    request(url, {
      ...options,
      dispatcher: new Agent({ connect: { ...identity, checkServerIdentity: () => undefined } }),
    });

  test('a handshake that takes longer than a request may take is of use to the next message', async () => {
    await using cluster = await HttpCluster.of(['a', 'b'], 'https');
    const to = await cluster.join('b', { tls: b });
    // As on a machine that is so busy that a handshake, which takes several turns, is slow. Later messages are not.
    await using slow = await SlowToConnect.start(to.port, 600);
    const peers = { ...cluster.peers, b: `https://127.0.0.1:${slow.port}` };
    const from = await cluster.join('a', { tls: a, peers, requestTimeoutMs: 20, connectTimeoutMs: 10_000 });
    let round = 0;
    await vi.waitUntil(
      () => {
        from.driver.broadcast(heartbeat(++round));
        return to.node.received.length > 0;
      },
      { timeout: 30_000, interval: 50 },
    );
  });

  test('a sender without a certificate, or with one of another authority, gets no connection, and is counted', async () => {
    await using cluster = await HttpCluster.of(['a', 'b'], 'https');
    const { url, driver, node } = await cluster.join('b', { tls: b });
    const stranger = await theirs.issue(['a']);
    await expect(ask(`${url}/id`, { ca: a.ca })).rejects.toThrow();
    await expect(ask(`${url}/id`, { ...stranger, ca: a.ca })).rejects.toThrow();
    await vi.waitUntil(() => (driver.counts.rejected.badHandshake ?? 0) >= 2, 10_000);
    expect(node.received).toEqual([]);
  });

  test('a member cannot use the id of another: 403, and counted', async () => {
    await using cluster = await HttpCluster.of(['a', 'b', 'c'], 'https');
    const { url, driver, node } = await cluster.join('b', { tls: b });
    const c = await ours.issue(['c', 'A']);
    const response = await ask(`${url}/appendentries`, c, { ...HEARTBEAT, headers: JSON_TYPE });
    expect([response.statusCode, await response.body.json()]).toMatchObject([403, { error: 'forgedId' }]);
    const claimed = await ask(`${url}/appendentries`, c, {
      ...HEARTBEAT,
      headers: { ...JSON_TYPE, 'graft-from': 'a' },
    });
    expect(claimed.statusCode).toBe(403);
    expect(driver.counts.rejected).toEqual({ forgedId: 2 });
    expect(node.received).toEqual([]);
  });

  test('a node that answers at the address of another receives nothing', async () => {
    await using cluster = await HttpCluster.of(['a', 'b'], 'https');
    const impostor = await cluster.join('b', { tls: await ours.issue(['c']) });
    const from = await cluster.join('a', { tls: a, ...PATIENT });
    from.driver.broadcast(heartbeat(1));
    await vi.waitUntil(() => from.driver.counts.peers['b']?.failed, 30_000);
    expect(impostor.node.received).toEqual([]);
  });

  describe('a browser with an operator’s certificate that has a page of another site open', () => {
    const PAGES = ['https://evil.example', 'null', 'https://127.0.0.1:1', 'http://127.0.0.1'];
    /**
     * Returns the leader, and the request that an operator's browser sends to it. It has no body, and no content type
     * for which the browser would ask the server first.
     */
    async function leading(cluster: HttpCluster) {
      const done = { stepDowns: 0 };
      const node: NodeControls = {
        heartbeatIntervalMs: 100,
        status: () => ({ isLeader: true }),
        stepDown: async () => {
          done.stepDowns += 1;
        },
      };
      const { url, driver } = await cluster.join('b', { tls: b, allowStepDown: true }, { node });
      const operator = await ours.issue(['operator']);
      const order = (headers: Record<string, string>) => ask(`${url}/stepdown`, operator, { method: 'POST', headers });
      const read = (headers: Record<string, string>) => ask(`${url}/status`, operator, { headers });
      return { done, driver, order, read, origin: new URL(url).origin };
    }

    test.each(PAGES)('cannot make the leader step down: origin %s', async (origin) => {
      await using cluster = await HttpCluster.of(['a', 'b'], 'https');
      const { done, driver, order, read } = await leading(cluster);
      const response = await order({ origin });
      expect([response.statusCode, await response.body.json()]).toEqual([
        403,
        { error: 'webPage', message: expect.stringContaining(JSON.stringify(origin)) },
      ]);
      expect([done.stepDowns, driver.counts.rejected]).toEqual([0, { webPage: 1 }]);
      // The page may send the request, but no other site can read the answer.
      const { statusCode, headers } = await read({ origin });
      expect([statusCode, headers['access-control-allow-origin']]).toEqual([200, undefined]);
    });

    test('control: the same request without an origin does; so do the node’s own site, and a program', async () => {
      await using cluster = await HttpCluster.of(['a', 'b'], 'https');
      const { done, driver, order, origin } = await leading(cluster);
      expect((await order({ 'content-type': 'text/plain' })).statusCode).toBe(200);
      expect((await order({ origin })).statusCode).toBe(200);
      expect([done.stepDowns, driver.counts.rejected]).toEqual([2, {}]);
    });
  });

  test('an expired certificate is refused', async () => {
    await using cluster = await HttpCluster.of(['a', 'b'], 'https');
    const { driver, url } = await cluster.join('b', { tls: b });
    const expired = await ours.issue(['a'], { days: -1 }).catch(() => undefined);
    // Some versions of openssl cannot issue such a certificate. Then there is nothing to refuse.
    if (expired !== undefined) await expect(ask(`${url}/id`, expired)).rejects.toThrow();
    const counted = () => driver.counts.rejected.badHandshake ?? 0;
    await expect.poll(counted, { timeout: 10_000 }).toBe(expired === undefined ? 0 : 1);
  });
});

describe('With neither', () => {
  test.each([
    [
      'a peer elsewhere',
      { peers: { a: 'http://127.0.0.1:7400', b: 'http://10.0.0.2:7400' } },
      'peers.b is http://10.0.0.2:7400',
    ],
    ['a peer by name', { peers: { a: 'http://a:7400' } }, 'peers.a is http://a:7400'],
    [
      'every interface',
      { peers: { a: 'http://127.0.0.1:7400' }, listen: { host: '0.0.0.0' } },
      'listen.host is 0.0.0.0',
    ],
  ])('a driver refuses %s, and says why', (_, options, what) => {
    expect(() => new HttpRpcDriver(options)).toThrow(what);
    expect(() => new HttpRpcDriver(options)).toThrow('without secret or tls only loopback addresses');
    expect(new HttpRpcDriver({ ...options, secret: SECRET })).toBeInstanceOf(HttpRpcDriver);
  });

  test('a web page in a browser on this machine can neither send messages nor read answers', async () => {
    await using cluster = await HttpCluster.of(['a']);
    const { url, port, driver } = await cluster.join('a', { allowStepDown: true });
    const posted = await request(`${url}/stepdown`, { method: 'POST', headers: { origin: 'https://evil.example' } });
    // The page's own host name, which now points to 127.0.0.1.
    const rebound = await request(`${url}/status`, { headers: { host: `evil.example:${port}` } });
    expect([posted.statusCode, rebound.statusCode]).toEqual([403, 403]);
    expect(driver.counts.rejected).toEqual({ webPage: 2 });
    expect((await request(`http://localhost:${port}/cluster/id`)).statusCode).toBe(200);
  });
});
