import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { causeText, GraftError, isError } from '../../src/base/errors.js';

test('instanceof knows a GraftError of a second copy of the library, and no other error', async () => {
  const copy = await import('../../src/base/errors.js?copy');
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
    expect(causeText(foreign)).toBe('no such file');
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
  [{ code: 7 }, '[object Object]'],
  [Object.create(null), 'something that cannot be shown'],
])('%j is no error, and is shown as %j', (thrown, text) => {
  expect(isError(thrown)).toBe(false);
  expect(causeText(thrown)).toBe(text);
});
