// The states of expected.md for nodes and replicas. Reports and metrics are both made from the same `status()` values.
import * as prom from 'prom-client';
import { GraftError } from '../../../src/base/errors.ts';
import { parseTimings } from '../../../src/base/timings.ts';
import { Observation } from '../../../src/cli/dashboard/observation.ts';
import { exitCodeOf } from '../../../src/cli/exit.ts';
import { SHOWN_AS } from '../../../src/cli/text/verdict-text.ts';
import { Round } from '../../../src/client/cluster-status.ts';
import { clusterVerdict } from '../../../src/client/cluster-verdict.ts';
import { STALL_MS, StallWatch } from '../../../src/client/problems.ts';
import { NOTHING_MEASURED } from '../../../src/election/core/tuning/measured.ts';
import { NodeMetrics } from '../../../src/metrics/index.ts';
import { readArrival } from '../../../src/transport/control/node-report.ts';
import type { HealthState } from './table.ts';

const TIMINGS = parseTimings('default');
const node = (id: string, more = {}) => ({
  ...{ id, cluster: 'jobs', voters: ['a', 'b', 'c'], size: 3, term: 5, leader: 'a', isLeader: id === 'a' },
  ...{ state: id === 'a' ? 'LEADER' : 'FOLLOWER', leaseLeftMs: 0, work: id === 'a' ? 'running' : 'waiting' },
  ...{ priority: 1, observer: false, interop: false, incarnation: 1, version: '1', uptimeMs: 9_000, errors: {} },
  ...{ eventLoopDelayMs: 0, longestEventLoopDelayMs: 0, timings: TIMINGS, measured: NOTHING_MEASURED },
  ...{ tuning: { verdict: 'fits' }, ...more },
});
const replica = (id: string, log = {}, more = {}) =>
  node(id, { replica: { counts: true, lastIndex: 9, commitIndex: 9, appliedIndex: 9, ...log }, ...more });
const LOST = { leader: undefined, isLeader: false, state: 'PRE_CANDIDATE' };
const [a, b, c] = ['a', 'b', 'c'].map((id) => node(id));
const [ra, rb, rc] = ['a', 'b', 'c'].map((id) => replica(id));

async function scrape(nodes): Promise<string> {
  // A registry for each process, and one more cluster, which must not hide what happens to this one.
  const other = node('a', { cluster: 'other', voters: ['a'], size: 1 });
  const texts = [...nodes, other].map(async (status) => {
    const registry = new prom.Registry();
    registry.setDefaultLabels({ instance: `${status.cluster}-${status.id}-${status.incarnation}` });
    const metrics = new NodeMetrics({ prom, registry }).watch({ status: () => status });
    const all = await registry.metrics();
    const text = status.version === '0.4.0' ? all.replace(/^graft_info.*\n/m, '') : all;
    metrics.close();
    const failures = status.errors.LOG_WRITE_FAILED ?? 0;
    // This one is counted from events, not read from the status.
    return text.replace(/^(graft_persist_failures_total\S+) 0$/m, `$1 ${failures}`);
  });
  return (await Promise.all(texts)).join('\n');
}

function state(nodes, { before = [a, b, c], asked = 'jobs', isNatsDown = false } = {}): HealthState {
  const ask = (statuses) => {
    const round = new Round(asked, undefined);
    for (const status of statuses) {
      const report = readArrival({ payload: Buffer.from(JSON.stringify({ v: 1, ...status })), roundTripMs: 1 }, asked);
      if (report !== undefined) round.add(report);
    }
    return round.end(0);
  };
  return {
    look() {
      const [observation, stalls] = [new Observation(0), new StallWatch()];
      observation.take(ask(before));
      stalls.take(ask(nodes), 0);
      const status = stalls.take(ask(nodes), STALL_MS);
      if (isNatsDown) observation.recordOutage('NATS is down', 1);
      else observation.take(status);
      const snapshot = observation.snapshot(1, 0);
      const code = isNatsDown
        ? exitCodeOf(new GraftError('DRIVER_DISCONNECTED', 'down'))
        : SHOWN_AS[clusterVerdict(status).severity].exitCode;
      return { code, tone: snapshot.headline.tone };
    },
    scrapes: () => Promise.all([scrape(before), scrape(nodes)]),
  };
}

const ofReplicas = (nodes, before = [ra, rb, rc]) => state(nodes, { before });
const single = [node('a', { voters: ['a'], size: 1 })];
/** Three voters and `d`, which has this role and runs unless it is silent. */
function withMember(role: string, { isActive = true } = {}) {
  const members = ['a', 'b', 'c', 'd'].map((id) => ({
    ...{ id, role: id === 'd' ? role : 'voter', isLeader: id === 'a', isActive: id !== 'd' || isActive },
  }));
  const running = members.filter((member) => member.isActive);
  return running.map((one) => replica(one.id, { role: one.role, counts: one.role === 'voter', format: 2, members }));
}
const uncommitted = { commitIndex: 9, lastIndex: 12 };

