// What gateways do to KvClient, and addresses that lead elsewhere. Real gateways are in gateways.long.test.ts.
import { once } from 'node:events';
import { createServer as createHttp2Server } from 'node:http2';
import { createServer } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { inspect } from 'node:util';
import { getGlobalDispatcher, ProxyAgent, setGlobalDispatcher } from 'undici';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { recordWarnings } from '../../support/warnings.js';
import { serve, until } from '../server/served-map.js';
import { clientOf, type Fault, failureOf, gateway, methodOf, movableClock, rejects, relay } from './gateway.js';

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
  async function outcomeOf(write, { repeats = /PUT|DELETE/, hasTransactions = true } = {}) {
    const { port, open, apply, machine } = await serve();
    apply({ key: 'k', value: 'first' });
    const node = await gateway(port, async (response) => {
      const { method, url, headers } = response.setHeader('server', 'gateway').req;
      if (methodOf(response.req) === 'POST' && !hasTransactions) return rejects(501, 'UPGRADE_NEEDED')(response);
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
    'set of a value that fits no transaction': (kv) => kv.set('k', ESCAPED),
    delete: (kv) => kv.delete('k'),
    update: (kv) => kv.update('k', (now) => `${now}+`),
    'update that deletes': (kv) => kv.update('k', () => undefined),
  };
  test.each(Object.entries(WRITES))('does not make a second %s', async (_, write) => {
    for (const hasTransactions of [true, false])
      expect(await outcomeOf(write, { hasTransactions })).toEqual(['OUTCOME_UNKNOWN', 'newer']);
  });

  test('mutant: with a method that it repeats, an update is applied twice', async () => {
    expect(await outcomeOf(WRITES.update, { repeats: /POST/ })).toEqual(['no error', 'newer+']);
  });
});

test('a map without transactions takes writes, and is asked again after a minute', async () => {
  const node = await gateway((await serve()).port, rejects(501, 'UPGRADE_NEEDED'), /^POST/);
  const kv = clientOf([node]);
  expect([await kv.set('k', 'v'), await kv.update('k', () => ESCAPED)]).toEqual([1, ESCAPED]);
  expect([await kv.delete('k'), await kv.delete('k')]).toEqual([true, false]);
  movableClock()(61_000);
  await kv.set('k', 'v');
  expect(node.requests.filter((line) => line === 'POST /txn')).toHaveLength(2);
});

test.each([true, false])(
  'without batches, a delete of a key that keeps changing ends, and knows that it existed: %s',
  async (exists) => {
    const { port, apply, machine } = await serve();
    let attempts = 0;
    const interfere: Fault = (response, forward) => {
      if (response.req.method === 'POST') apply({ key: 'k', value: ++attempts < 5 || exists ? 'v' : undefined });
      return withoutBatches(response, forward);
    };
    expect([await clientOf([await gateway(port, interfere)]).delete('k'), machine.size]).toEqual([exists, 0]);
  },
);

