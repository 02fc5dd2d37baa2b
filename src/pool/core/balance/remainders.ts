import type { Session } from '../ids.ts';

/** The cost of a member's next shard rises by this much with each one that it has. All costs are exact integers. */
const LOAD_COST = 2 ** 30;
/**
 * Slightly less than a move gains between members whose totals differ by two. A chain of moves then pays only if one of
 * them pays by itself, so members that see different groups agree on when nothing is left to do.
 */
const MOVE_COST = LOAD_COST - 2 ** 24;
/** Outweighs the ranks, but never prevents a move. */
const RETURN_COST = 2 ** 23;
const FAILING_COST = 1_000 * LOAD_COST;
/** Keeps sums of costs below 2 ** 53. */
const MAX_LOAD = 2 ** 22;

/** The shards that an even division leaves over. Each goes to a different one of the candidates. */
export interface Remainder {
  readonly count: number;
  /** The result of {@link candidateCost} for each candidate. */
  readonly costs: ReadonlyMap<Session, number>;
}

export interface RemainderProblem {
  readonly remainders: readonly Remainder[];
  /** How many shards each member has apart from the remainders. */
  readonly loads: ReadonlyMap<Session, number>;
}

export interface RemainderSolution extends RemainderProblem {
  /** The members that get a shard of each remainder. */
  readonly owners: readonly ReadonlySet<Session>[];
}

interface Candidacy {
  /** Whether the member has a shard of the remainder already. */
  readonly isHolder: boolean;
  readonly isFailing: boolean;
  /** Whether the member has just stepped down from a shard of this group. */
  readonly hasReleased: boolean;
  /** A 32-bit hash that breaks ties, so that all processes find the same optimum. */
  readonly rank: number;
}

export function candidateCost({ isHolder, isFailing, hasReleased, rank }: Candidacy): number {
  const moveCost = (isFailing ? FAILING_COST : MOVE_COST) + (hasReleased ? RETURN_COST : 0);
  return (rank >>> 10) + (isHolder ? 0 : moveCost);
}

/** A member or a remainder, with the cheapest path to it. */
interface Vertex {
  load: number;
  distance: number;
  via: Edge | undefined;
}

/** Leads from the member to the remainder while it is chosen, and the other way otherwise. */
interface Edge {
  readonly session: Session;
  readonly member: Vertex;
  readonly remainder: Vertex;
  readonly cost: number;
  isChosen: boolean;
}

/**
 * Places the remainders so that the members' totals are even, with the fewest moves. This is a minimum-cost flow, solved
 * by successive shortest paths.
 *
 * A greedy choice would change while shards are draining, and stop further ones. The optimum does not, because each
 * completed move makes a chosen candidate cheaper and a rejected one more expensive.
 */
export function placeRemainders(
  problem: RemainderProblem,
  previous: readonly RemainderSolution[] = [],
): RemainderSolution {
  const reusable = previous.find((solution) => isStillOptimal(solution, problem));
  if (reusable !== undefined) return reusable;
  const vertexOf = (load = 0): Vertex => ({ load: Math.min(load, MAX_LOAD), distance: 0, via: undefined });
  const members = new Map<Session, Vertex>();
  const rows = problem.remainders.map(({ count, costs }) => {
    const remainder = vertexOf();
    const cheapestFirst = [...costs].sort((one, other) => one[1] - other[1] || one[0] - other[0]);
    return cheapestFirst.map(([session, cost], index): Edge => {
      const member = members.get(session) ?? vertexOf(problem.loads.get(session));
      members.set(session, member);
      if (index < count) member.load += 1;
      return { session, member, remainder, cost, isChosen: index < count };
    });
  });
  const edges = rows.flat();
  do findShortestPaths(edges);
  while (augment([...members.values()]));
  const owners = rows.map((row) => new Set(row.filter(({ isChosen }) => isChosen).map(({ session }) => session)));
  return { ...problem, owners };
}

/** Bellman-Ford from all members at once. It ends, since augmenting along shortest paths creates no negative cycle. */
function findShortestPaths(edges: readonly Edge[]): void {
  for (const { member, remainder } of edges) {
    member.distance = -member.load * LOAD_COST;
    member.via = undefined;
    remainder.distance = Number.POSITIVE_INFINITY;
  }
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const edge of edges) {
      const { member, remainder, cost, isChosen } = edge;
      const to = isChosen ? remainder : member;
      const distance = isChosen ? member.distance - cost : remainder.distance + cost;
      if (distance >= to.distance) continue;
      to.distance = distance;
      to.via = edge;
      hasChanged = true;
    }
  }
}

/** Passes one shard along each of the disjoint paths that lower the cost. Returns whether there was one. */
function augment(members: readonly Vertex[]): boolean {
  const costOf = ({ distance, load }: Vertex): number => distance + (load + 1) * LOAD_COST;
  const receivers = members.filter((member) => costOf(member) < 0).sort((one, other) => costOf(one) - costOf(other));
  const givers = new Set<Vertex>();
  for (const receiver of receivers) {
    const path: Edge[] = [];
    let giver = receiver;
    for (let edge = giver.via; edge !== undefined; edge = giver.via) {
      path.push(edge);
      giver = giver === edge.member ? edge.remainder : edge.member;
    }
    if (givers.has(giver)) continue;
    givers.add(giver);
    for (const edge of path) edge.isChosen = !edge.isChosen;
    giver.load -= 1;
    receiver.load += 1;
  }
  return givers.size > 0;
}

/** Whether the problem has changed only in favour of the solution, as it does while that is carried out. */
function isStillOptimal(solved: RemainderSolution, { remainders, loads }: RemainderProblem): boolean {
  if (remainders.length !== solved.remainders.length) return false;
  return remainders.every(({ count, costs }, index) => {
    const [former, owners] = [solved.remainders[index], solved.owners[index]];
    if (former?.count !== count || former.costs.size !== costs.size) return false;
    for (const [session, cost] of costs) {
      const formerCost = former.costs.get(session);
      if (formerCost === undefined || loads.get(session) !== solved.loads.get(session)) return false;
      if (owners?.has(session) === true ? cost > formerCost : cost < formerCost) return false;
    }
    return true;
  });
}
