// The rules of pools together, in worlds of bare voters and members where everything goes wrong. One seed decides a world.
//   GRAFT_SEED=123 npx vitest run test/pool/core/worlds.test.ts                 one world
//   GRAFT_SEED=1 GRAFT_SEEDS=20000 npx vitest run test/pool/core/worlds.test.ts   many
import { describe, expect, test } from 'vitest';
import { rounds } from '../../support/rounds.ts';
import { describeCoreFailure } from '../../verification/simulation/cores/core-world.ts';
import { POOL_CORE_COVERAGE, PoolWorld } from './world/world.ts';

const first = Number(process.env['GRAFT_SEED'] ?? 1);
const asked = process.env['GRAFT_SEED'] !== undefined;
const count = Number(process.env['GRAFT_SEEDS'] ?? (asked ? 1 : rounds({ quick: 10, all: 80 })));
/** Small, so that a test takes only seconds. */
const BATCH = 20;

/** The number of times that each event has happened, in all worlds of this run. */
const seen = new Map<string, number>();

describe(`worlds ${first} to ${first + count - 1}: safe under all faults, and with leaders after healing`, () => {
  for (let from = first; from < first + count; from += BATCH) {
    const to = Math.min(from + BATCH, first + count) - 1;
    test(`seeds ${from} to ${to}`, () => {
      for (let seed = from; seed <= to; seed++) {
        const report = new PoolWorld({ seed }).run();
        for (const [what, times] of report.seen) seen.set(what, (seen.get(what) ?? 0) + times);
        expect.soft(report.violation, describeCoreFailure(report)).toBeUndefined();
      }
    });
  }

  test.skipIf(asked)(
    'and in all of them together, every fault happened, and every way to gain and lose leadership',
    () => {
      expect([...seen.keys()]).toEqual(expect.arrayContaining(POOL_CORE_COVERAGE));
      expect(seen.get('won')).toBeGreaterThan(count * 5);
    },
  );
});

test.each([1663, 1934, 2565, 4448])(
  'seed %i: the sole founder of a set that has grown moves to an empty disk',
  (seed) => {
    const report = new PoolWorld({ seed }).run();
    expect(report.violation, describeCoreFailure(report)).toBeUndefined();
    expect([...report.seen.keys()]).toContain('the sole founder has an empty disk');
  },
);

test('a sole founder that moves and reaches nobody reports that, and founds no set', () => {
  const report = new PoolWorld({ seed: 394, voters: 1 }).run();
  expect(report.violation, describeCoreFailure(report)).toBeUndefined();
  expect([...report.seen.keys()]).toContain('CLUSTER_NOT_FOUND');
});

test('a seed decides everything in a world: two runs are the same', () => {
  expect(new PoolWorld({ seed: 7 }).run()).toEqual(new PoolWorld({ seed: 7 }).run());
});