test('a gateway that forwards only /kv still takes writes, with one warning', async () => {
  const warnings = recordWarnings();
  const kv = clientOf([await gateway((await serve()).port, notFound, /^\w+ (?!\/kv)/)]);
  expect([await kv.set('k', 'v'), await kv.delete('k'), await kv.delete('k')]).toEqual([1, true, false]);
  expect(await warnings()).toMatchObject([{ message: expect.stringContaining('forward all paths') }]);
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

describe('a gateway merges slashes, and forwards only some keys', () => {
  async function setUp() {
    const { port, apply, machine } = await serve({ machineVersion: 4 });
    const node = await gateway(port, notFound, /^\w+ (?!\/kv\/(?:a\/|graft-probe(?:$|\?)))/);
    node.server.prependListener('request', (request) => {
      request.url = request.url.replaceAll('%2F', '/').replace(/\/+/g, '/');
    });
    apply({ key: 'a/b', value: 'other' });
    return { kv: clientOf([node]), machine };
  }

  test.each([
    ['set', (kv) => kv.set('a//b', 'v')],
    ['delete', (kv) => kv.delete('a///b')],
    ['renew', (kv) => kv.renew('a//b', { ttlMs: 1_000 })],
  ])('%s fails before it changes another key', async (_, write) => {
    const { kv, machine } = await setUp();
    expect(await failureOf(write(kv))).toMatch(/^DRIVER_FAILED .*another key: let it pass %2F/);
    expect(machine.get('a/b')).toEqual({ key: 'a/b', value: 'other', version: 1 });
  });

  test('a key with dots, which it leaves alone, is written', async () => {
    const { kv, machine } = await setUp();
    await kv.set('a/../b/', 'v');
    expect(machine.get('a/../b/').value).toBe('v');
  });
});

test('without ids, 503 for /txn fails a write with advice, and 403 lets it pass', async () => {
  const page = (status: number) => (response) => response.writeHead(status).end();
  const node = await gateway((await serve()).port, page(503), /^\w+ \/txn/);
  const kv = clientOf([node], { timeoutMs: 3_000 });
  expect(await failureOf(kv.set('k', 'v'))).toMatch(/^DRIVER_FAILED .*status 503.*POST \/txn.*respond with 403/);
  node.fault = page(403);
  expect(await kv.set('k', 'v')).toBe(1);
});

describe('with ids, the check of /txn keeps failing', () => {
  const unavailable: Fault = (response) => response.writeHead(503).end();
  async function setUp(fault: Fault, only = /^\w+ \/txn/) {
    const node = await gateway((await serve({ machineVersion: 4 })).port, fault, only);
    const kv = clientOf([node], LONG);
    /** Returns the method of the write. */
    const write = () =>
      kv.set('app/k', 'v').then(() => node.requests.findLast((line) => !/^GET/.test(line)).split(' ')[0]);
    return { node, write };
  }

  test('writes use PUT, but not the first one after the errors', async () => {
    using now = vi.spyOn(performance, 'now').mockReturnValue(0);
    const { node, write } = await setUp(unavailable);
    expect(await write()).toBe('PUT');
    node.fault = relay;
    now.mockReturnValue(1_000);
    expect(await write()).toBe('POST');
  });

  test('if its error is slow, later writes do not wait for the next check', async () => {
    const advance = movableClock();
    const { node, write } = await setUp((response) => {
      advance(500);
      return unavailable(response);
    });
    expect(await write()).toBe('PUT');
    const held = [];
    node.fault = (...args) => held.push(args);
    advance(1_000);
    expect(await write()).toBe('PUT');
    await until(() => held.length > 0);
    expect(held[0][0].destroyed).toBe(false);
    node.fault = relay;
    relay(...held[0]);
    await until(async () => (await write()) === 'POST');
  });

  test('a gateway may limit writes to a prefix', async () => {
    const { write } = await setUp(unavailable, /^(?!GET \/kv|\w+ \/kv\/app\/)/);
    expect(await write()).toBe('PUT');
  });
});

test("a first write takes one request more than a later one, also with the probe's key in the map", async () => {
  const { port, apply } = await serve({ machineVersion: 4 });
  apply({ key: 'graft-probe', value: 'v' });
  const node = await gateway(port, relay);
  await clientOf([node]).set('k', 'v');
  expect(node.requests).toEqual(['GET /txn', 'POST /txn']);
});

test('a proxy that refuses the address is named with its status, and without its login', async () => {
  const proxy = createServer((socket) => socket.on('error', () => undefined).end('HTTP/1.1 403 No\r\n\r\n'));
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const [{ server }, before] = [await serve(), getGlobalDispatcher()];
  setGlobalDispatcher(new ProxyAgent(`http://user:secret@127.0.0.1:${proxy.address().port}`));
  onTestFinished(() => setGlobalDispatcher(before));
  const error = await clientOf([server], { timeoutMs: 2_000 })
    .set('k', 'v')
    .catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'DRIVER_FAILED', message: expect.stringMatching(/proxy.* 403.*NO_PROXY/) });
  expect(inspect(error, { depth: 9 })).not.toContain('secret');
  expect(await clientOf([server], { direct: true }).set('k', 'v')).toBe(1);
});

test.each(['k', 'txn'])('an endpoint that ends in /kv keeps its meaning and warns, beside the key %s', async (key) => {
  const [{ server, apply, machine }, warnings] = [await serve(), recordWarnings()];
  apply({ key, value: 'v' });
  const kv = clientOf([{ url: `${server.url}/kv` }]);
  expect(await kv.get('k')).toBeUndefined();
  await kv.update('k', () => 'w');
  expect(machine.get('kv/k').value).toBe('w');
  expect(await warnings()).toMatchObject([{ message: expect.stringContaining('ends in /kv') }]);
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
