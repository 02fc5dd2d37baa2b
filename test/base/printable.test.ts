import fc from 'fast-check';
import { expect, test } from 'vitest';
import { sanitizeRemoteText, shortLine } from '../../src/base/printable.js';

test('remote text is bounded and printable, and relaying it changes nothing more', () => {
  const unit = fc.constantFrom('a', ' ', '\n', '\u001b', '\u202e', '\u2028', '\u{e0001}', '😀', '\ud83d');
  fc.assert(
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
