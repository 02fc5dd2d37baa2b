// The HTTP side of graft kv. Its state machine stands alone here; test/docs/kv.long.test.ts has real replicas.
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, test, vi } from 'vitest';
import { GraftError } from '../../../src/base/errors.ts';
import { KV_STATUS } from '../../../src/kv/server/kv-error.ts';
import { graftHere } from '../../cli/graft-here.ts';
import { scratchDirectory } from '../../support/temporary-files.ts';
import { serve, until } from './served-map.ts';

const LONGEST = 128 * 1_024;

describe('keys', () => {
  test('keep their values byte for byte, up to the longest one, until they are deleted', async () => {
    const { ask } = await serve();
    for (const [at, value] of ['\uFEFFä\0\n', '', 'x'.repeat(LONGEST)].entries()) {
      expect(await ask('PUT /kv/a/../%C3%A4', value)).toBe(`200 "${at + 1}"`);
      expect(await ask('GET /kv/a%2F..%2F%C3%A4')).toBe(`200 "${at + 1}"${value && ` ${value}`}`);
    }
    expect(await ask('HEAD /kv/a/../%C3%A4')).toBe('200 "3"');
    expect(await ask('DELETE /kv/a/../%C3%A4')).toBe('200');
    for (const method of ['GET', 'DELETE']) expect(await ask(`${method} /kv/a/../%C3%A4`)).toBe('404 NO_SUCH_KEY');
  });

  test('change only if the condition holds; twin: without one, a newer value is overwritten', async () => {
    const { ask } = await serve();
    expect(await ask('PUT /kv/k', 'a', { 'if-match': '*' })).toBe('412 CONDITION_FAILED');
    expect(await ask('PUT /kv/k', 'a', { 'if-none-match': '*' })).toBe('200 "2"');
    expect(await ask('PUT /kv/k', 'b', { 'if-none-match': '*' })).toBe('412 "2" CONDITION_FAILED');
    expect(await ask('PUT /kv/k', 'b', { 'if-match': '"2"' })).toBe('200 "4"');
    expect(await ask('PUT /kv/k', 'c', { 'if-match': '"2"' })).toBe('412 "4" CONDITION_FAILED');
    expect(await ask('DELETE /kv/k', '', { 'if-match': '"2"' })).toBe('412 "4" CONDITION_FAILED');
    expect(await ask('PUT /kv/k', 'c')).toBe('200 "7"');
    expect(await ask('DELETE /kv/k', '', { 'if-match': '7' })).toBe('200');
  });

  test('are not reported as absent by a node that has not applied its log, but are by one whose map is empty', async () => {
    const { ask, open, state } = await serve();
    state.unapplied = 7;
    for (const path of ['/kv?stale', '/kv/k?stale']) expect(await ask(`GET ${path}`)).toBe('503 NO_LEADER');
    Object.assign(state, { index: 7, unapplied: 0 });
    expect([await ask('GET /kv?stale'), await ask('GET /kv/k?stale')]).toEqual(['200', '404 NO_SUCH_KEY']);
    await ask('PUT /kv/k', 'a');
    state.unapplied = 3;
    expect((await open('HEAD /kv/k?stale')).headers).toMatchObject({ etag: '"8"', 'graft-unapplied-entries': '3' });
  });

  test('are read from a new node once it has a leader, and never reported as absent before', async () => {
    const { ask, state } = await serve();
    state.gate = () => Promise.reject(new GraftError('NO_LEADER', 'nobody'));
    expect(await ask('GET /kv?stale')).toBe('503 NO_LEADER');
    state.gate = async () => (state.index = 1);
    expect(await ask('GET /kv?stale')).toBe('200');
  });

  test('take the versions of a recovered cluster, which have 16 digits, as a condition', async () => {
    const { ask, state } = await serve();
    state.index = 1_800_000_000_000_000;
    expect(await ask('PUT /kv/k', 'a')).toBe('200 "1800000000000001"');
    expect(await ask('PUT /kv/k', 'b', { 'if-match': '"1800000000000001"' })).toBe('200 "1800000000000002"');
    expect(await ask('PUT /kv/k', 'c', { 'if-match': '"9999999999999999"' })).toBe(
      '412 "1800000000000002" CONDITION_FAILED',
    );
  });

  test('are read without a leader only on request, and a change says whether it may have been made', async () => {
    const { ask, state } = await serve();
    await ask('PUT /kv/k', 'a');
    state.gate = () => Promise.reject(new GraftError('NO_LEADER', 'nobody'));
    for (const path of ['/kv/k', '/kv', '/changes']) expect(await ask(`GET ${path}`)).toBe('503 NO_LEADER');
    expect(await ask('GET /kv/k?stale')).toBe('200 "1" a');
    expect(await ask('GET /kv?stale')).toBe('200 {"kind":"set","key":"k","value":"a","version":1}\n');
    state.gate = () => Promise.reject(new GraftError('OUTCOME_UNKNOWN', 'perhaps'));
    expect(await ask('PUT /kv/k', 'b')).toBe('504 OUTCOME_UNKNOWN');
  });
});

