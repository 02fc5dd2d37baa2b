// Batches, as a client in another language sends them.
import { EventEmitter } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, test, vi } from 'vitest';
import { UnsentBytes } from '../../../src/kv/server/client-bytes.ts';
import { KvAccess } from '../../../src/kv/server/kv-access.ts';
import { temporaryFiles } from '../../support/temporary-files.ts';
import { serve, until } from './served-map.ts';

const SET = { write: { key: 'k', value: 'v' } };
const GET = { get: 'k' };

/** Returns the status of each call. */
async function statusesOf({ open }, batch: unknown[], headers = {}): Promise<number[]> {
  const lines = (await text(await open('POST /txn', JSON.stringify({ batch }), headers))).trimEnd().split('\n');
  const results = lines.map((line) => JSON.parse(line)).sort((one, other) => one.index - other.index);
  return results.map(({ status }) => status);
}

test('an invalid or oversized call fails alone', async () => {
  const node = await serve();
  const invalid = [
    null,
    {},
    { ...GET, ...SET },
    { get: '' },
    { get: '\ud800' },
    { write: { key: 'k' } },
    { write: { ...SET.write, version: 7 } },
    { transaction: { batch: [SET] } },
  ];
  const oversized = { write: { key: 'k', value: 'x'.repeat(131_073) } };
  expect(await statusesOf(node, [...invalid, oversized, SET])).toEqual([...invalid.map(() => 400), 413, 200]);
  expect(node.state.index).toBe(1);
});

test('an invalid list applies nothing', async () => {
  const { ask, state } = await serve();
  for (const body of [{ batch: SET }, { batch: Array(129).fill(SET) }, { batch: [SET], conditions: [] }])
    expect(await ask('POST /txn', JSON.stringify(body))).toBe('400 BAD_REQUEST');
  expect(state.index).toBe(0);
});

test('a read-only token reads, and writes nothing', async () => {
  const token = 'the-token-of-this-test';
  const node = await serve(
    {},
    await (await temporaryFiles())('tokens', `another-token-that-writes\nread-only ${token}\n`),
  );
  node.apply({ key: 'k', value: 'v' });
  const batch = [GET, SET, { write: { key: 'k', delete: true } }, { transaction: { writes: [] } }];
  const send = () => statusesOf(node, batch, { authorization: `Bearer ${token}` });
  expect([await send(), node.state.index]).toEqual([[200, 403, 403, 403], 1]);

  // Mutant: only the batch is authorized, which needs no more than a read.
  using _authorize = vi.spyOn(KvAccess.prototype, 'authorize').mockReturnValue();
  await send();
  expect(node.state.index).toBe(4);
});

test('calls count against the budget for bodies until their batch is answered', async () => {
  const [node, gate] = [await serve({ maxBodyBytes: 50_000 }), Promise.withResolvers<void>()];
  const batch = Array(10).fill(GET);
  node.state.gate = vi.fn(() => gate.promise);
  const first = statusesOf(node, batch);
  await until(() => node.state.gate.mock.calls.length > 0);
  expect(await node.ask('POST /txn', JSON.stringify({ batch }))).toBe('429 BUSY');
  gate.resolve();
  expect([await first, await statusesOf(node, batch)]).toEqual(Array(2).fill(Array(10).fill(404)));
});

test('while slow readers exhaust their budget, a batch reports writes but returns no values', async () => {
  const node = await serve();
  node.apply({ key: 'k', value: 'v' });
  using _full = vi.spyOn(UnsentBytes.prototype, 'untilRoom', 'get').mockReturnValue(Promise.resolve());
  expect(await statusesOf(node, [GET, SET])).toEqual([413, 200]);
});

test('every part of an unread response counts against that budget', () => {
  const unsent = new UnsentBytes({ maxUnsentBytes: 100, slowReadersMs: 60_000 });
  const response = Object.assign(new EventEmitter(), { writableHighWaterMark: 1 });
  const isFull = [60, 90, 100].map((writableLength) => {
    unsent.count(Object.assign(response, { writableLength }));
    return unsent.untilRoom !== undefined;
  });
  response.emit('drain');
  expect([...isFull, unsent.untilRoom]).toEqual([false, false, true, undefined]);
});

test('a batch that is in progress when the node begins to drain closes its connection', async () => {
  const node = await serve();
  const watcher = await node.open('GET /changes');
  node.state.gate = async () => {
    void node.server.drain();
    await text(watcher);
  };
  const response = await node.open('POST /txn', JSON.stringify({ batch: [SET] }), { connection: 'keep-alive' });
  expect([JSON.parse(await text(response)).status, response.headers.connection]).toEqual([200, 'close']);
});
