// Rule J1 (session): a longer promiseMs rides out a longer outage of the bucket, whenever that begins.
import { expect, test } from 'vitest';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { BucketStage } from './stage.ts';

const GROUP = { group: parseElectionName('shard'), shards: 4 };

test.each([
  { promiseMs: 3_000, outageMs: 500 },
  { promiseMs: 6_000, outageMs: 2_600 },
  { promiseMs: 12_000, outageMs: 8_000 },
  { promiseMs: 15_000, outageMs: 10_700 },
  { promiseMs: 60_000, outageMs: 51_200 },
])('with a promiseMs of $promiseMs, no leadership ends in an outage of $outageMs ms', ({ promiseMs, outageMs }) => {
  for (let phase = 0; phase < 1; phase += 1 / 13) {
    const stage = new BucketStage({ promiseMs, group: GROUP }).start('m1', 'm2').run(promiseMs * (2 + phase));
    stage.bucket.goDown(outageMs);
    const isDisturbed = () => stage.shares('m1', 'm2').some((share) => share !== 2);
    stage.timeline.runUntil(stage.timeline.nowMs + outageMs + promiseMs, isDisturbed);
    expect(stage.shares('m1', 'm2')).toEqual([2, 2]);
    expect(stage.violation).toBeUndefined();
  }
});

test.each([12_000, 60_000, 600_000])(
  'with a promiseMs of %i, a lost leader is replaced within that time',
  (promiseMs) => {
    const start = () =>
      new BucketStage({ promiseMs })
        .start('m1')
        .run(20)
        .start('m2')
        .run(promiseMs * 1.3);
    const [killed, cutOff] = [start().kill('m1'), start()];
    // m2 still sees all the renewals that the bucket does not get.
    cutOff.links.cut('m1', 'bucket');
    for (const stage of [killed, cutOff]) {
      expect(stage.run(promiseMs + 20).leaders()).toEqual(['m2']);
      expect(stage.violation).toBeUndefined();
    }
  },
);
