// A leader of many elections misses the claim for a purged key (docs/internals/pools.md, rule J14).
import { expect, test, vi } from 'vitest';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { BucketStage } from './stage.ts';
import { WithoutRereading } from './without.ts';

const elections = Array.from({ length: 40 }, (_, at) => parseElectionName(`e${at}`));
const purged = elections.at(-1);

/** m1 leads everything, and then m2 takes the purged key. The link from m2 to m1 is left cut. */
function withTwoLeaders(makeMember) {
  const stage = new BucketStage({ elections, makeMember }).start('m1').run(2_000);
  stage.links.cut('m2', 'm1');
  stage.bucket.purge({ kind: 'readElection', election: purged });
  expect(stage.start('m2').run(1_000).leaders(purged)).toEqual(['m1', 'm2']);
  return stage;
}

test.each([
  ['a reconnect', (stage) => stage.tell('m1', { kind: 'missed' })],
  ["a gap in another member's renewals", (stage) => stage.links.mend('m2', 'm1')],
  ['a single lost request', (stage) => vi.spyOn(stage.bucket, 'take').mockImplementationOnce(() => undefined)],
])('%s ends the overlap, which goes on in a mutant that does not reread', (_sign, giveSign) => {
  const [real, mutant] = [withTwoLeaders(), withTwoLeaders((start) => new WithoutRereading(start))];
  for (const stage of [real, mutant]) giveSign(stage);
  expect(real.run(real.promiseMs).shares('m1', 'm2')).toEqual([39, 1]);
  expect(real.machine('m1').reported).toEqual(['SECOND_LEADER']);
  expect(mutant.run(20_000).leaders(purged)).toEqual(['m1', 'm2']);
});

test('after a reconnect, a member takes an election whose release it has missed', () => {
  const stage = new BucketStage({ elections }).start('m1').run(100).start('m2').run(100);
  stage.links.cut('m1', 'm2');
  stage.tell('m1', { kind: 'leave', election: purged }).run(1_000).links.mend('m1', 'm2');
  expect(stage.run(3_000).leaders(purged)).toEqual([]);
  expect(stage.tell('m2', { kind: 'missed' }).run(100).leaders(purged)).toEqual(['m2']);
});

test('a leader reads one key per renewal at rest, and each key once per renewal while its connection flaps', () => {
  const stage = new BucketStage({ elections }).start('m1').run(100);
  const take = vi.spyOn(stage.bucket, 'take');
  const reads = () => take.mock.calls.filter(([{ kind }]) => kind === 'readElection').length;
  stage.run(3_600);
  expect(reads()).toBe(2);
  for (let flap = 0; flap < 36; flap++) stage.tell('m1', { kind: 'missed' }).run(100);
  expect([reads(), stage.shares('m1')]).toEqual([4 + 2 * elections.length, [elections.length]]);
});
