import type { ClusterName, NodeId } from '../base/names.ts';
import type { ReplicaMember, ReplicaRole } from '../base/states.ts';
import type { NodeReport } from '../transport/control/node-report.ts';
import { troublesOf, withoutHeld } from './problems.ts';
import { silentLeaderAmong } from './silent-leader.ts';

/** The status of a cluster's nodes. Each responds at its own instant within one round of requests. */
export interface ClusterStatus {
  readonly cluster: ClusterName;
  /** The end of the round, in milliseconds of wall time. */
  readonly atMs: number;
  /** The node that claims to lead. During a leadership transfer there can be two, and the higher term wins. */
  readonly leader: NodeId | undefined;
  /**
   * Present instead of `leader` if the nodes follow one that did not respond. It may be a Go node, slow or out of reach,
   * or it may have died within the last election timeout.
   */
  readonly silentLeader?: NodeId;
  /** The term of `leader` or `silentLeader`. Without one, the highest of any node but a held replica, or else 0. */
  readonly term: number;
  /** As given to the client, or else as the nodes report. `undefined` if only their number is known. */
  readonly voters: readonly NodeId[] | undefined;
  /** For replicas: the leader's list of members or, without a leader, that of the node with the longest log. */
  readonly members?: readonly ReplicaMember[];
  /** The nodes that responded, sorted by id. Processes that share an id are listed separately. */
  readonly nodes: readonly NodeReport[];
  /** The voters that did not respond in time, if the voters are known. */
  readonly missing: readonly NodeId[];
  /** The number of voters that did not respond in time, whether or not their ids are known. */
  readonly missingCount: number;
  /** Descriptions of the cluster's problems. */
  readonly troubles: readonly string[];
}

/** Collects the responses of one round. */
export class Round {
  readonly #cluster: ClusterName;
  readonly #voters: readonly NodeId[] | undefined;
  readonly #reports = new Map<string, NodeReport>();

  /** @param voters the expected voters, if the client knows them. */
  constructor(cluster: ClusterName, voters: readonly NodeId[] | undefined) {
    this.#cluster = cluster;
    this.#voters = voters;
  }

