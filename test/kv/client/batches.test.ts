// Concurrent calls of a KvClient share requests. Nodes of 3.0 and a real nginx are in processes.long.test.ts.
import { AsyncLocalStorage } from 'node:async_hooks';
import { text } from 'node:stream/consumers';
import { describe, expect, test, vi } from 'vitest';
import { KvBatches } from '../../../src/kv/client/kv-batches.ts';
import { KvTransport } from '../../../src/kv/client/kv-transport.ts';
import { serve, until } from '../server/served-map.ts';
import { clientOf, type Fault, frozen, gateway, movableClock, rejects, relay } from './gateway.ts';
import { recordBatches, untilBatching } from './sent-batches.ts';

const outcomes = (calls) => Promise.all(calls.map((call) => call.catch((error) => error.code ?? error)));
const times = (length: number, call: (key: string) => unknown) => Array.from({ length }, (_, at) => call(`k${at}`));
const page =
  (status: number): Fault =>
  (response) =>
    response.writeHead(status).end('<html>');
const reset: Fault = (response) => response.destroy();
const never = () => new Promise(() => undefined);

/** Returns a client that sends batches through a gateway. */
async function batching(limits = {}) {
  const served = await serve(limits);
  const node = await gateway(served.port, relay, /^POST/);
  const [kv, batches] = [clientOf([node], { timeoutMs: 600_000 }), recordBatches()];
  await untilBatching(kv, batches);
  return { ...served, node, kv, batches, sizes: () => batches.map(({ calls }) => calls.length) };
}

const writesIn = (batches) => batches.flatMap(({ calls }) => calls.filter((call) => !('get' in call)));

test('calls have the same results and commits in a batch as alone', async () => {
  const calls = [
    (kv) => kv.set('/a//b', '\uFEFF\0ä\u2028\n', { ttlMs: 5 }),
    (kv) => kv.set('full', 'x'.repeat(5_000)),
    (kv) => kv.delete('gone'),
    (kv) => kv.delete('missing'),
    ...[0, 0].map(
      (version) => (kv) => kv.transaction({ conditions: [{ key: 't', version }], writes: [{ key: 't', value: '' }] }),
    ),
    (kv) => kv.set('huge', 'x'.repeat(200_000)),
  ];
  const reads = ['/a//b', 'object', 't', 'gone'].map((key) => (kv) => kv.getEntry(key));
  const [shared, lone] = [await batching({ maxBytes: 2_000 }), await serve({ maxBytes: 2_000 })];
  const single = clientOf([lone.server]);
  for (const { apply } of [shared, lone]) for (const key of ['gone', 'object']) apply({ key, value: { on: true } });
  for (const group of [calls, reads]) {
    const expected = [];
    for (const call of group) expected.push(...(await outcomes([call(single)])));
    expect(await outcomes(group.map((call) => call(shared.kv)))).toEqual(expected);
  }
  const together = shared.batches.filter(({ calls }) => calls.length > 1);
  expect([writesIn(together).length, shared.sizes().at(-1)]).toEqual([6, 4]);
  const commits = [shared.kv, single].map((kv) => kv.watch({ after: 2 }));
  for (let at = 0; at < 3; at++) expect(await commits[0].next()).toEqual(await commits[1].next());
});

test('the first burst of a client moves into batches, within their limits', async () => {
  const [kv, batches] = [clientOf([(await serve()).server], { timeoutMs: 600_000 }), recordBatches()];
  const versions = await Promise.all(times(1_000, (key) => kv.set(key, 'v')));
  await Promise.all(times(40, (key) => kv.set(key, 'ä'.repeat(4_000))));
  expect(new Set(versions).size).toBe(1_000);
  expect(writesIn(batches).length).toBeGreaterThan(500);
  expect(batches.filter(({ status }) => status !== 200)).toEqual([]);
});

test('values that do not fit into the response are read alone', async () => {
  const { kv, apply, node } = await batching();
  apply({ key: 'k', value: 'x'.repeat(16_384) });
  expect(await Promise.all(times(66, async () => (await kv.get('k')).length))).toEqual(Array(66).fill(16_384));
  expect(node.requests.slice(-3)).toEqual(['POST /txn', 'GET /kv/k', 'GET /kv/k']);
});

