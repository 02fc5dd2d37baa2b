/** The world of its first seed catches each mutant, by the invariant that is there for it. */
import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { rounds } from '../../../support/rounds.ts';
import { sweep } from '../command/sweep.ts';
import { BUGS, environmentWith } from './bugs.ts';
import { POOL_BUGS } from './pool-bugs.ts';

/** Each bug needs a process of its own. */
const every = rounds({ quick: 14, all: 1 });

test.each([{ module: 'src/election/core/moved' }, { className: 'Renamed' }])(
  'a mutant of a class that does not exist is refused: %j',
  (change) => {
    const bug = { ...BUGS[0], replaces: { ...BUGS[0].replaces, ...change } };
    const run = () => execFileSync(process.execPath, ['-e', '0'], { env: environmentWith(bug), stdio: 'pipe' });
    expect(run).toThrow(/ENOENT|does not declare Renamed/);
  },
);

describe.each([
  ['nodes', BUGS],
  ['pools', POOL_BUGS],
] as const)('worlds of %s', (kind, bugs) => {
  const tried = bugs.filter((_, index) => index % every === 0);

  test.each(tried)('$name: seed $firstSeed', async (bug) => {
    const { breaks, firstSeed, withinSeeds } = bug;
    expect(firstSeed).toBeLessThanOrEqual(withinSeeds);
    const { failures } = await sweep({ kind, ranges: [{ from: firstSeed, count: 1 }], workers: 1, bug });
    // If it is another seed now, `npm run simulate -- --bugs` finds it. Write it into the list of bugs.
    expect(failures.map(({ seed, invariant }) => ({ seed, invariant }))).toEqual([
      { seed: firstSeed, invariant: breaks[0] },
    ]);
  });

  test('the library without a bug passes all of these seeds', async () => {
    const seeds = [...new Set(tried.map(({ firstSeed }) => firstSeed))];
    const ranges = seeds.map((from) => ({ from, count: 1 }));
    const { worlds, failures } = await sweep({ kind, ranges, workers: 1 });
    expect(worlds).toBe(seeds.length);
    expect(failures).toEqual([]);
  });
});
