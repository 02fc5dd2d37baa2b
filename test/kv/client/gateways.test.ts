// What gateways do to KvClient, and addresses that lead elsewhere. Real gateways are in gateways.long.test.ts.
import { once } from 'node:events';
import { createServer as createHttp2Server } from 'node:http2';
import { createServer } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { inspect } from 'node:util';
import { getGlobalDispatcher, ProxyAgent, setGlobalDispatcher } from 'undici';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { KvEndpoint } from '../../../src/kv/client/kv-endpoint.ts';
import { serve } from '../server/served-map.ts';
import { clientOf, type Fault, failureOf, gateway, methodOf, rejects, relay } from './gateway.ts';

const LONG = { timeoutMs: 600_000 };
const ESCAPED = '\u0001'.repeat(50_000);
const notFound: Fault = (response) => response.writeHead(404).end('not found');
const withoutBatches: Fault = async (response, forward) => {
  const answer = await forward();
  delete answer.headers['graft-batch'];
  return relay(response, async () => answer);
};

describe.each([
  ['passes', relay],
  ['turns off', withoutBatches],
])('a gateway that %s batches, loses a response, and repeats the request', (_batches, pass) => {
  /** Another client writes between the two copies. Returns the outcome, and the value at the end. */
  async function outcomeOf(write, { repeats = /PUT|DELETE/ } = {}) {
    const { port, open, apply, machine } = await serve();
    apply({ key: 'k', value: 'first' });
    const node = await gateway(port, async (response) => {
      const { method, url, headers } = response.setHeader('server', 'gateway').req;
      const body = await buffer(response.req);
      const forward = () => open(`${method} ${url}`, body, headers);
      const first = await forward();
      if (methodOf(response.req) === 'GET' || first.statusCode !== 200) return pass(response, async () => first);
      first.resume();
      apply({ key: 'k', value: 'newer' });
      node.fault = pass;
      return repeats.test(method) ? pass(response, forward) : response.writeHead(502).end();
    });
    return [(await failureOf(write(clientOf([node])))).slice(0, 15), machine.get('k')?.value.slice(0, 9)];
  }

  const WRITES = {
    set: (kv) => kv.set('k', 'v'),
    'set of a value that JSON enlarges': (kv) => kv.set('k', ESCAPED),
    delete: (kv) => kv.delete('k'),
    update: (kv) => kv.update('k', (now) => `${now}+`),
    'update that deletes': (kv) => kv.update('k', () => undefined),
  };
  test.each(Object.entries(WRITES))('does not make a second %s', async (_, write) => {
    expect(await outcomeOf(write)).toEqual(['OUTCOME_UNKNOWN', 'newer']);
  });

  test('mutant: with a method that it repeats, an update is applied twice', async () => {
    expect(await outcomeOf(WRITES.update, { repeats: /POST/ })).toEqual(['no error', 'newer+']);
  });
});

describe('a gateway blocks /txn', () => {
  const WRITES = [
    (kv) => kv.set('k', 'v'),
    (kv) => kv.delete('k'),
    (kv) => kv.update('k', () => 'v'),
    (kv) => kv.transaction({ writes: [{ key: 'k', value: 'v' }] }),
  ];
  async function setUp(status: number, options = LONG) {
    const { port, apply } = await serve({ machineVersion: 4 });
    apply({ key: 'k', value: 'old' });
    const node = await gateway(port, (response) => response.writeHead(status).end(), /^\w+ \/txn/);
    return { node, kv: clientOf([node], options) };
  }

  test.each([
    [403, LONG],
    [503, { timeoutMs: 2_000 }],
  ])('with %i, writes fail unsent and say what to do, until the route is open', async (status, options) => {
    const { node, kv } = await setUp(status, options);
    expect(await kv.get('k')).toBe('old');
    for (const failure of await Promise.all(WRITES.map((write) => failureOf(write(kv)))))
      expect(failure).toMatch(new RegExp(`^DRIVER_FAILED .*status ${status}.*POST /txn.*every key.*plain HTTP`));
    expect(node.requests.filter((line) => !line.startsWith('GET') && line !== 'POST /txn')).toEqual([]);
    expect(await kv.renew('k', { ttlMs: 60_000, version: 1 })).toBe(true);
    node.fault = relay;
    expect(await kv.delete('k')).toBe(true);
  });

  test('mutant: without the probe of /txn, a write is in doubt', async () => {
    using _probe = vi.spyOn(KvEndpoint.prototype, 'probeTxn').mockResolvedValue();
    expect(await failureOf((await setUp(403)).kv.set('k', 'v'))).toMatch(/^OUTCOME_UNKNOWN/);
  });
});

