import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { decodeStateHeader, encodeStateHeader } from '../../../src/replica/wire/codec.ts';
import { ChunkSplitter } from '../../../src/replica/wire/state-chunks.ts';
import { joinChunks } from '../../support/snapshot-files.ts';

/** Cuts `joined` into pieces of `pieceBytes`, and finds the chunks in them. */
function splitChunks(joined: Uint8Array, pieceBytes = 3): readonly Uint8Array[] {
  const splitter = new ChunkSplitter();
  const chunks: Uint8Array[] = [];
  for (let at = 0; at < joined.length; at += pieceBytes) {
    splitter.push(joined.subarray(at, at + pieceBytes));
    for (let chunk = splitter.next(); chunk !== undefined; chunk = splitter.next()) chunks.push(chunk);
  }
  splitter.end();
  return chunks;
}

test('chunks come apart as they were joined, wherever the pieces are cut', async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 50 })), fc.integer({ min: 1, max: 200 }), (chunks, pieceBytes) => {
      expect(splitChunks(joinChunks(chunks), pieceBytes)).toEqual(chunks);
    }),
  );
});

test('chunks that were cut are malformed', () => {
  const joined = joinChunks([Uint8Array.of(1, 2, 3), Uint8Array.of(4)]);
  for (const length of [1, 6, 8, 11]) {
    expect(() => splitChunks(joined.subarray(0, length))).toThrow(/malformed state: it is cut/);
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
