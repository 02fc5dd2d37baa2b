// The rules of docs/internals/pools.md, one fault at a time, in simulated time.
import { expect, test } from 'vitest';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { BucketStage, ELECTION } from './stage.ts';

test('one of three members leads within milliseconds of their start', () => {
  const stage = new BucketStage().start('m1', 'm2', 'm3').run(20);
  expect(stage.leaders()).toHaveLength(1);
  expect(stage.violation).toBeUndefined();
});

test('when the leader dies another one leads after promiseMs, and not before', () => {
  const stage = new BucketStage().start('m1').run(20).start('m2', 'm3').run(10_000);
  expect(stage.leaders()).toEqual(['m1']);
  const tookMs = stage.kill('m1').untilLedByOther('m1');
  expect(tookMs).toBeGreaterThan(stage.promiseMs * 0.4 - 10);
  expect(tookMs).toBeLessThan(stage.promiseMs + 20);
});

test('a planned handover takes one write, and some milliseconds', () => {
  const stage = new BucketStage().start('m1').run(20).start('m2', 'm3').run(10_000);
  const tookMs = stage.tell('m1', { kind: 'stepDown', election: ELECTION }).untilLedByOther('m1');
  expect(tookMs).toBeLessThan(10);
  expect(stage.run(10_000).violation).toBeUndefined();
});

test('one member of a pool hands over by leaving, too, and the next one leads at once', () => {
  const stage = new BucketStage().start('m1').run(20).start('m2').run(5_000);
  expect(stage.tell('m1', { kind: 'close' }).untilLedByOther('m1')).toBeLessThan(10);
});

test('a leader whose release notice is lost is replaced once it has written the release', () => {
  const stage = new BucketStage().start('m1').run(20).start('m2').run(5_000);
  stage.links.cut('m1', 'm2');
  const tookMs = stage.tell('m1', { kind: 'leave', election: ELECTION }).untilLedByOther('m1');
  expect(tookMs).toBeLessThan(stage.promiseMs);
});

test('a leader that is cut off from the bucket stops in time, although the others still see its writes', () => {
  const stage = new BucketStage().start('m1').run(20).start('m2').run(5_000);
  stage.links.cut('m1', 'bucket');
  expect(stage.untilLedByOther('m1')).toBeLessThan(stage.promiseMs + 20);
  expect(stage.run(10_000).violation).toBeUndefined();
});

test('a leader goes on when the answer to a renewal is lost', () => {
  const stage = new BucketStage().start('m1').run(20).start('m2').run(5_000);
  stage.links.hold('bucket', 'm1');
  stage.run(stage.promiseMs * 0.6 + 100);
  stage.links.release('bucket', 'm1');
  expect(stage.run(10_000).leaders()).toEqual(['m1']);
});

test('a lost first renewal costs a second at most, however long promiseMs is', () => {
  const stage = new BucketStage({ promiseMs: 60_000 });
  stage.links.cut('m1', 'bucket');
  stage.start('m1').run(900).links.mend('m1', 'bucket');
  expect(stage.run(1_200).leaders()).toEqual(['m1']);
});

test('a hundred elections cost at rest what one does', () => {
  const writesOf = (count: number) => {
    const elections = Array.from({ length: count }, (_, index) => parseElectionName(`shard.${index}`));
    const stage = new BucketStage({ elections }).start('m1').run(1_000).start('m2').run(5_000);
    const before = stage.bucket.writes;
    stage.run(30_000);
    expect(stage.leaders(elections.at(-1))).toEqual(['m1']);
    return stage.bucket.writes - before;
  };
  expect(writesOf(100)).toBe(writesOf(1));
});

test('the elections of a dead leader are shared by all who are left', () => {
  const elections = Array.from({ length: 60 }, (_, index) => parseElectionName(`shard.${index}`));
  const stage = new BucketStage({ elections }).start('m1').run(1_000).start('m2', 'm3', 'm4').run(10_000);
  stage.kill('m1').run(stage.promiseMs + 1_000);
  for (const name of ['m2', 'm3', 'm4']) {
    const led = elections.filter((election) => stage.machine(name).leads(election));
    expect(led.length).toBeGreaterThan(10);
  }
});

test('while the bucket is away nobody leads; then the same member does, and nobody ends its session', () => {
  const stage = new BucketStage().start('m1').run(20).start('m2', 'm3').run(10_000);
  stage.bucket.goDown(7_000);
  expect(stage.run(6_900).leaders()).toEqual([]);
  expect(stage.run(1_000).leaders()).toEqual(['m1']);
  expect(stage.run(10_000).leaders()).toEqual(['m1']);
});

test('a leader stops and reports it when it first learns of a second leader by the release of its election', () => {
  const stage = new BucketStage().start('m1').run(20);
  const { bucket } = stage;
  // Somebody changes the bucket, and m1 does not hear that write.
  bucket.take({ kind: 'readElection', election: ELECTION }, (found) => {
    if (found.kind !== 'value' || found.election === undefined) throw new Error('m1 was not elected');
    const { revision: expected, election } = found;
    const record = { ...election, session: election.session + 1, term: election.term + 1 };
    bucket.take({ kind: 'writeElection', election: ELECTION, expected, record }, (answer) => {
      if (answer.kind !== 'written') throw new Error('the second leader was not elected');
      const released = { election: ELECTION, revision: answer.revision, record };
      stage.tell('m1', { kind: 'notice', notice: { kind: 'released', elections: [released] } });
    });
  });
  expect(stage.run(10).violation).toMatch(/m1 says SECOND_LEADER/);
});

test('if the bucket has lost confirmed renewals, and the leader is dead, another member leads after a while', () => {
  const stage = new BucketStage().start('m1').run(5_000).start('m2').run(60_000).kill('m1');
  stage.bucket.forget(5_000);
  expect(stage.untilLedByOther('m1')).toBeLessThan(30_000);
});

test('if the bucket has lost a handover, the former leader waits until its successor has noticed too', () => {
  const stage = new BucketStage({ mayReport: ['SECOND_LEADER'] }).start('m1').run(5_000).start('m2');
  // With an election of its own, m2 has a session from before the handover, which survives the loss.
  stage.tell('m2', { kind: 'join', election: 'other' }).run(5_000);
  stage.tell('m1', { kind: 'stepDown', election: ELECTION }).run(50);
  expect(stage.leaders()).toEqual(['m2']);
  stage.bucket.forget(50);
  // So m2 does not hear of the claim of m1, and has to find the loss by itself.
  stage.links.cut('m1', 'm2');
  expect(stage.run(40_000).violation).toBeUndefined();
  expect([stage.machine('m2').reported, stage.leaders().length]).toEqual([['SECOND_LEADER'], 1]);
});
