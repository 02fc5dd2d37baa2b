// KvClient against the real HTTP server of graft kv, with faults from a proxy in front of it.
import { once } from 'node:events';
import { inspect } from 'node:util';
import { describe, expect, test, vi } from 'vitest';
import { KvClient } from '../../../src/client/index.ts';
import { KvEndpoints } from '../../../src/kv/client/kv-endpoints.ts';
import { KvTransport } from '../../../src/kv/client/kv-transport.ts';
import { KvWatcher } from '../../../src/kv/client/kv-watcher.ts';
import { serve, until } from '../server/served-map.ts';
import { clientOf, type Fault, frozen, gateway, movableClock, rejects, relay } from './gateway.ts';

const TOKEN = 'Zq8sVb2LmXw4Tn6RkYp0HdJc';
const NDJSON = { 'content-type': 'application/x-ndjson', 'graft-version': '1' };
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'no error',
    ({ code }) => code,
  );
const page =
  (status: number): Fault =>
  (response) =>
    response.writeHead(status, { location: '/kv/k' }).end(`<html>${response.req.headers.authorization}</html>`);
const reset: Fault = (response) => response.destroy();

describe('the methods', () => {
  test.each(['.', '..', 'a/../b', '/', '%2e%2e', '100%', 'a+b c', '?x#y&', '\\\n', 'ä😀'])(
    'take the key %j',
    async (key) => {
      const { server, machine, apply } = await serve();
      const kv = clientOf([server]);
      apply({ key: `${key}z`, value: 'neighbour' });
      const value = '\uFEFF\0ä\u2028\r\n';
      expect([await kv.get(key), await kv.set(key, value)]).toEqual([undefined, 2]);
      expect([await kv.getEntry(key), machine.get(key)]).toEqual(Array(2).fill({ key, value, version: 2 }));
      expect((await kv.list({ prefix: key, after: key })).entries).toMatchObject([{ value: 'neighbour' }]);
      expect([await kv.update(key, () => ''), await kv.get(key)]).toEqual(['', '']);
      expect([await kv.delete(key), await kv.delete(key), machine.size]).toEqual([true, false, 1]);
    },
  );

  test('set lifetimes, renew and transact', async () => {
    const kv = clientOf([(await serve()).server]);
    const version = await kv.set('k', 'v', { ttlMs: 1 });
    for (const each of [0, 9, version])
      expect(await kv.renew('k', { ttlMs: 1_001, version: each })).toBe(each === version);
    expect(await codeOf(kv.update('k', () => 'permanent'))).toBe('INVALID_OPTION');
    expect(await kv.getEntry('k')).toEqual({ key: 'k', value: 'v', version, expiresAtMs: 1_001 });
    const move = {
      conditions: [{ key: 'k', version }],
      writes: [
        { key: 'k', delete: true },
        { key: 'l', value: 'v', ttlMs: 7 },
      ],
    };
    expect(await kv.transaction(move)).toEqual({ succeeded: true, version: 5 });
    expect(await kv.transaction(move)).toEqual({ succeeded: false, conflicts: [{ key: 'k', version: 0 }] });
    expect((await kv.list()).entries).toEqual([{ key: 'l', value: 'v', version: 5, expiresAtMs: 7 }]);
  });

  test('lose no concurrent update, and compute each at most twice', async () => {
    const kv = clientOf([(await serve()).server]);
    const change = vi.fn((now = '') => `${now}x`);
    await Promise.all(Array.from({ length: 20 }, () => kv.update('n', change)));
    expect(await kv.get('n')).toBe('x'.repeat(20));
    expect(change.mock.calls.length).toBeLessThan(40);
  });

  test('page through whatever a ReplicatedMap member has stored', async () => {
    const { server, apply } = await serve();
    const keys = ['', 'a', 'b\ud800', 'c'.repeat(90_000), 'd', 'e'];
    for (const key of keys) apply({ key, value: { on: true } });
    const [kv, found] = [clientOf([server]), []];
    for await (const { entries } of kv.pages({ limit: 1 })) found.push(...entries);
    expect(found).toMatchObject(keys.map((key) => ({ key, value: '{"on":true}' })));
    expect(await kv.get('a')).toBe('{"on":true}');
  });

  test('reject bad input without a request', async () => {
    const node = await gateway((await serve()).port, relay);
    const kv = clientOf([node]);
    for (const key of ['', 7, '\ud800', 'k'.repeat(1_025)])
      expect(await codeOf(kv.set(key, ''))).toBe('INVALID_OPTION');
    for (const value of [undefined, {}, Buffer.of(255), '\ud800'])
      expect(await codeOf(kv.set('k', value))).toBe('INVALID_VALUE');
    expect(await codeOf(kv.set('k', 'ä'.repeat(65_537)))).toBe('COMMAND_TOO_LARGE');
    expect(await codeOf(kv.set('k', '', { ttl: 5 }))).toBe('INVALID_OPTION');
    expect(await codeOf(kv.renew('..', { ttlMs: 5 }))).toBe('INVALID_OPTION');
    expect(node.requests).toEqual([]);
  });

  test('never show the token', async () => {
    const node = await gateway((await serve()).port, page(403));
    const kv = clientOf([node], { token: TOKEN });
    const login = node.url.replace('//', `//me:${TOKEN}@`);
    const create = async (options) => new KvClient({ endpoints: [node.url], ...options });
    const calls = [
      kv.get('k'),
      ...[{ token: `${TOKEN}\nx` }, { endpoints: [login] }, { endpoints: login }].map(create),
    ];
    const errors = await Promise.all(calls.map((call) => call.catch((error) => error)));
    expect(errors.map(({ code }) => code)).toEqual(['DRIVER_FAILED', ...Array(3).fill('INVALID_OPTION')]);
    expect(inspect([kv, errors], { depth: 9, showHidden: true })).not.toContain(TOKEN);
  });
});

