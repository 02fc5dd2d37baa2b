// What `graft status --pool` and the dashboard make of answers that differ.
import { describe, expect, test } from 'vitest';
import { parseNodeId } from '../../src/base/names.ts';
import { isAllLed, overviewOf, overviewOfMembers } from '../../src/pool/client/pool-overview.ts';
import { VoterReports } from '../../src/pool/client/voter-reports.ts';
import { type ElectionName, parseElectionName, parsePoolName } from '../../src/pool/core/ids.ts';
import { ReportBuilder } from '../../src/pool/voter/reports.ts';
import { decodeMemberReport, encodeRecord } from '../../src/pool/wire/bucket-json.ts';
import { MAX_REPORTED, type Report } from '../../src/pool/wire/codec.ts';
import { seenSpread, voterReport } from './pool-reports.ts';

const EVEN = seenSpread([45, 45]);
const SHARD = parseElectionName('shard');
const beside = (third: Report, others = EVEN) =>
  overviewOf('orders', [voterReport('v1', others), voterReport('v2', others), third]);

describe('a voter is not in step', () => {
  test('if it stands by fewer leaders than a majority does, or has an older list', () => {
    expect(beside(voterReport('v3', seenSpread([45, 0]))).notInStep).toEqual([
      { voter: 'v3', reason: 'grants leases to 45 of 90 leaders' },
    ]);
    expect(beside(voterReport('v3', EVEN, { listNumber: 4 })).notInStep).toEqual([
      { voter: 'v3', reason: 'has an older list of voters' },
    ]);
  });

  test('but not if it has only answered in the middle of a move', () => {
    expect(beside(voterReport('v3', seenSpread([59, 30])), seenSpread([60, 30])).notInStep).toEqual([]);
  });
});

describe('with more elections than a report can list', () => {
  test('a shard without a leader counts, though no report lists it', () => {
    const short = seenSpread([45, 44]);
    expect(isAllLed(beside(voterReport('v3', short), short))).toBe(false);
  });

  test('an election that one voter alone has listed is not said to be without a leader', () => {
    const leader = { member: parseNodeId('m1'), session: 1, promiseLeftMs: 400 };
    const elections = [{ election: parseElectionName('nightly'), term: 1, leader }];
    const third = voterReport('v3', { ...EVEN, elections });
    expect(isAllLed(beside(third))).toBe(true);
    // Twin: the others have listed all that they know.
    expect(isAllLed(beside(third, { ...EVEN, electionCount: 0 }))).toBe(false);
  });

  test('a voter lists elections with names before shards, and any shard that is asked for', () => {
    const names = [...Array.from({ length: MAX_REPORTED }, (_, shard) => `shard.${shard}`), 'nightly'];
    const elections = names.map((name) => ({ election: parseElectionName(name), standsBy: undefined, term: 1 }));
    const pool = parsePoolName('orders');
    const pools = [{ pool, sessions: 1, elections, spreads: EVEN.spreads }];
    const own = { id: parseNodeId('v1'), list: undefined, membership: 'listed', votes: true, inStepMs: 1 } as const;
    const status = () => ({ ...own, waitsFor: [], pools });
    const answerer = new ReportBuilder({
      voters: [],
      promiseMs: 500,
      status,
      nowMs: () => 0,
      directoryOf: () => undefined,
    });
    const listed = (wanted?: ElectionName) =>
      answerer.answer(1, pool, wanted)?.pools[0]?.elections.map(({ election }) => election);
    expect([listed()?.length, listed()?.[0]]).toEqual([MAX_REPORTED, 'nightly']);
    const last = parseElectionName(`shard.${MAX_REPORTED - 1}`);
    expect(listed()).not.toContain(last);
    expect(listed(last)).toContain(last);
  });
});

test.each<Partial<Report>>([{ listNumber: 4 }, { membership: 'replaced' }])(
  'the voter of an old machine (%o) does not hide the one that has its seat',
  (old) => {
    const reports = new VoterReports();
    const present = ['v1', 'v2', 'v3'].map((voter) => voterReport(voter, EVEN));
    for (const report of [voterReport('v3', EVEN, old), ...present.slice(0, 2)]) reports.add(report);
    expect(reports.isComplete).toBe(false);
    for (const report of [...present.slice(2), voterReport('v3', EVEN, old)]) reports.add(report);
    expect([reports.isComplete, reports.all]).toEqual([true, present]);
  },
);

test('on JetStream, a shard counts for its newest leader, and a member without shards has a bar too', () => {
  const said = (session: number, shards: readonly number[]) => {
    const elections = shards.map((shard) => ({
      election: parseElectionName(`shard.${shard}`),
      term: session,
      leaseLeftMs: 9,
    }));
    const groups = [{ group: SHARD, shards: 6 }];
    return (
      decodeMemberReport(
        encodeRecord({ kind: 'report', session, member: parseNodeId(`m${session}`), elections, groups }),
      ) ?? []
    );
  };
  const reports = [said(1, [0, 1, 2, 3]), said(2, [3, 4]), said(3, [])].flat();
  expect(overviewOfMembers('orders', reports, { servers: [], trouble: undefined })).toMatchObject({
    electionCount: 6,
    spreads: [{ shards: 6, leaderless: 1, toMove: 1, holders: [{ led: 3 }, { led: 2 }, { led: 0, share: 2 }] }],
  });
});
