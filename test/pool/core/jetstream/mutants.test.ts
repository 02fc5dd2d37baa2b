// Twins for the rules of docs/internals/pools.md: each protection, taken away. The same story does no harm otherwise.
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Fitness } from '../../../../src/pool/core/fitness.ts';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { BucketStage, ELECTION } from './stage.ts';
import * as without from './without.ts';
import type { MakeBucketMember } from './world/bucket-machine.ts';
import { BucketWorld } from './world/bucket-world.ts';

/** m1 leads, m2 waits, and nothing else happens. */
function ledByM1(makeMember?: MakeBucketMember): BucketStage {
  const stage = new BucketStage({ ...(makeMember && { makeMember }) }).start('m1').run(20).start('m2').run(5_000);
  expect(stage.leaders()).toEqual(['m1']);
  return stage;
}

const OVERLAP = /one leader at any instant: m1 and m2/;

describe('two lead at one instant', () => {
  const stories: readonly {
    readonly harm: string;
    readonly Twin: new (...start: Parameters<MakeBucketMember>) => ReturnType<MakeBucketMember>;
    readonly tell: (makeMember?: MakeBucketMember) => BucketStage;
  }[] = [
    {
      harm: 'when a lease counts from when the renewal was confirmed (rule J2)',
      Twin: without.WithLeaseFromConfirmation,
      tell: (makeMember) => {
        const stage = ledByM1(makeMember);
        // The next renewal is due soon after this.
        stage.run(stage.promiseMs * 0.4).links.hold('bucket', 'm1');
        stage.run(stage.promiseMs * 0.6).links.cut('m1', 'bucket');
        stage.links.release('bucket', 'm1');
        return stage.run(5_000);
      },
    },
    {
      harm: 'when a session is ended before its promise is over (rule J3)',
      Twin: without.WithImpatience,
      tell: (makeMember) => {
        const stage = ledByM1(makeMember);
        stage.links.cut('m1', 'bucket');
        return stage.run(5_000);
      },
    },
    {
      harm: 'when all sessions are taken to have one promise (rule J3)',
      Twin: without.WithOwnPromiseForAll,
      tell: (makeMember) => {
        const stage = new BucketStage({ ...(makeMember && { makeMember }) }).start('m1').run(20).startWith('m2', 500);
        stage.run(5_000).links.cut('m1', 'bucket');
        return stage.run(5_000);
      },
    },
    {
      harm: 'when an election is taken over from a session that is not over (rule J4)',
      Twin: without.WithoutEndingSessions,
      tell: (makeMember) => {
        const stage = ledByM1(makeMember);
        // The leader goes on renewing its session. The two members do not hear each other.
        stage.links.cut('m1', 'm2');
        stage.links.cut('m2', 'm1');
        return stage.run(10_000);
      },
    },
    {
      harm: 'when a lease is kept after the election was released (rule J6)',
      Twin: without.WithLeaseKeptAfterRelease,
      tell: (makeMember) => ledByM1(makeMember).tell('m1', { kind: 'stepDown', election: ELECTION }).run(5_000),
    },
  ];

  test.each(stories)('$harm', ({ Twin, tell }) => {
    expect(tell((start) => new Twin(start)).violation).toMatch(OVERLAP);
    expect(tell().violation).toBeUndefined();
  });

  test('when a session counts as over whose key is still to come (rule J4)', () => {
    const makeMember: MakeBucketMember = (start) => new without.WithMissingSessionsOver(start);
    let violation: string | undefined;
    for (let seed = 1; violation === undefined && seed <= 100; seed++) {
      violation = new BucketWorld({ seed, makeMember }).run().violation;
    }
    // The token of the second leader may be the smaller one, and the first may notice it.
    expect(violation).toMatch(/one leader at any instant|tokens rise|SECOND_LEADER/);
  });
});

describe('servers that lose what they had confirmed (rule J8)', () => {
  /** m1 dies, m2 takes over, and the bucket goes back to its former state. Then m2 dies as well. */
  function tokensOf(makeMember?: MakeBucketMember): readonly number[] {
    const stage = ledByM1(makeMember).kill('m1').run(5_000).start('m3').run(1_000);
    const token = stage.machine('m2').token(ELECTION);
    stage.bucket.forget(8_000);
    stage.kill('m2').untilLedByOther('m2');
    return [token ?? 0, stage.machine('m3').token(ELECTION) ?? 0];
  }

  test('give out smaller tokens when these are counted', () => {
    const [before = 0, after = 0] = tokensOf((start) => new without.WithCountedTokens(start));
    expect(after).toBeLessThanOrEqual(before);
  });

  test('and greater ones when the wall clock has a part in them', () => {
    const [before = 0, after = 0] = tokensOf();
    expect(after).toBeGreaterThan(before);
  });
});

describe('nobody leads', () => {
  test('when renewals count as signs of life although the bucket never gets them (rule J3)', () => {
    // A member without rule J15, as in a mixed pool, keeps renewing while the bucket is silent.
    const lapse = vi.spyOn(Fitness.prototype, 'lapse').mockReturnValue();
    onTestFinished(() => lapse.mockRestore());
    const tell = (makeMember?: MakeBucketMember) => {
      const stage = ledByM1(makeMember);
      stage.links.cut('m1', 'bucket');
      return stage.run(20_000).leaders();
    };
    expect(tell((start) => new without.WithAttemptsAsSignsOfLife(start))).toEqual([]);
    expect(tell()).toEqual(['m2']);
  });

  test('when a claim is forgotten that counts later (rule J5)', () => {
    const other = parseElectionName('weekly');
    const tell = (makeMember?: MakeBucketMember) => {
      const elections = [ELECTION, other];
      const stage = new BucketStage({ elections, ...(makeMember && { makeMember }) }).start('m1').run(50).start('m2');
      // m2 leads one election, so that its session lives. It leaves the other one while its claim is under way.
      stage.run(5_000).tell('m1', { kind: 'stepDown', election: other }).run(50);
      stage.links.hold('m2', 'bucket');
      stage.tell('m1', { kind: 'stepDown', election: ELECTION }).run(50).kill('m1');
      stage.tell('m2', { kind: 'leave', election: ELECTION }).run(1_500);
      stage.links.release('m2', 'bucket');
      stage.run(50).machine('m1').start();
      expect(stage.run(20_000).leaders(other)).toEqual(['m2']);
      return stage.leaders();
    };
    expect(tell((start) => new without.WithForgottenClaims(start))).toEqual([]);
    expect(tell()).toEqual(['m1']);
  });
});
