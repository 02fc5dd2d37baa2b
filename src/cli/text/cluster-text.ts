import type { ReplicaMember, TransferProgress } from '../../base/states.ts';
import { verdictMessages } from '../../base/verdict.ts';
import { clusterSchedules, omittedScheduleCount } from '../../client/cluster-schedules.ts';
import { clusterVerdict } from '../../client/cluster-verdict.ts';
import { timingsNotices } from '../../client/differing-timings.ts';
import type { ClusterChange, ClusterStatus, NodeReport } from '../../client/index.ts';
import { leaderText } from '../../client/silent-leader.ts';
import { fitLines, fitTable } from '../output/fit.ts';
import { type Terminal, table } from '../output/terminal.ts';
import { summariseGroups } from './groups-text.ts';
import { scheduleLines } from './schedule-text.ts';
import { brief, elapsed } from './time-text.ts';
import { SHOWN_AS, warningLines } from './verdict-text.ts';

const HEADINGS: readonly string[] = [
  '',
  'id',
  'state',
  'term',
  'leader',
  'work',
  'lease left',
  'heir',
  'priority',
  'version',
  'up',
  'round trip',
];

const REPLICA_HEADINGS: readonly string[] = ['counts', 'committed', 'applied', 'role', 'behind'];

/** The columns that a terminal leaves out if it lacks room, in this order. */
const OPTIONAL_HEADINGS: readonly string[] = [
  'round trip',
  'priority',
  'heir',
  'lease left',
  'committed',
  'leader',
  'counts',
  'up',
  'term',
];

/** Renders the status of a cluster for the terminal. */
export function statusLines(status: ClusterStatus, terminal: Terminal): readonly string[] {
  const { cluster, term, nodes, missing } = status;
  const verdict = clusterVerdict(status);
  const head = terminal.paint(SHOWN_AS[verdict.severity].style, leaderText(status));
  const headings = nodes.some(({ replica }) => replica !== undefined) ? [...HEADINGS, ...REPLICA_HEADINGS] : HEADINGS;
  const rows = [
    headings.map((heading) => terminal.paint('dim', heading)),
    ...nodes.map((node) => row(node, status, terminal)),
    ...missing.map((id) => ['✗', id, terminal.paint('red', 'no answer')]),
  ];
  const notices = timingsNotices(verdict);
  const lines = [
    `${terminal.paint('bold', cluster)}: ${head}, term ${term}`,
    '',
    ...fitTable(rows, terminal.width, OPTIONAL_HEADINGS),
    ...groupLines(nodes, terminal),
    ...['', ...scheduleLines(clusterSchedules(nodes), terminal, omittedScheduleCount(nodes))].slice(0, -1),
    ...(notices.length > 0 ? ['', ...notices] : []),
    ...warningLines(verdictMessages(verdict), terminal),
  ];
  return fitLines(lines, terminal.width);
}

function groupLines(nodes: readonly NodeReport[], terminal: Terminal): readonly string[] {
  const summary = summariseGroups(nodes);
  if (summary === undefined) return [];
  const rows = summary.rows.map((cells, at) => (at === 0 ? cells.map((cell) => terminal.paint('dim', cell)) : cells));
  const unhealthy = summary.unhealthy.map((text) => terminal.paint('red', text));
  return [
    '',
    summary.headline,
    '',
    ...fitTable(rows, terminal.width),
    ...(summary.zones === undefined ? [] : ['', summary.zones]),
    ...(summary.zoneWarning === undefined ? [] : [terminal.paint('yellow', summary.zoneWarning)]),
    ...(unhealthy.length > 0 ? ['', ...unhealthy] : []),
  ];
}

function row(node: NodeReport, status: ClusterStatus, terminal: Terminal): readonly string[] {
  const { isLeader, observer, work, leaseLeftMs, heir, priority, version, uptimeMs, roundTripMs } = node;
  return [
    isLeader ? terminal.paint('green', '●') : observer ? '◌' : '○',
    node.id,
    isLeader ? terminal.paint('green', node.state) : observer ? 'OBSERVER' : node.state,
    String(node.term),
    node.leader ?? terminal.paint('yellow', 'nobody'),
    work === 'failed' || work === 'failing' ? terminal.paint('red', work) : (work ?? ''),
    isLeader ? brief(leaseLeftMs) : '',
    heir ?? '',
    observer ? '' : String(priority),
    version,
    elapsed(uptimeMs),
    brief(roundTripMs),
    ...replicaCells(node, status, terminal),
  ];
}

