// Rule J10 (limits) of docs/internals/pools.md: the work of a member does not grow with the square of its elections.
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseElectionName } from '../../../../src/core/pool/ids.js';
import { BucketElections } from '../../../../src/core/pool/jetstream/bucket-elections.js';
import { BucketStage, type BucketStageOptions } from './stage.js';
import { WithPassAfterEachInput } from './without.js';

const GROUP = { group: parseElectionName('shard'), shards: 300 };

/** Returns the number of passes through all elections, until a member leads them. */
function countPasses(options: BucketStageOptions): number {
  const passes = vi.spyOn(BucketElections.prototype, 'advance');
  onTestFinished(() => passes.mockRestore());
  const stage = new BucketStage({ group: GROUP, ...options }).start('m1').run(1_500);
  expect(stage.shares('m1')).toEqual([GROUP.shards]);
  return passes.mock.calls.length;
}

test('a member with 300 elections goes through them once for many answers', () => {
  expect(countPasses({})).toBeLessThan(60);
});

test('mutant: without a pause, it goes through all of them for each answer', () => {
  expect(countPasses({ makeMember: (start) => new WithPassAfterEachInput(start) })).toBeGreaterThan(600);
});
