import type { GroupNumber } from '../../base/names.ts';
import type { Listing } from './catalogue-records.ts';
import { conditionOf, isBrokenGroup, isStuck, SUSPICIOUS_STARTS } from './condition.ts';
import type { HostFacts } from './host-io.ts';
import { knownVoters } from './refusals.ts';
import { targetOf } from './target.ts';

/**
 * Decides when a host that has started can stand in for the next one to be stopped (docs/internals/groups.md, rule G34,
 * readiness). It waits only for the groups that it had at its start, so later creations and moves do not make it unready.
 */
export class Readiness {
  readonly #facts: HostFacts;
  /** The groups in which this process has not voted yet. Undefined until it knows the current catalogue. */
  #awaited: Map<GroupNumber, string> | undefined;
  #groupsAtStart: readonly GroupNumber[] | undefined;

  constructor(facts: HostFacts) {
    this.#facts = facts;
  }

  /** Call it regularly, since a copy may vote and fail again between two probes. */
  update(): void {
    const facts = this.#facts;
    const { catalogue, id } = facts;
    if (
      !facts.isCurrent ||
      (this.#awaited === undefined && !targetOf(facts, {}).has(id) && !catalogue.retirements.has(id))
    )
      return;
    this.#awaited ??= new Map(Array.from(catalogue.listings.values(), ({ number, name }) => [number, name]));
    this.#groupsAtStart ??= [...this.#awaited.keys()];
    for (const [number, name] of this.#awaited)
      if (this.#unfinished(number, name) === undefined) this.#awaited.delete(number);
  }

  isReady(): boolean {
    if (this.#awaited === undefined) this.update();
    if (this.#awaited === undefined || conditionOf(this.#facts, this.#facts.id) === 'diskFailed') return false;
    let broken = 0;
    for (const [number, name] of this.#awaited) {
      const listing = this.#unfinished(number, name);
      if (listing === undefined) continue;
      if (!this.#isHopeless(listing)) return false;
      broken += 1;
    }
    return !this.isReleaseAtFault(broken);
  }

  /** With `copies: 1`, every group that a release cannot start looks broken, so that release would roll through all hosts. */
  protected isReleaseAtFault(broken: number): boolean {
    if (broken < SUSPICIOUS_STARTS) return false;
    // Later groups do not count, since a bad migration fails only on existing data.
    const running = this.#groupsAtStart?.filter((number) => this.#facts.viewOf(number)?.isStarting === false) ?? [];
    return broken > running.length;
  }

  /** Returns the group if this host should vote in it, and does not. */
  #unfinished(number: GroupNumber, name: string): Listing | undefined {
    const facts = this.#facts;
    const listing = facts.catalogue.listings.get(name);
    if (listing?.number !== number) return undefined;
    // The source of a move is outside the target, but the group relies on it until the move has ended.
    if (targetOf(facts, listing).get(facts.id) !== 'voter' && !knownVoters(facts, listing).includes(facts.id))
      return undefined;
    const view = facts.viewOf(number);
    return view?.role === 'voter' && !view.isStarting ? undefined : listing;
  }

  /** Waiting for a group that is broken on the other hosts too would keep all of them unready. */
  #isHopeless(listing: Listing): boolean {
    const facts = this.#facts;
    return (
      isStuck(facts, facts.id, listing.number) && isBrokenGroup(facts, listing.number, knownVoters(facts, listing))
    );
  }
}
