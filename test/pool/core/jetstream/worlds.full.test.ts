// The rules of pools on JetStream together, in worlds of bare members and a bucket with all faults. One seed decides a
// world.
//   GRAFT_SEED=123 npx vitest run test/pool/core/jetstream/worlds.full.test.ts                 one world
//   GRAFT_SEED=123 GRAFT_SHARDS=12 npx vitest run …                                    one world, with shards
//   GRAFT_SEED=1 GRAFT_SEEDS=20000 npx vitest run test/pool/core/jetstream/worlds.full.test.ts   many
import { describe, expect, test } from 'vitest';
import { rounds } from '../../../support/rounds.ts';
import { describeCoreFailure } from '../../../verification/simulation/cores/core-world.ts';
import { BUCKET_COVERAGE, BucketWorld } from './world/bucket-world.ts';

const first = Number(process.env['GRAFT_SEED'] ?? 1);
const asked = process.env['GRAFT_SEED'] !== undefined;
const count = Number(process.env['GRAFT_SEEDS'] ?? (asked ? 1 : rounds({ quick: 10, all: 80 })));
const shards = Number(process.env['GRAFT_SHARDS'] ?? 0);
/** Small enough for a test to be a matter of seconds. */
const BATCH = 20;

/** How often what happened in all worlds of this run. */
const seen = new Map<string, number>();

describe(`worlds ${first} to ${first + count - 1}: safe under all faults, led when healed`, () => {
  for (let from = first; from < first + count; from += BATCH) {
    const to = Math.min(from + BATCH, first + count) - 1;
    test(`seeds ${from} to ${to}`, () => {
      for (let seed = from; seed <= to; seed++) {
        const report = new BucketWorld({ seed, shards }).run();
        for (const [what, times] of report.seen) seen.set(what, (seen.get(what) ?? 0) + times);
        expect.soft(report.violation, describeCoreFailure(report)).toBeUndefined();
      }
    });
  }

  test.skipIf(asked)(
    'and none of them was idle: every fault was there, and every way to gain and lose leadership',
    () => {
      expect([...seen.keys()]).toEqual(expect.arrayContaining(BUCKET_COVERAGE));
      expect(seen.get('won')).toBeGreaterThan(count * 5);
    },
  );
});

// From fifty elections on, a member defers its scans (rule J10, limits).
test.each([
  { shards: 12, seeds: rounds({ quick: 4, all: 12 }) },
  { shards: 60, seeds: rounds({ quick: 1, all: 4 }) },
])('$shards shards are led when healed, evenly within one', ({ shards, seeds }) => {
  const worlds = asked ? 0 : seeds;
  for (let seed = 1; seed <= worlds; seed++) {
    const report = new BucketWorld({ seed, shards }).run();
    expect.soft(report.violation, describeCoreFailure(report)).toBeUndefined();
  }
});

test('a world is decided by its seed: twice the same', () => {
  expect(new BucketWorld({ seed: 7 }).run()).toEqual(new BucketWorld({ seed: 7 }).run());
});
