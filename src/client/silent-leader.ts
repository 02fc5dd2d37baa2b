// A leader may lead without answering the client: a node of nats-io/graft never answers, and any other may be too slow
// or out of the client's reach. Its followers still name it.
import { GraftError } from '../base/errors.ts';
import type { NodeId } from '../base/names.ts';
import { quorumSize } from '../base/quorum.ts';
import { DEFAULT_TIMINGS } from '../base/timings.ts';
import { degraded, type Finding } from '../base/verdict.ts';
import type { NodeReport } from '../transport/control/node-report.ts';

/** Returns the node that the others follow, if it has not responded and may still have a quorum. */
export function silentLeaderAmong(nodes: readonly NodeReport[]): NodeId | undefined {
  if (nodes.some(({ isLeader }) => isLeader)) return undefined;
  const [newest] = nodes.filter(({ leader }) => leader !== undefined).sort((one, other) => other.term - one.term);
  if (newest === undefined || nodes.some(({ id }) => id === newest.leader)) return undefined;
  const notFollowing = nodes.filter(
    ({ id, observer, leader }) => !observer && (newest.voters?.includes(id) ?? true) && leader !== newest.leader,
  );
  return newest.size - notFollowing.length >= quorumSize(newest.size) ? newest.leader : undefined;
}

/** How long these nodes may keep naming a leader that has died (rule 5). */
export function followerTimeoutMs(nodes: readonly NodeReport[]): number {
  return Math.max(
    0,
    ...nodes.map(({ timings = DEFAULT_TIMINGS }) => timings.electionTimeoutMaxMs + timings.heartbeatIntervalMs),
  );
}

export function silentLeaderFinding(id: NodeId, nodes: readonly NodeReport[]): Finding {
  const advice = nodes.some(({ interop }) => interop)
    ? 'that is normal for a node of nats-io/graft (Go)'
    : 'if that lasts, check its load and the connection from here, or raise --timeout';
  return degraded('leaderSilent', id, `leader ${id} does not answer this query, but other nodes follow it: ${advice}`);
}

/** The part of a `ClusterStatus` that says who leads. */
interface LeaderStatus {
  readonly cluster: string;
  readonly leader: NodeId | undefined;
  readonly silentLeader?: NodeId;
  readonly missing: readonly NodeId[];
}

/** The error of a request that has no leader to go to. */
export function noLeaderError({ cluster, silentLeader, missing }: LeaderStatus): GraftError {
  const silent = missing.length === 0 ? '' : `; no answer from ${missing.join(', ')}`;
  const text =
    silentLeader === undefined
      ? `nobody leads cluster ${cluster}, according to its nodes${silent}`
      : `leader ${silentLeader} of cluster ${cluster} does not answer, so nothing was sent to it: see graft status`;
  return new GraftError('NO_LEADER', text);
}

export function leaderText({ leader, silentLeader }: LeaderStatus): string {
  return silentLeader === undefined ? `${leader ?? 'nobody'} leads` : `leader ${silentLeader} does not answer`;
}
