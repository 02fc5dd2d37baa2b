// On PostgreSQL, a failover or a restore loses the last writes and keeps the older keys. The driver then changes the
// pool's id (rules J11 and J12). GRAFT_SEED, GRAFT_SEEDS and GRAFT_SHARDS work as in worlds.full.test.ts.
import { expect, test } from 'vitest';
import { rounds } from '../../../support/rounds.ts';
import { describeCoreFailure } from '../../../verification/simulation/cores/core-world.ts';
import { BucketStage, type BucketStageOptions, ELECTION } from './stage.ts';
import { WithUnverifiedSessions } from './without.ts';
import { BucketWorld } from './world/bucket-world.ts';
import { POSTGRES_FAULTS } from './world/faults.ts';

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
  const hasSecondLeader = (seed: number) => {
    const { violation = '' } = new BucketWorld({ seed, faults: POSTGRES_FAULTS, keepsId: true }).run();
    return /one leader at any instant|tokens rise|SECOND_LEADER/.test(violation);
  };
  expect(Array.from({ length: 1_000 }, (_, index) => index + 1).some(hasSecondLeader)).toBe(true);
});

/** Only m1's reads of the id are answered, so it does not notice that m2 replaces it. Then that takeover is lost. */
function loseTheTakeover(makeMember?) {
  const stage = new BucketStage({ makeMember, mayReport: ['BUCKET_RECREATED'] }).start('m1').run(20).start('m2');
  stage.run(5_000);
  let isDropping = true;
  const { bucket, links, timeline } = stage;
  const [beganMs, take, carry] = [timeline.nowMs, bucket.take.bind(bucket), links.carry.bind(links)];
  let sender: string;
  links.carry = (from, to, arrive) =>
    carry(from, to, () => {
      sender = from;
      arrive();
    });
  bucket.take = (action, ...rest) => {
    const isUseless = action.kind === 'writeSession' || action.kind === 'readElection';
    if (!(isDropping && sender === 'm1' && isUseless)) take(action, ...rest);
  };
  stage.untilLedByOther('m1');
  bucket.rollBack({ sinceMs: timeline.nowMs - beganMs, downMs: 0 });
  isDropping = false;
  return stage.run(15_000);
}

test('a replaced leader does not resume if the end of its session is lost (rule J11)', () => {
  const stage = loseTheTakeover();
  expect(stage.violation).toBeUndefined();
  expect(stage.leaders()).toHaveLength(1);
  const mutant = loseTheTakeover((start) => new WithUnverifiedSessions(start));
  expect(mutant.violation).toMatch(/one leader at any instant|tokens rise/);
});

/**
 * m1's claim is confirmed, but none of its renewals, so it keeps expecting that its session has no key. Meanwhile m2 ends
 * that session and leads. Then the bucket is lost, and m1's next renewal succeeds in the empty one.
 */
function renewInEmptyBucket(options: BucketStageOptions) {
  const stage = new BucketStage({ ...options, mayReport: ['BUCKET_RECREATED', 'BUCKET_DIFFERS'] }).start('m1');
  const m1 = stage.machine('m1');
  const [take, receive] = [stage.bucket.take.bind(stage.bucket), m1.take.bind(m1)];
  let isDropping = true;
  stage.bucket.take = (action, answer, ...rest) => {
    const isRenewal = action.kind === 'writeSession' && action.record.member === 'm1' && !action.record.isOver;
    take(action, isDropping && isRenewal ? () => undefined : answer, ...rest);
  };
  stage.run(20).start('m2');
  m1.take = (command) => {
    const isValue = command.kind === 'answer' && command.answer.kind === 'value';
    if (!isDropping || (isValue && command.answer.session === undefined)) receive(command);
  };
  stage.untilLedByOther('m1');
  stage.kill('m2').bucket.lose(0);
  isDropping = false;
  return stage.run(15_000);
}

test.each([false, true])(
  'nor if it starts its session again in an empty bucket (transactional: %s)',
  (isTransactional) => {
    const stage = renewInEmptyBucket({ isTransactional });
    expect(stage.violation).toBeUndefined();
    expect(stage.leaders()).toEqual(['m1']);
    const mutant = renewInEmptyBucket({ isTransactional, makeMember: (start) => new WithUnverifiedSessions(start) });
    expect(mutant.violation).toMatch(/tokens rise/);
  },
);
