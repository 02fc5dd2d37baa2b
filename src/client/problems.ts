import type { NodeId } from '../base/names.js';
import type { NodeReport } from '../transport/control/node-report.js';
import type { ClusterStatus } from './cluster-status.js';

/** Finds signs of a wrongly configured or broken cluster, and words them. */
export function troublesOf(nodes: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly string[] {
  return [
    ...sharedIds(nodes),
    ...sharedTerms(nodes),
    ...otherVoters(nodes, voters),
    ...unlisted(nodes, voters),
    ...otherTimings(nodes),
    ...withoutWork(nodes),
    ...notCounting(nodes),
  ];
}

function sharedIds(nodes: readonly NodeReport[]): readonly string[] {
  const shared = nodes.filter(({ id }, index) => nodes.findIndex((node) => node.id === id) === index - 1);
  return shared.map(({ id }) => {
    const known = nodes.filter((node) => node.id === id && node.host !== undefined);
    // Sorted, so that a lasting problem is always described in the same words.
    const places = known.map(({ host, pid }) => `${pid} on ${host}`).sort();
    const where = places.length === 0 ? '' : ` (${places.join(', ')})`;
    return (
      `two processes have the id ${id}${where}: neither votes or leads until one is gone; another service may use the ` +
      "cluster's name"
    );
  });
}

function sharedTerms(nodes: readonly NodeReport[]): readonly string[] {
  // In interop mode there is no lease. A leader that was cut off leads on for a while, in an older term.
  const first = new Map<number, NodeReport>();
  return nodes.flatMap((node) => {
    if (!node.isLeader) return [];
    const one = first.get(node.term);
    if (one !== undefined) {
      // Compares each leader with the first, not with every other: somebody may answer in the names of all nodes.
      return [`${one.id} and ${node.id} both lead term ${node.term}: a log was lost, copied or shared`];
    }
    first.set(node.term, node);
    return [];
  });
}

function otherVoters(nodes: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly string[] {
  const expected = listed(voters);
  return nodes
    .filter((node) => node.voters !== undefined && voters !== undefined && listed(node.voters) !== expected)
    .map((node) => {
      const advice =
        node.replica === undefined
          ? 'change one voter at a time'
          : 'the voters of replicas cannot change, so restart the ones that differ with the list of the first start';
      return `${node.id} has the voters ${listed(node.voters)}, and not ${expected}: ${advice}`;
    });
}

function unlisted(nodes: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly string[] {
  return nodes
    .filter(({ id, observer }) => !observer && voters !== undefined && !voters.includes(id))
    .map(({ id }) => `${id} takes part and is no voter: it is not listened to`);
}

/** The timings that promises and leases rest on. The others can differ. */
const PROMISED = ['electionTimeoutMinMs', 'electionTimeoutMaxMs', 'maxClockDrift'] as const;

/**
 * Finds nodes whose timings differ. If a voter's promise is shorter than its leader expects, a second leader can be
 * elected while the lease of the first still holds (rule 8, lease).
 */
function otherTimings(nodes: readonly NodeReport[]): readonly string[] {
  const told = nodes.filter(({ observer, timings }) => !observer && timings !== undefined);
  const reference = told.find(({ isLeader }) => isLeader) ?? told[0];
  return told.flatMap(({ id, timings }) =>
    PROMISED.filter((name) => timings?.[name] !== reference?.timings?.[name]).map(
      (name) =>
        `${id} has ${name} ${timings?.[name]}, and ${reference?.id} ${reference?.timings?.[name]}: stop all nodes, then ` +
        'start them with the same timings',
    ),
  );
}

/** Finds a leader at which no work runs, and other nodes whose work has failed or has outlived their leadership. */
function withoutWork(nodes: readonly NodeReport[]): readonly string[] {
  return nodes.flatMap(({ id, isLeader, work }) => {
    if (isLeader && work === 'failing') return [`${id} leads, and its work fails again and again: see its log`];
    if (isLeader && work === 'failed') return [`${id} leads although its work has failed: see its log`];
    if (work === 'failed') return [`${id} does not stand for election, since its work has failed: see its log`];
    if (!isLeader && work === 'stopping') return [`${id} no longer leads, and its work has not returned: see its log`];
    return [];
  });
}

/** Finds replicas that answer, and are of no use for a majority (rule 22, lost disk). */
function notCounting(nodes: readonly NodeReport[]): readonly string[] {
  return nodes
    .filter(({ replica }) => replica?.counts === false)
    .map(
      ({ id }) =>
        `${id} does not count yet: its directory is new, or cannot be written; keep all other replicas running`,
    );
}

function listed(voters: readonly NodeId[] | undefined): string {
  return [...(voters ?? [])].sort().join(', ');
}

/** A node is stalled when it has failed to keep up with the leader, without any progress, for this many milliseconds. */
export const STALL_MS = 2_000;

/**
 * Finds nodes that answer the client but do not keep up with the leader: they do not hear it, or their log has stopped. One
 * round cannot show that. Every handover leaves nodes without the new leader for a moment, and under load every replica is
 * a few entries behind. So this compares rounds.
 */
export class StallWatch {
  /** The time at which each lag was first seen. */
  #sinceMs: ReadonlyMap<string, number> = new Map();

  /** Returns `status` with a trouble for each stalled node. `nowMs` is monotonic. */
  take(status: ClusterStatus, nowMs: number): ClusterStatus {
    const lags = lagsIn(status);
    this.#sinceMs = new Map([...lags.keys()].map((key) => [key, this.#sinceMs.get(key) ?? nowMs]));
    const stalled = [...lags].filter(([key]) => nowMs - (this.#sinceMs.get(key) ?? nowMs) >= STALL_MS);
    return { ...status, troubles: [...status.troubles, ...new Set(stalled.map(([, text]) => text))] };
  }
}

/** Tells whether a node that lagged in the round `before` has made no progress since. */
export function mayBeStalled(before: ClusterStatus, now: ClusterStatus): boolean {
  const lagged = lagsIn(before);
  return [...lagsIn(now).keys()].some((key) => lagged.has(key));
}

/** Returns a description of each lag, under a key that changes when the node makes progress or restarts. */
function lagsIn({ nodes, leader }: ClusterStatus): ReadonlyMap<string, string> {
  const leading = nodes.find(({ id, isLeader }) => isLeader && id === leader);
  if (leading === undefined) return new Map();
  return new Map(
    nodes.flatMap((node) => {
      const lag = lagOf(node, leading);
      return lag === undefined ? [] : [[`${node.id} ${node.incarnation} ${lag.position}`, lag.text] as const];
    }),
  );
}

function lagOf(node: NodeReport, leading: NodeReport): Record<'position' | 'text', string> | undefined {
  const { id, leader, replica } = node;
  if (id !== leading.id && leader !== leading.id) {
    const text = `${id} does not hear the leader ${leading.id}: check the connection between them`;
    return { position: `term ${leading.term}`, text };
  }
  const log = leading.replica;
  if (log === undefined || replica?.counts !== true) return undefined;
  // A follower cannot apply more than the leader has committed, and is not to blame for the rest.
  if (replica.appliedIndex >= (node === leading ? log.lastIndex : log.commitIndex)) return undefined;
  const text =
    node === leading
      ? `${id} leads, and its new entries are not committed and applied: check the disks, and limits on message size`
      : `${id} is behind the leader and makes no progress: check its disk, and its connection to the leader`;
  return { position: `index ${replica.appliedIndex}`, text };
}
