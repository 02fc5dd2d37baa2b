// The shipped replicators in random worlds: messages are lost, repeated and reordered, machines lose what was not synced,
// and leaders that nobody follows any more go on for a while.
import { describe, expect, test } from 'vitest';
import { seededRng } from '../../../../src/testing/random.ts';
import { rounds } from '../../../support/rounds.ts';
import { CoreWorld, type CoreWorldOptions } from './core-world.ts';
import { MUTANTS } from './mutants.ts';

const SEEDS = rounds({ quick: 40, all: 4_000 });
const STEPS = 400;

/** Runs a world, and returns the number of entries that were committed in it. */
function run(seed: number, options: CoreWorldOptions): number {
  const world = new CoreWorld(seededRng(seed), options);
  try {
    world.run(STEPS);
  } catch (error) {
    throw new Error(`seed ${seed}: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
  }
  return world.committed.length;
}

test.each([3, 5])('%i voters never commit two entries at one index, and agree in the end', (size) => {
  let committed = 0;
  for (let seed = 1; seed <= SEEDS; seed++) committed += run(seed, { size });
  expect(committed).toBeGreaterThan(SEEDS * 10);
});

test('the real code passes the worlds that expose the rarest mutants', () => {
  for (const { options, seeds, from = 1 } of MUTANTS.filter(({ from = 1 }) => from > 1_000)) {
    for (let seed = from; seed < from + seeds; seed++) run(seed, { diskLoss: options.diskLoss });
  }
});

describe('harm is seen without', () => {
  test.each(MUTANTS)('$name', ({ options, seeds, from = 1 }) => {
    expect(() => {
      for (let seed = from; seed < from + seeds; seed++) run(seed, options);
    }).toThrow(/^seed \d+: (?:entry \d+ was committed|[a-e] (?:would have to|commits)|the logs do not agree)/);
  });
});

test('a follower that restarts while nothing is proposed learns what is committed', () => {
  const world = new CoreWorld(seededRng(1));
  const [leader, follower] = world.machines;
  world.campaign(leader, { isPartial: false });
  world.propose();
  world.calm(500);
  expect(follower?.committed).toBe(2);
  follower?.crash();
  expect(follower?.committed).toBe(0);
  world.calm(500);
  expect(follower?.committed).toBe(2);
});
