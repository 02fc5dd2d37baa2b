// Expiry, transactions and the size limit, as clients of graft kv meet them.
import { describe, expect, test } from 'vitest';
import { serve } from './served-map.ts';

const set = (key: unknown, value: unknown = 'v') => ({ key, value });

describe('a key with a ttl', () => {
  test('lives until its deadline, which a renewal moves without changing value or version', async () => {
    const { ask, json, open, state } = await serve();
    expect(await json('PUT /kv/k?ttl=1.5s', 'a')).toEqual({ key: 'k', version: 1, expiresAtMs: 1_500 });
    state.timeMs = 1_499;
    expect(await json('PATCH /kv/k?ttl=2m')).toEqual({ key: 'k', version: 1, expiresAtMs: 121_499 });
    state.timeMs = 121_498;
    expect((await open('HEAD /kv/k')).headers).toMatchObject({ etag: '"1"', 'graft-expires-at-ms': '121499' });
    expect(await json('GET /kv')).toEqual({ kind: 'set', key: 'k', value: 'a', version: 1, expiresAtMs: 121_499 });
    state.timeMs += 1;
    for (const line of ['GET /kv/k', 'PATCH /kv/k?ttl=1s']) expect(await ask(line)).toBe('404 NO_SUCH_KEY');
  });

  test.each([
    ['7d', 604_800_000],
    ['1m0s', 60_000],
    ['1d1h1m1s1ms', 90_061_001],
    ['315360000000ms', 315_360_000_000],
    ['29.999871s', 30_000],
    ['.5s', 500],
  ])('takes %s', async (ttl, expiresAtMs) => {
    const { json } = await serve();
    expect(await json(`PUT /kv/k?ttl=${ttl}`, 'a')).toMatchObject({ expiresAtMs });
  });

  test('becomes permanent with a PUT that has none', async () => {
    const { ask, state } = await serve();
    for (const path of ['k?ttl=1s', 'k']) await ask(`PUT /kv/${path}`, 'a');
    state.timeMs = 5_000;
    expect(await ask('GET /kv/k')).toBe('200 "2" a');
  });

  test('serves as a lock, which its former holder cannot renew', async () => {
    const { ask, state } = await serve();
    const acquire = () => ask('PUT /kv/k?ttl=1s', '', { 'if-none-match': '*' });
    const renew = (etags: string) => ask('PATCH /kv/k?ttl=1s', '', { 'if-match': etags });
    expect([await acquire(), await acquire()]).toEqual(['200 "1"', '412 "1" CONDITION_FAILED']);
    for (const etags of ['"1"', '*', '"9", "1"']) expect(await renew(etags)).toBe('200 "1"');
    state.timeMs = 1_000;
    expect(await renew('"1"')).toBe('412 CONDITION_FAILED');
    expect(await acquire()).toBe('200 "7"');
    expect(await renew('"1"')).toBe('412 "7" CONDITION_FAILED');
  });

  test('is not created by If-Match: "0", which matches no version', async () => {
    const { ask } = await serve();
    expect(await ask('PUT /kv/k?ttl=1s', '', { 'if-match': '"0"' })).toBe('412 CONDITION_FAILED');
  });

  test('is rejected without a usable duration, and so is a renewal with a body', async () => {
    const { ask, state } = await serve();
    for (const query of [
      'ttl=30',
      'ttl=0s',
      'ttl=',
      'ttl=-1s',
      'ttl=87601h',
      'ttl=3651d',
      'ttl=1m30',
      'ttl=1s1s',
      'ttl=1s&ttl=2s',
    ])
      expect(await ask(`PUT /kv/k?${query}`), query).toBe('400 BAD_REQUEST');
    for (const line of ['PATCH /kv/k', 'DELETE /kv/k?ttl=1s']) expect(await ask(line)).toBe('400 BAD_REQUEST');
    expect(await ask('PATCH /kv/k?ttl=1s', 'new')).toBe('400 BAD_REQUEST');
    expect(state.index).toBe(0);
  });
});

