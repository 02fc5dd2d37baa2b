// The health verdict reports each fault once, at its cause (docs/internals/status.md).
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { verdictMessages } from '../../../src/base/verdict.ts';
import { PoolObservation } from '../../../src/cli/dashboard/pool-observation.ts';
import { PoolChanges } from '../../../src/cli/text/pool-changes.ts';
import { changesBetween } from '../../../src/client/cluster-status.ts';
import { clusterVerdict } from '../../../src/client/cluster-verdict.ts';
import { STALL_MS, StallWatch } from '../../../src/client/problems.ts';
import { overviewOf } from '../../../src/pool/client/pool-overview.ts';
import { electionVerdict, listedTroubles, poolVerdict } from '../../../src/pool/client/pool-verdict.ts';
import { following, leading, statusOf } from '../dashboard/reports.ts';
import { seenSpread, voterReport } from '../pool-reports.ts';
import { hosting, nightly, poolOf, RUN_MS, replicasOf } from './deployments.ts';

const causes = ({ findings }) => findings.map(({ code, subject }) => `${code} ${subject}`.trim());
const messages = (status) => verdictMessages(clusterVerdict(status));

describe('six hosts, of which b, d and e miss a voter', () => {
  const hosts = (options, problems = {}, listed = 5) => {
    const more = (id) => hosting(listed, { ...('bde'.includes(id) && { voterSilent: 1 }), ...problems[id] });
    return replicasOf([...'abcdef'], { ...options, more });
  };

  test('with f dead, the only message names f', () => {
    const status = hosts({ down: ['f'] });
    expect(status.troubles).toEqual([expect.stringMatching(/^host f does not answer.*graft members remove f\)$/)]);
    expect(messages(status)).toEqual(status.troubles);
  });

  test('a dead host hides neither a failed group elsewhere, nor groups without a leader', () => {
    const verdict = clusterVerdict(hosts({ down: ['f'] }, { a: { noLeader: 1 }, c: { failed: 1 } }, 6));
    expect(causes(verdict)).toEqual(['groupsLeaderless', 'hostDown f', 'groupsUnhealthy c']);
    expect(verdict.severity).toBe('outage');
  });

  test('a host whose group has failed is the cause', () => {
    expect(causes(clusterVerdict(hosts({}, { f: { failed: 1 } })))).toEqual(['groupsUnhealthy f']);
  });

  test('a host that is cut off is named once, also after it counts as stalled', () => {
    const [status, stalls] = [hosts({ inactive: ['f'] }, { f: { noLeader: 3 } }), new StallWatch()];
    status.nodes[5].leader = undefined;
    stalls.take(status, 0);
    expect(causes(clusterVerdict(stalls.take(status, STALL_MS)))).toEqual(['hostCutOff f']);
  });

  test('without a known cause, the symptoms are reported', () => {
    expect(causes(clusterVerdict(hosts({})))).toEqual([...'bde'].map((id) => `groupsUnhealthy ${id}`));
  });
});

describe('the advice to remove dead voters', () => {
  test.each([
    ['abcde', 'e', /^voter e does not answer, and 2 more failures cost the quorum.*members remove e\)$/],
    ['abcde', 'de', /^voters d, e do not answer, and one more failure costs the quorum.*members remove d e\)$/],
    ['abc', 'c', /members remove c\), and add a replacement$/],
    ['abc', 'ab', /^no majority has its log: start a, b\./],
  ])('for replicas %s without %s', (ids, down, text) => {
    expect(messages(replicasOf([...ids], { down: [...down] }))).toEqual([expect.stringMatching(text)]);
  });

  test('is not given for a voter that only the client cannot reach', () => {
    expect(messages(replicasOf([...'abc'], { down: ['c'], inactive: [] }))).toEqual([
      'voter c does not answer this query, but the leader had contact moments ago: if that lasts, check the connection from here',
    ]);
  });

  test('is given for nodes only while they have a quorum', () => {
    expect(messages(statusOf(0, leading('a', 1), following('b', 'a', 1)))).toEqual([
      expect.stringContaining('change the voters of every node'),
    ]);
    expect(messages(statusOf(0, { id: 'a' }))).toEqual([
      'voters b, c do not answer, so there is no quorum: start them',
    ]);
  });

  test('is given for the voters of a pool only while they have a quorum', () => {
    const text = (...voters) =>
      verdictMessages(
        poolVerdict(
          overviewOf(
            'orders',
            voters.map((id) => voterReport(id, seenSpread([90]))),
          ),
        ),
      ).join('\n');
    expect(text('v1', 'v2')).toContain('graft voters remove --id v3');
    expect(text('v1')).toMatch(/^voters v2, v3 do not answer: start them$/m);
  });
});

