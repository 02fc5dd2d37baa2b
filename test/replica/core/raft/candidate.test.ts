import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeCandidate, encodeCandidate } from '../../../../src/replica/core/raft/candidate.ts';

test('a candidate travels as numbers of eight bytes, the highest byte first', async () => {
  const number = fc.maxSafeNat();
  // No directory has the storage id 0, which marks format 2.
  const storageId = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
  await fc.assert(
    fc.property(number, number, fc.array(storageId, { maxLength: 5 }), (term, index, storageIds) => {
      const candidate = { position: { term, index }, storageIds };
      const hex = [term, index, ...storageIds].map((each) => each.toString(16).padStart(16, '0')).join('');
      expect(Buffer.from(encodeCandidate(candidate)).toString('hex')).toBe(hex);
      expect(decodeCandidate(Buffer.from(hex, 'hex'))).toEqual(candidate);
    }),
  );
});

test.each(['', '00'.repeat(8), '00'.repeat(17), `0020${'00'.repeat(14)}`])('the bytes "%s" are no candidate', (hex) => {
  expect(decodeCandidate(Buffer.from(hex, 'hex'))).toBeUndefined();
});
