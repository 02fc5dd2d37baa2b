// Twins of rules P9 (list of voters) and P10 (replacing voters): without one of their protections, the harm appears.
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.ts';
import { ListChange } from '../../../../src/pool/core/reconfiguration/list-change.ts';
import { Stage, type StageOptions } from '../stage.ts';
import {
  WithAcceptedListsIgnored,
  WithChangesMissed,
  WithFenceOfOneVoter,
  WithFloorsLeftOut,
  WithOnlyTheNumberTakenOver,
  WithoutNewcomerWait,
  WithReplacedVotersCounted,
  WithRoundsGivenTwice,
  WithTermsGoingOn,
  WithTermsOfTheNextList,
  WithTheFirstListForEver,
  WithTooFewLeft,
} from './without.ts';

/** Three voters that may be replaced. In these stories, v3 moves to the machine `new`, and the old one still runs. */
function joining(options: StageOptions): Stage {
  return new Stage({ settings: { replace: true, add: true }, ...options });
}

function cutOff(stage: Stage, one: string, ...others: readonly string[]): Stage {
  for (const other of others) stage.cut(one, other).cut(other, one);
  return stage;
}

describe('members with different lists of voters (rule P10)', () => {
  /** m1 leads with v2 and v3. Then v3 moves, and the old one does not hear of it. m2 hears v1 and the new one. */
  function leadersOf(options: StageOptions): readonly string[] {
    const stage = cutOff(joining(options), 'm1', 'v1', 'new').startVoters().startMembers('m1').run(1_000);
    cutOff(cutOff(stage, 'm2', 'v2', 'v3'), 'v3', 'v1', 'v2', 'new');
    return stage.addMachine('new', 'v3').startVoters('new').run(2_000).startMembers('m2').run(2_000).leaders();
  }

  test.each([
    ['since one keeps the list that it heard of first', WithTheFirstListForEver],
    ['since one takes over only the number of a newer list (rule P9)', WithOnlyTheNumberTakenOver],
  ])('lead at the same time, %s', (_why, Member) => {
    expect(leadersOf({ makeMember: (start) => new Member(start) })).toEqual(['m1', 'm2']);
  });

  test('members that take over the whole list do not', () => {
    expect(leadersOf({})).toEqual(['m2']);
  });
});

describe('a voter that was replaced (rule P9)', () => {
  /** m1 hears v1 and the old v3. m2 hears v2 and the new one. */
  function leadersOf(options: StageOptions): readonly string[] {
    const stage = cutOff(joining(options).startVoters().run(1_000), 'v3', 'v1', 'v2', 'new');
    stage.addMachine('new', 'v3').startVoters('new').run(2_000);
    cutOff(cutOff(stage, 'm1', 'v2', 'new'), 'm2', 'v1', 'v3');
    return stage.startMembers('m1', 'm2').run(2_000).leaders();
  }

  test('makes a second leader if members count it', () => {
    expect(leadersOf({ makeMember: (start) => new WithReplacedVotersCounted(start) })).toEqual(['m1', 'm2']);
  });

  test('does not count', () => {
    expect(leadersOf({})).toEqual(['m2']);
  });
});

