// The output of `graft groups`.
import { describe } from '../../base/names.ts';
import type { GroupsSource, ShownGroup } from '../../client/remote-groups.ts';
import type { DescribedMember, GroupDescription } from '../../transport/control/group-description.ts';
import { fitLines } from '../output/fit.ts';
import { type Terminal, table } from '../output/terminal.ts';
import { behindText, percentOf } from './cluster-text.ts';
import { warningLines } from './verdict-text.ts';

export function groupListLines(
  cluster: string,
  list: GroupsSource & { readonly groups: readonly GroupDescription[] },
  terminal: Terminal,
): readonly string[] {
  const { groups } = list;
  const headings = ['group', 'policy', 'voters', 'moving to', 'preferred leader', 'waiting'];
  const rows = groups.map(({ name, policy, members, target, isAtTarget, preferredLeader = '', waiting }) => [
    name,
    policy.voters === undefined ? knownPolicyText({ policy, target }) : 'voters',
    members.flatMap(({ id, role }) => (role === 'voter' ? id : [])).join(),
    isAtTarget || waiting?.reason === 'upgrade' ? '' : target.join(),
    preferredLeader,
    waiting === undefined ? '' : terminal.paint('yellow', waiting.reason),
  ]);
  const counts = `${groups.length} ${groups.length === 1 ? 'group' : 'groups'}, ${groups.filter(({ waiting }) => waiting).length} waiting`;
  return [
    `${terminal.paint('bold', cluster)}: ${counts}`,
    ...(rows.length === 0 ? [] : ['', ...table([headings.map((heading) => terminal.paint('dim', heading)), ...rows])]),
    ...staleLines(list, terminal),
  ];
}

export function groupDetailLines(group: ShownGroup, terminal: Terminal): readonly string[] {
  const { name, policy, target, members, leader, preferredLeader = '', waiting } = group;
  const dim = (text: string): string => terminal.paint('dim', text);
  const rows = members.map((member) => [
    member.id,
    member.zone ?? '',
    member.id === leader ? 'leader' : (member.role ?? ''),
    target.includes(member.id) ? 'yes' : 'no',
    member.isReachable ? 'yes' : terminal.paint('red', 'no'),
    behindText(member),
  ]);
  const state =
    waiting === undefined ? terminal.paint('green', 'at its target') : terminal.paint('yellow', waiting.text);
  return [
    ...fitLines([`${terminal.paint('bold', name)}: ${state}`], terminal.width),
    '',
    ...table([
      [dim('policy'), knownPolicyText({ policy, target })],
      [dim('target'), target.join(', ')],
      [dim('preferred leader'), preferredLeader],
    ]),
    '',
    ...table([['host', 'zone', 'role', 'in target', 'answers', 'behind'].map(dim), ...rows]),
    ...staleLines(group, terminal),
  ];
}

/** A group that awaits its restore has neither a policy nor a target yet. */
function knownPolicyText({ policy, target }: Pick<GroupDescription, 'policy' | 'target'>): string {
  return target.length === 0 && (policy.copies ?? policy.voters) === undefined ? '' : policyText(policy);
}

export function policyText({ copies, voters }: GroupDescription['policy']): string {
  if (copies !== undefined) return `copies ${copies}`;
  return voters === undefined ? 'all hosts' : `voters ${[...voters].sort().join(', ')}`;
}

/** Leaves out the lag in entries, which changes under load even while a move is stuck. */
export function moveProgressText({ name, members, waiting }: GroupDescription): string {
  const transferOf = ({ id, snapshot }: DescribedMember): string =>
    snapshot === undefined ? '' : `; ${id} has ${percentOf(snapshot)}% of the snapshot`;
  return `moving ${describe(name)}: ${waiting?.text ?? 'not at its target'}${members.map(transferOf).join('')}`;
}

function staleLines({ from, isCurrent }: GroupsSource, terminal: Terminal): readonly string[] {
  const text = `${from} reaches no leader of the catalogue, so this may be out of date or incomplete: see graft status`;
  return warningLines(isCurrent ? [] : [text], terminal);
}
