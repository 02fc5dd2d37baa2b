// Rule J9 (fair share) of docs/internals/pools.md: shards spread evenly over members that only a bucket connects.
import { expect, test } from 'vitest';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { electionOf } from '../../../../src/pool/core/shards.ts';
import { BucketStage } from './stage.ts';
import { WithoutBalance } from './without.ts';
import type { MakeBucketMember } from './world/bucket-machine.ts';

const GROUP = { group: parseElectionName('shard'), shards: 100 };

test('a single member leads all shards', () => {
  const stage = new BucketStage({ group: GROUP }).start('m1').run(2_000);
  expect(stage.shares('m1')).toEqual([100]);
});

test('a new member gets its share, maxMoves shards at a time, and each is led again within milliseconds', () => {
  const stage = new BucketStage({ group: { ...GROUP, maxMoves: 1 } }).start('m1').run(2_000).start('m2').run(3_000);
  expect(stage.shares('m1', 'm2')).toEqual([100, 0]);
  let fewest = 100;
  for (let step = 0; step < 1_000; step++) {
    stage.run(20);
    const [one = 0, two = 0] = stage.shares('m1', 'm2');
    fewest = Math.min(fewest, one + two);
  }
  expect(stage.shares('m1', 'm2')).toEqual([50, 50]);
  expect(fewest).toBeGreaterThanOrEqual(99);
  expect(stage.violation).toBeUndefined();
});

test('mutant: if nobody hands shards over, a new member leads none', () => {
  const makeMember: MakeBucketMember = (start) => new WithoutBalance(start);
  const stage = new BucketStage({ group: GROUP, makeMember }).start('m1').run(2_000).start('m2').run(20_000);
  expect(stage.shares('m1', 'm2')).toEqual([100, 0]);
});

test('the shards of a dead member go to the others, evenly within one, and no other shard moves', () => {
  const stage = new BucketStage({ group: GROUP }).start('m1', 'm2', 'm3').run(25_000);
  expect([...stage.shares('m1', 'm2', 'm3')].sort()).toEqual([33, 33, 34]);
  const shards = Array.from({ length: GROUP.shards }, (_, shard) => electionOf(GROUP.group, shard));
  const kept = shards.filter((shard) => stage.leaders(shard)[0] !== 'm1');
  const before = kept.map((shard) => stage.leaders(shard));
  stage.kill('m1').run(6_000);
  expect(stage.shares('m2', 'm3')).toEqual([50, 50]);
  expect(kept.map((shard) => stage.leaders(shard))).toEqual(before);
  stage.run(20_000);
  expect(stage.shares('m2', 'm3')).toEqual([50, 50]);
  expect(stage.violation).toBeUndefined();
});

test('a member on which a shard has failed gets no further ones, and the others lead its share', () => {
  const stage = new BucketStage({ group: GROUP }).start('m1', 'm2').run(25_000);
  expect(stage.shares('m1', 'm2')).toEqual([50, 50]);
  const failing = Array.from({ length: GROUP.shards }, (_, shard) => electionOf(GROUP.group, shard)).find(
    (shard) => stage.leaders(shard)[0] === 'm1',
  );
  if (failing === undefined) throw new Error('m1 leads nothing');
  stage.tell('m1', { kind: 'leave', election: failing }).run(15_000);
  expect(stage.leaders(failing)).toEqual(['m2']);
  expect(stage.shares('m1', 'm2')).toEqual([49, 51]);
  // It has tried again, and takes its share.
  stage.tell('m1', { kind: 'join', election: failing }).run(25_000);
  expect(stage.shares('m1', 'm2')).toEqual([50, 50]);
});

test('a thousand shards are all led beside an election that was joined by its name', () => {
  const group = { group: parseElectionName('shard'), shards: 1_000 };
  const stage = new BucketStage({ group }).start('m1').tell('m1', { kind: 'join', election: parseElectionName('x') });
  stage.run(5_000);
  expect(stage.shares('m1')).toEqual([1_000]);
});

test('shards that nobody has room for are led all the same', () => {
  const stage = new BucketStage({ group: GROUP }).start('m1').run(2_000).start('m2').run(20_000);
  // m2 says that it wants its share, and cannot write.
  stage.links.cut('m2', 'bucket');
  stage.run(30_000);
  expect(stage.shares('m1')[0]).toBeGreaterThanOrEqual(99);
  expect(stage.violation).toBeUndefined();
});

test.each([0, 1])('shard %i stays away when it is given away, though all members have their share', (number) => {
  const stage = new BucketStage({ group: { ...GROUP, shards: 6 } }).start('m1', 'm2', 'm3').run(15_000);
  const election = electionOf(GROUP.group, number);
  const [former = ''] = stage.leaders(election);
  stage.tell(former, { kind: 'stepDown', election }).run(100);
  expect(stage.leaders(election)).toHaveLength(1);
  expect(stage.run(10_000).leaders(election)).not.toContain(former);
  expect([stage.shares('m1', 'm2', 'm3'), stage.violation]).toEqual([[2, 2, 2], undefined]);
});