describe('a new directory', () => {
  /** m1 leads with v2 and v3. When v3 has been replaced, m1 is cut off, and its lease goes on for a while. */
  function afterMove(options: StageOptions): readonly string[] {
    const stage = cutOff(joining(options), 'm1', 'v1', 'new').startVoters().startMembers('m1').run(1_500);
    stage.startMembers('m2').run(500).addMachine('new', 'v3').startVoters('new').run(503);
    return cutOff(stage, 'm1', 'v2', 'v3').run(3_000).overlaps;
  }

  test('that votes at once elects a second leader, since the old one has granted a lease', () => {
    expect(afterMove({ makeVoter: (start) => new WithoutNewcomerWait(start) })).toContain('m1 and m2');
  });

  test('that waits does not', () => {
    expect(afterMove({})).toEqual([]);
  });

  /** m1 leads with v2 and v3, which do not hear that the new list counts. m2 hears v1 and the new voter. */
  function withOneOther(options: StageOptions): readonly string[] {
    const stage = cutOff(joining(options), 'm1', 'v1', 'new').startVoters().startMembers('m1').run(1_500);
    stage.startMembers('m2').run(500).addMachine('new', 'v3').startVoters('new').run(505.5);
    for (const voter of ['v2', 'v3']) cutOff(stage, voter, 'v1', 'new', 'm2');
    return stage.run(3_000).overlaps;
  }

  test('that votes when one other voter knows its list elects a second leader', () => {
    expect(withOneOther({ makeVoter: (start) => new WithFenceOfOneVoter(start) })).toContain('m1 and m2');
  });

  test('that waits for enough of them does not', () => {
    expect(withOneOther({})).toEqual([]);
  });

  /** m1 was elected by v2 and v3, in a term that v1 and the new voter do not know. */
  function tokensOf(options: StageOptions): readonly number[] {
    const stage = joining(options).hasVoted('v2', 5_000).hasVoted('v3', 5_000).startVoters().cut('v1', 'm1');
    stage.startMembers('m1').run(2_000).kill('m1').addMachine('new', 'v3').startVoters('new').run(3_000);
    const { events } = stage.kill('v2').startMembers('m2').run(2_000);
    return events.map((event) => Number(/leads (\d+)/.exec(event)?.[1]));
  }

  test('makes tokens fall if terms go on under a new list', () => {
    const [first = 0, second = 0] = tokensOf({ makeVoter: (start) => new WithTermsGoingOn(start) });
    expect(second).toBeLessThan(first);
  });

  test('has nothing to copy, since terms restart above the old ones', () => {
    const [first = 0, second = 0] = tokensOf({});
    expect(second).toBeGreaterThan(first);
  });
});

describe('the terms of a new list', () => {
  const winsOf = ({ events }: Stage) => events.filter((event) => event.includes('leads'));

  /** m1 was elected by v2 and v3, which have forgotten the election when v3 moves. v1 and the new voter elect m2. */
  function afterForgetting(options: StageOptions): readonly string[] {
    const stage = joining({ ...options, settings: { replace: true, forgetAfterMs: 1_000 } });
    cutOff(stage.hasVoted('v2', 100_000).hasVoted('v3', 100_000), 'm1', 'v1').startVoters().startMembers('m1').run(900);
    stage.kill('m1').run(10_000).addMachine('new', 'v3').startVoters('new').run(2_000);
    return winsOf(stage.kill('v2').startMembers('m2').run(1_000));
  }

  test('make tokens fall if they do not begin above the floors', () => {
    expect(afterForgetting({ makeVoter: (start) => new WithFloorsLeftOut(start) })).toEqual([
      'm1 leads 100001',
      'm2 leads 66537',
    ]);
  });

  test('begin above the floors', () => {
    expect(afterForgetting({})).toEqual(['m1 leads 100001', 'm2 leads 165538']);
  });

  /** v1 and v2 have accepted the list. Before it counts, m1 asks v2 and the old v3 for a term far above its number. */
  function duringChange(options: StageOptions): readonly string[] {
    const stage = cutOff(cutOff(joining(options), 'm1', 'v1'), 'new', 'v3').hasVoted('v3', 100_000);
    stage.startVoters().run(1_000).addMachine('new', 'v3').startVoters('new').run(505.5);
    cutOff(stage, 'new', 'v1', 'v2').startMembers('m1').run(1_000).kill('m1').kill('v3').heal().run(2_000);
    return winsOf(stage.kill('v2').startMembers('m2').run(1_000));
  }

  test('make tokens fall if a voter gives them away under the old list', () => {
    expect(duringChange({ makeVoter: (start) => new WithTermsOfTheNextList(start) })).toEqual([
      'm1 leads 100001',
      'm2 leads 66537',
    ]);
  });

  test('are kept free from the moment at which the list is accepted', () => {
    expect(duringChange({})).toEqual(['m2 leads 66537']);
  });
});

