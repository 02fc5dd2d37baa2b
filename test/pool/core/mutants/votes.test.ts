// Twins for rules P1, P2, P3 and P9: each protection of the vote, taken away. The same story without the change does no
// harm.
import { describe, expect, test } from 'vitest';
import { MemberRules } from '../../../../src/pool/core/member/member-rules.ts';
import { ELECTION, Stage, type StageOptions } from '../stage.ts';
import {
  WithFirstStartByMajority,
  WithFirstStartUnsaid,
  WithoutFloor,
  WithVotesConfirmedFromMemory,
  WithVotesSeenAtOnce,
} from './without.ts';

describe('a vote that is sent before it is on disk (rule P1)', () => {
  /** m1 asks for votes while no disk writes. Then all voters crash, and m2 joins. */
  function tokensOf(options: StageOptions): readonly string[] {
    const stage = new Stage(options).startVoters().run(500);
    for (const voter of ['v1', 'v2', 'v3']) stage.holdDisk(voter);
    stage.startMembers('m1').run(300).kill('m1');
    for (const voter of ['v1', 'v2', 'v3']) stage.kill(voter);
    return stage.startVoters().startMembers('m2').run(1_000).events;
  }

  test.each([
    ['is given again in the same term', WithVotesSeenAtOnce],
    ['likewise when only a repeated request does not wait', WithVotesConfirmedFromMemory],
  ])('%s', (_name, Twin) => {
    expect(tokensOf({ makeVoter: (start) => new Twin(start) })).toEqual(['m1 leads 1001', 'm2 leads 1001']);
  });

  test('a vote that waits for the disk makes no second leader', () => {
    expect(tokensOf({})).toEqual(['m2 leads 1001']);
  });
});

describe('an election that is forgotten without a floor (rule P2)', () => {
  /** m1 leads and leaves. Nobody wants the election for a while, and then m2 joins. */
  function tokensOf(options: StageOptions): readonly string[] {
    const stage = new Stage({ ...options, settings: { forgetAfterMs: 1_000 } })
      .startVoters()
      .startMembers('m1')
      .run(700);
    return stage.tell('m1', { kind: 'leave', election: ELECTION }).run(3_000).startMembers('m2').run(500).events;
  }

  test('begins with its old terms again', () => {
    expect(tokensOf({ makeVoter: (start) => new WithoutFloor(start) })).toEqual([
      'm1 leads 1001',
      'm1 lost 1001: gaveUp',
      'm2 leads 1001',
    ]);
  });

  test('with a floor it goes on', () => {
    expect(tokensOf({})).toEqual(['m1 leads 1001', 'm1 lost 1001: gaveUp', 'm2 leads 1002']);
  });
});

describe('votes and grants that belong to names (rule P3)', () => {
  /** A leader is cut off, and a second process with its name starts. */
  function overlapsOf(options: StageOptions): readonly string[] {
    const stage = new Stage(options).startVoters().startMembers('one').run(510);
    expect(stage.leaders()).toEqual(['one']);
    for (const voter of ['v1', 'v2', 'v3']) stage.cut('one', voter);
    return stage.startMembers('other').run(1_000).overlaps;
  }

  test('are taken from a leader by another process with its name', () => {
    const makeMember: StageOptions['makeMember'] = (start) => new MemberRules({ ...start, session: 7 });
    expect(overlapsOf({ makeMember })).toContain('one and other');
  });

  test('votes and grants that belong to sessions are kept', () => {
    expect(overlapsOf({})).toEqual([]);
  });
});

describe('a first start that needs only a majority (rule P9)', () => {
  /** v3 hears only v1, by one early message. v1 and v2 elect m1. Then v1 stops, and v2 loses its directory. */
  function tokensOf(options: StageOptions): readonly string[] {
    const stage = new Stage({ ...options, hasBegun: false }).cut('v1', 'v3').cut('v2', 'v3');
    stage.startVoters().startMembers('m1').run(1_000).kill('m1').kill('v1').kill('v2').heal();
    stage.loseDisk('v2').startVoters('v2').repeat('v1', 'v2', 0).repeat('v1', 'v3', 0);
    return stage.startMembers('m2').run(2_000).events;
  }

  test('happens twice, with different voters', () => {
    expect(tokensOf({ makeVoter: (start) => new WithFirstStartByMajority(start) })).toEqual([
      'm1 leads 1001',
      'm2 leads 1001',
    ]);
  });

  test('a first start that needs all voters does not', () => {
    expect(tokensOf({})).toEqual([]);
  });
});

describe('bootstrapped voters that do not tell the others (rule P9)', () => {
  /**
   * v3 does not hear that the others have written the list, and v1 loses its directory. So v2 and v3 could be a
   * majority.
   */
  function leadersOf(options: StageOptions): readonly string[] {
    const stage = new Stage({ ...options, hasBegun: false }).startVoters().run(1.5).kill('v3').run(100);
    return stage.kill('v1').loseDisk('v1').startVoters('v1', 'v3').startMembers('m1').run(3_000).leaders();
  }

  test('leave the last one out for good', () => {
    expect(leadersOf({ makeVoter: (start) => new WithFirstStartUnsaid(start) })).toEqual([]);
  });

  test('voters that tell it take it with them', () => {
    expect(leadersOf({})).toEqual(['m1']);
  });
});
