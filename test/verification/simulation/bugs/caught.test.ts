/** The world of its first seed catches each mutant, by the invariant that is there for it. */
import { describe, expect, test } from 'vitest';
import { compiledSimulation, withBug } from '../../../../scripts/simulate/compile.mjs';
import { rounds } from '../../../support/rounds.js';
import { sweep } from '../command/sweep.js';
import { BUGS } from './bugs.js';
import { POOL_BUGS } from './pool-bugs.js';

/** Each bug needs a compiled library of its own. */
const every = rounds({ quick: 14, all: 1 });
const sound = compiledSimulation();

describe.each([
  ['nodes', BUGS],
  ['pools', POOL_BUGS],
] as const)('worlds of %s', (kind, bugs) => {
  const tried = bugs.filter((_, index) => index % every === 0);

  test.each(tried)('$name: seed $firstSeed', async (bug) => {
    const { breaks, firstSeed, withinSeeds } = bug;
    expect(firstSeed).toBeLessThanOrEqual(withinSeeds);
    const home = withBug(sound, bug);
    const { failures } = await sweep({ kind, ranges: [{ from: firstSeed, count: 1 }], workers: 1, home });
    // If it is another seed now, `npm run simulate -- --bugs` finds it. Write it into the list of bugs.
    expect(failures.map(({ seed, invariant }) => ({ seed, invariant }))).toEqual([
      { seed: firstSeed, invariant: breaks[0] },
    ]);
  });

  test('the library without a bug passes all of these seeds', async () => {
    const seeds = [...new Set(tried.map(({ firstSeed }) => firstSeed))];
    const ranges = seeds.map((from) => ({ from, count: 1 }));
    const { worlds, failures } = await sweep({ kind, ranges, workers: 1, home: sound });
    expect(worlds).toBe(seeds.length);
    expect(failures).toEqual([]);
  });
});