describe('a write', () => {
  test.each([
    [503, 'NO_LEADER'],
    [503, 'NOT_LEADER'],
    [503, 'NODE_CLOSED'],
    [429, 'BUSY'],
    [401, 'WRONG_TOKEN'],
  ])('goes to the next node after %i %s, and so does the next one', async (status, code) => {
    const { server, port, replica } = await serve();
    replica.election.state = 'LEADER';
    const first = await gateway(port, rejects(status, code), /^POST/);
    const kv = clientOf([first, server]);
    expect([await kv.set('k', 'v'), await kv.set('k', 'w')]).toEqual([1, 2]);
    expect(first.requests).toEqual(['GET /txn', 'POST /txn']);
  });

  test('goes to the next node if its connection is refused', async () => {
    const { server, port } = await serve();
    const first = await gateway(
      port,
      (response) => {
        first.server.close();
        response.writeHead(200, { connection: 'close', 'content-type': 'application/x-ndjson' });
        response.end('{"index":0,"status":404,"error":"NO_SUCH_KEY"}\n');
      },
      /^GET \/txn/,
    );
    expect(await clientOf([first, server]).set('k', 'v')).toBe(1);
  });

  test.each(Object.entries({ frozen, reset, 502: page(502), 200: page(200) }))(
    'is not sent to a node whose probe fails: %s',
    async (_, fault) => {
      const { server, port } = await serve();
      const first = await gateway(port, fault);
      expect(await clientOf([first, server]).set('k', 'v')).toBe(1);
      expect(first.requests.filter((line) => !line.startsWith('GET'))).toEqual([]);
      expect(first.requests[0]).toBe('GET /txn');
    },
  );

  test('succeeds after a pause in which all keep-alive connections have died unnoticed', async () => {
    const node = await gateway((await serve()).port, relay);
    const sockets = new Set();
    node.server.on('connection', (socket) => sockets.add(socket));
    const kv = clientOf([node]);
    await Promise.all([kv.get('a'), kv.get('b'), kv.get('c')]);
    const stale = new Set(sockets);
    node.fault = (response, forward) => (stale.has(response.socket) ? reset : relay)(response, forward);
    movableClock()(2_000);
    expect([await kv.set('k', 'v'), await kv.set('k', 'w')]).toEqual([1, 2]);
  });

  /** The first node applies the write, another client overwrites it, and then `fault` replaces the response. */
  async function afterApplying(fault: Fault) {
    const { server, port, apply, machine } = await serve();
    const late: Fault = async (response, forward) => {
      (await forward()).resume();
      apply({ key: 'k', value: 'newer' });
      fault(response, forward);
    };
    const code = await codeOf(clientOf([await gateway(port, late, /^POST/), server]).set('k', 'older'));
    return [code, machine.get('k').value];
  }

  test.each([
    ['a reset', reset],
    ['foreign JSON', (response) => response.end('{"version":1}')],
    ...[200, 307, 404, 429, 502, 503].map((status) => [`a page with status ${status}`, page(status)]),
    ...['OUTCOME_UNKNOWN', 'INTERNAL', 'OF_A_LATER_RELEASE'].map((code) => [code, rejects(503, code)]),
  ])('is not repeated after %s', async (_, fault) => {
    expect(await afterApplying(fault)).toEqual(['OUTCOME_UNKNOWN', 'newer']);
  });

  test('mutant: if such a failure passes for a rejection, the retry undoes a later write', async () => {
    expect(await afterApplying(rejects(503, 'NO_LEADER'))).toEqual(['no error', 'older']);
  });

  test('is unknown at close() only if it was in flight, and the queue is bounded', async () => {
    const node = await gateway((await serve()).port, frozen, /^POST/);
    const kv = clientOf([node], { timeoutMs: 600_000 });
    const codes = Array.from({ length: 10_001 }, (_, at) => codeOf(kv.set(`k${at}`, 'v')));
    await until(() => node.requests.filter((line) => line.startsWith('POST')).length === 64);
    await kv.close();
    expect(await Promise.all(codes)).toEqual([
      ...Array(64).fill('OUTCOME_UNKNOWN'),
      ...Array(9_936).fill('DRIVER_CLOSED'),
      'BUSY',
    ]);
  });

  test('that times out before it was sent is not unknown', async () => {
    const node = await gateway((await serve()).port, frozen);
    expect(await codeOf(clientOf([node], { timeoutMs: 50 }).set('k', 'v'))).toBe('NO_ANSWER');
  });
});

