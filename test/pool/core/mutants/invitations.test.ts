// Rule P7 (invitations) where one voter is away, and the other two have begun to invite at different times.
import { describe, expect, test } from 'vitest';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { Stage, type StageOptions } from '../stage.ts';
import { WithInvitationsThatExpire } from './without.ts';

const MEMBERS = Array.from({ length: 12 }, (_, index) => `m${index}`);
const GROUP = { group: parseElectionName('shard'), shards: 24 };

function withSecondVoterAfter(lagMs: number, options: StageOptions = {}): Stage {
  const stage = new Stage(options).startVoters('v1').startMembers(...MEMBERS);
  for (const name of MEMBERS) stage.tell(name, { kind: 'joinGroup', group: GROUP });
  return stage.run(lagMs).startVoters('v2');
}

describe('twelve members, and two voters that never invite the same one at the same time', () => {
  test.each([500, 700, 1_700])('all elections are led as soon as the second voter votes, %i ms later', (lagMs) => {
    const stage = withSecondVoterAfter(lagMs).run(600);
    expect(MEMBERS.flatMap((name) => stage.ledBy(name))).toHaveLength(1 + GROUP.shards);
  });

  test('mutant: if invitations expire, nobody ever leads', () => {
    const stage = withSecondVoterAfter(500, { makeMember: (start) => new WithInvitationsThatExpire(start) });
    expect(stage.run(10_000).leaders()).toEqual([]);
  });
});
