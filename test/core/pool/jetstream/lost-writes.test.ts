// On PostgreSQL, a failover or a restore loses the last writes and keeps the older keys. The driver then changes the
// pool's id (rules J11 and J12). GRAFT_SEED, GRAFT_SEEDS and GRAFT_SHARDS work as in worlds.test.ts.
import { expect, test } from 'vitest';
import { rounds } from '../../../support/rounds.js';
import { describeCoreFailure, firstFailure } from '../../../verification/simulation/cores/core-world.js';
import { BucketStage, ELECTION } from './stage.js';
import { BucketWorld } from './world/bucket-world.js';
import { POSTGRES_FAULTS } from './world/faults.js';

const { GRAFT_SEED, GRAFT_SEEDS, GRAFT_SHARDS = 0 } = process.env;
const first = Number(GRAFT_SEED ?? 1);
const count = Number(GRAFT_SEEDS ?? (GRAFT_SEED === undefined ? rounds({ quick: 5, all: 100 }) : 1));
const BATCH = 50;
const batches = Array.from({ length: Math.ceil(count / BATCH) }, (_, index) => first + index * BATCH);

test.each(batches)('worlds from seed %i are safe when writes are lost, and led when healed', (from) => {
  let losses = 0;
  for (let seed = from; seed < Math.min(from + BATCH, first + count); seed++) {
    const report = new BucketWorld({ seed, faults: POSTGRES_FAULTS, shards: Number(GRAFT_SHARDS) }).run();
    losses += report.seen.get('writesLost') ?? 0;
    expect.soft(report.violation, describeCoreFailure(report)).toBeUndefined();
  }
  expect(losses).toBeGreaterThan(0);
});

/** The claim of m2 is lost, and m3 then finds the election free. */
function loseTheLastClaim({ keepsId }: { keepsId: boolean }) {
  const stage = new BucketStage({ mayReport: ['BUCKET_RECREATED', 'SECOND_LEADER'] }).run(1_000).start('m2').run(200);
  const token = stage.machine('m2').token(ELECTION);
  stage.bucket.rollBack({ sinceMs: 1_000, downMs: 0, keepsId });
  stage.start('m3').run(10_000);
  const [leader] = stage.leaders();
  return { violation: stage.violation, rise: stage.machine(leader).token(ELECTION) - token };
}

test('after the loss of a claim, nobody leads beside its winner, and the next token is greater', () => {
  const { violation, rise } = loseTheLastClaim({ keepsId: false });
  expect(violation).toBeUndefined();
  expect(rise).toBeGreaterThan(0);
});

test('mutant: if the pool keeps its id, two members lead', () => {
  expect(loseTheLastClaim({ keepsId: true }).violation).toMatch(/one leader at any instant: m2 and m3/);
});

test('mutant: the worlds find that too', () => {
  const failure = firstFailure(100, 1, (seed) =>
    new BucketWorld({ seed, faults: POSTGRES_FAULTS, keepsId: true }).run(),
  );
  expect(failure?.violation).toMatch(/one leader at any instant|tokens rise|SECOND_LEADER/);
});
