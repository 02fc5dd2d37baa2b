// Twins for rule P6 (both sides know the same): each of its protections, taken away. The same story without the change
// does no harm.
import { describe, expect, test } from 'vitest';
import { ELECTION, Stage, type StageOptions } from '../stage.ts';
import {
  WithClaimsOfAnyEpoch,
  WithEndlessCandidacies,
  WithGivingUpSaidOnce,
  WithOldAnswersTaken,
  WithOldFramesTaken,
  WithoutMending,
} from './without.ts';

describe('a candidacy without an end', () => {
  /** v3 is dead, and each of the other two votes for a different candidate. */
  function leadersOf(options: StageOptions): number {
    const stage = new Stage(options).startVoters('v1', 'v2').startMembers('m1', 'm2').run(480);
    for (const [member, voter] of [
      ['m1', 'v1'],
      ['m1', 'v2'],
      ['m2', 'v1'],
      ['m2', 'v2'],
    ] as const)
      stage.hold(member, voter);
    stage.run(150).release('m1', 'v1').release('m2', 'v2').run(5).release('m1', 'v2').release('m2', 'v1');
    expect([stage.standsBy('v1'), stage.standsBy('v2')]).toEqual(['m1', 'm2']);
    return stage.run(10_000).leaders().length;
  }

  test('leaves an election without a leader for good', () => {
    expect(leadersOf({ makeMember: (start) => new WithEndlessCandidacies(start) })).toBe(0);
  });

  test('one that ends frees the voters', () => {
    expect(leadersOf({})).toBe(1);
  });
});

describe('a voter that has voted in a newer term, for a member that lost', () => {
  const followedBy = (options: StageOptions) =>
    new Stage(options)
      .hasVoted('v3', 1_005)
      .startVoters('v1', 'v2')
      .startMembers('m1')
      .run(700)
      .startVoters('v3')
      .run(10_000)
      .standsBy('v3');

  test('is missing for good if it grants no lease to a leader of an older term', () => {
    expect(followedBy({ makeVoter: (start) => new WithoutMending(start) })).toBeUndefined();
  });

  test('comes back to the leader', () => {
    expect(followedBy({})).toBe('m1');
  });
});

describe('a leadership that was given up', () => {
  /** m1 steps down, and v3 does not hear it. m2 leads. */
  function followedBy(options: StageOptions): string | undefined {
    const stage = new Stage(options).startVoters().startMembers('m1').run(700).startMembers('m2').run(300);
    stage.cut('m1', 'v3').tell('m1', { kind: 'leave', election: ELECTION }).run(50).heal().run(10_000);
    expect(stage.leaders()).toEqual(['m2']);
    return stage.standsBy('v3');
  }

  test('binds a voter for good if the member sends it only once', () => {
    expect(followedBy({ makeMember: (start) => new WithGivingUpSaidOnce(start) })).toBe('m1');
  });

  test('binds nobody if the member repeats it until it is acknowledged', () => {
    expect(followedBy({})).toBe('m2');
  });
});

describe('a heartbeat that was overtaken', () => {
  /** m1 leads and steps down. Then an old frame arrives again, in which it still led. */
  function followedBy(options: StageOptions): string | undefined {
    const stage = new Stage(options).startVoters().startMembers('m1').run(520);
    const leading = stage.run(100).countSent('m1', 'v3');
    expect(stage.leaders()).toEqual(['m1']);
    stage.tell('m1', { kind: 'leave', election: ELECTION }).run(50);
    for (let index = 0; index < leading; index++) stage.repeat('m1', 'v3', index);
    return stage.run(300).startMembers('m2').run(10_000).standsBy('v3');
  }

  test('binds a voter for good if its claims are taken', () => {
    expect(followedBy({ makeVoter: (start) => new WithOldFramesTaken(start) })).toBe('m1');
  });

  test('binds nobody if they are not', () => {
    expect(followedBy({})).toBe('m2');
  });
});

describe('a heartbeat from before a restart of the voter', () => {
  /** m1 leads and gives up, and all voters know it. v3 restarts, and its first frame is an old one, in which m1 led. */
  function followedBy(options: StageOptions): string | undefined {
    const stage = new Stage(options).startVoters().startMembers('m1').run(620);
    expect(stage.leaders()).toEqual(['m1']);
    const leading = stage.countSent('m1', 'v3');
    stage.tell('m1', { kind: 'leave', election: ELECTION }).run(50);
    stage.kill('v3').cut('m1', 'v3').startVoters('v3').run(600);
    for (let index = 0; index < leading; index++) stage.repeat('m1', 'v3', index);
    return stage.heal().run(300).startMembers('m2').run(10_000).standsBy('v3');
  }

  test('binds the voter for good if its claims are taken', () => {
    expect(followedBy({ makeVoter: (start) => new WithClaimsOfAnyEpoch(start) })).toBe('m1');
  });

  test('binds nobody if they are not, since it names another epoch', () => {
    expect(followedBy({})).toBe('m2');
  });
});

describe('an answer that was overtaken', () => {
  /**
   * Only two voters are left, and one of them has restarted before. An answer from before its restart arrives. Then
   * three frames to that voter are lost, and its answer to the fourth comes just in time.
   */
  function eventsOf(options: StageOptions): readonly string[] {
    const stage = new Stage(options).startVoters().startMembers('m1').run(700);
    const old = stage.countSent('v1', 'm1') - 1;
    stage.kill('v1').startVoters('v1').run(2_000).kill('v3');
    const frames = stage.countSent('m1', 'v1');
    while (stage.countSent('m1', 'v1') === frames) stage.run(1);
    stage.run(5).repeat('v1', 'm1', old).cut('m1', 'v1').run(350).heal().hold('v1', 'm1').run(94);
    return stage.release('v1', 'm1').run(10).events;
  }

  test('makes the leader ask for the election again, and so lose it, if it is taken', () => {
    const events = eventsOf({ makeMember: (start) => new WithOldAnswersTaken(start) });
    expect(events).toContain('m1 lost 1001: leaseExpired');
  });

  test('changes nothing if it is not', () => {
    expect(eventsOf({})).toEqual(['m1 leads 1001']);
  });
});