test("a write beyond a gateway's body limit is refused with advice, or goes on to another endpoint", async () => {
  const { port, server } = await serve({ machineVersion: 4 });
  const node = await gateway(port, (response, forward) =>
    Number(response.req.headers['content-length']) > 1_000 ? response.writeHead(413).end() : relay(response, forward),
  );
  const value = 'v'.repeat(1_000);
  const kv = clientOf([node], LONG);
  expect(await failureOf(kv.set('k', value))).toMatch(/^COMMAND_TOO_LARGE .*status 413.*800 KiB/);
  expect(await kv.get('k')).toBeUndefined();
  await clientOf([node, server], LONG).set('k', value);
  expect(await kv.get('k')).toBe(value);
});

test('the longest JSON of a valid key and value fits into every write', async () => {
  const kv = clientOf([(await serve({ machineVersion: 4 })).server]);
  const [key, value, ttlMs] = ['\0'.repeat(1_024), '\0'.repeat(128 * 1_024), 315_359_999_999];
  const version = await kv.set(key, value, { ttlMs });
  const result = await kv.transaction({ conditions: [{ key, version }], writes: [{ key, value, ttlMs }] });
  await kv.update(key, () => value.replace('\0', '\u0001'), { ttlMs });
  expect([result.succeeded, (await kv.get(key)).slice(0, 2)]).toEqual([true, '\u0001\0']);
});

test.each(['"1-gzip"', 'W/"1-zstd"', '"1-br"'])('the ETag %s is version 1', async (etag) => {
  const node = await gateway(0, (response) => response.writeHead(200, { etag }).end('v'));
  expect(await clientOf([node]).getEntry('k')).toEqual({ key: 'k', value: 'v', version: 1 });
});

test('keys pass a gateway that rejects encoded slashes and merges others', async () => {
  const kv = clientOf([await gateway((await serve()).port, notFound, /^[^?]*(?:%2F|\/\/)/)]);
  for (const key of ['jobs/7', 'jobs/', '/jobs', 'a//b', 'a/../b']) {
    await kv.set(key, key);
    expect(await kv.get(key)).toBe(key);
  }
  expect(await kv.renew('jobs/7', { ttlMs: 60_000 })).toBe(true);
});

describe('a gateway merges slashes', () => {
  async function setUp(blocked: RegExp) {
    const { port, apply, machine } = await serve({ machineVersion: 4 });
    const node = await gateway(port, (response) => response.writeHead(403).end(), blocked);
    node.server.prependListener('request', (request) => {
      request.url = request.url.replaceAll('%2F', '/').replace(/\/+/g, '/');
    });
    apply({ key: 'a/b', value: 'other' });
    return { kv: clientOf([node]), machine };
  }
  const OTHER_PREFIXES = /^\w+ \/kv\/(?!a\/|graft-probe$)/;

  test.each([
    ['forwards only some keys', OTHER_PREFIXES, /^DRIVER_FAILED .*another key: let a gateway pass %2F/],
    ['blocks the read of a similar key', /^GET \/kv\/a/, /^DRIVER_FAILED .*status 403/],
  ])('if it %s, no write changes another key', async (_, blocked, failure) => {
    const { kv, machine } = await setUp(blocked);
    await kv.set('a//b', 'v');
    expect(await kv.delete('a///b')).toBe(false);
    for (const version of [undefined, 1])
      expect(await failureOf(kv.renew('a//b', { ttlMs: 1_000, version }))).toMatch(failure);
    expect(machine.get('a/b')).toEqual({ key: 'a/b', value: 'other', version: 1 });
  });

  test('a key with dots, which it leaves alone, is renewed', async () => {
    const { kv } = await setUp(OTHER_PREFIXES);
    await kv.set('a/../b/', 'v');
    expect(await kv.renew('a/../b/', { ttlMs: 1_000 })).toBe(true);
  });
});

