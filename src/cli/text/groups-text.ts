import { describe } from '../../base/names.ts';
import { GROUP_PROBLEMS, type GroupProblem, type GroupsStatus, MAX_NAMED_GROUPS } from '../../base/states.ts';
import { countGroups, dominantZone } from '../../client/cluster-verdict.ts';
import type { NodeReport } from '../../client/index.ts';
import type { GroupsSummary } from '../dashboard/page-protocol.ts';

const HEADINGS: readonly string[] = ['groups', 'leading', 'resting', 'queued', 'unhealthy', 'log'];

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
  const { listed, maxGroups, maxListed = maxGroups, led, moving, underReplicated, hosts: known = [] } = counts;
  const hasZones = known.some(({ id, zone = id }) => zone !== id);
  const row = (id: string, cells: readonly string[]): readonly string[] =>
    hasZones ? [id, known.find((host) => host.id === id)?.zone ?? '', ...cells] : [id, ...cells];
  const silent = known.filter(({ id }) => !hosts.some((host) => host.id === id));
  const awaited = counts.awaitingRestore?.length;
  const zoneWarning = dominantZone(nodes)?.text;
  return {
    headline: [
      `${listed} of at most ${maxListed} groups; these hosts lead ${led}`,
      ...(awaited ? [`${awaited}${awaited < MAX_NAMED_GROUPS ? '' : ' or more'} awaiting restore`] : []),
      ...(moving ? [`${moving} moving`] : []),
      ...(underReplicated ? [`${underReplicated} under-replicated`] : []),
    ].join('; '),
    rows: [
      ['host', ...(hasZones ? ['zone'] : []), ...HEADINGS],
      ...hosts.map(({ id, groups }) => row(id, cellsOf(groups))),
      ...silent.map(({ id, copies }) => row(id, [String(copies), 'no answer'])),
    ],
    ...(hasZones && { zones: zonesText(known) }),
    ...(zoneWarning !== undefined && { zoneWarning }),
    unhealthy: GROUP_PROBLEMS.flatMap((problem) =>
      hosts
        .filter(({ groups }) => groups.problems[problem] > 0)
        .map(({ id, groups }) => `${id}: ${problemText(groups, problem)}`),
    ),
  };
}

function zonesText(hosts: NonNullable<GroupsStatus['hosts']>): string {
  const totals = new Map<string, number>();
  for (const { zone = 'unknown', copies } of hosts) totals.set(zone, (totals.get(zone) ?? 0) + copies);
  const zones = [...totals].map(([zone, copies]) => `${copies} in ${zone}`);
  return `copies by zone: ${zones.join(', ')}`;
}

function cellsOf({ local, leading, resting, queued, problems, diskBytes }: GroupsStatus): readonly string[] {
  const unhealthy = GROUP_PROBLEMS.reduce((sum, problem) => sum + problems[problem], 0);
  return [...[local, leading, resting, queued, unhealthy].map(String), `${Math.ceil(diskBytes / 1_048_576)} MiB`];
}

/** The invisible characters of a name were escaped when its report was read, and `describe` doubles those backslashes. */
function quoteName(name: string): string {
  return describe(name).replace(/\\(\\u[0-9a-f]{4})/g, '$1');
}

function problemText({ problems, unhealthy }: GroupsStatus, problem: GroupProblem): string {
  const names = unhealthy
    .filter((group) => group.problem === problem)
    .map(({ name, code }) => (code === undefined ? quoteName(name) : `${quoteName(name)} (${code})`));
  const counted = `${problems[problem]} ${PROBLEM_TEXT[problem]}`;
  if (names.length === 0) return counted;
  return `${counted}: ${names.join(', ')}${problems[problem] > names.length ? ', …' : ''}`;
}
