// Rule P11 (limits) with 10,000 shards on slow machines: everybody gets no more to do than is done in time.
import { describe, expect, test } from 'vitest';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { WithAllInvitedAtOnce, WithAllRepeated } from '../mutants/without.ts';
import { Stage, type StageOptions } from '../stage.ts';

const GROUP = { group: parseElectionName('shard'), shards: 10_000 };
const MEMBERS = Array.from({ length: 10 }, (_, index) => `m${index + 1}`);

const countLed = (stage: Stage, names: readonly string[]) =>
  names.flatMap((name) => stage.ledBy(name)).filter((election) => election.startsWith('shard.')).length;

/** Returns the milliseconds until all shards are led, or `limitMs`. */
function untilAllLed(stage: Stage, names: readonly string[], limitMs: number): number {
  let ms = 0;
  for (; ms < limitMs && countLed(stage, names) < GROUP.shards; ms += 50) stage.run(50);
  return ms;
}

function start(options: StageOptions): Stage {
  const stage = new Stage(options).startVoters().startMembers(...MEMBERS);
  for (const name of MEMBERS) stage.tell(name, { kind: 'joinGroup', group: GROUP });
  return stage;
}

test('when one of three members dies, each of its 10,000 shards changes its leader once, and no other does', () => {
  const names = ['m1', 'm2', 'm3'];
  const shards = 30_000;
  const stage = new Stage().startVoters().startMembers(...names);
  for (const name of names) stage.tell(name, { kind: 'joinGroup', group: { ...GROUP, shards } });
  stage.run(6_000);
  expect(names.map((name) => countLed(stage, [name]))).toEqual([10_000, 10_000, 10_000]);
  stage.wins.length = 0;
  stage.kill('m1').run(2_000);
  expect(countLed(stage, ['m2', 'm3'])).toBe(shards);
  expect(stage.wins.filter(({ election }) => election.startsWith('shard.'))).toHaveLength(10_000);
});

describe('10,000 shards and ten members, where each claim costs a process 0.05 ms', () => {
  test('all find their leaders, also when a member dies, and no other leadership ends', () => {
    const stage = start({ effortMs: 0.05 });
    expect(untilAllLed(stage, MEMBERS, 5_000)).toBeLessThan(5_000);
    stage.run(1_000);
    expect(stage.events.filter((event) => event.includes('lost'))).toEqual([]);
    const before = stage.wins.length;
    stage.kill('m1');
    expect(untilAllLed(stage, MEMBERS.slice(1), 2_000)).toBeLessThan(1_000);
    expect(stage.wins.length - before).toBeLessThan(GROUP.shards / 10 + 10);
    expect(stage.events.filter((event) => event.includes('lost'))).toEqual([]);
  });

  test.each([
    ['members are invited to all of them at once', { makeVoter: (given) => new WithAllInvitedAtOnce(given) }],
    ['members repeat their claims to busy voters', { makeMember: (given) => new WithAllRepeated(given) }],
  ] satisfies [string, StageOptions][])('they do not, if %s', (_, options) => {
    const stage = start({ effortMs: 0.05, ...options });
    expect(untilAllLed(stage, MEMBERS, 2_000)).toBe(2_000);
  });
});