test("a first write takes one request more than a later one, also with the probe's key in the map", async () => {
  const { port, apply } = await serve({ machineVersion: 4 });
  apply({ key: 'graft-probe', value: 'v'.repeat(20_000) });
  const node = await gateway(port, relay);
  await clientOf([node]).set('k', 'v');
  expect(node.requests).toEqual(['GET /txn', 'POST /txn']);
});

test.each([
  ['a tunnel', true, /proxy.* 403.*NO_PROXY/],
  ['a plain request', false, / 403.*proxy.*NO_PROXY/],
])('a proxy that refuses %s is named with its status, and without its login', async (_what, proxyTunnel, message) => {
  const proxy = createServer((socket) => socket.on('error', () => undefined).end('HTTP/1.1 403 No\r\n\r\n'));
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const [{ server }, before] = [await serve(), getGlobalDispatcher()];
  setGlobalDispatcher(new ProxyAgent({ uri: `http://user:secret@127.0.0.1:${proxy.address().port}`, proxyTunnel }));
  onTestFinished(() => setGlobalDispatcher(before));
  const error = await clientOf([server], { timeoutMs: 2_000, direct: false })
    .set('k', 'v')
    .catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'DRIVER_FAILED', message: expect.stringMatching(message) });
  expect(inspect(error, { depth: 9 })).not.toContain('secret');
  expect(await clientOf([server]).set('k', 'v')).toBe(1);
});

test("through a node's address that ends in /kv, no write reaches the keys under kv/", async () => {
  const { server, apply, machine, state } = await serve();
  apply({ key: 'kv/k', value: 'v' });
  const kv = clientOf([{ url: `${server.url}/kv` }]);
  await kv.get('k');
  expect(await failureOf(kv.set('k', 'w'))).toMatch(/^DRIVER_FAILED .*check the address/);
  expect(await failureOf(kv.renew('k', { ttlMs: 1_000, version: 1 }))).toMatch(/^DRIVER_FAILED .*without \/kv/);
  expect([state.index, machine.size]).toEqual([1, 1]);
});

test('without a gateway, each write is one command, and leaves a map without transactions as it is', async () => {
  const { server, state } = await serve();
  state.machineVersion = 1;
  const kv = clientOf([server]);
  expect([await kv.set('k', 'v'), await kv.update('k', () => 'w'), await kv.delete('k')]).toEqual([1, 'w', true]);
  expect(state.index).toBe(3);
});

test('without a gateway, a delete does not remove the write that follows its request', async () => {
  const { server, replica, apply, machine } = await serve();
  apply({ key: 'k', value: 'old' });
  vi.spyOn(replica, 'propose').mockImplementationOnce(async (command) => {
    const result = apply(command);
    apply({ key: 'k', value: 'new' });
    return result;
  });
  expect([await clientOf([server]).delete('k'), machine.get('k')?.value]).toEqual([true, 'new']);
});

test('a peer port is recognized without waiting for the timeout', async () => {
  const grpc = createHttp2Server().listen(0, '127.0.0.1');
  onTestFinished(() => void grpc.close());
  await once(grpc, 'listening');
  const peers = [
    await gateway(0, rejects(404, 'unknownRoute')),
    await gateway(0, rejects(401, 'wrongSecret')),
    { url: `127.0.0.1:${grpc.address().port}` },
  ];
  for (const peer of peers)
    expect(await failureOf(clientOf([peer], LONG).set('k', 'v'))).toMatch(/^DRIVER_FAILED .*peer port.*--serve/);
});

test('no error quotes a value', async () => {
  const kv = clientOf([(await serve({ maxBytes: 10 })).server]);
  const pin = '73519046';
  const calls = [
    ...[pin, Number(pin), BigInt(pin), Symbol(pin), [pin], `${pin}\ud800`, pin.repeat(20_000)].map((value) =>
      kv.set('k', value),
    ),
    kv.set('k', 'field', pin),
    kv.delete('k', pin),
    kv.update('k', pin),
    kv.update('k', () => Number(pin)),
    ...[pin, { writes: pin }, { writes: [pin] }, { writes: [{ key: 'k', val: pin }] }].map((each) =>
      kv.transaction(each),
    ),
  ];
  for (const { status, reason } of await Promise.allSettled(calls))
    expect([status, inspect(reason)]).toEqual(['rejected', expect.not.stringContaining(pin)]);
});
