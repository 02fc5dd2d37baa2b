import { describe } from '../../base/names.js';
import { GROUP_PROBLEMS, type GroupProblem, type GroupsStatus } from '../../base/states.js';
import { countGroups } from '../../client/cluster-verdict.js';
import type { NodeReport } from '../../client/index.js';
import type { GroupsSummary } from '../dashboard/page-protocol.js';

const HEADINGS: readonly string[] = ['host', 'groups', 'leading', 'resting', 'queued', 'unhealthy', 'log'];

const PROBLEM_TEXT: Readonly<Record<GroupProblem, string>> = {
  failed: 'failed',
  starting: 'starting',
  noLeader: 'without a leader',
  catchingUp: 'catching up',
  voterSilent: 'with a silent voter',
  underReplicated: 'under-replicated',
};

/** Returns undefined unless the nodes are hosts. */
export function summariseGroups(nodes: readonly NodeReport[]): GroupsSummary | undefined {
  const hosts = nodes.flatMap(({ id, groups }) => (groups === undefined ? [] : { id, groups }));
  const counts = countGroups(nodes);
  if (counts === undefined) return undefined;
  const { listed, maxGroups, led } = counts;
  return {
    headline: `${listed} of at most ${maxGroups} groups; these hosts lead ${led}`,
    rows: [HEADINGS, ...hosts.map(({ id, groups }) => [id, ...cellsOf(groups)])],
    unhealthy: GROUP_PROBLEMS.flatMap((problem) =>
      hosts
        .filter(({ groups }) => groups.problems[problem] > 0)
        .map(({ id, groups }) => `${id}: ${problemText(groups, problem)}`),
    ),
  };
}

function cellsOf({ local, leading, resting, queued, problems, diskBytes }: GroupsStatus): readonly string[] {
  const unhealthy = GROUP_PROBLEMS.reduce((sum, problem) => sum + problems[problem], 0);
  return [...[local, leading, resting, queued, unhealthy].map(String), `${Math.ceil(diskBytes / 1_048_576)} MiB`];
}

function problemText({ problems, unhealthy }: GroupsStatus, problem: GroupProblem): string {
  const names = unhealthy
    .filter((group) => group.problem === problem)
    .map(({ name, code }) => (code === undefined ? describe(name) : `${describe(name)} (${code})`));
  const counted = `${problems[problem]} ${PROBLEM_TEXT[problem]}`;
  if (names.length === 0) return counted;
  return `${counted}: ${names.join(', ')}${problems[problem] > names.length ? ', …' : ''}`;
}
