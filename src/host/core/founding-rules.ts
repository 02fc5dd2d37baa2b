import { GraftError } from '../../base/errors.ts';
import { describe, type NodeId } from '../../base/names.ts';
import { quorumSize } from '../../base/quorum.ts';
import type { ReplicaSeat } from '../../election/core/seats.ts';
import type { HostFacts } from './host-io.ts';
import { hasOtherDirectory, isAvailableToFound, votersAmong } from './target.ts';

/**
 * Decides on which directories a group is founded (docs/internals/groups.md, rule G3, new groups). If most of them are lost,
 * the group never gets a leader, since nobody can tell that they have not voted.
 */
export class FoundingRules {
  readonly #facts: HostFacts;

  constructor(facts: HostFacts) {
    this.#facts = facts;
  }

  /** Why a group cannot be founded on `voters` now, or on all voting hosts. For `copies`, `choiceOf` applies the same rule. */
  refusal(name: string, voters: readonly NodeId[] | undefined): GraftError | undefined {
    const { catalogue, hosts } = this.#facts;
    const founders = (voters ?? votersAmong(hosts)).filter((id) => !catalogue.retirements.has(id));
    // If the founders are the catalogue's own voters, its commit proves their majority, even if this host reaches only its leader.
    const isOnAllHosts = voters === undefined && catalogue.retirements.size === 0;
    if (isOnAllHosts && !founders.some((id) => hasOtherDirectory(this.#facts, id))) return undefined;
    const absent = founders.filter((id) => !isAvailableToFound(this.#facts, id));
    if (absent.length === 0 || this.hasMajority(founders, absent)) return undefined;
    const text = `group ${describe(name)} was not created: it needs a majority of ${founders.join(', ')}`;
    const cause = `${absent.join(', ')} does not answer, or has yet to rejoin on a new disk`;
    return new GraftError('BUSY', `${text}, and ${cause}. Try again when it is back, or give other voters`);
  }

  /** Takes the directory from which a host answers instead of the lost one, which the catalogue still has for a moment. */
  withCurrentDirectories(seats: readonly ReplicaSeat[]): readonly ReplicaSeat[] {
    return seats.map(({ voter, storageId }) => ({ voter, storageId: this.#facts.storageIdOf(voter) ?? storageId }));
  }

  protected hasMajority(founders: readonly NodeId[], absent: readonly NodeId[]): boolean {
    return founders.length - absent.length >= quorumSize(founders.length);
  }
}
