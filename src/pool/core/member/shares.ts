import type { Surplus } from '../balance/group-ledger.ts';
import type { OwnGroups } from '../balance/own-groups.ts';
import type { FitnessState } from '../fitness.ts';
import type { ElectionName } from '../ids.ts';
import type { Answer, Frame, GroupShare } from '../messages.ts';
import { shardKeyOf } from '../shards.ts';
import type { VoterLink } from './voter-links.ts';

/** What a member and the voters tell each other about its shard groups (rule P12, fair share). */
export class Shares {
  readonly #groups: OwnGroups;
  /** From each voter's latest response. */
  readonly #advice = new Map<VoterLink, readonly GroupShare[]>();
  /** The groups whose names some voter may not know. */
  readonly #neededNames = new Set<ElectionName>();

  constructor(groups: OwnGroups) {
    this.#groups = groups;
  }

  /** The groups as they appear in the next heartbeat. It has room for one list of names. */
  announce(nowMs: number, fitness: FitnessState): Pick<Frame, 'groups' | 'namedGroups'> {
    if (this.#groups.size === 0) return { groups: undefined };
    const [listed] = this.#neededNames;
    if (listed !== undefined) this.#neededNames.delete(listed);
    const offers = this.#groups.offers(nowMs, fitness).map((offer) => ({
      ...offer,
      ...(offer.group === listed && { names: this.#groups.get(listed)?.list.names }),
    }));
    const groups = offers.filter(({ digest }) => digest === undefined);
    const namedGroups = offers.filter(({ digest }) => digest !== undefined);
    return { groups: groups.length > 0 ? groups : undefined, ...(namedGroups.length > 0 && { namedGroups }) };
  }

  /** A response replaces everything that this voter has advised. */
  receive(voter: VoterLink, { shares, neededNames }: Answer): void {
    if (shares === undefined) this.#advice.delete(voter);
    else this.#advice.set(voter, shares);
    if (neededNames !== undefined && this.#groups.get(neededNames) !== undefined) this.#neededNames.add(neededNames);
  }

  /**
   * Forgets the advice of voters that are silent, removed or replaced. They never take it back, so it would count toward
   * every later quorum, and a quorum of them would make this member hand shards over forever.
   */
  keepOnly(voters: readonly VoterLink[]): void {
    for (const voter of this.#advice.keys()) if (!voters.includes(voter)) this.#advice.delete(voter);
  }

  /** Forgets advice that was given for another list, and sends the new one without waiting to be asked. */
  onChange(group: ElectionName): void {
    this.#advice.clear();
    if (this.#groups.get(group)?.list.names !== undefined) this.#neededNames.add(group);
  }

  /**
   * What this member should hand over; `undefined` for nothing.
   * @param quorum how many voters must agree. A single one may have just restarted and not know every member yet.
   */
  surplusOf(group: ElectionName, quorum: number): Surplus | undefined {
    if (this.#advice.size < quorum) return undefined;
    const advised = [...this.#advice.values()].flatMap((shares) => {
      return shares.find((each) => each.group === group && !each.isRefused) ?? [];
    });
    const share = advised.map((each) => each.share).sort((one, other) => one - other)[quorum - 1];
    if (share === undefined) return undefined;
    const lists = advised.flatMap(({ movable }) => (movable === undefined ? [] : [new Set(movable)]));
    if (lists.length === 0) return { share, movable: undefined };
    const named = [...new Set(lists.flatMap((list) => [...list]))];
    const agreed = named.filter((name) => advised.length - lists.filter((list) => !list.has(name)).length >= quorum);
    return { share, movable: agreed.map(shardKeyOf) };
  }
}
