import type { NodeId } from '../base/names.js';
import { GROUP_PROBLEMS, type GroupProblem } from '../base/states.js';
import type { NodeReport } from '../transport/control/node-report.js';
import { lostMajority } from './lost-majority.js';

/** Describes the signs of a misconfigured or broken cluster that one round of responses shows. */
export function troublesOf(all: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly string[] {
  const nodes = withoutHeld(all);
  const lost = lostMajority(nodes, voters);
  return [
    ...held(all),
    ...severalClusters(nodes),
    ...lost,
    ...sharedIds(nodes),
    ...sharedTerms(nodes),
    ...differingVoters(nodes, voters),
    ...unlisted(nodes, voters),
    ...differingTimings(nodes),
    ...withoutWork(nodes),
    // The advice for new directories, to keep all replicas running, does not help without a majority.
    ...(lost.length > 0 ? [] : notCounting(nodes)),
    ...silentLearners(nodes),
    ...diverged(nodes),
    ...unhealthyGroups(nodes),
    ...retiring(nodes),
  ];
}

/** A held replica has the name of the cluster, but its term, members and log are those of another (rule 43, recovery). */
export function withoutHeld(nodes: readonly NodeReport[]): readonly NodeReport[] {
  return nodes.filter(({ replica }) => replica?.isHeld !== true);
}

function held(nodes: readonly NodeReport[]): readonly string[] {
  return nodes
    .filter(({ replica }) => replica?.isHeld)
    .map(
      ({ id }) =>
        `${id} is held, and does not vote: it was restored or forced beside another cluster of this name. To keep that ` +
        `cluster, move the directory of ${id} away and let it join. To replace it, see "A recovered node is held" in ` +
        'docs/operations/recovery.md',
    );
}

function severalClusters(nodes: readonly NodeReport[]): readonly string[] {
  const clusters = new Map<number, NodeId[]>();
  for (const { id, replica } of nodes.filter(hasEntries)) {
    const clusterId = replica?.clusterId ?? 0;
    clusters.set(clusterId, [...(clusters.get(clusterId) ?? []), id]);
  }
  if (clusters.size < 2) return [];
  const lists = [...clusters.values()].map(listed).join('; ');
  return [
    `${clusters.size} separate clusters have this name (${lists}): see "After a recovery" in docs/operations/recovery.md`,
  ];
}

function sharedIds(nodes: readonly NodeReport[]): readonly string[] {
  const shared = nodes.filter(({ id }, index) => nodes.findIndex((node) => node.id === id) === index - 1);
  return shared.map(({ id }) => {
    const known = nodes.filter((node) => node.id === id && node.host !== undefined);
    // Sorted, so that a lasting problem keeps the same description.
    const places = known.map(({ host, pid }) => `${pid} on ${host}`).sort();
    const where = places.length === 0 ? '' : ` (${places.join(', ')})`;
    return (
      `two processes have the id ${id}${where}: neither votes nor leads until one is gone; another service may use the ` +
      "cluster's name"
    );
  });
}

function sharedTerms(nodes: readonly NodeReport[]): readonly string[] {
  // Compare terms: in interop mode there is no lease, so a partitioned leader keeps leading its older term for a while.
  const first = new Map<number, NodeReport>();
  return nodes.flatMap((node) => {
    if (!node.isLeader) return [];
    const one = first.get(node.term);
    if (one !== undefined) {
      // Compare with the first leader only, to bound the output if responses are forged.
      return [`${one.id} and ${node.id} both lead term ${node.term}: a log was lost, copied or shared`];
    }
    first.set(node.term, node);
    return [];
  });
}

function differingVoters(nodes: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly string[] {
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
      return `${node.id} has the voters ${listed(node.voters)}, and not ${expected}: ${advice}`;
    });
}

function hasEntries({ replica }: NodeReport): boolean {
  return (replica?.lastIndex ?? 0) > 0;
}

