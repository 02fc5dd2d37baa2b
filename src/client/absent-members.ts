// Findings about members that do not answer, and about the groups of hosts. They belong together because one dead host
// makes every other host report unhealthy groups, and the operator needs the name of the dead one.
import type { NodeId } from '../base/names.js';
import { quorumSize } from '../base/quorum.js';
import { GROUP_PROBLEMS, type GroupProblem } from '../base/states.js';
import { degraded, type Finding, noAnswerText, outage } from '../base/verdict.js';
import type { NodeReport } from '../transport/control/node-report.js';

/** Names the voters that do not answer, and says how close the cluster is to losing its quorum. */
export function absentVoters(nodes: readonly NodeReport[], voters: readonly NodeId[] = []): readonly Finding[] {
  const leading = nodes.find(({ isLeader }) => isLeader);
  const [code, noun] = nodes.some(({ groups }) => groups) ? ['hostDown', 'host'] : ['voterDown', 'voter'];
  const absent = voters.filter((voter) => !nodes.some(({ id }) => id === voter));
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
  if (leading === undefined && spare < 0) {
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

const GROUP_ADVICE: Readonly<Record<GroupProblem, string>> = {
  failed: 'has groups that have failed: see its log, and "Hosts" in docs/operations/recovery.md',
  starting: 'has groups that have not started yet: keep all other hosts running',
  noLeader: 'has groups without a leader: if that lasts, start the hosts on which they are placed',
  catchingUp: 'has groups that are catching up: keep all other hosts running',
  voterSilent: 'leads groups in which a voter does not answer: start the other hosts, or see their logs',
  underReplicated:
    'leads groups that have too few copies: start their hosts, or give them others with graft groups move',
};

/**
 * Leaves out what a host reports because of a fault on another host. The hosts' reports have all counts and group names.
 * @param isHostDown whether another finding names a host that is down.
 */
export function unhealthyGroups(nodes: readonly NodeReport[], isHostDown: boolean): readonly Finding[] {
  const isReported = (problem: GroupProblem): boolean => nodes.some(({ groups }) => groups?.problems[problem]);
  const cutOff = isReported('voterSilent') ? cutOffHosts(nodes) : [];
  const isHostLost = isHostDown || cutOff.length > 0;
  const explained: Partial<Record<GroupProblem, boolean>> = {
    noLeader: isHostLost || possibleHandovers(nodes).size > 0,
    voterSilent: isHostLost || isReported('failed') || isReported('starting'),
  };
  const own = nodes.flatMap(({ id, groups }) =>
    GROUP_PROBLEMS.filter((problem) => groups?.problems[problem] && !explained[problem]).map((problem) =>
      degraded('groupsUnhealthy', id, `${id} ${GROUP_ADVICE[problem]}`),
    ),
  );
  return [...cutOff, ...own];
}

/**
 * The groups without a leader, by host and name, if the moves of an otherwise complete cluster can account for all of them.
 * A leader that leaves its group hands over first, so these count only if they last (see `StallWatch`).
 */
export function possibleHandovers(nodes: readonly NodeReport[]): ReadonlyMap<string, Finding> {
  const { moving = 0, underReplicated } = nodes.find(({ isLeader }) => isLeader)?.groups ?? {};
  const found = new Map<string, Finding>();
  if (underReplicated !== 0 || nodes.some(({ groups }) => (groups?.problems.noLeader ?? 0) > moving)) return found;
  for (const { id, groups } of nodes) {
    for (const { name, problem } of groups?.unhealthy ?? []) {
      if (problem === 'noLeader')
        found.set(`${id} group ${name}`, degraded('groupsUnhealthy', id, `${id} ${GROUP_ADVICE.noLeader}`));
    }
  }
  return found;
}

function cutOffHosts(nodes: readonly NodeReport[]): readonly Finding[] {
  return (nodes.find(({ isLeader }) => isLeader)?.replica?.members ?? [])
    .filter(({ id, isActive }) => isActive === false && nodes.some((node) => node.id === id))
    .map(({ id }) =>
      degraded('hostCutOff', id, `host ${id} runs, but does not answer the leader: check its connections and its log`),
    );
}
