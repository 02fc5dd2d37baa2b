import fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.js';
import { decodeStateHeader, encodeStateHeader, joinChunks, splitChunks } from '../../../src/wire/replica/codec.js';

test('chunks come apart as they were joined', () => {
  fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 50 })), (chunks) => {
      expect([...splitChunks(joinChunks(chunks))]).toEqual(chunks);
    }),
  );
});

test('chunks that were cut are malformed', () => {
  const joined = joinChunks([Uint8Array.of(1, 2, 3), Uint8Array.of(4)]);
  for (const length of [1, 6, 8, 11]) {
    expect(() => [...splitChunks(joined.subarray(0, length))]).toThrow(/malformed state: it is cut/);
  }
});

test('the time, the remembered commands and the voters are in a snapshot', () => {
  const seats = [{ voter: parseNodeId('a'), storageId: 2 ** 40 }];
  const header = {
    timeMs: 1_700_000_000_000,
    commandIndex: 40,
    recentProposals: [{ origin: 2 ** 47, serial: 3, index: 12 }],
    voters: { version: 2, seats, isInForce: true },
  };
  expect(decodeStateHeader(encodeStateHeader(header))).toEqual(header);
});
