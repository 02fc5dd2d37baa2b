// Rule 53, write ids, as a client in any language meets them.
import { expect, test } from 'vitest';
import { serve } from './served-map.ts';

const WRITER = '0f8fad5b-d9cb-469f-a165-70867728950e';
const id = `0.${WRITER}.1`;
const write = { key: 'k', value: 'v' };
const withIds = () => serve({ machineVersion: 4 });

const formsWith = (id) => [
  [`PUT /kv/k?id=${encodeURIComponent(id)}`, 'v'],
  [`PUT /kv/k?ttl=1h&id=${encodeURIComponent(id)}`, 'v', { 'if-match': '"1"' }],
  [`PATCH /kv/k?ttl=1h&id=${encodeURIComponent(id)}`],
  [`DELETE /kv/k?id=${encodeURIComponent(id)}`],
  ['POST /txn', { id, writes: [write] }],
  ['POST /txn', { id, conditions: [{ key: 'k', version: 3 }], writes: [write] }],
  ['POST /txn', { batch: [{ id, write }] }],
  ['POST /txn', { batch: [{ id, transaction: { writes: [write] } }] }],
  ['POST /txn', { batch: [{ transaction: { id, writes: [write] } }] }],
];

test.each(formsWith(id))('a second copy changes nothing, and gets the first response: %s %j', async (...request) => {
  const { json, apply, machine, state } = await withIds();
  apply({ key: 'k', value: 'before' });
  const first = await json(...request);
  expect(apply({ key: 'k', value: 'later' }).version).toBe(3);
  state.timeMs += 1_000;
  expect(await json(...request)).toEqual(first);
  expect(machine.get('k')).toEqual({ key: 'k', value: 'later', version: 3 });
});

test("a map's first command is the same as its copy", async () => {
  const { json } = await withIds();
  for (const _copy of [1, 2]) expect(await json('POST /txn', { id, writes: [write] })).toEqual({ version: 1 });
});

test('a malformed id gets 400, and proposes nothing', async () => {
  const { json, state } = await withIds();
  const malformed = [
    '',
    null,
    7,
    WRITER,
    `.${WRITER}.1`,
    `0\r.${WRITER}.1`,
    `0.${WRITER}.0`,
    `-1.${WRITER}.1`,
    `${id}\n`,
    '0.me.1',
    `0.${'w'.repeat(65)}.1`,
    `${2 ** 53}.${WRITER}.1`,
  ];
  for (const request of malformed.flatMap(formsWith))
    expect(await json(...request)).toMatchObject({
      error: 'BAD_REQUEST',
      message: expect.stringMatching(/^id is .*FENCE\.WRITER\.SERIAL/),
    });
  for (const call of [{ id }, { id, get: 'k' }, { id, transaction: { id, writes: [write] } }])
    expect(await json('POST /txn', { batch: [call] })).toMatchObject({ status: 400 });
  expect((await json('POST /txn', { id, batch: [{ write }] })).error).toBe('BAD_REQUEST');
  expect((await json(`PUT /kv/k?id=${id}`, 'v', { 'if-none-match': '"1", "2"' })).message).toMatch(/one condition/);
  expect(state.index).toBe(0);
});

test('an id of another write gets 400, and an outdated one 410', async () => {
  const { ask, machine } = await withIds();
  expect(await ask(`PUT /kv/k?id=${id}`, 'v')).toBe('200 "1"');
  const others = [
    [`PUT /kv/k?id=${id}`, 'w'],
    [`PUT /kv/kv?id=${id}`, ''],
    [`PUT /kv/k?id=${id}&ttl=1s`, 'v'],
    [`DELETE /kv/k?id=${id}`],
    [`PUT /kv/k?id=${id}`, 'v', { 'if-match': '*' }],
  ];
  for (const other of others) expect(await ask(...other)).toBe('400 BAD_REQUEST');
  expect(await ask(`DELETE /kv/none?id=0.${WRITER}.2`)).toBe('404 NO_SUCH_KEY');
  for (const outdated of [id, `99.${WRITER}.3`])
    expect(await ask(`PUT /kv/k?id=${outdated}`, 'v')).toBe('410 VERSION_TOO_OLD');
  expect([...machine.view().entries([''])]).toEqual([{ ...write, version: 1 }]);
});

test.each([3, 4])('responses have the fence if ids are on (machine version %i)', async (machineVersion) => {
  const { open, state } = await serve({ machineVersion });
  const requests = [
    ['GET /kv/k'],
    ['PUT /kv/k'],
    ['GET /kv/k'],
    ['GET /kv/k', '', { 'if-none-match': '*' }],
    ['HEAD /kv'],
    ['GET /changes'],
    ['POST /txn', '{"writes":[]}'],
    ['POST /txn', '{"batch":[]}'],
  ];
  for (const request of requests) {
    const { headers } = (await open(...request)).destroy();
    expect(headers['graft-fence'], request[0]).toBe(machineVersion === 4 ? `${state.index}` : undefined);
  }
});

test('while ids are off, a write with one is refused, and the error says what to do', async () => {
  const { json, state } = await serve({ machineVersion: 3 });
  for (const request of formsWith(id))
    expect(await json(...request)).toMatchObject({
      error: 'UPGRADE_NEEDED',
      message: expect.stringContaining('start or remove that member'),
    });
  expect(state.index).toBe(0);
});
