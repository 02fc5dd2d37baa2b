import type { Listing } from '../../../../../src/host/core/catalogue-records.ts';
import type { HostMachine } from '../machine.ts';

// What the planner has to achieve. These checks try every single move, and share no code with it.

type Site = Pick<HostMachine, 'id' | 'zone'>;

/** Says why the groups are not where they belong at rest, or returns undefined. */
export function findMisplacement(machines: readonly HostMachine[]): string | undefined {
  const { catalogue } = machines[0].program.facts;
  const ids = machines.map(({ id }) => id);
  const listings = [...catalogue.listings.values()];
  const copiesOn = (id: string): number => listings.filter(({ voters = ids }) => voters.includes(id)).length;
  const leadersOn = (id: string): number => listings.filter(({ leader }) => leader === id).length;
  for (const listing of listings) {
    const { name, copies, report, leader, voters = ids } = listing;
    const reported = report?.members.map(({ id, role }) => (role === 'voter' ? id : role)).sort();
    const holders = machines.filter(({ host }) => host.peek(name) !== undefined).map(({ id }) => id);
    if (
      report?.revision !== catalogue.revisionOf(listing) ||
      `${reported}` !== `${voters}` ||
      `${holders}` !== `${voters}`
    )
      return `${name} is on ${holders}, and listed as ${JSON.stringify(listing)}`;
    if (copies === undefined) continue;
    if (!voters.includes(leader) || voters.some((id) => leadersOn(id) + 2 <= leadersOn(leader)))
      return `${name} on ${voters} should prefer another leader than ${leader}`;
    for (const { from, to, crowding } of movesOf(listing, machines)) {
      if (crowding < 0 || (crowding === 0 && copiesOn(to) + 2 <= copiesOn(from)))
        return `${name} on ${voters} should move from ${from} to ${to}`;
    }
  }
  return undefined;
}

/** Whether a group with `copies` still has a lost host, although it could do without it at no cost in zones. */
export function awaitsRepair(listing: Listing, live: readonly Site[], lost: readonly Site[]): boolean {
  const isLost = (id: string): boolean => lost.some((site) => site.id === id);
  const { copies, voters, report } = listing;
  if (copies === undefined) return false;
  if (voters.every((id) => live.some((site) => site.id === id))) return report?.members.some(({ id }) => isLost(id));
  const sites = [...live, ...lost];
  if (!voters.every((id) => sites.some((site) => site.id === id))) return false;
  return movesOf(listing, sites).some(({ from, to, crowding }) => isLost(from) && !isLost(to) && crowding <= 0);
}

/** `crowding` is the change in the number of pairs of copies that share a zone. */
function movesOf({ voters }: Listing, sites: readonly Site[]) {
  const zones = new Map(sites.map(({ id, zone }) => [id, zone ?? id]));
  const pairsIn = (ids: readonly string[]): number =>
    ids.flatMap((one) => ids.filter((other) => one < other && zones.get(one) === zones.get(other))).length;
  const free = [...zones.keys()].filter((id) => !voters.includes(id));
  return voters.flatMap((from, at) =>
    free.map((to) => ({ from, to, crowding: pairsIn(voters.with(at, to)) - pairsIn(voters) })),
  );
}
