import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sanitizeRemoteText, shortLine } from '../../src/base/printable.ts';

test('remote text is bounded and printable, and relaying it changes nothing more', async () => {
  const unit = fc.constantFrom('a', ' ', '\n', '\u001b', '\u202e', '\u2028', '\u{e0001}', '😀', '\ud83d');
  await fc.assert(
    fc.property(fc.string({ unit }), fc.integer({ min: 1, max: 30 }), (text, maxLength) => {
      const sanitized = sanitizeRemoteText(text, maxLength);
      expect(sanitized.length).toBeLessThanOrEqual(maxLength);
      expect(sanitized).not.toMatch(/[\p{Cc}\p{Cf}\p{Cs}\u2028]/u);
      expect(sanitizeRemoteText(sanitized, maxLength)).toBe(sanitized);
    }),
  );
});

test('only text over the limit is cut', () => {
  expect(['abc', 'abcd'].map((text) => sanitizeRemoteText(text, 3))).toEqual(['abc', 'ab…']);
});

test('a name keeps its spaces and URLs, whereas an error is collapsed and redacted', () => {
  const text = 'tenant  ssh://git@example.com';
  expect(sanitizeRemoteText(text)).toBe(text);
  expect(shortLine(text)).toBe('tenant ssh://***@example.com');
});

test.each([
  ['GET https://x.example/a?api_key=k&b[c]=k: 401', 'GET https://x.example/a?api_key=***&b[c]=***: 401'],
  ["(at '/a#access_token=k')", "(at '/a#access_token=***')"],
  ['https://x.example/?to=a@b.example&key=k', 'https://x.example/?to=***&key=***'],
  ['postgres://me:12/k?k#k@k@db:5432/app', 'postgres://***@db:5432/app'],
  ['https://me:k/k@x.example/', 'https://***@x.example/'],
  ['nats://k/k@a,nats://me:k@b', 'nats://***@a,nats://***@b'],
  ['postgres://db/app?password=k@k', 'postgres://***'],
  ['sqlserver://db;password=k', 'sqlserver://db;password=***'],
  ['https://x.example:4873/@scope/name', 'https://x.example:4873/@scope/name'],
  ['file:///app/node_modules/@scope/a.js:1:2', 'file:///app/node_modules/@scope/a.js:1:2'],
])('%s is shown as %s, also after it was cut, stored and read again', (text, shown) => {
  expect(shortLine(text)).toBe(shown);
  for (let length = 1; length <= shown.length; length++) {
    const stored = shortLine(text, length);
    expect(shortLine(stored)).toBe(stored);
  }
});

test('a cut between a password and its @ does not show the password', () => {
  expect(shortLine(`${' '.repeat(1_975)}postgres://me:${'k'.repeat(30)}@db`)).toBe(' postgres://…');
});
