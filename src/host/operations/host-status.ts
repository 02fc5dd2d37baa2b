import { GraftError } from '../../base/errors.ts';
import {
  GROUP_PROBLEMS,
  type GroupProblem,
  type GroupsStatus,
  MAX_NAMED_GROUPS,
  type UnhealthyGroup,
} from '../../base/states.ts';
import type { PlacementCensus } from '../catalogue/placement-census.ts';
import type { Listing } from '../core/catalogue-records.ts';
import { isDown } from '../core/condition.ts';
import type { HostFacts } from '../core/host-io.ts';
import { knownVoters } from '../core/refusals.ts';
import { isReachable, isUnderReplicated, votersAmong } from '../core/target.ts';
import type { GroupCopy } from '../local/group-copy.ts';

/** Counts a host's copies, and names the unhealthy groups. */
export function summarizeGroups(
  facts: HostFacts,
  copies: Iterable<GroupCopy<unknown>>,
  census: PlacementCensus,
): Omit<GroupsStatus, 'maxGroups' | 'queued' | 'diskBytes'> {
  const problems = { failed: 0, starting: 0, noLeader: 0, catchingUp: 0, voterSilent: 0, underReplicated: 0 };
  const unhealthy: UnhealthyGroup[] = [];
  const add = (group: UnhealthyGroup): void => {
    if (++problems[group.problem] <= MAX_NAMED_GROUPS) unhealthy.push(group);
  };
  // A name has two copies during a restore. The one with a replica stands for both.
  const byName = new Map<string, GroupCopy<unknown>>();
  for (const copy of copies) if (copy.run !== undefined || !byName.has(copy.name)) byName.set(copy.name, copy);
  let [leading, resting] = [0, 0];
  for (const copy of byName.values()) {
    const { name, replica } = copy;
    if (replica?.isLeader) leading += 1;
    if (replica?.isResting) resting += 1;
    const failure = copy.storeFailure ?? copy.failure;
    const problem = failure === undefined ? problemOf(facts, copy) : 'failed';
    const code = failure instanceof GraftError ? failure.code : 'HANDLER_FAILED';
    if (problem !== undefined) add({ name, problem, ...(problem === 'failed' && { code }) });
  }
  for (const name of unreachableGroups(facts)) if (!byName.has(name)) add({ name, problem: 'noLeader' });
  const awaited = facts.catalogue.awaited.names;
  if (facts.leadsCatalogue) for (const name of awaited) if (!byName.has(name)) add({ name, problem: 'noLeader' });
  unhealthy.sort((one, other) => GROUP_PROBLEMS.indexOf(one.problem) - GROUP_PROBLEMS.indexOf(other.problem));
  const { listings, retirements } = facts.catalogue;
  return {
    ...{ listed: listings.size, local: byName.size, leading, resting, problems },
    unhealthy: unhealthy.slice(0, MAX_NAMED_GROUPS),
    ...(awaited.length > 0 && { awaitingRestore: awaited.slice(0, MAX_NAMED_GROUPS) }),
    retiring: [...retirements.keys()],
    ...census.counts,
  };
}

function problemOf(facts: HostFacts, { name, number, replica }: GroupCopy<unknown>): GroupProblem | undefined {
  const problem = replica === undefined ? 'starting' : replica.problem;
  const listing = facts.catalogue.listings.get(name);
  if (!facts.isCurrent || listing?.number !== number) return problem;
  if (problem !== undefined) return isPartOfMove(facts, listing, problem) ? undefined : problem;
  return replica?.isElected && isUnderReplicated(facts, listing, replica.view().members)
    ? 'underReplicated'
    : undefined;
}

/** Groups with `copies` move without an operator, so the steps of a move are no problem while the group has enough voters. */
function isPartOfMove(facts: HostFacts, listing: Listing, problem: GroupProblem): boolean {
  const { copies, voters: target = [], report, number } = listing;
  if (copies === undefined || report === undefined || problem === 'voterSilent') return false;
  const voters = votersAmong(report.members).filter((id) => !isDown(facts, id));
  if (voters.length < copies) return false;
  const hasSurplus = voters.length > copies;
  const isSpare = !voters.includes(facts.id) || (hasSurplus && !target.includes(facts.id));
  // Every follower counts as catching up during a change of members, and just after the old copy has handed over.
  return isSpare || (problem === 'catchingUp' && (hasSurplus || facts.viewOf(number)?.isChanging === true));
}

/** The groups whose hosts are all silent. None of those can report them, so the catalogue's leader does. */
function* unreachableGroups(facts: HostFacts): Generator<string> {
  if (!facts.leadsCatalogue || facts.hosts.every(({ id }) => isReachable(facts, id))) return;
  for (const listing of facts.catalogue.listings.values()) {
    if (listing.voters !== undefined && !knownVoters(facts, listing).some((id) => isReachable(facts, id)))
      yield listing.name;
  }
}
