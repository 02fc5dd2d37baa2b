import type { GroupsStatus } from '../base/states.ts';
import { degraded, type Finding, type HealthVerdict, outage, verdictFrom } from '../base/verdict.ts';
import type { NodeReport } from '../transport/control/node-report.ts';
import type { ClusterStatus } from './cluster-status.ts';
import { findingsAmong, stallsIn } from './problems.ts';

/** The findings that accompany a join, a removal, a move, a restore or a shortage. They are no evidence that a group has lost its leader. */
const KEEP_LEADERS: readonly string[] = ['notCounting', 'retiring', 'groupsCatchingUp', 'awaitingRestore', 'shortage'];

/** Judges a cluster of nodes, replicas or hosts (docs/internals/status.md). */
export function clusterVerdict(status: ClusterStatus): HealthVerdict & { readonly headline: string } {
  const { cluster, silentLeader, leader = silentLeader, nodes, voters, missing, missingCount } = status;
  if (nodes.length === 0) {
    const text = `no node of cluster ${cluster} answers: check that the nodes are running and reachable, and the cluster's name`;
    return { ...verdictFrom([outage('noAnswer', '', text)]), headline: 'Nobody answers' };
  }
  const findings: Finding[] = [...findingsAmong(nodes, voters)];
  const cutOff = findings.filter(({ code }) => code === 'hostCutOff').map(({ subject }) => subject);
  findings.push(...stallsIn(status).filter(({ subject }) => !cutOff.includes(subject)));
  const unnamed = missingCount - missing.length - (voters === undefined && silentLeader !== undefined ? 1 : 0);
  if (unnamed > 0) {
    findings.push(degraded('voterDown', '', `${unnamed} of the voters did not answer; their ids are not known`));
  }
  if (leader === undefined) {
    if (!findings.some(({ severity }) => severity === 'outage')) {
      findings.push(outage('noLeader', '', 'there is no leader: if that lasts, see the logs of the voters'));
    }
    return { ...verdictFrom(findings), headline: 'Nobody leads' };
  }
  const { listed = 0, led = 0 } = countGroups(nodes) ?? {};
  // Healthy hosts briefly lead fewer groups too, while they balance them or drain a host.
  if (findings.some(({ code }) => !KEEP_LEADERS.includes(code)) && led < listed && !maySilentHostsLead(status)) {
    findings.push(outage('groupsLeaderless', '', 'some groups have no leader on the hosts that answer'));
    return { ...verdictFrom(findings), headline: 'Groups have no leader' };
  }
  if ((voters?.length ?? Math.max(...nodes.map(({ size }) => size))) === 1) {
    findings.push({ code: 'singleVoter', severity: 'notice', subject: leader, text: `${leader} is the only voter` });
  }
  const zone = dominantZone(nodes);
  if (zone !== undefined) findings.push(zone);
  return {
    ...verdictFrom(findings),
    headline: silentLeader === undefined ? `${leader} leads` : `Leader ${leader} does not answer`,
  };
}

/** Whether the groups that no responding host leads may be led by hosts that only this client gets no response from. */
function maySilentHostsLead({ silentLeader, nodes, members = [] }: ClusterStatus): boolean {
  if (nodes.some(({ groups }) => groups?.problems.noLeader)) return false;
  const silent = members.filter(({ id }) => !nodes.some((node) => node.id === id));
  return silent.length > 0 && silent.every(({ id, isActive }) => isActive || id === silentLeader);
}

/** The catalogue's leader's summary, and how many groups these nodes lead. Returns undefined unless the nodes are hosts. */
export function countGroups(nodes: readonly NodeReport[]): (GroupsStatus & { readonly led: number }) | undefined {
  const groups = nodes.find(({ isLeader }) => isLeader)?.groups ?? nodes.find((node) => node.groups)?.groups;
  const led = nodes.reduce((sum, node) => sum + (node.groups?.leading ?? 0), 0);
  return groups && { ...groups, led };
}

/**
 * Finds a zone whose outage would take the catalogue's quorum (docs/internals/groups.md, rule G30). With two zones that cannot
 * be avoided. It is only a notice, since a cluster that grows one host at a time passes through this state.
 */
export function dominantZone(nodes: readonly NodeReport[]): Finding | undefined {
  const { voters = [], groups } = nodes.find(({ isLeader }) => isLeader) ?? {};
  const hosts = groups?.hosts ?? [];
  const zones = new Set(hosts.flatMap(({ zone }) => zone ?? []));
  for (const zone of zones.size >= 3 ? zones : []) {
    const votes = hosts.filter((host) => host.zone === zone && voters.includes(host.id)).length;
    if (votes < 2 || 2 * votes < voters.length) continue;
    const text =
      `zone ${zone} has ${votes} of the ${voters.length} votes in the catalogue, so no group can be created, moved or repaired ` +
      'while it is down: add hosts in other zones, or make some of its hosts learners (graft members demote)';
    return { code: 'dominantZone', severity: 'notice', subject: zone, text };
  }
  return undefined;
}
