import type { NodeView, Snapshot } from '../page-protocol.ts';

type MemberRole = 'leader' | 'follower' | 'candidate' | 'observer' | 'learner' | 'closed' | 'missing';

/** The link from the leader to a member: `heard`, `silent`, or `none` if nobody leads. */
type LinkState = 'heard' | 'silent' | 'none';

/** A member of the cluster, whether it answers or not. */
export interface ClusterMember {
  /** Identifies the member in all snapshots. */
  readonly key: string;
  readonly id: string;
  readonly role: MemberRole;
  /** The link from the leader to this member. */
  readonly link: LinkState;
  readonly isHeir: boolean;
  /** The member's report, if it responded. */
  readonly node: NodeView | undefined;
}

/** Lists the members by id. The order does not change when a member falls silent or becomes leader. */
export function membersOf(snapshot: Snapshot): readonly ClusterMember[] {
  const { nodes, missing, missingLearners, unnamedMissing } = snapshot;
  const leading = leadingNode(snapshot);
  const link: LinkState = leading === undefined ? 'none' : 'silent';
  const silent = [...missing, ...missingLearners].map((id) => ({ key: id, id }));
  const unnamed = Array.from({ length: unnamedMissing }, (_, index) => ({ key: `?${index}`, id: '?' }));
  const members: readonly ClusterMember[] = [
    ...nodes.map((node, index) => memberOf(node, nodes.findIndex(({ id }) => id === node.id) !== index, leading)),
    ...[...silent, ...unnamed].map((one) => ({
      ...{ ...one, role: 'missing' as const, link, isHeir: false, node: undefined },
    })),
  ];
  const { compare } = new Intl.Collator('en', { numeric: true });
  return [...members].sort((one, other) => compare(one.id, other.id) || compare(one.key, other.key));
}

/**
 * Returns the node that leads. During a handover there may be two, and the one with the higher term counts. A node that
 * does not lead may be in an even higher term.
 */
export function leadingNode({ nodes, leader }: Snapshot): NodeView | undefined {
  const leading = nodes.filter((node) => node.isLeader && node.id === leader);
  return [...leading].sort((one, other) => other.term - one.term)[0];
}

function memberOf(node: NodeView, isSecondOfItsId: boolean, leading: NodeView | undefined): ClusterMember {
  const { id, incarnation } = node;
  return {
    // A node that was restarted keeps its place on the page.
    key: isSecondOfItsId ? `${id} ${incarnation}` : id,
    id,
    role: roleOf(node),
    link: linkFrom(leading, node),
    isHeir: leading?.heir === id,
    node,
  };
}

/** Whether a node belongs to the voters, rather than being an observer or a replica without a vote. */
export function isVoter({ observer, replica }: NodeView): boolean {
  return !observer && (replica?.role ?? 'voter') === 'voter';
}

function roleOf(node: NodeView): MemberRole {
  const { isLeader, observer, state } = node;
  if (isLeader) return 'leader';
  if (observer) return 'observer';
  if (state === 'CLOSED') return 'closed';
  if (!isVoter(node)) return 'learner';
  // A node that has won the vote and has no lease yet does not lead, and counts as a candidate.
  return state === 'FOLLOWER' ? 'follower' : 'candidate';
}

function linkFrom(leading: NodeView | undefined, node: NodeView): LinkState {
  if (leading === undefined || node === leading) return 'none';
  return node.leader === leading.id && node.term === leading.term ? 'heard' : 'silent';
}

/** Returns the role of a member, in words. */
export function roleText({ role, isHeir, node }: ClusterMember): string {
  switch (role) {
    case 'leader':
      return 'leads';
    case 'follower':
      if (isHeir) return 'follows, heir';
      return node?.priority === 0 ? 'witness' : 'follows';
    case 'candidate':
      return node?.state === 'PRE_CANDIDATE' ? 'pre-candidate' : 'campaigns';
    case 'observer':
      return 'observes';
    case 'learner':
      return node?.replica?.role ?? role;
    case 'closed':
      return 'closed';
    case 'missing':
      return 'no answer';
  }
}

/** Returns the problem with a member's work, or nothing. */
export function workText({ node }: ClusterMember): string {
  if (node?.work === 'failing') return 'its work fails';
  return node?.work === 'failed' ? 'its work has failed' : '';
}

/** Describes a problem between the leader and a member, or returns nothing if all is well. */
export function linkText({ link, node }: ClusterMember, leader: string | null): string {
  if (node?.replica?.role === 'removed') return '';
  if (link !== 'silent' || node === undefined || leader === null) return '';
  return node.leader === null || node.leader === leader ? `no heartbeats from ${leader}` : `follows ${node.leader}`;
}

export function listed(words: readonly string[]): string {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;
}

const MAX_LABEL = 16;

/** Shortens long ids to their end, or else to the first part in which they all differ. If there is none, they stay whole. */
export function shortIds(ids: readonly string[]): readonly string[] {
  for (let start = -1; ids.some(({ length }) => length > start); start++) {
    const labels = ids.map((id) => (id.length > MAX_LABEL ? shortened(id, start) : id));
    if (new Set(labels).size === new Set(ids).size) return labels;
  }
  return ids;
}

/** A `start` of -1 keeps the end. */
function shortened(id: string, start: number): string {
  if (start < 0) return `…${id.slice(1 - MAX_LABEL)}`;
  const rest = start === 0 ? id : `…${id.slice(start)}`;
  return rest.length > MAX_LABEL ? `${rest.slice(0, MAX_LABEL - 1)}…` : rest;
}
