import type { NodeId } from '../base/names.ts';
import { SHORTAGES } from '../base/states.ts';
import { degraded, type Finding, outage } from '../base/verdict.ts';
import { scheduleFinding } from '../schedule/core/schedule-finding.ts';
import type { NodeReport } from '../transport/control/node-report.ts';
import { tooOldText } from '../version.ts';
import { absentVoters, possibleHandovers, silentLearners, unhealthyGroups } from './absent-members.ts';
import { clusterSchedules } from './cluster-schedules.ts';
import { differingTimings } from './differing-timings.ts';
import { lostMajority } from './lost-majority.ts';
import { silentLeaderAmong, silentLeaderFinding } from './silent-leader.ts';

/** The `troubles` of a status. They leave out `silentLeader`, and the voters in `missing` unless those are hosts. */
export function troublesOf(all: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly string[] {
  return findingsAmong(all, voters)
    .filter(({ code, severity }) => severity !== 'notice' && code !== 'voterDown' && code !== 'leaderSilent')
    .map(({ text }) => text);
}

/** Finds the signs of a misconfigured or broken cluster that one round of responses shows. */
export function findingsAmong(all: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly Finding[] {
  const nodes = withoutHeld(all);
  const silentLeader = silentLeaderAmong(nodes);
  const silent = silentLeader === undefined ? [] : [silentLeaderFinding(silentLeader, nodes)];
  const lost = (silent.length > 0 ? [] : lostMajority(nodes, voters)).map((text) => outage('majorityLost', '', text));
  const absent = lost.length > 0 ? lost : absentVoters(all, voters, silentLeader);
  const learners = silentLearners(nodes);
  const isHostDown =
    silent.length + lost.length + learners.length > 0 || absent.some(({ code }) => code === 'hostDown');
  return [
    ...held(all),
    ...tooOld(all),
    ...severalClusters(nodes),
    ...silent,
    ...absent,
    ...sharedIds(nodes),
    ...sharedTerms(nodes),
    ...differingVoters(nodes, voters),
    ...unlisted(nodes, voters),
    ...differingTimings(nodes),
    ...withoutWork(nodes),
    ...clusterSchedules(nodes).flatMap((schedule) => scheduleFinding(schedule) ?? []),
    // The advice for new directories, to keep all replicas running, does not help without a majority.
    ...(lost.length > 0 ? [] : notCounting(nodes)),
    ...learners,
    ...diverged(nodes),
    ...shortages(nodes),
    ...unhealthyGroups(nodes, isHostDown),
    ...retiring(nodes),
  ];
}

/** A held replica has the name of the cluster, but its term, members and log are those of another (rule 43, recovery). */
export function withoutHeld(nodes: readonly NodeReport[]): readonly NodeReport[] {
  return nodes.filter(({ replica }) => replica?.isHeld !== true);
}

function held(nodes: readonly NodeReport[]): readonly Finding[] {
  return nodes
    .filter(({ replica }) => replica?.isHeld)
    .map(({ id }) =>
      degraded(
        'held',
        id,
        `${id} is held, and does not vote: it was restored or forced beside another cluster of this name. To keep that ` +
          `cluster, move the directory of ${id} away and let it join. To replace it, see "A recovered node is held" in ` +
          'docs/operations/recovery.md',
      ),
    );
}

function tooOld(nodes: readonly NodeReport[]): readonly Finding[] {
  return nodes.flatMap(({ id, version }) => {
    const text = tooOldText(id, version);
    return text === undefined ? [] : degraded('tooOld', id, text);
  });
}

function severalClusters(nodes: readonly NodeReport[]): readonly Finding[] {
  const clusters = new Map<number, NodeId[]>();
  for (const { id, replica } of nodes.filter(hasEntries)) {
    clusters.getOrInsert(replica?.clusterId ?? 0, []).push(id);
  }
  if (clusters.size < 2) return [];
  const lists = [...clusters.values()].map(listed).join('; ');
  return [
    degraded(
      'severalClusters',
      '',
      `${clusters.size} separate clusters have this name (${lists}): see "After a recovery" in docs/operations/recovery.md`,
    ),
  ];
}

function sharedIds(nodes: readonly NodeReport[]): readonly Finding[] {
  const shared = nodes.filter(({ id }, index) => nodes.findIndex((node) => node.id === id) === index - 1);
  return shared.map(({ id }) => {
    const known = nodes.filter((node) => node.id === id && node.host !== undefined);
    // Sorted, so that a lasting problem keeps the same description.
    const places = known.map(({ host, pid }) => `${pid} on ${host}`).sort();
    const where = places.length === 0 ? '' : ` (${places.join(', ')})`;
    return degraded(
      'sharedId',
      id,
      `two processes have the id ${id}${where}: neither votes nor leads until one is gone; another service may use the ` +
        "cluster's name",
    );
  });
}

function sharedTerms(nodes: readonly NodeReport[]): readonly Finding[] {
  // Compare terms: in interop mode there is no lease, so a partitioned leader keeps leading its older term for a while.
  const first = new Map<number, NodeReport>();
  return nodes.flatMap((node) => {
    if (!node.isLeader) return [];
    const one = first.get(node.term);
    if (one !== undefined) {
      // Compare with the first leader only, to bound the output if responses are forged.
      return [
        degraded(
          'sharedTerm',
          node.id,
          `${one.id} and ${node.id} both lead term ${node.term}: a log was lost, copied or shared`,
        ),
      ];
    }
    first.set(node.term, node);
    return [];
  });
}

function differingVoters(nodes: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly Finding[] {
  const expected = listed(voters);
  // Once a replica of format 2 has entries, its log decides, and brings it every change a moment later.
  return nodes
    .filter(({ replica }) => replica?.format !== 2 || (replica.lastIndex === 0 && !nodes.some(hasEntries)))
    .filter((node) => node.voters?.length && voters !== undefined && listed(node.voters) !== expected)
    .map((node) => {
      const advice =
        node.replica === undefined
          ? 'change one voter at a time'
          : 'voters only founds a cluster of replicas, so restart the ones that differ with the list of the first start';
      return degraded(
        'votersDiffer',
        node.id,
        `${node.id} has the voters ${listed(node.voters)}, and not ${expected}: ${advice}`,
      );
    });
}

function hasEntries({ replica }: NodeReport): boolean {
  return (replica?.lastIndex ?? 0) > 0;
}

function unlisted(nodes: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly Finding[] {
  return nodes
    .filter(({ replica }) => replica?.format !== 2 && (replica?.role ?? 'voter') === 'voter')
    .filter(({ id, observer }) => !observer && voters !== undefined && !voters.includes(id))
    .map(({ id }) => degraded('unlisted', id, `${id} takes part but is not a voter: its messages are ignored`));
}

/** Finds a leader whose work is not running, and other nodes whose work has failed or outlived their leadership. */
function withoutWork(nodes: readonly NodeReport[]): readonly Finding[] {
  return nodes.flatMap(({ id, isLeader, work, isLeadFailing, schedules = [] }) => {
    const found = (text: string): Finding => degraded('workFailing', id, `${id} ${text}: see its log`);
    // An unhealthy schedule sets this state too, and its own finding has the cause.
    if (work === 'failing' && !isLeadFailing && schedules.some(scheduleFinding)) return [];
    if (isLeader && work === 'failing') return found('leads, and its work fails again and again');
    if (isLeader && work === 'failed') return found('leads although its work has failed');
    if (work === 'failed') return found('does not stand for election, since its work has failed');
    if (!isLeader && work === 'stopping') return found('no longer leads, and its work has not returned');
    return [];
  });
}

/** Finds replicas that are meant to count toward a quorum, and do not (rules 37 and 38). */
function notCounting(nodes: readonly NodeReport[]): readonly Finding[] {
  return nodes.flatMap(({ id, replica, groups }) => {
    if (replica?.counts !== false || replica.role === 'learner' || replica.role === 'removed') return [];
    const isHostVoter = groups !== undefined && replica.role === 'voter';
    const cause = isHostVoter ? 'it does not vote in all its groups' : 'its directory is new, or cannot be written';
    const why = replica.role === 'staging' ? 'it is catching up' : cause;
    return [degraded('notCounting', id, `${id} does not count yet: ${why}; keep all other replicas running`)];
  });
}

function diverged(nodes: readonly NodeReport[]): readonly Finding[] {
  return nodes.flatMap(({ id, replica }) =>
    replica?.divergedAtIndex === undefined
      ? []
      : degraded(
          'diverged',
          id,
          `${id} differs from other replicas at entry ${replica.divergedAtIndex}: see "A replica differs" in docs/operations/recovery.md`,
        ),
  );
}

const SHORTAGE_TEXTS: Record<(typeof SHORTAGES)[number], (ids: string) => string> = {
  throughput: (ids) =>
    `the cluster is overloaded, and writes are refused on ${ids}: send fewer, or speed up the state machine, disks or network`,
  disk: (ids) =>
    `the disks of a majority are full, and writes are refused on ${ids}: see "The disk is full" in docs/operations/recovery.md`,
  heap: (ids) =>
    `the heap is nearly full on ${ids}, and groups there refuse to grow: delete data, move groups, or raise --max-old-space-size`,
};

function shortages(nodes: readonly NodeReport[]): readonly Finding[] {
  return SHORTAGES.flatMap((resource) => {
    const short = nodes.filter(({ replica, groups }) =>
      [replica, groups].some((part) => part?.shortages?.includes(resource)),
    );
    const ids = listed(short.map(({ id }) => id));
    return short.length === 0 ? [] : degraded('shortage', ids, SHORTAGE_TEXTS[resource](ids));
  });
}

function retiring(nodes: readonly NodeReport[]): readonly Finding[] {
  const ids = nodes.find(({ isLeader }) => isLeader)?.groups?.retiring ?? [];
  return ids.map((id) =>
    degraded('retiring', id, `${id} is being removed: if it runs, keep it running until it has left all groups`),
  );
}

function listed(voters: readonly NodeId[] | undefined): string {
  return [...(voters ?? [])].sort().join(', ');
}

/** A node is stalled when it has lagged behind the leader without any progress for this long. */
export const STALL_MS = 2_000;

/** The part of a `ClusterStatus` that stall detection uses. */
interface RoundResult {
  readonly nodes: readonly NodeReport[];
  readonly leader: NodeId | undefined;
  readonly troubles: readonly string[];
}

/**
 * Finds a second leader, and nodes that respond to the client but get no heartbeats, or whose log has stopped. One round
 * cannot show that: during a leadership transfer it can find two leaders or nodes without one, and under load every
 * replica is a few entries behind. So this compares rounds.
 */
export class StallWatch {
  /** The time at which each lag was first seen. */
  #sinceMs: ReadonlyMap<string, number> = new Map();

  /** Adds each stalled node to `troubles`. `nowMs` is monotonic. */
  take<Status extends RoundResult>(status: Status, nowMs: number): Status {
    const lags = lagsIn(status);
    this.#sinceMs = new Map([...lags.keys()].map((key) => [key, this.#sinceMs.get(key) ?? nowMs]));
    const stalled = [...lags].filter(([key]) => nowMs - (this.#sinceMs.get(key) ?? nowMs) >= STALL_MS);
    return { ...status, troubles: [...status.troubles, ...new Set(stalled.map(([, { text }]) => text))] };
  }
}

/** The lags that a {@link StallWatch} has listed in `troubles`, because they have lasted. */
export function stallsIn(status: RoundResult): readonly Finding[] {
  const troubles = new Set(status.troubles);
  return [...lagsIn(status).values()].filter(({ text }) => troubles.has(text));
}

/** Whether a node that lagged in the round `before` has made no progress since. */
export function mayBeStalled(before: RoundResult, now: RoundResult): boolean {
  const lagged = lagsIn(before);
  return [...lagsIn(now).keys()].some((key) => lagged.has(key));
}

/** Returns a description of each lag, under a key that changes when the node makes progress or restarts. */
function lagsIn({ nodes, leader }: RoundResult): ReadonlyMap<string, Finding> {
  const leading = nodes.find(({ id, isLeader }) => isLeader && id === leader);
  if (leading === undefined) return new Map();
  const rivals = new Set(nodes.filter(({ id, isLeader }) => isLeader && id !== leader).map(({ id }) => id));
  return new Map([
    ...possibleHandovers(withoutHeld(nodes)),
    ...withoutHeld(nodes).flatMap((node) => {
      // Nothing is wrong with the connection of a node that follows a second leader.
      if (!node.isLeader && node.leader !== undefined && rivals.has(node.leader)) return [];
      const lag = lagOf(node, leading);
      return lag === undefined
        ? []
        : [[`${node.id} ${node.incarnation} ${lag.position}`, degraded('stalled', node.id, lag.text)] as const];
    }),
  ]);
}

function lagOf(node: NodeReport, leading: NodeReport): Record<'position' | 'text', string> | undefined {
  const { id, leader, replica } = node;
  if (replica?.role === 'removed') return undefined;
  if (id !== leading.id && node.isLeader) {
    const advice = "check for differing voters, or for another service with the cluster's name";
    return { position: `leads term ${node.term}`, text: `${id} and ${leading.id} both lead: ${advice}` };
  }
  if (id !== leading.id && leader !== leading.id) {
    const text = `${id} gets no heartbeats from the leader ${leading.id}: check the connection between them`;
    return { position: `term ${leading.term}`, text };
  }
  const log = leading.replica;
  if (log === undefined || replica === undefined || !(replica.counts || replica.role === 'learner')) return undefined;
  // A follower cannot apply more than the leader has committed, and is not to blame for the rest.
  if (replica.appliedIndex >= (node === leading ? log.lastIndex : log.commitIndex)) return undefined;
  const text =
    node === leading
      ? `${id} leads, and its new entries are not committed and applied: check the disks, and limits on message size`
      : `${id} is behind the leader and makes no progress: check its disk, and its connection to the leader`;
  return { position: `index ${replica.appliedIndex}`, text };
}
