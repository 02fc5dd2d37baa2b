/**
 * Corruption to a file of batches is noticed. A write that a crash has cut short is skipped (rule P1, votes;
 * docs/internals/replication.md, rule 30, damage).
 */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { BATCH_BLOCK_BYTES, encodeBatch, encodeBatchFile, readBatches } from '../../../src/storage/wal/batch-file.ts';

const ROOM_BYTES = 11 * BATCH_BLOCK_BYTES;

/** Makes a file with these payloads, and zeros after them. */
function fileOf(first: Uint8Array, ...others: readonly Uint8Array[]): Uint8Array {
  const { bytes, fileBlocks, firstBlocks, seed } = encodeBatchFile(first, ROOM_BYTES);
  let at = firstBlocks * BATCH_BLOCK_BYTES;
  others.forEach((payload, index) => {
    const batch = encodeBatch({ number: index + 1, fileBlocks, seed }, payload);
    bytes.set(batch, at);
    at += batch.length;
  });
  return bytes;
}

function textsIn(file: Uint8Array): readonly string[] {
  return readBatches(file).batches.map(({ payload }) => Buffer.from(payload).toString('latin1'));
}

const texts = ['first', 'second'.repeat(1_000), 'third'] as const;
const file = fileOf(Buffer.from(texts[0]), Buffer.from(texts[1]), Buffer.from(texts[2]));
/** The second batch takes two blocks. */
const THIRD_AT = 3 * BATCH_BLOCK_BYTES;

test('batches of any length are read as they were written', async () => {
  const lengths = fc.array(fc.nat({ max: 2 * BATCH_BLOCK_BYTES }), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(lengths, (all) => {
      const [first = new Uint8Array(), ...others] = all.map((length, index) => new Uint8Array(length).fill(index + 1));
      const { batches, corruption } = readBatches(fileOf(first, ...others));
      expect(corruption).toBeUndefined();
      expect(batches.length).toBe(all.length);
      for (const [index, payload] of [first, ...others].entries()) {
        expect(Buffer.compare(batches[index]?.payload ?? new Uint8Array(1), payload)).toBe(0);
      }
    }),
  );
});

test('the last batch is skipped if any part of it is missing, since nothing relied on it', () => {
  for (const missing of [0, 1, 19, 20, 24]) {
    const torn = Uint8Array.from(file).fill(0, THIRD_AT + missing, THIRD_AT + 25);
    expect(textsIn(torn)).toEqual(texts.slice(0, 2));
    expect(readBatches(torn).corruption).toBeUndefined();
  }
});

test('a flipped bit before the last batch is corruption; in the last one or after it, it affects no other', () => {
  const inEarlierBatches = [...Array(25).keys(), BATCH_BLOCK_BYTES, BATCH_BLOCK_BYTES + 5_000];
  const elsewhere = [30, THIRD_AT - BATCH_BLOCK_BYTES + 3_000, THIRD_AT, THIRD_AT + 22, THIRD_AT + 30, file.length - 1];
  const flipped = (at: number) => file.map((byte, index) => (index === at ? byte ^ 0x10 : byte));
  for (const at of inEarlierBatches) expect(readBatches(flipped(at)).corruption, `byte ${at}`).toBeDefined();
  for (const at of elsewhere) {
    expect(readBatches(flipped(at)).corruption, `byte ${at}`).toBeUndefined();
    expect(textsIn(flipped(at)).slice(0, 2), `byte ${at}`).toEqual(texts.slice(0, 2));
  }
});

describe('corruption is told with its place, and the expected and the actual content:', () => {
  test.each<[what: string, bytes: Uint8Array, corruption: object]>([
    ['an empty file', new Uint8Array(), { at: 0, expected: 'a file that begins with a write', found: '0 bytes' }],
    ['something else', Buffer.from('{"SHA":"","Data":""}'), { at: 0, found: '20 bytes that do not' }],
    ['a file that was cut short', file.subarray(0, 5 * BATCH_BLOCK_BYTES), { expected: '49152 bytes', found: '20480' }],
    [
      'a file that lacks a batch',
      Uint8Array.from(file).fill(0, BATCH_BLOCK_BYTES, THIRD_AT),
      { at: 4_096, expected: 'batch 1 at byte 4096', found: 'batch 2 at byte 12288 after it' },
    ],
  ])('%s', (_what, bytes, corruption) => {
    expect(readBatches(bytes).corruption).toMatchObject(corruption);
  });
});

/** Makes a file whose second write was cut short. That write holds something that looks like a batch with this seed. */
function tornAroundDisguise(seed: number): Uint8Array {
  const { fileBlocks } = encodeBatchFile(Buffer.from('first'), ROOM_BYTES);
  const disguised = Buffer.alloc(3 * BATCH_BLOCK_BYTES);
  // The payload begins 20 bytes after the block, so this is at a block's beginning again.
  disguised.set(encodeBatch({ number: 7, fileBlocks, seed }, Buffer.from('disguised')), BATCH_BLOCK_BYTES - 20);
  return fileOf(Buffer.from('first'), disguised).fill(0, BATCH_BLOCK_BYTES, BATCH_BLOCK_BYTES + 100);
}

/** Users decide what an entry holds. It could be a copy of a log, and a crash could cut its write short. */
test('a payload that looks like a batch is not taken for one', () => {
  for (const seed of [0, encodeBatchFile(Buffer.from('another file'), ROOM_BYTES).seed]) {
    const torn = tornAroundDisguise(seed);
    expect(textsIn(torn)).toEqual(['first']);
    expect(readBatches(torn).corruption).toBeUndefined();
  }
});

test('mutant: it is, and the file seems damaged, if its checksum begins like those of the file', () => {
  const { seed } = encodeBatchFile(Buffer.from('first'), ROOM_BYTES);
  expect(readBatches(tornAroundDisguise(seed)).corruption).toMatchObject({ at: BATCH_BLOCK_BYTES });
});
