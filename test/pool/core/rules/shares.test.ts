// Rule P12: each member of a shard group gets a fair share of it, and no more elections change their leader than have to.
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.ts';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { Stage } from '../stage.ts';

const SHARDS = 100;
const GROUP = { group: parseElectionName('shard'), shards: SHARDS };

function join(stage: Stage, ...names: readonly string[]): Stage {
  stage.startMembers(...names);
  for (const name of names) stage.tell(name, { kind: 'joinGroup', group: GROUP });
  return stage;
}

/** Returns the number of shards that each member leads. */
const spread = (stage: Stage, ...names: readonly string[]): readonly number[] =>
  names.map((name) => stage.ledBy(name).filter((election) => election.startsWith('shard.')).length);

const sum = (numbers: readonly number[]) => numbers.reduce((all, one) => all + one, 0);
const shardWins = (stage: Stage) => stage.wins.filter(({ election }) => election.startsWith('shard.'));

describe('a fair share of 100 shards', () => {
  test('of three members that come together is 33 or 34', () => {
    const stage = join(new Stage().startVoters(), 'm1', 'm2', 'm3').run(1_000);
    expect([...spread(stage, 'm1', 'm2', 'm3')].sort()).toEqual([33, 33, 34]);
    expect(shardWins(stage)).toHaveLength(SHARDS);
  });

  test.each([1, 2, 3, 7, 20])('moves to a new member beside %i others, and nothing else moves', (before) => {
    const names = Array.from({ length: before }, (_, index) => `m${index + 1}`);
    const stage = join(new Stage().startVoters(), ...names).run(1_500);
    expect(sum(spread(stage, ...names))).toBe(SHARDS);
    stage.wins.length = 0;
    join(stage, 'new').run(8_000);
    const after = spread(stage, ...names, 'new');
    expect(Math.max(...after) - Math.min(...after)).toBeLessThanOrEqual(1);
    expect(sum(after)).toBe(SHARDS);
    expect(shardWins(stage)).toHaveLength(after.at(-1) ?? 0);
    expect(new Set(shardWins(stage).map(({ by }) => by))).toEqual(new Set(['new']));
  });

  test.each([2, 3, 8])('of one of %i members that dies goes to the others, and nothing else moves', (before) => {
    const names = Array.from({ length: before }, (_, index) => `m${index + 1}`);
    const stage = join(new Stage().startVoters(), ...names).run(4_000);
    const [lost = 0] = spread(stage, 'm1');
    stage.wins.length = 0;
    stage.kill('m1').run(6_000);
    const after = spread(stage, ...names.slice(1));
    expect(Math.max(...after) - Math.min(...after)).toBeLessThanOrEqual(1);
    expect(sum(after)).toBe(SHARDS);
    expect(shardWins(stage)).toHaveLength(lost);
  });
});

test('the advice of removed voters does not count, though a quorum of them last said to hand shards over', () => {
  const stage = join(new Stage({ settings: { add: true } }).startVoters(), 'm1').run(1_500);
  for (const [member, lost, added] of [
    ['m2', 'v1', 'v4'],
    ['m3', 'v2', 'v5'],
  ]) {
    // The voter dies just as m1 starts to hand shards over to the new member.
    const [before] = spread(stage, 'm1');
    join(stage, member);
    while (spread(stage, 'm1')[0] === before && stage.nowMs < 60_000) stage.run(1);
    stage.kill(lost).run(3_000);
    stage.change({ kind: 'remove', voter: parseNodeId(lost) }).run(3_000);
    stage.addMachine(added).startVoters(added).run(3_000);
  }
  stage.kill('m2').kill('m3').run(3_000);
  stage.wins.length = 0;
  stage.run(1_000);
  expect(shardWins(stage)).toHaveLength(0);
  expect(spread(stage, 'm1')).toEqual([SHARDS]);
});

test('the last advice of a crashed voter does not make a quorum with that of one other voter', () => {
  const stage = join(join(new Stage().startVoters(), 'm1').run(1_500), 'm2');
  while (spread(stage, 'm1')[0] === SHARDS && stage.nowMs < 60_000) stage.run(1);
  stage.kill('v1').kill('m2').run(3_000);
  expect(spread(stage, 'm1')).toEqual([SHARDS]);
  stage.wins.length = 0;
  // Only v2 knows m3, so no quorum would elect it.
  join(stage.cut('m3', 'v3'), 'm3').run(4_000);
  expect([spread(stage, 'm1'), shardWins(stage).length]).toEqual([[SHARDS], 0]);
});