describe('refusals', () => {
  test('name what is wrong with a request, and nothing is proposed', async () => {
    const { ask, state } = await serve();
    for (const path of ['', '%ff', 'k'.repeat(1_025), 'k?version=3'])
      expect(await ask(`PUT /kv/${path}`)).toBe('400 BAD_REQUEST');
    for (const headers of [{ 'if-match': '' }, { 'if-match': '"1" "2"' }, { 'if-none-match': 'seven' }]) {
      expect(await ask('PUT /kv/k', '', headers)).toBe('400 BAD_REQUEST');
    }
    expect(await ask('GET /kv/k?stale=false')).toBe('400 BAD_REQUEST');
    expect(await ask('PUT /kv/k', Buffer.of(0xff))).toBe('400 BAD_REQUEST');
    expect(await ask('PUT /kv/k', '', { 'content-length': LONGEST + 1 })).toBe('413 COMMAND_TOO_LARGE');
    expect(await ask('POST /kv/k')).toBe('405 WRONG_METHOD');
    expect(await ask('GET /')).toBe('404 NO_SUCH_ROUTE');
    expect(state.index).toBe(0);
  });

  test('meet a body that does not come', async () => {
    const { ask } = await serve({ bodyTimeoutMs: 10 });
    expect(await ask('PUT /kv/k', '', { 'content-length': 1 })).toBe('408 SLOW_BODY');
  });

  test('meet web pages and proxies where there is no token; twin: a program comes in', async () => {
    const { ask } = await serve();
    for (const headers of [{ origin: 'https://evil.example' }, { host: 'evil.example' }, { via: 'proxy' }]) {
      expect(await ask('PUT /kv/k', '', headers)).toBe('403 NOT_LOCAL');
    }
    expect(await ask('PUT /kv/k')).toBe('200 "1"');
  });

  test('meet everybody without the token; twin: with it, any host name comes in', async () => {
    const folder = scratchDirectory();
    await writeFile(join(folder, 'tokens'), 'the-first-long-token\nthe-second-long-token\n');
    const { ask } = await serve({}, join(folder, 'tokens'));
    for (const line of ['PUT /kv/k', 'GET /kv', 'GET /changes']) expect(await ask(line)).toBe('401 WRONG_TOKEN');
    expect(await ask('PUT /kv/k', '', { authorization: 'Bearer another' })).toBe('401 WRONG_TOKEN');
    expect(await ask('PUT /kv/k', '', { authorization: 'Bearer the-second-long-token', host: 'kv' })).toBe('200 "1"');
  });

  test('meet a second request on a connection whose first one waits', async () => {
    const { port, state } = await serve();
    state.gate = () => new Promise((resolve) => setImmediate(resolve));
    const socket = connect(port, '127.0.0.1');
    const head = 'DELETE /kv/k HTTP/1.1\r\nhost: localhost\r\n';
    socket.write(`${head}\r\n${head}connection: close\r\n\r\n`);
    expect((await text(socket)).match(/(?<=HTTP\/1.1 )\d+/g)).toEqual(['404', '429']);
  });

  test.each([
    ['--serve 0.0.0.0:0', /other machines could change every key: give --token-file/],
    ['--serve 0 --token-file /nonexistent', /--token-file cannot be read/],
    ['--serve 0 --max-size 512', /--max-size is "512": give a size such as/],
    ['--serve 0 --reads fast', /--reads is "fast": give lease or quorum/],
  ])('meet the command line %s', async (args, message) => {
    const line = `kv -c x --voters a --id a --dir /nonexistent/a --peers a=http://127.0.0.1:1 ${args}`;
    expect(await graftHere(line.split(' '))).toMatchObject({ code: 2, stderr: expect.stringMatching(message) });
  });

  test('are all explained in the OpenAPI description, with their statuses', async () => {
    const page = await readFile(new URL('../../../docs/reference/kv.openapi.yaml', import.meta.url), 'utf8');
    const listed = [...page.matchAll(/^ +\| `([A-Z_]+)` \| (\d+) \|/gm)].map(([, code, status]) => [
      code,
      Number(status),
    ]);
    expect(listed).toEqual(Object.entries(KV_STATUS));
  });
});

