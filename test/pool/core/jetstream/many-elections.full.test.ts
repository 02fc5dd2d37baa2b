// Rule J10 (limits) of docs/internals/pools.md: the work of a member does not grow with the square of its elections.
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { BucketElections } from '../../../../src/pool/core/jetstream/bucket-elections.ts';
import { BucketMemberRules } from '../../../../src/pool/core/jetstream/bucket-member-rules.ts';
import { BucketStage, type BucketStageOptions } from './stage.ts';
import { WithPassAfterEachInput } from './without.ts';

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
  expect(countPasses({ makeMember: (start) => new BucketMemberRules(start) })).toBeLessThan(60);
});

test('mutant: without a pause, it goes through all of them for each answer', () => {
  expect(countPasses({ makeMember: (start) => new WithPassAfterEachInput(start) })).toBeGreaterThan(600);
});

test('a backlog of inputs takes one pass, also if a pass lasts longer than the pause', () => {
  let member: BucketMemberRules;
  const makeMember = (start) => (member = new BucketMemberRules(start));
  const stage = new BucketStage({ group: GROUP, makeMember });
  using handle = vi.spyOn(BucketMemberRules.prototype, 'handle');
  stage.start('m1').run(1_500);
  const [{ nowMs, wallMs }] = handle.mock.lastCall;
  using passes = vi.spyOn(BucketElections.prototype, 'advance');
  const tell = (input) => {
    // Each pass takes 10 ms, and the pause is 6 ms.
    const spentMs = 10 * (1 + passes.mock.calls.length);
    return member.handle({ ...input, nowMs: nowMs + spentMs, wallMs: wallMs + spentMs });
  };

  const backlog = Array.from({ length: 50 }, () => tell({ kind: 'notice', notice: { kind: 'absent', session: 7 } }));
  tell({ kind: 'deadline' });
  expect(passes).toHaveBeenCalledTimes(1);
  // The pass is due at once. A deadline in the past would count as a blocked event loop.
  expect(backlog.at(-1).nextDeadlineMs).toBe(nowMs + 10);
});
