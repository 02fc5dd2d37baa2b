import type { NodeId } from '../../base/names.ts';
import { quorumSize } from '../../base/quorum.ts';

/**
 * The voters of a cluster. Elections, pre-votes and leases ask it whether a set of voters is a quorum, and count nothing
 * themselves.
 */
export class Electorate {
  /** The ids of all voters; undefined where only their number is known (rule 3, cluster). */
  readonly voters: readonly NodeId[] | undefined;
  /** The number of voters. */
  readonly size: number;

  constructor({ voters, size }: Pick<Electorate, 'voters' | 'size'>) {
    this.voters = voters;
    this.size = size;
  }

  /** Whether `id` is a voter. If only the number of voters is known, any id may be one. */
  includes(id: string): boolean {
    return this.voters === undefined || (this.voters as readonly string[]).includes(id);
  }

  /**
   * Whether these voters are a quorum, which overlaps every other quorum (diss. 3.4, 3.6.3).
   * @param ids each id once. Ids of non-voters are ignored.
   * @param anonymous the number of further voters that did not identify themselves (rule 15, interop mode).
   */
  isQuorum(ids: readonly string[], anonymous = 0): boolean {
    return countOf(ids, this) + anonymous >= quorumSize(this.size);
  }

  /** Whether the remaining voters are a quorum. */
  isQuorumWithout(ids: readonly string[]): boolean {
    return this.size - countOf(ids, this) >= quorumSize(this.size);
  }
}

function countOf(ids: readonly string[], electorate: Electorate): number {
  let count = 0;
  for (const id of ids) if (electorate.includes(id)) count += 1;
  return count;
}