test('a long value is read alone, and its key stays out of batches until the value is short', async () => {
  const { kv, apply, node, sizes } = await batching();
  for (const length of [16_385, 16_385, 1, 1]) {
    apply({ key: 'k0', value: 'x'.repeat(length) });
    expect(await Promise.all(times(2, async (key) => (await kv.get(key))?.length))).toEqual([length, undefined]);
  }
  expect(sizes()).toEqual([2, 1, 1, 2]);
  expect(node.requests.filter((line) => line === 'GET /kv/k0')).toHaveLength(3);
});

test('no more writes of over 1 KiB are in flight in batches than without them', async () => {
  const { kv, replica, batches } = await batching();
  vi.spyOn(replica, 'propose').mockImplementation(never);
  const burst = outcomes(times(100, (key) => kv.set(key, 'x'.repeat(1_024))));
  await until(() => writesIn(batches).length >= 64);
  await kv.close();
  expect(await burst).toEqual([...Array(64).fill('OUTCOME_UNKNOWN'), ...Array(36).fill('DRIVER_CLOSED')]);
});

test('a call that hangs delays no other, and its abort closes the request only when it is the last', async () => {
  const { kv, replica, node, machine } = await batching();
  const open = new Set();
  node.fault = (response, forward) => {
    open.add(response.on('close', () => open.delete(response)));
    return relay(response, forward);
  };
  let release: () => void;
  const { propose } = replica;
  vi.spyOn(replica, 'propose')
    .mockImplementationOnce(never)
    .mockImplementationOnce((command) => new Promise((resolve) => (release = () => resolve(propose(command)))));
  const [sent, unsent] = [new AbortController(), new AbortController()];
  const slow = outcomes([
    kv.set('a', 'v', { signal: sent.signal }),
    kv.set('b', 'v'),
    kv.set('c', 'v', { signal: unsent.signal }),
  ]);
  setImmediate(() => unsent.abort('unsent'));
  expect(await kv.set('d', 'v')).toBe(1);
  sent.abort('sent');
  release();
  expect([await slow, machine.get('c')]).toEqual([['sent', 2, 'unsent'], undefined]);
  await until(() => open.size === 0);
});

test('reads and renewals pass a burst that hangs, of which close() leaves only the sent writes in doubt', async () => {
  const { kv, replica, apply, batches } = await batching();
  apply({ key: 'lock', value: 'v' });
  vi.spyOn(replica, 'propose').mockImplementation(async (command) => ('key' in command ? never() : apply(command)));
  const burst = outcomes(times(300, (key) => kv.set(key, 'v')));
  await until(() => writesIn(batches).length === 256);
  expect(await Promise.all([kv.get('lock'), kv.renew('lock', { ttlMs: 60_000, version: 1 })])).toEqual(['v', true]);
  await kv.close();
  expect(await burst).toEqual([...Array(256).fill('OUTCOME_UNKNOWN'), ...Array(44).fill('DRIVER_CLOSED')]);
});

test("a batch runs in the client's async context, and each caller continues in its own", async () => {
  const [{ kv }, tenant, seen] = [await batching(), new AsyncLocalStorage(), []];
  const { send } = KvTransport.prototype;
  using _spy = vi.spyOn(KvTransport.prototype, 'send').mockImplementation(function (...args) {
    seen.push(tenant.getStore());
    return send.apply(this, args);
  });
  const after = await Promise.all(times(2, (key) => tenant.run(key, () => kv.get(key).then(() => tenant.getStore()))));
  tenant.disable();
  expect([seen, after]).toEqual([[undefined], ['k0', 'k1']]);
});

