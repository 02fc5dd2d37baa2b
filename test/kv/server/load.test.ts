// What thousands of clients can hold of a node's memory, descriptors and event loop.
import { once } from 'node:events';
import { connect } from 'node:net';
import { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { UnsentBytes } from '../../../src/kv/server/client-bytes.ts';
import { Confirmations } from '../../../src/kv/server/confirmations.ts';
import { kvLimits } from '../../../src/kv/server/kv-limits.ts';
import { Turns } from '../../../src/kv/server/turns.ts';
import { HttpListener } from '../../../src/transport/http/listener.ts';
import { loneStore } from '../../support/lone-store.ts';
import { serve, until } from './served-map.ts';

const MIB = 2 ** 20;
const LONG = 'x'.repeat(128 * 1_024);

/** Makes `performance.now()` move only with `ms`. */
function manualClock() {
  const clock = { ms: 0 };
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => clock.ms);
  onTestFinished(() => spy.mockRestore());
  return clock;
}

/** Starts a node whose listing no socket can buffer. */
async function serveLarge(limits: Parameters<typeof serve>[0]) {
  const served = await serve(limits);
  for (let key = 0; key < 1_000; key++) served.apply({ key: `${key}`, value: LONG });
  served.apply({ key: 'flag', value: 'on' });
  return served;
}

describe('the limits', () => {
  test.each([
    [256, 4_096, undefined, 96, 48],
    [1_024, 4_096, undefined, 576, 304],
    [8_192, 4_096, undefined, 6_912, 5_056],
    [Infinity, 64, undefined, 512, 256],
    [Infinity, 4_096, 2_048 * MIB, 8_192, 6_016],
  ])(
    'fit %d descriptors, a heap of %d MiB and a container of %s',
    (files, heap, containerBytes, maxConnections, maxWatchers) => {
      const limits = kvLimits({ descriptors: files, memory: { heapBytes: heap * MIB, containerBytes } });
      expect(limits).toMatchObject({ maxConnections, maxWatchers });
      expect(files - maxConnections - limits.spareConnections).toBeGreaterThanOrEqual(128);
    },
  );

  test('allow half as many connections with TLS in a container', () => {
    const memory = { heapBytes: 4_096 * MIB, containerBytes: 2_048 * MIB };
    expect(kvLimits({ descriptors: Infinity, memory, hasTls: true }).maxConnections).toBe(4_096);
  });

  test.each([{ maxWatchers: 1 }, { maxConnections: 1 }])('cause one warning when clients exceed %j', async (limits) => {
    const { server, store, ask, open } = await serve(limits);
    const warn = vi.fn();
    server.serve(store, warn);
    await open('GET /changes');
    expect(warn).not.toHaveBeenCalled();
    for (let round = 0; round < 2; round++) expect(await ask('GET /changes')).toBe('429 BUSY');
    expect(warn.mock.calls).toEqual([[expect.stringContaining('ulimit -n')]]);
  });
});

test.each([
  ['in each turn', false, [2, 4, 5]],
  ['every 10 ms while clients are connecting', true, [2, 2, 4, 4, 5]],
])('client work runs in order, for 10 ms %s', async (_, isAccepting, expected) => {
  const [clock, turns, done] = [manualClock(), new Turns(() => isAccepting), [] as number[]];
  for (let step = 0; step < 5; step++)
    void turns.run(() => {
      done.push(step);
      clock.ms += 5;
    });
  const counts = [];
  for (; done.length < 5; clock.ms += 5) counts.push(await nextTurn().then(() => done.length));
  expect([counts, done]).toEqual([expected, [0, 1, 2, 3, 4]]);
});

test('clients that hang up together are torn down over several turns', async () => {
  let open = 0;
  const listener = new HttpListener({ maxConnections: 200 }, (_request, response) => {
    open += 1;
    response.on('close', () => open--);
  });
  await listener.listen({ host: '127.0.0.1', port: 0 }, 'serve');
  onTestFinished(() => listener.close());
  const sockets = Array.from({ length: 200 }, () => connect(Number(new URL(listener.origin).port), '127.0.0.1'));
  for (const socket of sockets) socket.write('GET / HTTP/1.1\r\nhost: localhost\r\n\r\n');
  await until(() => open === 200);
  for (const socket of sockets) socket.destroy();
  while (open > 0) {
    const before = open;
    await nextTurn();
    expect(before - open).toBeLessThanOrEqual(128);
  }
});

test('a body is refused unapplied while others fill the limit, and accepted once their client has gone', async () => {
  const { port, ask, machine } = await serve({ maxBodyBytes: 10_000 });
  const value = 'x'.repeat(6_000);
  const slow = connect(port, '127.0.0.1');
  await new Promise((sent) =>
    slow.write(`PUT /kv/slow HTTP/1.1\r\nhost: localhost\r\ncontent-length: 9000\r\n\r\n${value}`, sent),
  );
  expect(await ask('PUT /kv/short', 'x')).toBe('200 "1"');
  expect([await ask('PUT /kv/k', value), machine.size]).toEqual(['429 BUSY', 1]);
  await text(slow.end());
  expect(await ask('POST /txn', value)).toBe('400 BAD_REQUEST');
  for (const version of [2, 3]) expect(await ask('PUT /kv/k', value)).toBe(`200 "${version}"`);
});

