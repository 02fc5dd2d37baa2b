// Pages, resumed change streams, and what a slow reader of graft kv can hold.
import { once } from 'node:events';
import { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { describe, expect, test, vi } from 'vitest';
import { UnsentBytes } from '../../../src/kv/server/client-bytes.ts';
import { kvLimits } from '../../../src/kv/server/kv-limits.ts';
import { LineWriter } from '../../../src/kv/server/line-writer.ts';
import { Turns } from '../../../src/kv/server/turns.ts';
import { MapMachine } from '../../../src/map/map-machine.ts';
import { serve, until } from './served-map.ts';

const LONG = 'x'.repeat(128 * 1_024);
const nextTurn = () => new Promise((resolve) => setImmediate(resolve));
const parseLines = (body: string) => (body.match(/.+/g) ?? []).map((line) => JSON.parse(line));

describe('a listing', () => {
  test.each([1, 2, 6, 7])(
    'has each key of its prefix once and in order, by the links of pages of %i',
    async (limit) => {
      const { apply, open } = await serve();
      const keys = ['a b', 'a b>', 'a+', 'a+%&=#', 'a+/../x', 'a+ä'];
      for (const key of ['b', ...keys.toReversed(), 'a']) apply({ key, value: 'v' });
      const pages: string[][] = [];
      for (let url: string | undefined = `/kv?prefix=a+&limit=${limit}`; url !== undefined;) {
        const response = await open(`GET ${url}`);
        expect(response.headers['graft-version']).toBe('8');
        pages.push(parseLines(await text(response)).map(({ key }) => key));
        url = /^<(.*)>; rel="next"$/.exec(response.headers.link ?? '')?.[1];
      }
      expect([pages.flat(), pages.length]).toEqual([keys, Math.ceil(keys.length / limit)]);
    },
  );

  test.each(['limit=0', 'limit=10001', 'limit=ten', 'after=%ff', 'since=1'])('is rejected with ?%s', async (query) => {
    expect(await (await serve()).ask(`GET /kv?${query}`)).toBe('400 BAD_REQUEST');
  });

  test('shows one moment, and the changes during it follow', async () => {
    const { apply, follow, store, machine } = await serve();
    for (const key of ['a', 'b']) apply({ key, value: 'old' });
    vi.spyOn(store, 'view').mockImplementation(async () => {
      const view = machine.view();
      for (const command of [{ key: 'a' }, { key: 'b', value: 'new' }]) apply(command);
      return view;
    });
    const { lines } = await follow('/changes');
    await until(() => lines.length === 5);
    expect(lines.map((line) => Object.values(line).join(' '))).toEqual([
      'set a old 1',
      'set b old 2',
      'current',
      'delete a',
      'set b new 4',
    ]);
  });

  /** No socket buffers so much. All keys share one string. */
  async function stalledAt(path: string) {
    const served = await serve({ maxBytes: 8 * 2 ** 20, maxListings: 1, maxWatchers: 1 });
    for (let key = 0; key < 1_000; key++) served.apply({ key: `${key}`, value: LONG });
    return { ...served, response: await served.open(`GET ${path}`) };
  }

  test.each([
    ['/kv', 'VERSION_TOO_OLD', false],
    ['/changes', 'CHANGES_MISSED', true],
  ])('of %s ends with %s once it keeps too much alive that the map has dropped', async (path, error, isComplete) => {
    const { response, apply, ask } = await stalledAt(path);
    expect(await ask(`HEAD ${path}`)).toBe('429');
    for (let key = 0; key < 9; key++) apply({ key: `${key}` });
    let tail = '';
    response.on('data', (bytes) => (tail = (tail + bytes).slice(-200))).on('error', () => undefined);
    await new Promise((resolve) => response.on('close', resolve));
    expect(JSON.parse(tail.split('\n').at(-2) ?? '')).toMatchObject({ kind: 'error', error });
    expect(response.complete).toBe(isComplete);
  });

  test.each([
    ['overwritten', { key: '0', value: LONG }],
    ['renewed', { conditions: [], writes: [{ key: '0', ttlMs: 60_000 }] }],
  ])('is complete although one key is %s again and again, between other listings', async (_how, command) => {
    const { response, apply, machine } = await stalledAt('/kv?limit=200');
    for (let round = 0; round < 20; round++) {
      apply(command);
      machine.view();
    }
    apply({ key: 'other', value: 'v' });
    await new Promise((resolve) => response.on('close', resolve).on('error', resolve).resume());
    expect([response.complete, machine.meters.size]).toEqual([true, 0]);
  });
});

describe('changes since a version', () => {
  test('continue a listing, with a transaction or an expiry in one line, and resume from any line', async () => {
    const { apply, ask, follow, open, state } = await serve();
    apply({ key: 'a/1', value: 'listed' });
    const since = (await open('HEAD /kv')).headers['graft-version'];
    const writes = [{ key: 'a/1' }, { key: 'b', value: 'v' }, { key: 'a/2', value: 'v', ttlMs: 5 }];
    apply({ conditions: [], writes });
    apply({ key: 'b' });
    const first = await follow(`/changes?prefix=a/&since=${since}`);
    await until(() => first.lines.length === 2);
    state.timeMs = 5;
    await ask('GET /kv/a/2');
    await until(() => first.lines.length === 3);
    const changes = [
      { kind: 'delete', key: 'a/1' },
      { kind: 'set', key: 'a/2', value: 'v' },
    ];
    const expiry = { kind: 'commit', version: 4, changes: [{ kind: 'delete', key: 'a/2', expired: true }] };
    expect(first.lines).toEqual([{ kind: 'commit', version: 2, changes }, { kind: 'current', version: 3 }, expiry]);
    for (const version of [2, 3]) {
      const { lines } = await follow(`/changes?prefix=a/&since=${version}`);
      await until(() => lines.length === 2);
      expect(lines).toEqual([expiry, { kind: 'current', version: 4 }]);
    }
  });

  test('are refused if the version is too old, or was never reached', async () => {
    const { apply, ask } = await serve({ historyBytes: 1 });
    for (const value of ['a', 'b']) apply({ key: 'k', value });
    expect(await ask('GET /changes?since=0')).toBe('410 VERSION_TOO_OLD');
    expect(await ask('HEAD /changes?since=1')).toBe('200');
    expect(await ask('GET /changes?since=3')).toBe('410 VERSION_TOO_OLD');
    for (const since of ['-1', '']) expect(await ask(`GET /changes?since=${since}`)).toBe('400 BAD_REQUEST');
  });

  test.each([
    [1, 'set'],
    [10_001, 'CHANGES_MISSED'],
  ])('end at a snapshot that changes %i keys, where a stream without since gets %s', async (count, outcome) => {
    const { follow, machine } = await serve();
    const [resumable, plain] = [await follow('/changes?since=0'), await follow('/changes')];
    await until(() => resumable.lines.length === 1 && plain.lines.length === 1);
    const leader = new MapMachine<string>();
    for (let index = 1; index <= count; index++) leader.apply({ key: `${index}`, value: '' }, { index, timeMs: 0 });
    machine.restore(leader.snapshot());
    await Promise.all([once(resumable.input, 'end'), until(() => plain.lines.length > 1)]);
    expect(resumable.lines[1]).toMatchObject({ error: 'VERSION_TOO_OLD' });
    expect(plain.lines[1].error ?? plain.lines[1].kind).toBe(outcome);
  });
});

describe('writing lines', () => {
  test('asks for one chunk while the reader takes nothing', async () => {
    const closed = new AbortController();
    const parts = { unsent: new UnsentBytes(kvLimits()), access: { checkNotRevoked: () => undefined } };
    const writer = new LineWriter(new Writable({ write: () => undefined }), parts, closed.signal);
    const next = vi.fn(() => ({ value: 'x'.repeat(1_024) }));
    const writing = writer.write({ next }, new Turns());
    for (let turn = 0; turn < 10; turn++) await nextTurn();
    expect(next).toHaveBeenCalledTimes(64);
    closed.abort();
    await expect(writing).rejects.toThrow(/aborted/);
  });

  test('lets the event loop turn before all streams are served', async () => {
    const [turns, order] = [new Turns(), [] as string[]];
    const slow = () => {
      for (const endMs = performance.now() + 11; performance.now() < endMs;);
      order.push('stream');
    };
    const all = Promise.all([turns.run(slow), turns.run(slow)]);
    setImmediate(() => order.push('other'));
    await all;
    expect(order).toEqual(['stream', 'other', 'stream']);
  });
});