function replicaCells({ id, replica }: NodeReport, { members }: ClusterStatus, terminal: Terminal): readonly string[] {
  if (replica === undefined) return [];
  const { counts, commitIndex, appliedIndex, role = '' } = replica;
  const no = role === 'learner' || role === 'removed' ? 'no' : terminal.paint('red', 'no');
  const behind = behindText(members?.find((member) => member.id === id) ?? {});
  return [counts ? 'yes' : no, String(commitIndex), String(appliedIndex), replica.isHeld ? 'held' : role, behind];
}

export function behindText({
  entriesBehind,
  snapshot,
}: Partial<Pick<ReplicaMember, 'entriesBehind' | 'snapshot'>>): string {
  if (snapshot === undefined) return String(entriesBehind ?? '');
  return `${entriesBehind ?? ''} (snapshot ${percentOf(snapshot)}%)`.trimStart();
}

export function percentOf({ bytes, totalBytes }: TransferProgress): number {
  return Math.floor((100 * bytes) / Math.max(1, totalBytes));
}

/** Renders the members of a cluster of replicas for the terminal. */
export function memberLines(status: ClusterStatus, terminal: Terminal): readonly string[] {
  const { cluster, leader, members = [] } = status;
  const head =
    leader === undefined
      ? terminal.paint('red', `${leaderText(status)}, so this list may be out of date`)
      : terminal.paint('green', `${leader} leads`);
  const headings = ['', 'id', 'role', 'active', 'last heard', 'behind', 'address'];
  const rows = members.map(({ id, role, isLeader, isActive, lastHeardMs, entriesBehind, snapshot, address }) => [
    isLeader ? terminal.paint('green', '●') : role === 'voter' ? '○' : '◌',
    id,
    role,
    isActive === undefined ? '' : isActive ? 'yes' : terminal.paint('red', 'no'),
    isLeader || lastHeardMs === undefined
      ? ''
      : `${lastHeardMs < 10_000 ? brief(lastHeardMs) : elapsed(lastHeardMs)} ago`,
    behindText({ entriesBehind, snapshot }),
    address ?? '',
  ]);
  const dimmed = headings.map((heading) => terminal.paint('dim', heading));
  return [`${terminal.paint('bold', cluster)}: ${head}`, '', ...table([dimmed, ...rows])];
}

/** Describes a change in words. `now` is the status after it. */
export function changeText(change: ClusterChange, now: ClusterStatus, terminal: Pick<Terminal, 'paint'>): string {
  switch (change.kind) {
    case 'leader':
      if (now.silentLeader !== undefined) return terminal.paint('yellow', leaderText(now));
      if (change.to === undefined) return terminal.paint('red', 'nobody leads');
      return terminal.paint('green', `${change.to} leads term ${change.term}`);
    case 'state':
      return `${change.id}: ${change.from} -> ${change.to} in term ${change.term}`;
    case 'member':
      if (change.to === undefined) return `${change.id} was removed`;
      return change.from === undefined
        ? `${change.id} has joined: ${change.to}`
        : `${change.id}: ${change.from} -> ${change.to}`;
    case 'appeared':
      return `${change.id} answers`;
    case 'silent':
      return terminal.paint('red', `${change.id} does not answer`);
    case 'restarted':
      return `${change.id} was restarted`;
    case 'trouble':
      return terminal.paint('yellow', `! ${change.text}`);
    case 'troubleOver':
      return endingText(change.text, now);
  }
}

/** Describes the state after a warning has cleared. */
function endingText(warning: string, { nodes }: ClusterStatus): string {
  const [, id, verb] = /^(\S+) does not (count|stand) /.exec(warning) ?? [];
  if (id === undefined) return `the warning "${warning.split(': ')[0]}" has ended`;
  const news = verb === 'count' ? `${id} counts now` : `${id} stands for election again`;
  // A warning also clears when its node dies. Good news would then invite the operator to restart the next node.
  return nodes.some((node) => node.id === id) ? news : `it is unknown whether ${news}`;
}