describe('slow readers that fill the limit', () => {
  test('stop long values, but not short ones or writes', async () => {
    const { open, ask } = await serveLarge({ maxUnsentBytes: 1, slowReadersMs: 60_000 });
    const stalled = await open('GET /kv');
    await until(async () => (await ask('HEAD /kv/0')) === '429');
    expect([await ask('GET /kv/flag'), await ask('PUT /kv/k')]).toEqual(['200 "1001" on', '200 "1002"']);
    stalled.destroy();
    await until(async () => (await ask('HEAD /kv/0')) === '200 "1"');
  });

  test('are disconnected, oldest first, until half of it is free', async () => {
    const unsent = new UnsentBytes({ maxUnsentBytes: 4 * LONG.length, slowReadersMs: 1 });
    const readers = Array.from({ length: 4 }, () => new Writable({ write: () => undefined }));
    for (const reader of readers) {
      expect(unsent.untilRoom).toBeUndefined();
      reader.write(LONG);
      unsent.count(reader);
    }
    await unsent.untilRoom;
    expect(readers.map(({ destroyed }) => destroyed)).toEqual([true, true, false, false]);
  });
});

describe('watchers', () => {
  test('of other keys cost a write nothing, and stay valid when the history moves past them', async () => {
    const { follow, apply, machine } = await serve({ historyBytes: 1 });
    const watchers = await Promise.all(['a', 'a/', 'a/1'].map((prefix) => follow(`/changes?since=0&prefix=${prefix}`)));
    const find = vi.spyOn(machine.history, 'find');
    for (let round = 0; round < 10; round++) apply({ key: 'b', value: 'v' });
    await nextTurn();
    expect(find).toHaveBeenCalledTimes(10);
    apply({ conditions: [], writes: ['b', 'a/1'].map((key) => ({ key, value: 'v' })) });
    await until(() => watchers.every(({ lines }) => lines.length === 2));
    for (const { lines } of watchers) expect(lines[1]).toMatchObject({ version: 11, changes: [{ key: 'a/1' }] });
  });

  test('get each of their changes once and in order, between confirmations and other writes', async () => {
    const { follow, apply } = await serve({ confirmEveryMs: 1 });
    const prefixes = ['', '1', '1', '12', '2'];
    const watchers = await Promise.all(prefixes.map((prefix) => follow(`/changes?prefix=${prefix}`)));
    const keys = Array.from({ length: 300 }, (_, at) => `${(at * 37) % 300}`);
    for (const [at, key] of keys.entries()) {
      apply({ key, value: 'v' });
      if (at % 7 < 3) await nextTurn();
    }
    const seen = () => watchers.map(({ lines }) => lines.flatMap(({ key }) => key ?? []));
    const expected = prefixes.map((prefix) => keys.filter((key) => key.startsWith(prefix)));
    await until(() => seen().flat().length >= expected.flat().length);
    expect(seen()).toEqual(expected);
  });

  test('queue for their first listing, so that few views are alive', async () => {
    const { open, follow, machine, state } = await serveLarge({ maxListings: 1 });
    const stalled = await open('GET /changes');
    const gate = vi.spyOn(state, 'gate');
    const view = vi.spyOn(machine, 'view');
    const queued = follow('/changes?prefix=flag');
    await until(() => gate.mock.calls.length > 0);
    expect(view).not.toHaveBeenCalled();
    stalled.destroy();
    const { lines } = await queued;
    await until(() => lines.length === 2);
  });

  test('share the read that confirms them, unless they begin after it', async () => {
    manualClock();
    const { store, state } = loneStore();
    const reads: (() => void)[] = [];
    state.gate = () => new Promise((resolve) => reads.push(resolve));
    const confirmations = new Confirmations(store, 1);
    const add = () => {
      const confirm = vi.fn();
      onTestFinished(confirmations.add({ confirm }));
      return confirm;
    };
    const early = [add(), add()];
    await until(() => reads.length === 1);
    const late = add();
    reads[0]();
    await nextTurn();
    expect([...early, late].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 0]);
  });
});

describe('a node that shuts down', () => {
  const PUT = 'PUT /kv/k HTTP/1.1\r\nhost: localhost\r\ncontent-length: 1\r\n\r\nv';

  test('tells an idle connection that a write which crosses the close is not applied, and does not apply it', async () => {
    const { port, server, state } = await serve({ closingMs: 30_000 });
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true }).setEncoding('utf8');
    socket.write(PUT);
    await once(socket, 'data');
    const [[notice]] = await Promise.all([once(socket, 'data'), server.drain()]);
    expect(notice).toMatch(/^HTTP\/1.1 408 .*"SLOW_BODY"/s);
    await once(socket.end('DELETE /kv/k HTTP/1.1\r\nhost: localhost\r\n\r\n'), 'close');
    for (let turn = 0; turn < 3; turn++) await nextTurn();
    expect(state.index).toBe(1);
  });

  test('announces the close in the response to a write in flight, even one that outlasts the grace period', async () => {
    const { port, server, state } = await serve();
    state.gate = () => server.drain();
    const socket = connect(port, '127.0.0.1');
    socket.write(PUT);
    expect(await text(socket)).toMatch(/^HTTP\/1.1 200 .*connection: close/is);
  });

  test('serves the connections that are still in its accept queue', async () => {
    const { server, ask } = await serve({ closingMs: 30_000 });
    const answers = Array.from({ length: 20 }, () => ask('PUT /kv/k'));
    await Promise.race(answers);
    await server.close();
    for (const answer of await Promise.all(answers)) expect(answer).toMatch(/^200/);
  });
});
