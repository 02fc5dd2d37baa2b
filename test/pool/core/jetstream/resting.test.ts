// Rule J10 (limits) of docs/internals/pools.md: quiet elections rest, and stored writes need no read.
import { expect, test, vi } from 'vitest';
import { parseNodeId } from '../../../../src/base/names.ts';
import { parseElectionName } from '../../../../src/pool/core/ids.ts';
import { Agenda } from '../../../../src/pool/core/jetstream/agenda.ts';
import { BucketMemberRules } from '../../../../src/pool/core/jetstream/bucket-member-rules.ts';
import { electionOf } from '../../../../src/pool/core/shards.ts';
import { BucketStage, ELECTION } from './stage.ts';
import { BucketWorld } from './world/bucket-world.ts';
import { comparedWithFullScans, withAgenda } from './world/full-scan.ts';

const group = parseElectionName('shard');

test.each([60, 600])('an idle member visits one of %i shards in each renewal interval', (shards) => {
  const makeMember = (start) => new BucketMemberRules(start);
  const stage = new BucketStage({ group: { group, shards }, makeMember }).start('m1', 'm2', 'm3').run(10_000);
  expect(stage.shares('m1', 'm2', 'm3')).toEqual([shards / 3, shards / 3, shards / 3]);
  using visits = vi.spyOn(Agenda.prototype, 'rest');
  using due = vi.spyOn(Agenda.prototype, 'due');
  stage.run(18_000);
  expect(Math.max(...due.mock.results.map(({ value }) => value.length))).toBe(1);
  expect(visits.mock.calls.length).toBeLessThanOrEqual(3 * 10);
});

test.each(['wake', 'wakeAll'])('mutant: the comparison with full scans finds an agenda without %s', (method) => {
  class Forgetful extends Agenda {}
  Forgetful.prototype[method] = () => undefined;
  const differences = [];
  const makeMember = (start) => comparedWithFullScans(start, (text) => differences.push(text), withAgenda(Forgetful));
  new BucketWorld({ seed: 1, shards: 12, makeMember }).run();
  expect(differences).not.toEqual([]);
});

test('with revisions, members learn the holders of shards without reading the keys again', () => {
  const election = electionOf(group, 89);
  function countReads(isTransactional: boolean): number {
    const stage = new BucketStage({ group: { group, shards: 90 }, isTransactional })
      .start('m1', 'm2', 'm3')
      .run(10_000);
    const [former] = stage.leaders(election);
    using requests = vi.spyOn(stage.bucket, 'take');
    stage.tell(former, { kind: 'stepDown', election }).untilLedByOther(former, election);
    stage.run(400);
    return requests.mock.calls.filter(([action]) => action.kind === 'readElection' && action.election === election)
      .length;
  }
  expect(countReads(false)).toBeGreaterThanOrEqual(2);
  expect(countReads(true)).toBe(0);
});

test('the revision of a write that was meant for another bucket is ignored', () => {
  const stage = new BucketStage({ isTransactional: true }).start('m1').run(100).start('m2').run(1_000);
  const record = { session: 7, member: parseNodeId('former'), term: 1, promiseMs: 3_000, isFree: false, bucket: 2 };
  const write = { kind: 'writeElection', election: ELECTION, record } as const;
  expect(stage.tell('m1', { kind: 'observed', write, revision: 1_000 }).run(10_000).leaders()).toEqual(['m1']);
  expect(stage.violation).toBeUndefined();
});

test('a member announces that it has left a group before it releases a shard, although no pass is due (rule J9)', () => {
  const stage = new BucketStage({ group: { group, shards: 300 } }).start('m1', 'm2', 'm3').run(10_000);
  const elections = Array.from({ length: 300 }, (_, shard) => electionOf(group, shard));
  const held = (name) => elections.filter((election) => stage.machine(name).leads(election));
  const [released, kept] = [held('m1'), held('m2')];
  using received = vi.spyOn(stage.machine('m2'), 'take');
  stage.tell('m1', { kind: 'leaveGroup', group });
  for (const election of released) stage.tell('m1', { kind: 'leave', election });
  stage.run(1_000);
  const notices = received.mock.calls.flatMap(([input]) => (input.kind === 'notice' ? [input.notice] : []));
  expect(notices[0]).toMatchObject({ kind: 'present', member: 'm1', groups: undefined });
  expect(held('m2')).toEqual(expect.arrayContaining(kept));
  expect(stage.shares('m2', 'm3')).toEqual([150, 150]);
});