  add(report: NodeReport): void {
    // No real cluster has more nodes, so further responses are forged.
    if (this.#reports.size >= MAX_NODES) return;
    this.#reports.set(`${report.id} ${report.incarnation}`, report);
  }

  /** Observers are not listed anywhere, and may still respond. */
  get hasAllVoters(): boolean {
    // Not sorted: this runs for every response, and there can be any number of observers.
    const nodes = [...this.#reports.values()];
    // A learner may be far away, and is awaited like a voter unless the leader has lost contact with it.
    const active = (leaderAmong(nodes)?.replica?.members ?? []).filter(({ isActive }) => isActive).map(({ id }) => id);
    return withoutHeld(nodes).length > 0 && this.#missingCount(nodes) === 0 && missingAmong(nodes, active).length === 0;
  }

  get slowestMs(): number {
    return Math.max(0, ...[...this.#reports.values()].map(({ roundTripMs }) => roundTripMs));
  }

  end(atMs: number): ClusterStatus {
    const nodes = [...this.#reports.values()].sort(
      (one, other) => one.id.localeCompare(other.id, 'en') || one.incarnation - other.incarnation,
    );
    const voters = this.#voterList(nodes);
    const members = bestInformed(nodes)?.replica?.members;
    const silentLeader = silentLeaderAmong(withoutHeld(nodes));
    const leading = leaderAmong(nodes);
    // A node that responds after a handover is in a term that this leader has never led.
    const ofTerm = withoutHeld(nodes).filter(({ leader }) => silentLeader === undefined || leader === silentLeader);
    return {
      cluster: this.#cluster,
      atMs,
      leader: leading?.id,
      ...(silentLeader && { silentLeader }),
      term: leading?.term ?? Math.max(0, ...ofTerm.map(({ term }) => term)),
      voters,
      ...(members && { members }),
      nodes,
      missing: missingAmong(nodes, voters),
      missingCount: this.#missingCount(nodes),
      troubles: troublesOf(nodes, voters),
    };
  }

  /** Prefers the leader's list, since those voters have elected it. */
  #voterList(nodes: readonly NodeReport[]): readonly NodeId[] | undefined {
    const informed = bestInformed(nodes);
    if (informed?.replica?.format === 2) return informed.voters;
    return (
      this.#voters ?? (leaderAmong(nodes) ?? withoutHeld(nodes).find(({ voters }) => voters !== undefined))?.voters
    );
  }

  #missingCount(nodes: readonly NodeReport[]): number {
    const voters = this.#voterList(nodes);
    if (voters !== undefined) return missingAmong(nodes, voters).length;
    const size = Math.max(0, ...nodes.map((node) => node.size));
    return Math.max(0, size - new Set(nodes.filter(({ observer }) => !observer).map(({ id }) => id)).size);
  }
}

const MAX_NODES = 4_096;

function leaderAmong(nodes: readonly NodeReport[]): NodeReport | undefined {
  return nodes.filter(({ isLeader }) => isLeader).sort((one, other) => other.term - one.term)[0];
}

/** The replica whose list of members is most likely the newest. */
function bestInformed(nodes: readonly NodeReport[]): NodeReport | undefined {
  const length = ({ replica }: NodeReport): number => replica?.lastIndex ?? 0;
  const listing = withoutHeld(nodes).filter(({ replica }) => replica?.members?.length);
  return leaderAmong(nodes) ?? listing.sort((one, other) => length(other) - length(one))[0];
}

function missingAmong(nodes: readonly NodeReport[], voters: readonly NodeId[] | undefined): readonly NodeId[] {
  const present = new Set(nodes.map(({ id }) => id));
  return (voters ?? []).filter((voter) => !present.has(voter));
}

/** A difference between one round of requests and the next. */
export type ClusterChange =
  /** Also reported when only {@link ClusterStatus.silentLeader} has changed. */
  | {
      readonly kind: 'leader';
      readonly from: NodeId | undefined;
      readonly to: NodeId | undefined;
      readonly term: number;
    }
  | { readonly kind: 'state'; readonly id: NodeId; readonly from: string; readonly to: string; readonly term: number }
  /** A member of a cluster of replicas was added (no `from`), was removed (no `to`), or has another role. */
  | {
      readonly kind: 'member';
      readonly id: NodeId;
      readonly from: ReplicaRole | undefined;
      readonly to: ReplicaRole | undefined;
    }
  | { readonly kind: 'appeared' | 'silent' | 'restarted'; readonly id: NodeId }
  | { readonly kind: 'trouble' | 'troubleOver'; readonly text: string };

/** Lists the changes between two rounds, the leader's first. Everything in the first round is new. */
export function changesBetween(before: ClusterStatus | undefined, now: ClusterStatus): readonly ClusterChange[] {
  const { leader, term } = now;
  const changes: ClusterChange[] = [];
  const isOther = before?.leader !== leader || before?.silentLeader !== now.silentLeader;
  if (before === undefined || isOther || (leader !== undefined && before.term !== term)) {
    changes.push({ kind: 'leader', from: before?.leader, to: leader, term });
  }
  if (before?.members !== undefined && now.members !== undefined) {
    changes.push(...memberChanges(before.members, now.members));
  }
  const nodesBefore = byId(before);
  const nodesNow = byId(now);
  for (const [id, node] of nodesNow) changes.push(...changesOf(nodesBefore.get(id), node));
  for (const [id, { replica }] of nodesBefore) {
    if (!nodesNow.has(id) && replica?.role !== 'removed') changes.push({ kind: 'silent', id });
  }
  // A voter that never responded is reported once.
  if (before === undefined) for (const id of now.missing) changes.push({ kind: 'silent', id });
  const troublesBefore = before?.troubles ?? [];
  for (const text of now.troubles) if (!troublesBefore.includes(text)) changes.push({ kind: 'trouble', text });
  for (const text of troublesBefore) if (!now.troubles.includes(text)) changes.push({ kind: 'troubleOver', text });
  return changes;
}

function memberChanges(before: readonly ReplicaMember[], now: readonly ReplicaMember[]): readonly ClusterChange[] {
  const roleIn = (members: readonly ReplicaMember[], wanted: NodeId) => members.find(({ id }) => id === wanted)?.role;
  return [...new Set([...before, ...now].map(({ id }) => id))]
    .map((id) => ({ kind: 'member', id, from: roleIn(before, id), to: roleIn(now, id) }) as const)
    .filter(({ from, to }) => from !== to);
}

function byId(status: ClusterStatus | undefined): ReadonlyMap<NodeId, NodeReport> {
  return new Map((status?.nodes ?? []).map((node) => [node.id, node]));
}

function changesOf(before: NodeReport | undefined, now: NodeReport): readonly ClusterChange[] {
  const { id, state, term } = now;
  if (before === undefined) return [{ kind: 'appeared', id }];
  if (before.incarnation !== now.incarnation) return [{ kind: 'restarted', id }];
  return before.state === state ? [] : [{ kind: 'state', id, from: before.state, to: state, term }];
}