describe('a read', () => {
  const cut: Fault = (response) =>
    response.writeHead(200, NDJSON).write('{"key":"a","value":"","version":1}\n', () => response.destroy());

  test.each(Object.entries({ reset, cut, 200: page(200), 404: page(404), 502: page(502) }))(
    'fails over after %s',
    async (_, fault) => {
      const { server, port, apply } = await serve();
      apply({ key: 'k', value: 'v' });
      const nodes = [await gateway(port, fault), server];
      expect(await clientOf(nodes).get('k')).toBe('v');
      expect((await clientOf(nodes).list()).entries).toEqual([{ key: 'k', value: 'v', version: 1 }]);
    },
  );

  test('leaves a frozen node even if the caller gives up first', async () => {
    const { server, port } = await serve();
    const abort = new AbortController();
    const first = await gateway(port, () => abort.abort('too slow'));
    const kv = clientOf([first, server]);
    await expect(kv.get('k', { signal: abort.signal })).rejects.toBe('too slow');
    expect([await kv.get('k'), first.requests.length]).toEqual([undefined, 1]);
  });
});

describe('a watcher', () => {
  const CURRENT = '{"kind":"current","version":0}\n';
  const TOO_OLD = '{"kind":"error","error":"VERSION_TOO_OLD","message":"as told"}\n';
  const transaction = (value: string) => ({ conditions: [], writes: ['a', 'b'].map((key) => ({ key, value })) });
  const batch = (version: number, value: string) => ({
    version,
    changes: ['a', 'b'].map((key) => ({ key, value, version })),
  });

  test.each([0, 60, 125, 126, 190])('resumes a stream that is cut after %i bytes', async (length) => {
    const { server, port, apply } = await serve();
    for (const value of ['ää', 'öö']) apply(transaction(value));
    const first = await gateway(port, async (response, forward) => {
      const [chunk] = await once(await forward(), 'data');
      response.writeHead(200, NDJSON).end(chunk.subarray(0, length));
    });
    const watcher = clientOf([first, server]).watch({ after: 0 });
    const steps = await Promise.all([watcher.next(), watcher.next()]);
    expect([...steps.map(({ value }) => value), watcher.version]).toEqual([batch(1, 'ää'), batch(2, 'öö'), 2]);
  });

  test("without a version sees its client's next write", async () => {
    const { port, apply } = await serve();
    apply(transaction('before'));
    // The listing that finds the version needs a second round, in which the write could overtake it.
    const first = await gateway(port, reset, /^GET \/kv\?/);
    const second = await gateway(
      port,
      (response) => {
        second.fault = relay;
        response.destroy();
      },
      /^GET \/kv\?/,
    );
    const kv = clientOf([first, second]);
    const watcher = kv.watch();
    await kv.transaction(transaction('after'));
    expect(watcher.version).toBe(1);
    expect((await watcher.next()).value).toEqual(batch(2, 'after'));
  });

  test('leaves a node that falls silent', async () => {
    const { server, port, apply } = await serve();
    apply(transaction('v'));
    const first = await gateway(port, (response) => response.writeHead(200, NDJSON).write(CURRENT));
    const endpoints = new KvEndpoints([first.url, server.url], new KvTransport(), 60_000);
    const watcher = new KvWatcher(endpoints, { prefix: '', after: 0, silenceMs: 20 });
    expect((await watcher.next()).value).toEqual(batch(1, 'v'));
    await watcher.return();
  });

  test('outlasts a gateway that has no route while its nodes are down', async () => {
    const { port, apply } = await serve();
    apply(transaction('v'));
    const faults: Fault[] = [(response) => response.writeHead(200, NDJSON).end(CURRENT), page(404)];
    const node = await gateway(port, (response, forward) => (faults.shift() ?? relay)(response, forward));
    expect((await clientOf([node]).watch({ after: 0 }).next()).value).toEqual(batch(1, 'v'));
  });

  test('fails for compacted history only if no node has it', async () => {
    const { server, port, apply } = await serve({ historyBytes: 1 });
    for (const value of ['v', 'w']) apply(transaction(value));
    const nodes = [await gateway(port, (response) => response.writeHead(200, NDJSON).end(TOO_OLD)), server];
    expect((await clientOf(nodes).watch({ after: 1 }).next()).value).toEqual(batch(2, 'w'));
    expect(await codeOf(clientOf(nodes).watch({ after: 0 }).next())).toBe('VERSION_TOO_OLD');
  });

  test('ends its stream and a pending next() at return(), an abort and close()', async () => {
    const streams = new Set();
    const count: Fault = async (response, forward) => {
      await relay(response, forward);
      streams.add(response.on('close', () => streams.delete(response)));
    };
    const node = await gateway((await serve()).port, count, /changes/);
    const [kv, abort] = [clientOf([node]), new AbortController()];
    const watchers = [kv.watch(), kv.watch({ signal: abort.signal }), kv.watch()];
    const steps = watchers.map((watcher) => watcher.next().catch((reason) => reason));
    await until(() => streams.size === 3 && watchers.every(({ version }) => version === 0));
    await watchers[0].return();
    abort.abort('enough');
    await until(() => streams.size === 1);
    await kv.close();
    expect(await Promise.all(steps)).toEqual([{ done: true }, 'enough', { done: true }]);
    await until(() => streams.size === 0);
  });
});
