import type { NodeId } from '../../../base/names.ts';
import type { RosterMember } from '../../../election/core/seats.ts';
import type { ChangeRefusal, MemberChange } from './messages.ts';
import { findMember, MAX_MEMBERS, RESERVED, withMember, withoutMember } from './roster.ts';
import type { Roster } from './seats.ts';

/** The next step toward the result that a caller wants. */
export type ChangePlan =
  | { readonly kind: 'done' }
  /** A staging member has to catch up. */
  | { readonly kind: 'waiting'; readonly ids: readonly NodeId[] }
  | { readonly kind: 'refused'; readonly reason: ChangeRefusal; readonly ids: readonly NodeId[] }
  /** `next` differs in one member (rule 34, one voter at a time). `final` is the roster after all steps. */
  | { readonly kind: 'step'; readonly next: Roster; readonly final: Roster };

const DONE: ChangePlan = Object.freeze({ kind: 'done' });

/**
 * Compares a roster with the wanted result (docs/internals/replication.md, rule 44, requests). No step gives a vote: only the
 * leader's promotion of a staging member does (rule 37, joining). Several members are removed in the order of `ids`.
 */
export function planChange(roster: Roster, change: MemberChange): ChangePlan {
  const { action, ids, address } = change;
  const [id] = ids;
  if (action === 'list' || id === undefined) return DONE;
  if (action === 'remove') return planRemoval(roster, ids);
  const member = findMember(roster, id);
  if (member === undefined) return action === 'add' ? planAddition(roster, id, change) : refused('unknownMember', ids);
  if (action === 'promote') {
    if (member.role === 'learner') return replacing(roster, { ...member, role: 'staging' });
    return member.role === 'voter' ? DONE : { kind: 'waiting', ids };
  }
  if (action === 'demote') return member.role === 'learner' ? DONE : replacing(roster, { ...member, role: 'learner' });
  if (action === 'add' && (member.role === 'learner') !== (change.role === 'learner')) return refused('otherRole', ids);
  return address === undefined || address === member.address ? DONE : replacing(roster, { ...member, address });
}

function planAddition(roster: Roster, id: NodeId, { role, address }: MemberChange): ChangePlan {
  if (roster.members.length >= MAX_MEMBERS) return refused('tooManyMembers', [id]);
  return replacing(roster, { id, storageId: RESERVED, role: role === 'learner' ? role : 'staging', address });
}

function planRemoval(roster: Roster, ids: readonly NodeId[]): ChangePlan {
  const listed = ids.filter((id) => findMember(roster, id) !== undefined);
  const unknown = ids.filter((id) => !listed.includes(id) && !roster.removed.includes(id));
  if (unknown.length > 0) return refused('unknownMember', unknown);
  const [first] = listed;
  if (first === undefined) return DONE;
  const final = listed.reduce(withoutMember, roster);
  return hasVoter(final) ? { kind: 'step', next: withoutMember(roster, first), final } : refused('lastVoter', listed);
}

function replacing(roster: Roster, member: RosterMember): ChangePlan {
  const next = withMember(roster, member);
  return hasVoter(next) ? { kind: 'step', next, final: next } : refused('lastVoter', [member.id]);
}

function hasVoter({ members }: Roster): boolean {
  return members.some(({ role }) => role === 'voter');
}

function refused(reason: ChangeRefusal, ids: readonly NodeId[]): ChangePlan {
  return { kind: 'refused', reason, ids };
}
