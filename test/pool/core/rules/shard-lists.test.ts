// Rules P12 and J9 (fair share): shards with names, lists that change, and members that drain.
import { describe, expect, test } from 'vitest';
import { ShardList } from '../../../../src/pool/core/balance/shard-list.ts';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import type { MemberCall } from '../../../../src/pool/core/member-io.ts';
import { electionOf, type ShardGroup } from '../../../../src/pool/core/shards.ts';
import { BucketStage } from '../jetstream/stage.ts';
import { Stage } from '../stage.ts';

const group = parseElectionName('tenant');
const NAMES = ['acme', 'bolt', 'cave', 'dune', 'echo', 'fern', '17', 'gale'];
const listOf = (count: number): ShardGroup => ({ group, shards: count, names: NAMES.slice(0, count) });

interface Members {
  tell(name: string, call: MemberCall): unknown;
  run(ms: number): unknown;
  namesLedBy(name: string): readonly string[];
}

function onVoters(): Members {
  const stage = new Stage().startVoters().startMembers('m1', 'm2').run(1_000);
  return {
    tell: (name, call) => stage.tell(name, call),
    run: (ms) => stage.run(ms),
    namesLedBy: (name) => NAMES.filter((shard) => stage.ledBy(name).includes(electionOf(group, shard))),
  };
}

function onJetStream(): Members {
  const stage = new BucketStage().start('m1', 'm2').run(1_000);
  return {
    tell: (name, call) => stage.tell(name, call),
    run: (ms) => stage.run(ms),
    namesLedBy: (name) => NAMES.filter((shard) => stage.machine(name).leads(electionOf(group, shard))),
  };
}

describe.each([
  ['voters', onVoters],
  ['JetStream', onJetStream],
])('on %s', (_, create) => {
  function sharing(count: number) {
    const members = create();
    const set = (name: string, given: ShardGroup) => members.tell(name, { kind: 'joinGroup', group: given });
    for (const name of ['m1', 'm2']) set(name, listOf(count));
    members.run(8_000);
    return { members, set, led: () => [members.namesLedBy('m1'), members.namesLedBy('m2')] as const };
  }

  test('a name that one member adds goes to that member, and moves only when the other has it too', () => {
    const { members, set, led } = sharing(4);
    const [one, two] = led();
    expect([one.length, two.length]).toEqual([2, 2]);
    set('m1', listOf(8));
    members.run(5_000);
    expect(led()).toEqual([[...one, ...NAMES.slice(4)], two]);
    set('m2', listOf(8));
    members.run(1_000);
    expect(led().map(({ length }) => length)).toEqual([4, 4]);
  });

  test('a name that one member removes goes to the other', () => {
    const { members, set, led } = sharing(4);
    const [[removed = '', kept], two] = led();
    set('m1', { group, shards: 3, names: NAMES.slice(0, 4).filter((name) => name !== removed) });
    members.tell('m1', { kind: 'leave', election: electionOf(group, removed) });
    members.run(1_000);
    expect(led().map((names) => new Set(names))).toEqual([new Set([kept]), new Set([...two, removed])]);
  });

  test('a draining member hands all over, takes none even if nobody else can, and gets its share back', () => {
    const { members, set, led } = sharing(4);
    const countsAfter = (name: string, isDraining: boolean, ms: number) => {
      set(name, { ...listOf(4), isDraining });
      members.run(ms);
      return led().map(({ length }) => length);
    };
    expect(countsAfter('m1', true, 200)).toEqual([0, 4]);
    expect(countsAfter('m2', true, 8_000)).toEqual([0, 0]);
    expect(countsAfter('m1', false, 1_000)).toEqual([4, 0]);
    expect(countsAfter('m2', false, 1_000)).toEqual([2, 2]);
  });

  test('an empty list can be filled later', () => {
    const { members, set, led } = sharing(0);
    for (const name of ['m1', 'm2']) set(name, listOf(6));
    members.run(1_500);
    expect(led().map(({ length }) => length)).toEqual([3, 3]);
  });
});

test('a digest ignores the order of the names, and nothing else', () => {
  const digestOf = (...names: string[]) => new ShardList({ shards: names.length, names }).digest;
  expect(digestOf('a', 'b')).toBe(digestOf('b', 'a'));
  expect(new Set([digestOf('a', 'b'), digestOf('ab'), digestOf('a'), digestOf('a', 'c'), digestOf()]).size).toBe(5);
});
