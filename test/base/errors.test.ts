import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { causeText, fullCauseText, GraftError, isError } from '../../src/base/errors.ts';

test('instanceof knows a GraftError of a second copy of the library, and no other error', async () => {
  const copy = await import('../../src/base/errors.ts?copy');
  expect(copy.GraftError).not.toBe(GraftError);
  expect(new copy.GraftError('NOT_LEADER', 'it follows')).toBeInstanceOf(GraftError);
  expect(Object.assign(new Error('gone'), { code: 'NOT_LEADER' })).not.toBeInstanceOf(GraftError);
  expect('NOT_LEADER').not.toBeInstanceOf(GraftError);
});

/** As what Node throws is for code that Jest runs. */
const foreign: unknown = runInNewContext('new TypeError("no such file")');

describe('an error of another context', () => {
  test('is one, and says its message', () => {
    expect(isError(foreign)).toBe(true);
    expect(fullCauseText(foreign)).toBe('no such file');
  });

  test('mutant: instanceof takes it for none', () => {
    expect(foreign instanceof Error).toBe(false);
  });
});

test('an AbortError, which is a DOMException, is an error', () => {
  expect(isError(AbortSignal.abort().reason)).toBe(true);
});

test.each([
  ['a text', 'a text'],
  [undefined, 'undefined'],
  [{ code: 7 }, 'code 7'],
  [{ message: 'no quota' }, 'no quota'],
  [{ status: 429, error: { message: 'no quota' }, token: 'secret' }, 'status 429: no quota'],
  [[{ message: 'no id' }, { message: 'no name' }], 'no id; no name'],
  [{ token: 'secret', rows: 1 }, 'an object with the fields token, rows'],
  [Object.create(null), 'an empty object'],
])('%j is no error, and is shown as %j', (thrown, text) => {
  expect(isError(thrown)).toBe(false);
  expect(fullCauseText(thrown)).toBe(text);
});

const cyclic = new Error('again');
cyclic.cause = cyclic;
const revoked = Proxy.revocable({}, {});
revoked.revoke();

test.each([
  [
    'fetch failed: no IPv4; no IPv6',
    new Error('fetch failed', { cause: new AggregateError([new Error('no IPv4'), 'no IPv6']) }),
  ],
  ['query failed: no table', new Error('query failed: no table', { cause: new Error('no table') })],
  ['code EPIPE', Object.assign(new Error(), { code: 'EPIPE' })],
  ['RangeError', new RangeError()],
  ['again', cyclic],
  ['bind failed: refused', Object.assign(new Error('bind failed'), { cause: () => new Error('refused') })],
  ['no cause', Object.assign(new Error('no cause'), { cause: () => undefined, error: () => 'a method' })],
  ['outer', new Error('outer', { cause: revoked.proxy })],
  [
    'job: invalid path',
    new Error('job', { cause: new GraftError('INVALID_OPTION', 'invalid path', { cause: 'secret' }) }),
  ],
])('an error and its causes are shown as %j', (text, thrown) => {
  expect(fullCauseText(thrown)).toBe(text);
});

test('a value that throws when it is read has a text too', () => {
  expect(fullCauseText(revoked.proxy)).toBe('something that cannot be shown');
});

test('a message that is a list or a number is shown', () => {
  expect([fullCauseText({ message: ['no name', 'no age'] }), fullCauseText({ message: 42 })]).toEqual([
    'no name,no age',
    '42',
  ]);
});

const withCode = (code) => Object.assign(new Error('secret'), { code });

test.each([
  ['outer', new Error('outer', { cause: 'secret' })],
  ['outer', new Error('outer', { cause: withCode('run --password secret') })],
  ['outer', new Error('outer', { cause: { detail: 'secret' } })],
  ['outer: code 2', new Error('outer', { cause: withCode(2) })],
  ['outer: BUSY', new Error('outer', { cause: new GraftError('BUSY', 'secret') })],
  ['outer: EPIPE; EIO', new Error('outer', { cause: new AggregateError([withCode('EPIPE'), withCode('EIO')]) })],
  ['wss://feed.example/***', 'wss://feed.example/v3/secret'],
  ['an error without a message; its causes are in the log', new Error('', { cause: new Error('secret') })],
  ['POST https://hooks.example/***: 500', new Error('POST https://hooks.example/T1/secret: 500')],
  ['(http://***@[::1]:80/***?a=***)', '(http://me:pw@[::1]:80/bot1:secret/send?a=b)'],
])('outside the process, an error is shown as %j, and the log has the rest', (text, cause) => {
  expect(causeText(cause)).toBe(text);
  const inner = new GraftError('WORK_FAILED', `it threw: ${causeText(cause)}; retrying`, { cause });
  const logged = fullCauseText(new GraftError('BUSY', `stopped: ${causeText(inner)}`, { cause: inner }));
  expect(logged).toBe(`stopped: it threw: ${fullCauseText(cause)}; retrying`);
  expect(logged).toContain('secret');
});

test('the log does not show a cause that the library has chosen not to quote', () => {
  expect(fullCauseText(new GraftError('INVALID_OPTION', 'not JSON', { cause: new Error('secret') }))).toBe('not JSON');
});
