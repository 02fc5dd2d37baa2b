import type { ElectionName } from '../core/ids.ts';
import { givenElection, storedElections } from '../core/shard-names.ts';
import { compareNames, splitShard } from '../core/shards.ts';
import type { PoolOverview } from './pool-overview.ts';

/**
 * Runs a query for an operator, who types and reads shard names as the service gave them.
 * @param query takes and returns stored names.
 */
export async function queryByGivenName(
  query: (stored: ElectionName | undefined) => Promise<PoolOverview>,
  given: ElectionName | undefined,
): Promise<PoolOverview> {
  const [first, second] = given === undefined ? [] : storedElections(given);
  const overview = await query(first);
  const isSecond =
    second !== undefined &&
    overview.spreads.some(({ group, isNamed }) => isNamed === true && group === splitShard(second)?.group) &&
    !overview.elections.some(({ election }) => election === first);
  return renamed(isSecond ? await query(second) : overview);
}

function renamed(overview: PoolOverview): PoolOverview {
  const groups = new Set<string | undefined>();
  const rename = <Item extends { readonly election: ElectionName }>(item: Item): Item => {
    const election = givenElection(item.election);
    if (election === item.election) return item;
    groups.add(splitShard(item.election)?.group);
    return { ...item, election };
  };
  const [elections, problems] = [overview.elections.map(rename), overview.problems.map(rename)];
  if (groups.size === 0) return overview;
  return {
    ...overview,
    elections: elections.sort((one, other) => compareNames(one.election, other.election)),
    problems,
    spreads: overview.spreads.map((each) => (groups.has(each.group) ? { ...each, hasEscapedNames: true } : each)),
  };
}
