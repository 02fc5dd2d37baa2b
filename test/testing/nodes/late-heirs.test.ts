import { expect, test } from 'vitest';
import { runWorld } from '../../../src/testing/index.ts';

// In each of these worlds an heir with a new log skips terms, and asks for votes when another node has just won.
test.each([490_022, 495_484, 843_494, 905_562])(
  'a late heir does not lead beside the next leader (rule 9): seed %i',
  async (seed) => {
    expect((await runWorld(seed)).breach).toBeUndefined();
  },
);
