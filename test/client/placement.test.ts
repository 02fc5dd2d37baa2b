// What status and dashboard make of the zones and moves that hosts report, and which host `graft groups` asks.
import { expect, test } from 'vitest';
import { summariseGroups } from '../../src/cli/text/groups-text.ts';
import { AdminClient } from '../../src/client/admin-client.ts';
import { clusterVerdict } from '../../src/client/cluster-verdict.ts';
import { STALL_MS, StallWatch } from '../../src/client/problems.ts';
import { RemoteGroups } from '../../src/client/remote-groups.ts';
import { following, leading } from '../cli/dashboard/reports.ts';

const NONE = { failed: 0, starting: 0, noLeader: 0, catchingUp: 0, voterSilent: 0, underReplicated: 0 };

/** The first letter of an id is the host's zone, and the first host leads. */
function clusterOf(list, ofLeader = {}, learners = []) {
  const ids = list.split(' ');
  const voters = ids.filter((id) => !learners.includes(id));
  const groups = {
    ...{ listed: ids.length, maxGroups: 3, maxListed: 20_000, local: 3, leading: 1, resting: 3, queued: 0 },
    ...{ moving: 0, underReplicated: 0, problems: NONE, unhealthy: [], retiring: [], diskBytes: 1 },
    hosts: ids.map((id) => ({ id, zone: id[0], copies: 3 })),
  };
  const nodes = voters.map((id, at) =>
    at === 0
      ? leading(id, 1, { voters, groups: { ...groups, ...ofLeader } })
      : following(id, ids[0], 1, { voters, groups }),
  );
  return { cluster: 'shop', leader: ids[0], nodes, voters, missing: [], missingCount: 0, troubles: [] };
}

test.each([
  ['e1 e2 n1 w1', [], 'notice'],
  ['e1 e2 n1 w1', ['e2'], 'healthy'],
  ['e1 e2 n1 n2 w1', [], 'healthy'],
  ['e1 e2 w1', [], 'healthy'],
])('the zones of %s with the learners %j: %s', (ids, learners, severity) => {
  expect(clusterVerdict(clusterOf(ids, {}, learners)).severity).toBe(severity);
});

test('the summary has zones, moves, and the copies of a silent host', () => {
  const summary = summariseGroups(clusterOf('e1 e2 n1 w1', { moving: 2, underReplicated: 3 }).nodes.slice(0, 3));
  expect(summary).toMatchObject({
    headline: '4 of at most 20000 groups; these hosts lead 3; 2 moving; 3 under-replicated',
    zones: 'copies by zone: 6 in e, 3 in n, 3 in w',
    zoneWarning: expect.stringMatching(/^zone e has 2 of the 4 votes/),
  });
  expect(summary.rows.at(-1)).toEqual(['w1', 'w', '3', 'no answer']);
});

test('during moves, a group without a leader is an outage only if that lasts', () => {
  const leaderless = (name, moving = 1) =>
    clusterOf('a b c', {
      moving,
      leading: 0,
      problems: { ...NONE, noLeader: 1 },
      unhealthy: [{ name, problem: 'noLeader' }],
    });
  const watch = new StallWatch();
  const severities = ['g1', 'g2', 'g2'].map(
    (name, at) => clusterVerdict(watch.take(leaderless(name), at * STALL_MS)).severity,
  );
  expect(severities).toEqual(['healthy', 'healthy', 'outage']);
  expect(clusterVerdict(leaderless('g1', 0)).severity).toBe('outage');
});

const having = (problem, count = 1) => ({
  problems: { ...NONE, [problem]: count },
  unhealthy: [{ name: 'g', problem }],
});

test.each([
  ['a silent voter', having('voterSilent'), ['healthy', 'outage']],
  ['a copy that catches up', having('catchingUp'), ['degraded', 'degraded']],
  ['a group without a leader', having('noLeader'), ['healthy', 'outage']],
  ['more of those than are moving', having('noLeader', 21), ['outage', 'outage']],
  ['a lost voter', { ...having('noLeader'), underReplicated: 1 }, ['outage', 'outage']],
  ['a failed copy', having('failed'), ['outage', 'outage']],
])('the hosts lead one group too few, and report %s', (_title, groups, severities) => {
  const [status, watch] = [clusterOf('a b c', { leading: 0, moving: 1, ...groups }), new StallWatch()];
  expect([0, STALL_MS].map((nowMs) => clusterVerdict(watch.take(status, nowMs)).severity)).toEqual(severities);
});

test('a transfer is no outage while a new host catches up', () => {
  const status = clusterOf('a b c', { leading: 0, moving: 1, ...having('noLeader') });
  status.nodes[2].replica = { role: 'staging', counts: false };
  expect(clusterVerdict(status).findings.map(({ code }) => code)).toEqual(['notCounting']);
});

test.each(Object.keys(NONE))('the advice for %s is not to start hosts that answer', (problem) => {
  const { findings } = clusterVerdict(clusterOf('a b c', { ...having(problem), underReplicated: 1 }));
  expect(findings.map(({ text }) => text)).toEqual([expect.not.stringMatching(/\bstart\b/)]);
});

test.each([
  [[{ groups: undefined, allowAdmin: undefined }], /no groups on a: graft groups needs a cluster of ReplicaHost/],
  [[{ allowAdmin: undefined }], /allowAdmin/],
  [[1, 9].map((appliedIndex) => ({ leader: undefined, replica: { appliedIndex } })), /asked b/],
])('a request for groups to %j: %s', async (reports, expected) => {
  const nodes = reports.map((more, at) => ({
    ...clusterOf('a b').nodes[at],
    allowAdmin: true,
    ...more,
  }));
  const exchange = ({ to }) => Promise.reject(new Error(`asked ${to}`));
  const groups = new RemoteGroups(new AdminClient('shop', { exchange }, { status: async () => ({ nodes }) }));
  await expect(groups.list({ limitMs: 30_000 })).rejects.toThrow(expected);
});