describe('two voters that move at the same time', () => {
  /** v2 moves to b2, and v3 to b3. m1 hears v2 and b3 in the end, and m2 hears v3 and b2. */
  function leadersAfter(stage: Stage): readonly string[] {
    cutOff(cutOff(stage.heal(), 'm1', 'v1', 'v3', 'b2'), 'm2', 'v1', 'v2', 'b3');
    return stage.run(3_000).startMembers('m1', 'm2').run(3_000).leaders();
  }
  const moving = (options: StageOptions) =>
    joining(options).startVoters().run(1_000).addMachine('b2', 'v2').addMachine('b3', 'v3').startVoters('b3');

  /** Only v2 hears that the list of b3 counts. b2 hears only v1 and v3. */
  function withAcceptedList(options: StageOptions): readonly string[] {
    const stage = moving(options).run(505).cut('b3', 'v1').cut('b3', 'v3').run(3);
    cutOff(cutOff(stage, 'v2', 'v1', 'v3', 'b2'), 'b3', 'b2');
    return leadersAfter(stage.startVoters('b2').run(4_000));
  }

  test('make two lists if one ignores the list that the others have accepted', () => {
    expect(withAcceptedList({ makeVoter: (start) => new WithAcceptedListsIgnored(start) })).toEqual(['m1', 'm2']);
  });

  test('make one list after the other if it is completed first', () => {
    expect(withAcceptedList({})).toEqual([]);
  });

  /** The list of b3 arrives at v1 late, after v1 has accepted that of b2. */
  function withLateList(options: StageOptions): readonly string[] {
    const stage = moving(options).run(503).hold('b3', 'v1').cut('b3', 'v3').run(3);
    cutOff(cutOff(stage, 'v2', 'v1', 'v3', 'b2'), 'b3', 'b2');
    return leadersAfter(stage.startVoters('b2').run(505.5).cut('b2', 'v1').release('b3', 'v1').run(1_000));
  }

  test('make two lists if a voter takes requests of earlier rounds', () => {
    expect(withLateList({ makeVoter: (start) => new WithRoundsGivenTwice(start) })).toEqual(['m1', 'm2']);
  });

  test('make one list if it does not', () => {
    expect(withLateList({})).toEqual([]);
  });

  /** b3 dies when it has its seat, and has not begun. Then v2 moves, and b3 comes back. */
  function withOneDead(options: StageOptions): readonly string[] {
    const stage = moving(options).startMembers('m1').run(506.5).kill('b3');
    return stage.startVoters('b2').run(3_000).startVoters('b3').run(5_000).leaders();
  }

  test('wait for each other for ever if they leave too few that vote', () => {
    expect(withOneDead({ makeVoter: (start) => new WithTooFewLeft(start) })).toEqual([]);
  });

  test('take turns if the second one waits', () => {
    expect(withOneDead({})).toEqual(['m1']);
  });
});

describe('two voters that are removed one right after the other', () => {
  class WithoutWait extends ListChange {
    protected override waitBeforeNext(): number {
      return 0;
    }
  }

  /** m1 leads with v3, v4 and v5, and is cut off from v3. m2 hears v1, v2 and v3. */
  function overlapsOf(Change: typeof ListChange): readonly string[] {
    const stage = joining({ voters: ['v1', 'v2', 'v3', 'v4', 'v5'] });
    cutOff(stage, 'm1', 'v1', 'v2').startVoters().startMembers('m1').run(1_500);
    cutOff(stage, 'm2', 'v4', 'v5').startMembers('m2').run(300);
    for (const voter of ['v4', 'v5']) cutOff(stage, voter, 'person');
    stage.change({ kind: 'remove', voter: parseNodeId('v5') }, Change).run(3);
    cutOff(stage, 'm1', 'v3').run(4);
    return stage.change({ kind: 'remove', voter: parseNodeId('v4') }, Change).run(3_000).overlaps;
  }

  test('make a second leader while the lease of the first one lasts', () => {
    expect(overlapsOf(WithoutWait)).toContain('m1 and m2');
  });

  test('do not if each change waits for as long as a grant lasts', () => {
    expect(overlapsOf(ListChange)).toEqual([]);
  });
});

describe('a voter that has missed the end of a change', () => {
  /** v3 is removed. v2 has accepted that, and does not hear that it counts. Then the leader dies. */
  function leadersOf(options: StageOptions): readonly string[] {
    const stage = joining(options).startVoters().startMembers('m1', 'm2').run(1_000);
    stage
      .change({ kind: 'remove', voter: parseNodeId('v3') })
      .run(503)
      .cut('person', 'v2')
      .run(1_000);
    return stage
      .kill(stage.leaders()[0] ?? '')
      .run(4_000)
      .leaders();
  }

  test('refuses every term of the new list for ever if it does not ask', () => {
    expect(leadersOf({ makeVoter: (start) => new WithChangesMissed(start) })).toEqual([]);
  });

  test('asks the others', () => {
    expect(leadersOf({})).toHaveLength(1);
  });
});