describe('a transaction', () => {
  test('makes all of its writes under one version, or none and names the conflicts', async () => {
    const { ask, json } = await serve();
    await ask('PUT /kv/a', 'old');
    const transaction = {
      conditions: [
        { key: 'a', version: 1 },
        { key: 'b', version: 0 },
      ],
      writes: [{ key: 'a', delete: true }, set('b'), { ...set('c'), ttl: '1s' }],
    };
    expect(await json('POST /txn', transaction)).toEqual({ version: 2 });
    expect(await json('POST /txn', { ...transaction, writes: [set('d')] })).toMatchObject({
      error: 'CONDITION_FAILED',
      conflicts: [
        { key: 'a', version: 0 },
        { key: 'b', version: 2 },
      ],
    });
    const values = await Promise.all(['a', 'b', 'c', 'd'].map((key) => ask(`GET /kv/${key}`)));
    expect(values).toEqual(['404 NO_SUCH_KEY', '200 "2" v', '200 "2" v', '404 NO_SUCH_KEY']);
  });

  test('takes null and false for its unused fields', async () => {
    const { ask, json } = await serve();
    await ask('PUT /kv/a', 'old');
    const writes = [
      { key: 'a', value: null, ttl: null, delete: true },
      { key: 'b', value: '', ttl: null, delete: false },
    ];
    expect(await json('POST /txn', { writes })).toEqual({ version: 2 });
    expect(await json('GET /kv')).toEqual({ kind: 'set', key: 'b', value: '', version: 2 });
  });

  test.each([
    ['{', /not JSON/],
    [[], /the body is .*give an object/],
    [{}, /writes is undefined/],
    [{ condition: [], writes: [] }, /the body has "condition"/],
    [{ conditions: null, writes: [] }, /conditions is null/],
    [{ condition: null, writes: [] }, /the body has "condition"/],
    [{ conditions: [{ key: 'k', version: null }], writes: [] }, /conditions\[0\].version is null/],
    [{ writes: [set('k', null)] }, /writes\[0\].value is null/],
    [{ writes: [{ ...set('k'), delete: 'false' }] }, /writes\[0\] has delete/],
    [{ conditions: [{ key: 'k' }], writes: [] }, /conditions\[0\].version is undefined/],
    [{ conditions: [{ key: 'k', version: '1' }], writes: [] }, /conditions\[0\].version is "1"/],
    [{ writes: [{ key: 'k' }] }, /writes\[0\].value is undefined/],
    [{ writes: [{ key: 'k', ttl: '1s' }] }, /writes\[0\].value is undefined/],
    [{ writes: [{ key: 'k', delete: false }] }, /writes\[0\].value is undefined/],
    [{ writes: [{ ...set('k'), delete: true }] }, /writes\[0\] has delete/],
    [{ writes: [{ ...set('k'), ttl: 30 }] }, /writes\[0\].ttl is 30/],
    [{ writes: [set('k', 7)] }, /writes\[0\].value is a number:/],
    ['{"writes":[{"key":"k","value":secret}]}', /^(?!.*secret).*not JSON/],
    ['"secret"', /the body is a string:/],
    [{ writes: 'secret' }, /writes is a string:/],
    [{ writes: ['secret'] }, /writes\[0\] is a string:/],
    [{ writes: [set('')] }, /writes\[0\].key has 0 bytes/],
    [{ writes: [set('\ud800')] }, /surrogate/],
    [{ writes: [set('k'), set('k')] }, /"k" is written twice/],
  ])('is rejected as %j', async (body, message) => {
    const { json, state } = await serve();
    expect(await json('POST /txn', body)).toEqual({ error: 'BAD_REQUEST', message: expect.stringMatching(message) });
    expect(state.index).toBe(0);
  });

  test('is rejected beyond its limits, and with a condition in a header', async () => {
    const { ask } = await serve();
    const post = (writes: object[], headers = {}) => ask('POST /txn', JSON.stringify({ writes }), headers);
    const many = Array.from({ length: 129 }, (_, at) => set(`${at}`));
    expect([await post(many), await post(many.slice(1))]).toEqual(['400 BAD_REQUEST', '200']);
    expect(await post([set('k', 'x'.repeat(128 * 1_024 + 1))])).toBe('413 COMMAND_TOO_LARGE');
    expect(await ask('POST /txn', '', { 'content-length': 800 * 1_024 + 1 })).toBe('413 COMMAND_TOO_LARGE');
    expect(await post([set('k')], { 'if-match': '"1"' })).toBe('400 BAD_REQUEST');
  });
});