const error = 'smtp is down';
const [failed, running] = [{ state: 'failed' }, { state: 'running' }];

describe.each([
  ['failed', nightly(failed, { error }), /^schedule report has failed: smtp is down$/],
  ['failed', nightly(failed), /has failed: see the log of its leader$/],
  ['retry at 2026-03-02T03:00:09Z', nightly(failed, { error, retryAtMs: RUN_MS + 9_000 }), /is retried: smtp is down$/],
  ['running after a failure', nightly({ ...running, attempt: 2 }, { error }), /is retried: smtp is down$/],
  ['overdue by 1m 30s', nightly(running, { overdueMs: 90_000 }), /overdue, since an earlier run has not ended/],
  [
    'blocked, overdue by 1m',
    nightly(failed, { error, overdueMs: 60_000, problem: 'no store' }),
    /^no store.*smtp is down$/,
  ],
])('a schedule in the state "%s" (%#) is reported once', (state, schedule, pattern) => {
  const once = [expect.stringMatching(pattern)];

  test('in a cluster', () => {
    const more = (id) =>
      id === 'a' ? { work: 'failing', schedules: [schedule] } : { schedules: [{ name: 'report' }] };
    const status = replicasOf([...'abc'], { more });
    expect([clusterVerdict(status).severity, messages(status), status.troubles]).toEqual(['degraded', once, once]);
  });

  test('in a pool', () => {
    const overview = poolOf([schedule], { report: error });
    for (const verdict of [poolVerdict(overview), electionVerdict(overview, 'report')]) {
      expect([verdict.severity, verdictMessages(verdict), listedTroubles(verdict)]).toEqual(['degraded', once, once]);
    }
    expect(new PoolObservation(overview, 0).snapshot).toMatchObject({
      ...{ headline: { tone: 'warn' }, troubles: once, problems: [] },
      schedules: [{ state: { tone: 'bad', text: state } }],
    });
  });
});

test('a healthy schedule is no finding, and a failed one hides no other work', () => {
  expect(poolVerdict(poolOf([nightly(running)])).severity).toBe('healthy');
  const overview = poolOf([nightly(failed, { error })], { report: error, mailer: 'no database' });
  expect(causes(poolVerdict(overview))).toEqual(['workFailing mailer', 'scheduleFailed report']);
});

test('graft watch reports an overdue schedule once, however late it gets', () => {
  const changes = new PoolChanges({ summarises: true });
  changes.take(poolOf([nightly(running)]));
  const take = (overdueMs) => changes.take(poolOf([nightly(running, { overdueMs })], { report: '' }));
  expect([take(60_000), take(120_000)]).toEqual([[expect.stringMatching(/^! schedule report is overdue/)], []]);
});

test('a pause is healthy, its age is shown in minutes, and graft watch does not report that it grows', () => {
  const now = vi.spyOn(Date, 'now').mockReturnValue(RUN_MS);
  onTestFinished(() => now.mockRestore());
  const schedules = [nightly({}, { pausedMs: RUN_MS, nextMs: undefined })];
  const cluster = () => replicasOf([...'abc'], { more: () => ({ schedules }) });
  const [changes, before] = [new PoolChanges({ summarises: true }), cluster()];
  changes.take(poolOf(schedules));
  const texts = [1, 59, 61, 119, 90_000].map((seconds) => {
    now.mockReturnValue(RUN_MS + seconds * 1_000);
    expect([changes.take(poolOf(schedules)), changesBetween(before, cluster())]).toEqual([[], []]);
    const { snapshot } = new PoolObservation(poolOf(schedules), 0);
    expect(snapshot).toMatchObject({ headline: { tone: 'good' }, troubles: [] });
    return snapshot.schedules[0].state.text.replace('paused for ', '');
  });
  expect(texts).toEqual(['under a minute', 'under a minute', '1m', '1m', '1d 1h']);
});
