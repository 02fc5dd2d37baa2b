import { GraftError } from '../../base/errors.ts';
import { describe, type GroupNumber, type NodeId } from '../../base/names.ts';
import { quorumSize } from '../../base/quorum.ts';
import type { GroupId, HostChoice, Listing } from './catalogue-records.ts';
import type { HostLoads } from './host-loads.ts';
import { preferenceOrder } from './preference-order.ts';

// Chooses the hosts and the preferred leader of a group (docs/internals/groups.md, rule G22, choosing). The catalogue calls
// these functions while it applies a command, so a change to their results needs a new version of its machine.

/** A group that needs one more host. */
export interface Vacancy {
  readonly number: GroupNumber;
  /** The rest of its target. */
  readonly others: readonly NodeId[];
  /** The hosts that have a copy already, and so need no transfer. */
  readonly holders: readonly NodeId[];
}

/** Orders the candidates for a vacancy, the best first. */
export function rankHosts(loads: HostLoads, candidates: readonly NodeId[], vacancy: Vacancy): readonly NodeId[] {
  const { number, others, holders } = vacancy;
  return candidates
    .filter((id) => !others.includes(id) && (holders.includes(id) || loads.isBelowLimit(id)))
    .sort(
      (one, other) =>
        loads.sharingZone(one, others) - loads.sharingZone(other, others) ||
        Number(holders.includes(other)) - Number(holders.includes(one)) ||
        loads.copiesOn(one) - loads.copiesOn(other) ||
        scatter(number, one) - scatter(number, other),
    );
}

/** Returns the target of a group with `copies`, or the reason why the hosts cannot take it. */
export function chooseHosts(
  loads: HostLoads,
  choice: HostChoice,
  { name, number, holders }: GroupId & Pick<Vacancy, 'holders'>,
): readonly NodeId[] | GraftError {
  const { copies, hosts, silent, full } = choice;
  const usable = hosts.filter((id) => !full.includes(id) || holders.includes(id));
  const chosen: NodeId[] = [];
  while (chosen.length < copies) {
    const ranked = rankHosts(loads, usable, { number, others: chosen, holders });
    const mayBeSilent = chosen.length >= quorumSize(copies);
    const next = ranked.find((id) => !silent.includes(id)) ?? (mayBeSilent ? ranked[0] : undefined);
    if (next === undefined) return noHostsFor(name, loads, choice);
    chosen.push(next);
  }
  return chosen.sort();
}

/** The voter that is preferred least often. `loads` must not count the group itself. */
export function chooseLeader(loads: HostLoads, voters: readonly NodeId[], turn: number): NodeId | undefined {
  return [...preferenceOrder(voters, turn)].sort((one, other) => loads.leadersOn(one) - loads.leadersOn(other))[0];
}

/** The names of the groups with `copies` for which the `candidates` cannot replace the hosts that are `leaving`. */
export function groupsWithoutRoom(
  catalogue: { readonly loads: HostLoads; readonly listings: ReadonlyMap<string, Listing> },
  { leaving, candidates }: Readonly<Record<'leaving' | 'candidates', readonly NodeId[]>>,
): readonly string[] {
  const loads = catalogue.loads.clone();
  const staying = candidates.filter((id) => !leaving.includes(id));
  const names: string[] = [];
  for (const { name, number, copies, voters = [] } of catalogue.listings.values()) {
    const others = voters.filter((id) => !leaving.includes(id));
    if (copies === undefined || others.length === voters.length) continue;
    const added = rankHosts(loads, staying, { number, others, holders: [] }).slice(0, voters.length - others.length);
    if (others.length + added.length < voters.length) names.push(name);
    else loads.replace({ voters }, { voters: [...others, ...added] });
  }
  return names;
}

function noHostsFor(name: string, loads: HostLoads, { copies, hosts, silent, full }: HostChoice): GraftError {
  const text = `group ${describe(name)} cannot be placed with copies: ${copies}`;
  if (hosts.length < copies) {
    const found = `only these hosts can take copies: ${hosts.join(', ')}`;
    return new GraftError('UNSAFE_CHANGE', `${text}, since ${found}. Start or add hosts, or ask for fewer copies`);
  }
  const atLimit = hosts.filter((id) => !loads.isBelowLimit(id));
  if (hosts.length - atLimit.length < copies) {
    const limits = atLimit.map((id) => `${id} (${loads.profiles.get(id)?.limit})`).join(', ');
    const advice = 'Add hosts, remove groups, or raise maxGroups and the memory';
    return new GraftError('TOO_MANY_GROUPS', `${text}, since these hosts have reached maxGroups: ${limits}. ${advice}`);
  }
  const reasons = [
    ...(silent.length > 0 ? [`no answer from ${silent.join(', ')} (or no working disk)`] : []),
    ...(full.length > 0 ? [`not enough disk space or heap on ${full.join(', ')}`] : []),
  ];
  return new GraftError(
    'BUSY',
    `${text}, since there is ${reasons.join(', and ')}. Fix that or add hosts, and try again`,
  );
}

/** A hash that breaks ties, so that a host shares its groups with all others and all of them take part in its repair. */
function scatter(number: GroupNumber, id: NodeId): number {
  let hash = Math.imul(number, 0x9e3779b1);
  for (let at = 0; at < id.length; at++) {
    hash = Math.imul(hash ^ id.charCodeAt(at), 0x85ebca6b);
    hash ^= hash >>> 15;
  }
  return Math.imul(hash, 0xc2b2ae35) >>> 0;
}