describe('a stream', () => {
  test('has the values with its prefix, then their changes, and says when the node closes', async () => {
    const { ask, follow, server } = await serve({ closingMs: 30_000 });
    for (const key of ['a1', 'b1']) await ask(`PUT /kv/${key}`, 'old');
    const { lines, input } = await follow('/changes?prefix=a');
    for (const key of ['a2', 'b2']) await ask(`PUT /kv/${key}`, 'new');
    await ask('DELETE /kv/a1');
    await Promise.all([once(input, 'end'), server.close()]);
    expect(lines).toEqual([
      { kind: 'set', key: 'a1', value: 'old', version: 1 },
      { kind: 'current' },
      { kind: 'set', key: 'a2', value: 'new', version: 3 },
      { kind: 'delete', key: 'a1' },
      { kind: 'error', error: 'NODE_CLOSED', message: expect.any(String) },
    ]);
  });

  test('ends on a node that is cut off; twin: until then it says that it is current', async () => {
    const { follow, state } = await serve({ confirmEveryMs: 1 });
    const { lines, input } = await follow('/changes');
    await until(() => lines.length > 2);
    state.gate = () => Promise.reject(new GraftError('NO_LEADER', 'nobody'));
    await once(input, 'end');
    expect(lines.slice(-2)).toMatchObject([{ kind: 'current' }, { error: 'NO_LEADER' }]);
  });

  test.each([
    ['its own request', ''],
    ['a request behind it', '\r\nPUT /kv/k HTTP/1.1\r\nhost: localhost\r\n'],
  ])('ends when its reader hangs up after a long body of %s', async (_, next) => {
    const { port, machine } = await serve();
    const socket = connect(port, '127.0.0.1');
    socket.write(`GET /changes HTTP/1.1\r\nhost: localhost\r\n${next}content-length: ${8 * LONGEST}\r\n\r\n`);
    // A server that leaves the body unread resets the connection after 15 s, which rejects here.
    expect(await text(socket.end(Buffer.alloc(8 * LONGEST)))).toMatch(/^HTTP\/1.1 200 /);
    await until(() => machine.history.listeners.size === 0);
  });

  test('is refused beyond the bound, which leaves room for listings; twin: a reader that has gone makes room', async () => {
    const { ask, open, machine } = await serve({ maxWatchers: 1, maxListings: 1 });
    const first = await open('GET /changes');
    expect(await ask('GET /changes?since=0')).toBe('429 BUSY');
    expect(await ask('GET /kv')).toBe('200');
    first.destroy();
    await until(() => machine.history.listeners.size === 0);
    expect((await open('GET /changes')).statusCode).toBe(200);
  });

  test.each([
    ['ends for a reader that takes nothing', false],
    ['twin: goes on for one that keeps up', true],
  ])('%s', async (_, keepsUp) => {
    const { follow, apply } = await serve({ historyBytes: 4 * LONGEST });
    const { input, lines } = await follow('/changes');
    await until(() => lines.length === 1);
    const [value, count] = ['x'.repeat(LONGEST), keepsUp ? 12 : 1_000];
    if (!keepsUp) input.pause();
    for (let version = 1; version <= count; version++) {
      apply({ key: 'k', value });
      await (keepsUp ? until(() => lines.length > version) : new Promise((resolve) => setImmediate(resolve)));
    }
    if (!keepsUp) await once(input.resume(), 'end');
    expect(lines.slice(1, -1).map(({ version }) => version)).toEqual(lines.slice(1, -1).map((_line, at) => at + 1));
    expect(lines.at(-1)).toMatchObject(keepsUp ? { version: count } : { error: 'CHANGES_MISSED' });
  });
});

test('the first change waits until the replica has caught up; twin: later ones do not', async () => {
  const { ask, replica } = await serve();
  const read = vi.spyOn(replica, 'read').mockRejectedValueOnce(new GraftError('NO_ANSWER', 'behind'));
  for (const answer of ['503 NO_ANSWER', '200 "1"', '200 "2"']) expect(await ask('PUT /kv/k')).toBe(answer);
  expect(read).toHaveBeenCalledTimes(2);
});

test('a connection beyond the bound and the spare ones is closed; twin: the one before it is served', async () => {
  const { open } = await serve({ maxConnections: 1, spareConnections: 0 });
  expect((await open('GET /changes')).statusCode).toBe(200);
  await expect(open('GET /kv')).rejects.toThrow();
});

test('a connection on which nothing moves is closed', async () => {
  const { ask, state } = await serve({ stalledMs: 10 });
  state.gate = () => new Promise(() => undefined);
  await expect(ask('GET /kv/k')).rejects.toThrow();
});

test('a change under way is answered before the server closes', async () => {
  const { ask, state, server } = await serve({ closingMs: 30_000 });
  state.gate = async () => void server.close();
  expect(await ask('PUT /kv/k', 'a')).toBe('200 "1"');
});
