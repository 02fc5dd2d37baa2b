// Findings about members that do not answer, and about the groups of hosts. They belong together because one dead host
// makes every other host report unhealthy groups, and the operator needs the name of the dead one.
import type { NodeId } from '../base/names.ts';
import { quorumSize } from '../base/quorum.ts';
import { GROUP_PROBLEMS, type GroupProblem } from '../base/states.ts';
import { degraded, type Finding, noAnswerText, outage } from '../base/verdict.ts';
import type { NodeReport } from '../transport/control/node-report.ts';

/** Names the voters that do not answer, and says how close the cluster is to losing its quorum. */
export function absentVoters(
  nodes: readonly NodeReport[],
  voters: readonly NodeId[] = [],
  silentLeader?: NodeId,
): readonly Finding[] {
  const leading = nodes.find(({ isLeader }) => isLeader);
  const [code, noun] = nodes.some(({ groups }) => groups) ? ['hostDown', 'host'] : ['voterDown', 'voter'];
  const absent = voters.filter((voter) => voter !== silentLeader && !nodes.some(({ id }) => id === voter));
  // Never advise removing a voter that only this client cannot reach.
  const hidden = absent.filter((voter) =>
    leading?.replica?.members?.some(({ id, isActive }) => id === voter && isActive),
  );
  const down = absent.filter((voter) => !hidden.includes(voter));
  const findings: Finding[] = [];
  if (hidden.length > 0) {
    const text = `${noAnswerText(noun, hidden)} this query, but the leader had contact moments ago: if that lasts, check the connection from here`;
    findings.push(degraded('voterDown', hidden.join(', '), text));
  }
  if (down.length === 0) return findings;
  const [subject, what, them] = [down.join(', '), noAnswerText(noun, down), down.length === 1 ? 'it' : 'them'];
  const notCounting = voters.filter((voter) =>
    nodes.some(({ id, replica }) => id === voter && replica?.counts === false),
  );
  const remaining = voters.length - down.length;
  const spare = remaining - notCounting.length - quorumSize(voters.length);
  if (leading === undefined && silentLeader === undefined && spare < 0) {
    return [outage(code, subject, `${what}, so there is no quorum: start ${them}`)];
  }
  // A change of members needs a leader and a quorum.
  if (leading === undefined || spare < 0) return [degraded(code, subject, `${what}: start ${them}`), ...findings];
  const risk = spare === 0 ? 'one more failure costs' : `${spare + 1} more failures cost`;
  const how =
    leading.replica === undefined
      ? 'change the voters of every node, one voter at a time'
      : `graft members remove ${down.join(' ')}`;
  // Two voters tolerate no failure either.
  const replace = remaining < 3 ? ', and add a replacement' : '';
  const text =
    `${what}, and ${risk} the quorum: start ${them}. If the loss is permanent, remove ${them} while there is a quorum ` +
    `(${how})${replace}`;
  return [degraded(code, subject, text), ...findings];
}

/** Finds members without a vote that answer neither the leader nor the client. */
export function silentLearners(nodes: readonly NodeReport[]): readonly Finding[] {
  return (nodes.find(({ isLeader }) => isLeader)?.replica?.members ?? [])
    .filter(({ id, role, isActive }) => role !== 'voter' && !isActive && !nodes.some((node) => node.id === id))
    .map(({ id, role }) => {
      const text = `the ${role === 'learner' ? role : 'staging member'} ${id} is silent: start or remove it`;
      return degraded('learnerDown', id, text);
    });
}

/** None of these advises starting a host: one that is down has its own finding. */
const GROUP_ADVICE: Readonly<Record<GroupProblem, string>> = {
  failed: 'has groups that have failed: see its log, and "Hosts" in docs/operations/recovery.md',
  starting: 'has groups that have not started yet, or are being restored: keep all other hosts running',
  noLeader: 'has groups without a leader: if that lasts, see graft groups and the logs of their hosts',
  catchingUp: 'has groups that are catching up: keep all other hosts running',
  voterSilent: 'leads groups in which a voter does not answer: check the logs and connections of their hosts',
  underReplicated: 'leads groups that have too few copies: see graft groups, or give them hosts with graft groups move',
};

/**
 * Leaves out what a host reports because of a fault on another host. The hosts' reports have all counts and group names.
 * @param isHostDown whether another finding names a host that is down.
 */