test('until all members are upgraded, expiry and transactions are refused, and all else works', async () => {
  const { ask, open, state } = await serve();
  state.machineVersion = 1;
  await ask('PUT /kv/k', 'old');
  expect(await ask('PUT /kv/k?ttl=1s', 'new')).toBe('501 UPGRADE_NEEDED');
  expect(await ask('PATCH /kv/k?ttl=1s')).toBe('501 UPGRADE_NEEDED');
  expect(await ask('POST /txn', JSON.stringify({ writes: [set('k'), set('l')] }))).toBe('501 UPGRADE_NEEDED');
  expect(await ask('GET /kv/k')).toBe('200 "1" old');
  for (const path of ['/kv?limit=1', '/changes?since=0']) expect((await open(`GET ${path}`)).statusCode).toBe(200);
});

test.each([1, 2])('a transaction that only sets one key works alike at machine version %i', async (machineVersion) => {
  const { json, state, apply } = await serve();
  state.machineVersion = machineVersion;
  apply({ key: 'other', value: 'v' });
  const setIf = (...conditions: object[]) => json('POST /txn', { conditions, writes: [set('k')] });
  const at = (version: number) => ({ key: 'k', version });
  expect((await setIf(at(1))).conflicts).toEqual([at(0)]);
  expect(await setIf(at(0))).toEqual({ version: 3 });
  expect((await setIf(at(0))).conflicts).toEqual([at(3)]);
  expect([await setIf(at(3)), await setIf()]).toEqual([{ version: 5 }, { version: 6 }]);
  for (const conditions of [[{ key: 'other', version: 6 }], [at(6), at(0)]])
    expect((await setIf(...conditions)).error).toBe(machineVersion === 1 ? 'UPGRADE_NEEDED' : 'CONDITION_FAILED');
});

test.each([1, 2])('a full map refuses growth, and serves reads and deletes, at machine version %i', async (version) => {
  const { ask, apply, state } = await serve({ maxBytes: 1_000 });
  state.machineVersion = version;
  apply({ key: 'stored', value: 'x'.repeat(2_000) });
  expect(await ask('PUT /kv/k', 'a')).toBe('507 MAP_FULL');
  expect(await ask('HEAD /kv/stored')).toBe('200 "1"');
  expect(await ask('DELETE /kv/stored')).toBe('200');
  expect(await ask('PUT /kv/k', 'a')).toMatch(/^200/);
});

describe('what a ReplicatedMap member has stored', () => {
  test.each([[{ on: true }], [[1, 2]], [0], [false]])('is served as JSON: %j', async (value) => {
    const { apply, json, open } = await serve();
    apply({ key: 'k', value });
    for (const path of ['k', 'k?stale']) expect(await json(`GET /kv/${path}`)).toEqual(value);
    expect((await open('HEAD /kv/k')).headers).toMatchObject({ etag: '"1"', 'content-type': 'application/json' });
  });

  test('does not end a page with a key that no URL can name', async () => {
    const { apply, open } = await serve();
    for (const key of ['a\ud800', 'b'.repeat(20_000), 'c', 'd']) apply({ key, value: 'v' });
    expect((await open('GET /kv?limit=1')).headers.link).toBe('</kv?limit=1&after=c>; rel="next"');
  });
});