const NO_PROBLEMS = { failed: 0, starting: 0, noLeader: 0, catchingUp: 0, voterSilent: 0, underReplicated: 0 };
/** One of three hosts of six groups. */
function host(id: string, leading: number, problems = {}, more = {}) {
  const unhealthy = Object.keys(problems).map((problem) => ({ name: 'tenant', problem, code: 'HANDLER_FAILED' }));
  const groups = {
    ...{ listed: 6, maxGroups: 5_000, local: 6, leading, resting: 6, queued: 0, retiring: [], diskBytes: 1 },
    ...{ problems: { ...NO_PROBLEMS, ...problems }, unhealthy },
  };
  return replica(id, {}, { groups, ...more });
}
const [ha, hb, hc] = ['a', 'b', 'c'].map((id) => host(id, 2));
const ofHosts = (nodes) => state(nodes, { before: [ha, hb, hc] });

export const NODE_STATES: Record<string, Record<string, HealthState>> = {
  Node: {
    healthy: state([a, b, c]),
    'one voter is down': state([a, b]),
    'only one voter is left': state([node('a', LOST)]),
    'all nodes are down': state([]),
    'the name is mistyped': state([a, b, c], { asked: 'josb' }),
    'NATS is down': state([node('a', LOST), node('b', LOST), node('c', LOST)], { isNatsDown: true }),
    'a node gets no heartbeats': state([a, b, node('c', LOST)]),
    'two nodes lead': state([a, b, node('c', { leader: 'c', isLeader: true, state: 'LEADER', term: 4 })]),
    'two processes have one id': state([a, b, c, node('c', { incarnation: 2, errors: { DUPLICATE_ID: 1 } })]),
    'the lists of voters differ': state([a, b, node('c', { voters: ['a', 'b', 'c', 'd'], size: 4 })]),
    'the election timeouts differ': state([a, b, node('c', { timings: { ...TIMINGS, electionTimeoutMinMs: 400 } })]),
    'a node is older than 3.0': state([a, node('b', { version: '2.0.0' }), c]),
    "the leader's work fails": state([node('a', { work: 'failing' }), b, c]),
    "a follower's work has failed": state([a, b, node('c', { work: 'failed' })]),
    "a former leader's work has not returned": state([a, b, node('c', { work: 'stopping' })]),
    "the leader's work ignores a handover": state([node('a', { work: 'stopping' }), b, c]),
    'writes of the vote file fail': state([a, b, node('c', { errors: { LOG_WRITE_FAILED: 2 } })]),
    'a single voter is configured': state(single, { before: single }),
  },
  replicas: {
    healthy: ofReplicas([ra, rb, rc]),
    'a replica gets no heartbeats': ofReplicas([ra, rb, replica('c', {}, LOST)]),
    'a directory is new, or cannot be written': ofReplicas([ra, rb, replica('c', { counts: false })]),
    'a recovered node is held': ofReplicas([
      ra,
      rb,
      replica(
        'c',
        { isHeld: true, counts: false, appliedIndex: 4 },
        { ...LOST, voters: ['c'], size: 1, term: 2 ** 41 },
      ),
    ]),
    'a learner is up to date': ofReplicas(withMember('learner')),
    'a learner is down': ofReplicas(withMember('learner', { isActive: false })),
    'a new member is catching up': ofReplicas(withMember('staging')),
    'a replica gets heartbeats but applies nothing': ofReplicas([ra, rb, replica('c', { appliedIndex: 4 })]),
    'the leader commits nothing': ofReplicas([replica('a', uncommitted), rb, rc]),
    'writes are refused because of overload': ofReplicas([ra, rb, replica('c', { shortages: ['throughput'] })]),
    'a replica has closed with `STATE_MACHINE_FAILED`': ofReplicas([ra, rb]),
    'a running replica reports `STATE_MACHINE_FAILED`': ofReplicas([
      ra,
      rb,
      replica('c', {}, { errors: { STATE_MACHINE_FAILED: 1 } }),
    ]),
  },
  hosts: {
    healthy: ofHosts([ha, hb, hc]),
    'one host is down': ofHosts([host('a', 3, { voterSilent: 3 }), host('b', 3, { voterSilent: 3 })]),
    'only one host is left': ofHosts([host('a', 0, { noLeader: 6 }, LOST)]),
    'a group has no leader': ofHosts([ha, hb, host('c', 1, { noLeader: 1 })]),
    'a group has failed on one host': ofHosts([host('a', 2, { voterSilent: 1 }), hb, host('c', 2, { failed: 1 })]),
    'a group is starting or catching up': ofHosts([ha, hb, host('c', 2, { starting: 1, catchingUp: 1 })]),
    'writes are refused because of a full heap': ofHosts([
      { ...ha, groups: { ...ha.groups, shortages: ['heap'] } },
      hb,
      hc,
    ]),
    'a group has too few voters': ofHosts([host('a', 2, { underReplicated: 1 }), hb, hc]),
  },
};
