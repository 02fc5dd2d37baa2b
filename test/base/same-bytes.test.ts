import { expect, test } from 'vitest';
import { areSameBytes } from '../../src/base/same-bytes.ts';

test('bytes are the same only if their length and every byte are, wherever they are stored', () => {
  const samples = [[], [0], [1], [1, 0], [1, 2], [2, 2], [1, 2, 3]];
  for (const one of samples) {
    for (const other of samples) {
      expect(areSameBytes(Uint8Array.from(one), Buffer.from([9, ...other]).subarray(1))).toBe(one === other);
    }
  }
});
