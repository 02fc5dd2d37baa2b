// Rules J11 to J13 of docs/internals/pools.md in simulated time: a bucket that is lost, and a pool with two buckets.
// Each rule has a mutant that shows the harm without it.
import { describe, expect, test } from 'vitest';
import { BucketStage, ELECTION } from './stage.ts';
import * as without from './without.ts';
import { BucketWorld } from './world/bucket-world.ts';

const OVERLAP = /one leader at any instant/;
const as = (Twin) => (Twin === undefined ? {} : { makeMember: (start) => new Twin(start) });

describe('a lost bucket', () => {
  /** m1 leads, and has just renewed its lease. */
  function ledByM1(Twin, promiseMs = 3_000) {
    const stage = new BucketStage({ ...as(Twin), mayReport: ['BUCKET_RECREATED'] });
    stage.startWith('m1', promiseMs).run(100);
    expect(stage.leaders()).toEqual(['m1']);
    return stage;
  }

  /** m1 notices nothing, and nobody hears it. */
  function isolateM1(stage) {
    for (const other of ['bucket', 'm2']) stage.links.cut('m1', other);
    stage.links.cut('m2', 'm1');
  }

  test('is reported once by each member, and one of them leads again within twice promiseMs', () => {
    const stage = ledByM1().start('m2', 'm3').run(5_000);
    const token = stage.machine('m1').token(ELECTION);
    stage.bucket.lose(0);
    expect(stage.run(3_000).leaders()).toEqual([]);
    const [leader] = stage.run(3_000).leaders();
    expect(stage.machine(leader).token(ELECTION)).toBeGreaterThan(token);
    expect(stage.run(30_000).leaders()).toEqual([leader]);
    for (const name of ['m1', 'm2', 'm3']) expect(stage.machine(name).reported).toEqual(['BUCKET_RECREATED']);
    expect(stage.violation).toBeUndefined();
  });

  test('gives a greater token to a member whose clock is behind that of the former leader', () => {
    const stage = ledByM1().start('m2').run(1_000);
    stage.machine('m2').stepWallClock(-3_600_000);
    stage.kill('m1').bucket.lose(0);
    stage.untilLedByOther('m1');
    // The invariants include that tokens rise.
    expect(stage.violation).toBeUndefined();
  });

  test('cannot be told from a first start, so a new pool elects after promiseMs', () => {
    const stage = new BucketStage({ isNew: true }).start('m1', 'm2');
    expect(stage.run(2_990).leaders()).toEqual([]);
    expect(stage.run(100).leaders()).toHaveLength(1);
  });

  test.each([
    ['that was running', (stage) => stage.start('m2').run(1_700)],
    ['that starts afterwards', (stage) => stage.run(1_700)],
  ])('is used by a member %s only when the old lease is over; mutant: without the wait, two lead', (_, before) => {
    const tell = (Twin) => {
      const stage = before(ledByM1(Twin)).run(50);
      isolateM1(stage);
      stage.bucket.lose(0);
      if (!stage.has('m2')) stage.start('m2');
      expect(stage.run(10_000).leaders()).toEqual(['m2']);
      return stage.violation;
    };
    expect(tell(without.WithoutWaitInNewBucket)).toMatch(OVERLAP);
    expect(tell()).toBeUndefined();
  });

  test('is waited out for the longest known promiseMs; mutant: with its own, two lead', () => {
    const tell = (Twin) => {
      const stage = ledByM1(Twin, 12_000).start('m2').run(1_000);
      isolateM1(stage);
      stage.bucket.lose(0);
      expect(stage.run(20_000).leaders()).toEqual(['m2']);
      return stage.violation;
    };
    expect(tell(without.WithOwnPromiseInNewBucket)).toMatch(OVERLAP);
    expect(tell()).toBeUndefined();
  });

  test('elects no member that has not noticed the loss; mutant: without reading the id after a claim, two lead', () => {
    const tell = (Twin) => {
      const stage = ledByM1(Twin).start('m2').run(100).tell('m2', { kind: 'leave', election: ELECTION }).run(100);
      isolateM1(stage);
      stage.bucket.lose(0);
      expect(stage.tell('m2', { kind: 'join', election: ELECTION }).run(10_000).leaders()).toEqual(['m2']);
      return stage.violation;
    };
    expect(tell(without.WithUnverifiedClaims)).toMatch(OVERLAP);
    expect(tell()).toBeUndefined();
  });

  test('ends the lease of a member that cannot read the id; mutant: otherwise it leads in both buckets', () => {
    const tell = (Twin) => {
      const stage = ledByM1(Twin);
      // Its renewals go on succeeding, as they would if its key had the same revision in the new bucket by chance.
      const take = stage.bucket.take.bind(stage.bucket);
      stage.bucket.take = (action, ...rest) => action.kind !== 'readIdentity' && take(action, ...rest);
      return stage.run(3_000).leaders();
    };
    expect(tell(without.WithIdentityForEver)).toEqual(['m1']);
    expect(tell()).toEqual([]);
  });

  test('is not reported as a second leader when a member that has not noticed it claims the empty key', () => {
    const stage = ledByM1().start('m2').run(100).tell('m2', { kind: 'leave', election: ELECTION }).run(100);
    stage.bucket.lose(0);
    stage.links.hold('m2', 'm1');
    stage.tell('m2', { kind: 'join', election: ELECTION }).run(50).links.release('m2', 'm1');
    expect(stage.run(10_000).leaders()).toHaveLength(1);
    expect(stage.violation).toBeUndefined();
  });

  test('mutant: the simulated worlds find two leaders without the wait', () => {
    let violation: string | undefined;
    for (let seed = 3; !OVERLAP.test(violation ?? '') && seed <= 90; seed += 3) {
      violation = new BucketWorld({ seed, ...as(without.WithoutWaitInNewBucket) }).run().violation;
    }
    expect(violation).toMatch(OVERLAP);
  });
});

