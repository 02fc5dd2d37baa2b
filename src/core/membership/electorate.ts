import type { NodeId } from '../../base/names.js';
import { quorumSize } from '../../base/quorum.js';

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

  /** Tells whether a vote of `id` counts. Where only the number of voters is known, anybody may be one. */
  includes(id: string): boolean {
    return this.voters === undefined || (this.voters as readonly string[]).includes(id);
  }

  /**
   * Tells whether these voters are a quorum, so that any other quorum has a voter in common with them (diss. 3.4, 3.6.3).
   * @param ids each id once. Ids of others do not count.
   * @param anonymous the number of further voters, which have not said who they are (rule 15, interop mode).
   */
  isQuorum(ids: readonly string[], anonymous = 0): boolean {
    return countOf(ids, this) + anonymous >= quorumSize(this.size);
  }

  /** Tells whether all other voters together are a quorum. */
  isQuorumWithout(ids: readonly string[]): boolean {
    return this.size - countOf(ids, this) >= quorumSize(this.size);
  }
}

function countOf(ids: readonly string[], electorate: Electorate): number {
  let count = 0;
  for (const id of ids) if (electorate.includes(id)) count += 1;
  return count;
}