export function unhealthyGroups(nodes: readonly NodeReport[], isHostDown: boolean): readonly Finding[] {
  const cutOff = isReported(nodes, 'voterSilent') ? cutOffHosts(nodes) : [];
  const isHostLost = isHostDown || cutOff.length > 0;
  const explained: Partial<Record<GroupProblem, boolean>> = {
    noLeader: isHostLost || possiblyPlanned(nodes, 'noLeader').length > 0,
    voterSilent: isHostLost || isCopyStopped(nodes) || possiblyPlanned(nodes, 'voterSilent').length > 0,
  };
  const own = nodes.flatMap(({ id, groups }) =>
    GROUP_PROBLEMS.filter((problem) => groups?.problems[problem] && !explained[problem]).map((problem) =>
      groupFinding(id, problem),
    ),
  );
  return [...cutOff, ...nodes.flatMap(diskProblem), ...awaitedRestore(nodes), ...own];
}

/** The other problems of a host have findings of their own, and so have disks that are full on a majority. */
function diskProblem({ id, groups }: NodeReport): readonly Finding[] {
  const problem = groups?.hosts?.find((host) => host.id === id)?.problem;
  if (problem === 'diskFailed') {
    return [degraded('notCounting', id, `${id} cannot write to its disk: see its log, and repair or replace the disk`)];
  }
  if (problem === undefined || (groups?.diskUsage ?? 0) < 1 || groups?.shortages?.includes('disk')) return [];
  return [degraded('shortage', id, `the disk of ${id} is full: free space, enlarge it, or move groups to other hosts`)];
}

/**
 * The problems of groups, by host and name, that a move can account for. One round cannot tell
 * them from a fault, so they count only if they last (see `StallWatch`).
 */
export function possibleHandovers(nodes: readonly NodeReport[]): ReadonlyMap<string, Finding> {
  const silent = isCopyStopped(nodes) ? [] : possiblyPlanned(nodes, 'voterSilent');
  return new Map([...possiblyPlanned(nodes, 'noLeader'), ...silent]);
}

/** Empty if any group lacks a voter, or a host has more groups with this problem than are moving. */
function possiblyPlanned(nodes: readonly NodeReport[], problem: GroupProblem): readonly (readonly [string, Finding])[] {
  const { moving = 0, underReplicated } = nodes.find(({ isLeader }) => isLeader)?.groups ?? {};
  if (underReplicated !== 0) return [];
  const found: [string, Finding][] = [];
  for (const { id, groups } of nodes) {
    const named = groups?.unhealthy.filter((group) => group.problem === problem) ?? [];
    if ((groups?.problems[problem] ?? 0) > moving) return [];
    // The key leaves out the problem, since a group that keeps losing its quorum alternates between the two.
    for (const { name } of named) found.push([`${id} group ${name}`, groupFinding(id, problem)]);
  }
  return found;
}

function groupFinding(id: NodeId, problem: GroupProblem): Finding {
  const code = problem === 'catchingUp' ? 'groupsCatchingUp' : 'groupsUnhealthy';
  return degraded(code, id, `${id} ${GROUP_ADVICE[problem]}`);
}

function isReported(nodes: readonly NodeReport[], problem: GroupProblem): boolean {
  return nodes.some(({ groups }) => groups?.problems[problem]);
}

function isCopyStopped(nodes: readonly NodeReport[]): boolean {
  return isReported(nodes, 'failed') || isReported(nodes, 'starting');
}

function awaitedRestore(nodes: readonly NodeReport[]): readonly Finding[] {
  const text =
    'groups await their restore from a backup (graft groups lists them): unless restoreAll() is running, see ' +
    '"A group awaits its restore" in docs/operations/backups.md';
  const isAwaited = nodes.some(({ isLeader, groups }) => isLeader && groups?.awaitingRestore?.length);
  return isAwaited ? [degraded('awaitingRestore', '', text)] : [];
}

function cutOffHosts(nodes: readonly NodeReport[]): readonly Finding[] {
  return (nodes.find(({ isLeader }) => isLeader)?.replica?.members ?? [])
    .filter(({ id, isActive }) => isActive === false && nodes.some((node) => node.id === id))
    .map(({ id }) =>
      degraded('hostCutOff', id, `host ${id} runs, but does not answer the leader: check its connections and its log`),
    );
}
