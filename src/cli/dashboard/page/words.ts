import type { ClusterMember } from './members.js';

/** Returns the role of a member, in words. */
export function roleText({ role, isHeir, node }: ClusterMember): string {
  switch (role) {
    case 'leader':
      return 'leads';
    case 'follower':
      if (isHeir) return 'follows, heir';
      return node?.priority === 0 ? 'witness' : 'follows';
    case 'candidate':
      return node?.state === 'PRE_CANDIDATE' ? 'asks around' : 'campaigns';
    case 'observer':
      return 'observes';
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
  if (link !== 'silent' || node === undefined || leader === null) return '';
  return node.leader === null || node.leader === leader ? `does not hear ${leader}` : `hears ${node.leader}`;
}

export function listed(words: readonly string[]): string {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;
}
