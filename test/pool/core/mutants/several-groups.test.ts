// Rules P10 and P11: a voter that has restarted hears of one shard group after the other.
import { expect, test } from 'vitest';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { MemberRules } from '../../../../src/pool/core/member/member-rules.ts';
import { Stage, type StageOptions } from '../stage.ts';
import { WithoutLearningLeaders } from './without.ts';

/** Needs as long to repeat one shard as all members need for a thousand. */
class SlowlyRepeating extends MemberRules {
  protected override maxResent(): number {
    return 1;
  }
}

/** Restarts a voter, and kills the next one as soon as that is ready. Returns the leaderships that have ended. */
function lostInRollingUpdate(options: StageOptions, deafMs = 0): readonly string[] {
  const stage = new Stage({ makeMember: (start) => new SlowlyRepeating(start), ...options });
  stage.startVoters().startMembers('m1');
  for (const name of ['mail', 'bills']) {
    stage.tell('m1', { kind: 'joinGroup', group: { group: parseElectionName(name), shards: 10 } }).run(2_000);
  }
  expect(stage.ledBy('m1')).toHaveLength(21);
  const limitMs = stage.kill('v1').run(200).startVoters('v1').nowMs + 5_000;
  stage.run(700).cut('m1', 'v1').run(deafMs).heal();
  while ((stage.voter('v1')?.status(stage.nowMs).inStepMs ?? 0) < 500) {
    expect(stage.run(100).nowMs).toBeLessThan(limitMs);
  }
  stage.kill('v2').run(1_000);
  return stage.events.filter((event) => event.includes('lost'));
}

test('a voter is ready only when it has learned of the shards of all groups', () => {
  expect(lostInRollingUpdate({})).toEqual([]);
});

test.each([300, 400])('it goes on learning after it has missed the heartbeats of %i ms', (deafMs) => {
  expect(lostInRollingUpdate({}, deafMs)).toEqual([]);
});

test('mutant: leaderships end if it is ready before', () => {
  expect(lostInRollingUpdate({ makeVoter: (start) => new WithoutLearningLeaders(start) })).not.toEqual([]);
});
