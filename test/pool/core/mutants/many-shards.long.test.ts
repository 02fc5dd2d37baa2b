// Rules P10 and P11: a rolling update of slow voters, while ten members lead 10,000 shards.
import { expect, test } from 'vitest';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { Stage, type StageOptions } from '../stage.ts';
import { WithAllShardsRepeatedAtOnce, WithoutLearningLeaders } from './without.ts';

const GROUP = { group: parseElectionName('shard'), shards: 10_000 };
const MEMBERS = Array.from({ length: 10 }, (_, index) => `m${index + 1}`);

/** Restarts each voter as soon as the one before it is ready. Returns the number of leaderships that have ended. */
function lostInRollingUpdate(options: StageOptions): number {
  const stage = new Stage({ effortMs: 0.05, ...options }).startVoters().startMembers(...MEMBERS);
  for (const name of MEMBERS) stage.tell(name, { kind: 'joinGroup', group: GROUP });
  expect(stage.run(6_000).events).toHaveLength(1 + GROUP.shards);
  const countLost = () => stage.events.filter((event) => event.includes('lost')).length;
  for (const id of ['v1', 'v2', 'v3']) {
    const limitMs = stage.kill(id).run(200).startVoters(id).nowMs + 5_000;
    while ((stage.voter(id)?.status(stage.nowMs).inStepMs ?? 0) < 500 && countLost() === 0) {
      expect(stage.run(100).nowMs).toBeLessThan(limitMs);
    }
  }
  return countLost();
}

test('no leadership ends', { timeout: 300_000 }, () => {
  expect(lostInRollingUpdate({})).toBe(0);
});

test.each([
  ['members repeat all their shards at once', { makeMember: (start) => new WithAllShardsRepeatedAtOnce(start) }],
  ['a voter is ready before it has heard of all shards', { makeVoter: (start) => new WithoutLearningLeaders(start) }],
] satisfies [string, StageOptions][])('mutant: leaderships end if %s', (_, options) => {
  expect(lostInRollingUpdate(options)).toBeGreaterThan(0);
});
