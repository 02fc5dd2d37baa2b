import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { causeText, isError } from '../../src/base/cause.js';

/** As what Node throws is for code that Jest runs. */
const foreign: unknown = runInNewContext('new TypeError("no such file")');

describe('an error of another context', () => {
  test('is one, and says its message', () => {
    expect(isError(foreign)).toBe(true);
    expect(causeText(foreign)).toBe('no such file');
  });

  test('twin: instanceof takes it for none', () => {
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