test("with direct: false, each call reaches a wrapper of fetch in its caller's async context", async () => {
  const [kv, caller, send] = [clientOf([(await serve()).server], { direct: false }), new AsyncLocalStorage(), fetch];
  const strangers: string[] = [];
  using spy = vi.spyOn(globalThis, 'fetch').mockImplementation((url, init) => {
    const keys = `${url} ${init.body}`.match(/(?<=\/kv\/|")k\d+/g) ?? [];
    strangers.push(...keys.filter((key) => key !== caller.getStore()));
    return send(url, init);
  });
  // More than are in flight at a time, so that some are admitted by the end of another call.
  await Promise.all(times(100, (key) => caller.run(key, () => kv.update(key, () => 'v'))));
  caller.disable();
  expect(strangers).toEqual([]);
  expect(spy.mock.calls.length).toBeGreaterThanOrEqual(200);
});

describe('a batch that fails', () => {
  /** The fault replaces the response to one batch of two writes. Returns their outcomes, and how many were applied. */
  async function afterApplying(fault) {
    const { kv, node, state } = await batching();
    node.fault = async (response, forward) => {
      const answer = await forward();
      const body = await text(answer);
      if (state.index === 0) return response.writeHead(200, answer.headers).end(body);
      node.fault = relay;
      return fault(response, body);
    };
    return [...(await outcomes(times(2, (key) => kv.set(key, 'v')))), state.index];
  }

  test.each(Object.entries({ reset, 200: page(200), 400: page(400), 404: page(404), 502: page(502) }))(
    'is not repeated after %s',
    async (_, fault) => expect(await afterApplying(fault)).toEqual(['OUTCOME_UNKNOWN', 'OUTCOME_UNKNOWN', 2]),
  );

  test.each(['', '{"index":1', '{"kind":"error","error":"BUSY","message":""}\n'])(
    'keeps the results before the ending %j',
    async (rest) => {
      const cut = (response, body) =>
        response.writeHead(200, { 'content-type': 'application/x-ndjson' }).end(`${body.split('\n')[0]}\n${rest}`);
      expect(await afterApplying(cut)).toEqual([1, 'OUTCOME_UNKNOWN', 2]);
    },
  );

  test('mutant: if that passes for a rejection, its writes are applied twice', async () => {
    expect((await afterApplying(rejects(400, 'BAD_REQUEST'))).at(-1)).toBe(4);
  });

  test.each(Object.entries({ BAD_REQUEST: rejects(400, 'BAD_REQUEST'), BUSY: rejects(429, 'BUSY'), 413: page(413) }))(
    'because of %s fails no call, and batches resume',
    async (_, fault) => {
      const { kv, node, state, batches } = await batching();
      node.fault = (response) => {
        node.fault = relay;
        fault(response);
      };
      await Promise.all(times(3, (key) => kv.set(key, 'v')));
      expect(state.index).toBe(3);
      movableClock()(1_000);
      await untilBatching(kv, batches);
    },
  );

  test.each(Object.entries({ reset, 403: page(403) }))('with %s fails no read', async (_, fault) => {
    const { kv, node } = await batching();
    node.fault = fault;
    expect(await outcomes(times(2, (key) => kv.get(key)))).toEqual([undefined, undefined]);
  });
});

describe('a gateway that passes the announcement, but no body of over 1 KB', () => {
  async function outcomesBehind(fault: Fault) {
    const node = await gateway((await serve()).port, (response, forward) =>
      (response.req.headers['content-length'] > 1_000 ? fault : relay)(response, forward),
    );
    const [kv, all] = [clientOf([node]), []];
    for (let round = 0; round < 3; round++)
      all.push(...(await outcomes(times(3, (key) => kv.set(key, 'x'.repeat(500)).then(() => 'done')))));
    return [...new Set(all)];
  }

  test.each(Object.entries({ reset, frozen, 403: page(403) }))('fails no call: %s', async (_, fault) => {
    expect(await outcomesBehind(fault)).toEqual(['done']);
  });

  test('mutant: without the empty batch, it leaves writes in doubt', async () => {
    using _accepts = vi.spyOn(KvBatches.prototype, 'accepts').mockReturnValue(true);
    expect(await outcomesBehind(page(403))).toEqual(['OUTCOME_UNKNOWN']);
  });
});
