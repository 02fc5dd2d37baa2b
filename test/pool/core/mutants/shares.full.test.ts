// Mutants for rule P12: each part of the fair share, taken away. The same story without the change does no harm.
import { describe, expect, test } from 'vitest';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { Stage, type StageOptions } from '../stage.ts';
import { WithAllHandedOverAtOnce, WithShareOfOneVoter, WithSharesAtOnce } from './without.ts';

const SHARDS = 40;
const GROUP = { group: parseElectionName('shard'), shards: SHARDS, maxMoves: 1 };

function join(stage: Stage, ...names: readonly string[]): Stage {
  stage.startMembers(...names);
  for (const name of names) stage.tell(name, { kind: 'joinGroup', group: GROUP });
  return stage;
}

const winsOf = (stage: Stage) => stage.wins.filter(({ election }) => election.startsWith('shard.')).length;

describe('a new member that gets elections of others at once', () => {
  /** A copy crashes again and again, soon after each start. */
  function movesOf(options: StageOptions): number {
    const stage = join(new Stage(options).startVoters(), 'm1', 'm2').run(4_000);
    const before = winsOf(stage);
    for (let life = 0; life < 3; life++) join(stage, 'ill').run(1_500).kill('ill').run(1_000);
    return winsOf(stage) - before;
  }

  test('moves them around if it crashes again and again', () => {
    expect(movesOf({ makeVoter: (start) => new WithSharesAtOnce(start) })).toBeGreaterThan(10);
  });

  test('nothing moves if it has to stay for some seconds first', () => {
    expect(movesOf({})).toBe(0);
  });
});

describe('elections that are handed over all at once', () => {
  /** Returns the most elections without a leader while a new member gets its share. */
  function mostWithoutLeader(options: StageOptions): number {
    const stage = join(new Stage(options).startVoters(), 'm1').run(4_000);
    join(stage, 'm2').run(2_000);
    let most = 0;
    for (let ms = 0; ms < 3_000; ms++) {
      stage.run(1);
      most = Math.max(most, SHARDS - countLed(stage, 'm1', 'm2'));
    }
    expect(countLed(stage, 'm2')).toBe(SHARDS / 2);
    return most;
  }

  const countLed = (stage: Stage, ...names: readonly string[]) =>
    names.flatMap((name) => stage.ledBy(name)).filter((election) => election.startsWith('shard.')).length;

  test('leave many of them without a leader at a time', () => {
    expect(mostWithoutLeader({ makeMember: (start) => new WithAllHandedOverAtOnce(start) })).toBe(SHARDS / 2);
  });

  test('maxMoves of 1 leaves two or three', () => {
    expect(mostWithoutLeader({})).toBeLessThanOrEqual(3);
  });
});

describe('a share that one voter alone has calculated', () => {
  /** v3 alone hears a third member, which nobody can elect. */
  function movesOf(options: StageOptions): number {
    const stage = join(new Stage(options).startVoters(), 'm1', 'm2').run(4_000);
    const before = winsOf(stage);
    join(stage.cut('m3', 'v1').cut('m3', 'v2'), 'm3');
    // Once each shard could have moved twice, further moves show nothing new.
    for (let ms = 0; ms < 6_000 && winsOf(stage) - before <= 2 * SHARDS; ms += 50) stage.run(50);
    return winsOf(stage) - before;
  }

  test('moves elections for ever', () => {
    expect(movesOf({ makeMember: (start) => new WithShareOfOneVoter(start) })).toBeGreaterThan(10);
  });

  test('nothing moves if a quorum has to agree', () => {
    expect(movesOf({})).toBe(0);
  });
});
