/** Rule 1: the layout of a vote file that is overwritten in place. */

import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import {
  decodeImage,
  decodeLog,
  encodeImage,
  encodeLog,
  encodeOverwrite,
  LOG_BLOCK_BYTES,
} from '../../../src/election/storage/format.ts';
import type { DurableState } from '../../../src/election/storage/term-log.ts';
import { goLog } from '../../storage/scratch.ts';
import { rounds } from '../../support/rounds.ts';

const nodeId = parseNodeId('a');
const stateOf = (term: number): DurableState => ({ term, votedFor: `n${term}`, nodeId, isNew: false });

const SECTOR_BYTES = 512;

/** The image after `saves` saves, the first of which created the file. Its state is `stateOf(saves)`. */
function imageAfter(saves: number): Uint8Array {
  let image = encodeLog(stateOf(1));
  for (let save = 2; save <= saves; save += 1) image = over(image, save);
  return image;
}

/** Applies save number `save` to the image. `written` is the fraction of each sector that reaches the disk, 0 to 1. */
function over(image: Uint8Array, save: number, written: (sector: number) => number = () => 1, as = save): Uint8Array {
  const overwrite = encodeOverwrite(stateOf(save), as);
  if (overwrite === undefined) throw new Error('too long');
  const after = new Uint8Array(image);
  for (let from = 0; from < overwrite.bytes.length; from += SECTOR_BYTES) {
    const share = Math.round(written(from / SECTOR_BYTES) * SECTOR_BYTES);
    after.set(overwrite.bytes.subarray(from, from + share), overwrite.position + from);
  }
  return after;
}

function read(image: Uint8Array): number | string {
  try {
    return decodeLog(image, 'graft.log').term;
  } catch {
    return 'corrupt';
  }
}

/** For every sector of a write, how much of it reached the disk. */
const tears = fc
  .array(fc.oneof(fc.constant(0), fc.constant(1), fc.double({ min: 0, max: 1, noNaN: true })), {
    minLength: (2 * LOG_BLOCK_BYTES) / SECTOR_BYTES,
    maxLength: (2 * LOG_BLOCK_BYTES) / SECTOR_BYTES,
  })
  .map((shares) => (sector: number) => shares[sector] ?? 0);

describe('the image of a vote file', () => {
  test.each([1, 2, 3, 4])(
    'the file after %i saves is one JSON object, with the fields of Go graft at its top level',
    (saves) => {
      const image = imageAfter(saves);
      expect(image).toHaveLength(3 * LOG_BLOCK_BYTES);
      const { SHA, Data } = JSON.parse(Buffer.from(image).toString());
      const data = Buffer.from(Data, 'base64');
      expect(SHA).toBe(createHash('sha1').update(data).digest('base64'));
      expect(JSON.parse(data.toString())).toEqual({
        CurrentTerm: saves,
        VotedFor: `n${saves}`,
        NodeId: 'a',
        Save: saves,
      });
    },
  );

  test.each([1, 2, 3, 4, 5])('the file after %i saves decodes to the last state and its save number', (saves) => {
    expect(decodeImage(imageAfter(saves), 'graft.log')).toEqual({ state: stateOf(saves), save: saves, isOurs: true });
  });

  test('no extra field collides with a field of Go graft, whose JSON decoder ignores case', () => {
    const names = Object.keys(JSON.parse(Buffer.from(imageAfter(3)).toString())).map((name) => name.toLowerCase());
    expect(names).toEqual(['a', 'sha', 'data', 'b']);
  });

  test('a state that is too long for a block is written as a bare envelope, as in Go graft', () => {
    const long = { ...stateOf(1), votedFor: 'x'.repeat(LOG_BLOCK_BYTES) };
    expect(encodeOverwrite(long, 2)).toBeUndefined();
    const { bytes, save } = encodeImage(long);
    expect(save).toBeUndefined();
    expect(Object.keys(JSON.parse(Buffer.from(bytes).toString()))).toEqual(['SHA', 'Data']);
    expect(decodeImage(bytes, 'graft.log')).toEqual({ state: long, save: undefined, isOurs: false });
  });

  test('a state near the block size round-trips, either in three blocks or as a bare envelope', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 2_000, max: 3_200 }), fc.nat(), (length, term) => {
        const state = { term, votedFor: 'x'.repeat(length), nodeId, isNew: true };
        const { bytes, save } = encodeImage(state);
        expect(decodeImage(bytes, 'graft.log')).toEqual({ state, save, isOurs: save === 1 });
        expect(bytes.length === 3 * LOG_BLOCK_BYTES).toBe(save === 1);
      }),
    );
  });

  test('an empty file and a file of Go graft have no save number, so they can only be replaced', async () => {
    expect(decodeImage(await goLog('later-term'), 'graft.log')).toMatchObject({ state: { term: 8 }, save: undefined });
    expect(decodeImage(new Uint8Array(), 'graft.log')).toMatchObject({ state: { isNew: true }, save: undefined });
  });

  test('a file without an intact block is corrupt, and so is a truncated file', () => {
    const image = imageAfter(3);
    expect(read(image.fill(0, 0, LOG_BLOCK_BYTES).fill(0, LOG_BLOCK_BYTES))).toBe('corrupt');
    expect(read(imageAfter(3).subarray(0, LOG_BLOCK_BYTES))).toBe('corrupt');
  });
});

describe('a torn write', () => {
  test('a torn write leaves the old state or the new one, whichever parts reached the disk', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 4 }), tears, (saves, written) => {
        expect([saves, saves + 1]).toContain(read(over(imageAfter(saves), saves + 1, written)));
      }),
      { numRuns: rounds({ quick: 100, all: 500 }) },
    );
  });

  test('a second torn write leaves the state that was read after the first, or the next one', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 4 }), tears, tears, (saves, first, second) => {
        const torn = over(imageAfter(saves), saves + 1, first);
        const { state, save } = decodeImage(torn, 'graft.log');
        // Without a save number, the next save creates a new file instead of overwriting this one.
        const next = save === undefined ? torn : over(torn, save + 1, second);
        expect([state.term, state.term + 1]).toContain(read(next));
      }),
      { numRuns: rounds({ quick: 100, all: 500 }) },
    );
  });

  test('mutant: if saves did not alternate between the copies, a torn write would restore an older state', () => {
    const little = () => 0.1;
    expect(read(over(imageAfter(3), 4, little))).toBe(3);
    expect(read(over(imageAfter(3), 4, little, 5))).toBe(2);
  });

  test('a file whose newest state is only in the middle block has no save number, since overwriting it is unsafe', () => {
    const middleOnly = (sector: number) => (sector < LOG_BLOCK_BYTES / SECTOR_BYTES ? 0 : 1);
    const torn = over(imageAfter(3), 4, middleOnly);
    expect(decodeImage(torn, 'graft.log')).toEqual({ state: stateOf(4), save: undefined, isOurs: true });
    // The harm: a second torn write corrupts the middle block, and leaves an older state than the one that was read.
    expect(read(over(torn, 5, () => 0.1))).toBe(2);
  });
});

test('a file with one flipped bit decodes to the same term, because each state is stored twice', () => {
  const image = imageAfter(4);
  const stride = rounds({ quick: 61, all: 7 });
  for (let bit = 0; bit < image.length * 8; bit += stride) {
    const flipped = new Uint8Array(image);
    flipped[bit >> 3] = (flipped[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    expect(read(flipped)).toBe(4);
  }
});
