// Rules P11 and J10 (limits): a limit counts only what is in use, and what it has rejected gets its turn later.
import { describe, expect, test } from 'vitest';
import { parsePoolName } from '../../../../src/pool/core/ids.ts';
import { MemberRules } from '../../../../src/pool/core/member/member-rules.ts';
import type { MemberInput, MemberOutcome } from '../../../../src/pool/core/member-io.ts';
import { MAX_CLAIMS } from '../../../../src/pool/core/messages.ts';
import { BucketStage } from '../jetstream/stage.ts';
import { WithoutLeavesForSuspendedVoters } from '../mutants/without.ts';
import { ELECTION, Stage, type StageOptions } from '../stage.ts';
import { BEGIN, election, frame, VoterSubject } from '../subjects.ts';

const jobs = (from: number, count: number) =>
  Array.from({ length: count }, (_, index) => election(`job-${from + index}`));

/** Lets m1 take part in each of these elections for 20 ms, ten at a time. */
function runJobs(stage: Stage, from: number, count: number): Stage {
  for (let first = from; first < from + count; first += 10) {
    for (const job of jobs(first, 10)) stage.tell('m1', { kind: 'join', election: job });
    stage.run(20);
    for (const job of jobs(first, 10)) stage.tell('m1', { kind: 'leave', election: job });
  }
  return stage;
}

const electionsOf = (stage: Stage, voter: string) =>
  stage
    .voter(voter)
    ?.status(stage.nowMs)
    .pools.flatMap(({ elections }) => elections.map((each) => each.election));

describe('elections that a member has left', () => {
  test('neither count nor fill its heartbeats while a voter is down', () => {
    let claims = 0;
    class Observed extends MemberRules {
      override handle(input: MemberInput): MemberOutcome {
        const outcome = super.handle(input);
        for (const effect of outcome.effects) if (effect.kind === 'broadcast') claims = effect.frame.claims.length;
        return outcome;
      }
    }
    const stage = new Stage({ makeMember: (start) => new Observed(start) }).startVoters().startMembers('m1').run(700);
    runJobs(stage.kill('v3'), 0, MAX_CLAIMS);
    stage.tell('m1', { kind: 'join', election: election('next') }).run(1_000);
    expect([stage.ledBy('m1'), stage.reports, claims]).toEqual([[ELECTION, 'next'], [], 0]);
    stage.startVoters('v3').run(1_000);
    expect([electionsOf(stage, 'v3'), stage.standsBy('v3')]).toEqual([[ELECTION, 'next'], 'm1']);
  });

  /** v3 receives the heartbeats of m1, which gets no response. v3 misses those in which m1 leaves its first election. */
  function keptByCutOffVoter(options: StageOptions) {
    const stage = new Stage(options).startVoters().startMembers('m1').run(700).cut('v3', 'm1');
    runJobs(stage, 0, 300).run(1_500);
    stage.tell('m1', { kind: 'join', election: election('brief') }).run(200);
    stage.cut('m1', 'v3');
    for (const left of [ELECTION, election('brief')]) stage.tell('m1', { kind: 'leave', election: left });
    stage.tell('m1', { kind: 'join', election: election('next') });
    return electionsOf(stage.run(100).heal().run(2_000), 'v3');
  }

  test('are released by a voter that was only cut off', () => {
    expect(keptByCutOffVoter({})).toEqual(['next']);
  });

  test('mutant: stay granted for good if the member does not keep their leaves for that voter', () => {
    const makeMember: StageOptions['makeMember'] = (start) => new WithoutLeavesForSuspendedVoters(start);
    expect(keptByCutOffVoter({ makeMember })).toContain(ELECTION);
  });

  test('do not count on JetStream while the bucket is unreachable', () => {
    const stage = new BucketStage().start('m1').run(1_000);
    stage.links.cut('m1', 'bucket');
    for (const job of jobs(0, MAX_CLAIMS)) {
      stage.tell('m1', { kind: 'join', election: job }).tell('m1', { kind: 'leave', election: job });
    }
    stage.tell('m1', { kind: 'join', election: election('next') });
    stage.links.mend('m1', 'bucket');
    expect([stage.run(5_000).leaders(election('next')), stage.violation]).toEqual([['m1'], undefined]);
  });
});

describe('an election that maxElections has rejected', () => {
  const other = election('other');

  test('is retried with the regular heartbeats, and gets a leader once there is room', () => {
    const stage = new Stage({ settings: { maxElections: 1 } }).startVoters().startMembers('m1').run(700);
    stage.tell('m1', { kind: 'join', election: other }).run(10);
    const sent = stage.countSent('m1', 'v1');
    expect(stage.run(1_000).countSent('m1', 'v1') - sent).toBe(10);
    expect([stage.ledBy('m1'), stage.reports]).toEqual([[ELECTION], ['m1: POOL_FULL']]);
    stage.tell('m1', { kind: 'leave', election: ELECTION }).run(1_000);
    expect(stage.ledBy('m1')).toEqual([other]);
  });

  test('gets the grant of the one voter that had no room', () => {
    const stage = new Stage().startVoters('v1', 'v2').configure({ maxElections: 1 }).startVoters('v3');
    stage.startMembers('m1').tell('m1', { kind: 'join', election: other }).run(1_000);
    expect([stage.ledBy('m1'), electionsOf(stage, 'v3')]).toEqual([[ELECTION, other], [ELECTION]]);
    stage.tell('m1', { kind: 'leave', election: ELECTION }).run(1_000);
    const [pool] = stage.voter('v3')?.status(stage.nowMs).pools ?? [];
    expect(pool?.elections).toMatchObject([{ election: other, standsBy: { member: 'm1', leads: true } }]);
  });
});

describe('beside more shards than one round of invitations, which nobody can take', () => {
  const drained = { group: election('drained'), shards: 1_100, isDraining: true };
  const tenant = { group: election('tenant'), shards: 1, names: ['acme'] };
  const acme = election('tenant.acme');

  function leadingAcme(): Stage {
    const stage = new Stage({ voters: ['v1'] }).startVoters().startMembers('m1');
    for (const group of [drained, tenant]) stage.tell('m1', { kind: 'joinGroup', group });
    expect(stage.run(2_000).ledBy('m1')).toContain(acme);
    return stage;
  }

  test('a shard that is handed over gets a leader', () => {
    const stage = leadingAcme().startMembers('m2').tell('m2', { kind: 'joinGroup', group: tenant }).run(500);
    expect(stage.tell('m1', { kind: 'stepDown', election: acme }).run(500).ledBy('m2')).toEqual([acme]);
  });

  test('a shard that nobody could take either gets a leader once somebody can', () => {
    const stage = leadingAcme();
    stage.tell('m1', { kind: 'joinGroup', group: { ...tenant, isDraining: true } }).run(1_000);
    expect(stage.ledBy('m1')).not.toContain(acme);
    expect(stage.tell('m1', { kind: 'joinGroup', group: tenant }).run(500).ledBy('m1')).toContain(acme);
  });
});

test('a voter reports the first pool for which it has no room', () => {
  const pools = Array.from({ length: 10_000 }, (_, index) => parsePoolName(`pool-${index}`));
  const subject = new VoterSubject({ records: pools.map((pool) => ({ kind: 'floor', pool, floor: BEGIN + 1 })) });
  expect(subject.hears(frame(1, 1))).toMatchObject([{ kind: 'report', code: 'POOL_FULL' }]);
  expect(subject.hears(frame(1, 2))).toEqual([]);
  expect(subject.hears(frame(2, 1), pools[0])).toMatchObject([{ kind: 'answer' }]);
});
