// Rule J13 (one bucket): pools of one name share their notices, but are independent if their buckets have different names.
import { expect, test } from 'vitest';
import { BucketStage, ELECTION } from './stage.ts';
import { WithOtherBucketsIgnored } from './without.ts';

const OLDER = { id: 2, createdMs: -1 };
const NEWER = { id: 2, createdMs: 1 };

function twoPools(identity, options = {}) {
  const stage = new BucketStage({ mayReport: ['BUCKET_DIFFERS', 'BUCKET_RECREATED'], ...options });
  return stage
    .start('production')
    .run(100)
    .startWith('staging', 3_000, stage.addBucket(identity, 'staging'))
    .run(20_000);
}

test.each([
  ['an empty', undefined],
  ['a newer', NEWER],
  ['an older', OLDER],
])('a member with %s bucket of another name leads too, and both report it', (_, identity) => {
  const stage = twoPools(identity);
  expect(stage.leaders()).toEqual(['production', 'staging']);
  for (const name of stage.leaders()) expect(stage.machine(name).reported).toEqual(['BUCKET_DIFFERS']);
});

test('each pool keeps all its shards; mutant: they are handed over to the other pool', () => {
  const fewestShards = (options) => {
    const stage = twoPools(NEWER, { group: { group: 'shard', shards: 8 }, ...options });
    return Math.min(...Array.from({ length: 300 }, () => stage.run(100).shares('production', 'staging')).flat());
  };
  expect(fewestShards({})).toBe(8);
  expect(fewestShards({ makeMember: (options) => new WithOtherBucketsIgnored(options) })).toBeLessThan(8);
});

test.each([OLDER, NEWER])('beside an independent pool, a bucket of the same name still yields (%o)', (identity) => {
  const stage = twoPools({ id: 3, createdMs: 0 });
  stage.startWith('edge', 3_000, stage.addBucket(identity, 'graft-pools in domain edge')).run(20_000);
  expect(stage.leaders()).toEqual(['production', 'staging']);
  expect(stage.kill('production').run(10_000).leaders()).toEqual(['staging', 'edge']);
});

test('a release in a renamed copy of the bucket, which has the same id, does not depose the leader', () => {
  const stage = twoPools({ id: 1, createdMs: 0 });
  for (let count = 0; count < 3; count++) {
    expect(stage.leaders()).toEqual(['production', 'staging']);
    expect(stage.tell('staging', { kind: 'stepDown', election: ELECTION }).run(10).leaders()).toEqual(['production']);
    stage.run(10_000);
  }
});