function unlisted(nodes: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly string[] {
  return nodes
    .filter(({ replica }) => replica?.format !== 2 && (replica?.role ?? 'voter') === 'voter')
    .filter(({ id, observer }) => !observer && voters !== undefined && !voters.includes(id))
    .map(({ id }) => `${id} takes part but is not a voter: its messages are ignored`);
}

/** The timings that leases depend on. The others may differ. */
const LEASE_TIMINGS = ['electionTimeoutMinMs', 'electionTimeoutMaxMs', 'maxClockDrift'] as const;

/**
 * If a voter grants a shorter lease than its leader assumes, a second leader can be elected while the lease of the
 * first still holds (rule 8, lease).
 */
function differingTimings(nodes: readonly NodeReport[]): readonly string[] {
  const voters = nodes.filter(({ observer, timings }) => !observer && timings !== undefined);
  const reference = voters.find(({ isLeader }) => isLeader) ?? voters[0];
  return voters.flatMap(({ id, timings }) =>
    LEASE_TIMINGS.filter((name) => timings?.[name] !== reference?.timings?.[name]).map(
      (name) =>
        `${id} has ${name} ${timings?.[name]}, and ${reference?.id} ${reference?.timings?.[name]}: stop all nodes, then ` +
        'start them with the same timings',
    ),
  );
}

/** Finds a leader whose work is not running, and other nodes whose work has failed or outlived their leadership. */
function withoutWork(nodes: readonly NodeReport[]): readonly string[] {
  return nodes.flatMap(({ id, isLeader, work }) => {
    if (isLeader && work === 'failing') return [`${id} leads, and its work fails again and again: see its log`];
    if (isLeader && work === 'failed') return [`${id} leads although its work has failed: see its log`];
    if (work === 'failed') return [`${id} does not stand for election, since its work has failed: see its log`];
    if (!isLeader && work === 'stopping') return [`${id} no longer leads, and its work has not returned: see its log`];
    return [];
  });
}

/** Finds replicas that are meant to count toward a quorum, and do not (rules 37 and 38). */
function notCounting(nodes: readonly NodeReport[]): readonly string[] {
  return nodes.flatMap(({ id, replica }) => {
    if (replica?.counts !== false || replica.role === 'learner' || replica.role === 'removed') return [];
    const why = replica.role === 'staging' ? 'it is catching up' : 'its directory is new, or cannot be written';
    return [`${id} does not count yet: ${why}; keep all other replicas running`];
  });
}

/** Finds members without a vote that answer neither the leader nor the client. Such voters are in `missing`. */
function silentLearners(nodes: readonly NodeReport[]): readonly string[] {
  return (nodes.find(({ isLeader }) => isLeader)?.replica?.members ?? [])
    .filter(({ id, role, isActive }) => role !== 'voter' && !isActive && !nodes.some((node) => node.id === id))
    .map(({ id, role }) => `the ${role === 'learner' ? role : 'staging member'} ${id} is silent: start or remove it`);
}

function diverged(nodes: readonly NodeReport[]): readonly string[] {
  return nodes.flatMap(({ id, replica }) =>
    replica?.divergedAtIndex === undefined
      ? []
      : `${id} differs from other replicas at entry ${replica.divergedAtIndex}: see "A replica differs" in docs/operations/recovery.md`,
  );
}

const GROUP_ADVICE: Readonly<Record<GroupProblem, string>> = {
  failed: 'has groups that have failed: see its log, and "Hosts" in docs/operations/recovery.md',
  starting: 'has groups that have not started yet: keep all other hosts running',
  noLeader: 'has groups without a leader: if that lasts, start the hosts on which they are placed',
  catchingUp: 'has groups that are catching up: keep all other hosts running',
  voterSilent: 'leads groups in which a voter does not answer: start the other hosts, or see their logs',
  underReplicated: 'leads groups that have too few copies: start their hosts, or give them others with host.move()',
};

/** Has no counts or names, so that a lasting problem keeps the same description. The host's report has them. */
function unhealthyGroups(nodes: readonly NodeReport[]): readonly string[] {
  return nodes.flatMap(({ id, groups }) =>
    GROUP_PROBLEMS.filter((problem) => groups?.problems[problem]).map((problem) => `${id} ${GROUP_ADVICE[problem]}`),
  );
}

function retiring(nodes: readonly NodeReport[]): readonly string[] {
  const ids = nodes.find(({ isLeader }) => isLeader)?.groups?.retiring ?? [];
  return ids.map((id) => `${id} is being removed: if it runs, keep it running until it has left all groups`);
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
 * Finds nodes that respond to the client but get no heartbeats, or whose log has stopped. One round cannot show that:
 * every leadership transfer briefly leaves nodes without a leader, and under load every replica is a few entries
 * behind. So this compares rounds.
 */
export class StallWatch {
  /** The time at which each lag was first seen. */
  #sinceMs: ReadonlyMap<string, number> = new Map();

  /** Adds each stalled node to `troubles`. `nowMs` is monotonic. */
  take<Status extends RoundResult>(status: Status, nowMs: number): Status {
    const lags = lagsIn(status);
    this.#sinceMs = new Map([...lags.keys()].map((key) => [key, this.#sinceMs.get(key) ?? nowMs]));
    const stalled = [...lags].filter(([key]) => nowMs - (this.#sinceMs.get(key) ?? nowMs) >= STALL_MS);
    return { ...status, troubles: [...status.troubles, ...new Set(stalled.map(([, text]) => text))] };
  }
}

/** Whether a node that lagged in the round `before` has made no progress since. */
export function mayBeStalled(before: RoundResult, now: RoundResult): boolean {
  const lagged = lagsIn(before);
  return [...lagsIn(now).keys()].some((key) => lagged.has(key));
}

/** Returns a description of each lag, under a key that changes when the node makes progress or restarts. */
function lagsIn({ nodes, leader }: RoundResult): ReadonlyMap<string, string> {
  const leading = nodes.find(({ id, isLeader }) => isLeader && id === leader);
  if (leading === undefined) return new Map();
  return new Map(
    withoutHeld(nodes).flatMap((node) => {
      const lag = lagOf(node, leading);
      return lag === undefined ? [] : [[`${node.id} ${node.incarnation} ${lag.position}`, lag.text] as const];
    }),
  );
}

function lagOf(node: NodeReport, leading: NodeReport): Record<'position' | 'text', string> | undefined {
  const { id, leader, replica } = node;
  if (replica?.role === 'removed') return undefined;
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