describe('two buckets', () => {
  const OLDER = { id: 2, createdMs: -1 };
  const NEWER = { id: 2, createdMs: 1 };
  const ledAtHub = (Twin) => new BucketStage({ ...as(Twin), mayReport: ['BUCKET_DIFFERS'] }).start('hub').run(100);

  test.each([
    ['an empty', undefined],
    ['a newer', NEWER],
    ['an older', OLDER],
  ])('a member with %s bucket leaves the leader alone, and both say why; mutant: both lead', (_, identity) => {
    const tell = (Twin) => {
      const stage = ledAtHub(Twin);
      return stage.startWith('edge', 3_000, stage.addBucket(identity)).run(20_000);
    };
    const stage = tell();
    expect([stage.leaders(), stage.violation]).toEqual([['hub'], undefined]);
    for (const name of ['hub', 'edge']) expect(stage.machine(name).reported).toEqual(['BUCKET_DIFFERS']);
    expect(tell(without.WithOtherBucketsIgnored).leaders()).toEqual(['hub', 'edge']);
  });

  test.each([
    ['hub', NEWER],
    ['edge', OLDER],
  ])('both lead while they are partitioned; then only %s does, whose bucket is older', (winner, identity) => {
    const stage = ledAtHub();
    stage.links.cut('hub', 'edge');
    stage.links.cut('edge', 'hub');
    expect(stage.startWith('edge', 3_000, stage.addBucket(identity)).run(5_000).leaders()).toEqual(['hub', 'edge']);
    stage.links.mend('hub', 'edge');
    stage.links.mend('edge', 'hub');
    expect(stage.run(2_000).leaders()).toEqual([winner]);
    expect(stage.run(20_000).leaders()).toEqual([winner]);
  });

  test('a release in the other bucket does not depose the leader', () => {
    const stage = ledAtHub();
    const record = { session: 7, member: 'edge', term: 2e12, promiseMs: 3_000, isFree: false, bucket: 2 };
    const elections = [{ election: ELECTION, revision: 99, record }];
    stage.tell('hub', { kind: 'notice', notice: { kind: 'released', elections } }).run(10);
    expect([stage.leaders(), stage.violation]).toEqual([['hub'], undefined]);
  });

  test('the blocked member campaigns once the other one has gone', () => {
    const stage = ledAtHub();
    stage.startWith('edge', 3_000, stage.addBucket(NEWER)).run(10_000).kill('hub');
    expect(stage.untilLedByOther('hub')).toBeLessThan(8_000);
    expect(stage.violation).toBeUndefined();
  });
});

// Their keys named a session of the lost bucket, whose late renewals were taken for ones that the new bucket had confirmed.
test.each([14_070, 15_003])(
  'a claim for a lost bucket that lands in the new one does not block it (seed %i)',
  (seed) => {
    expect(new BucketWorld({ seed }).run().violation).toBeUndefined();
  },
);
