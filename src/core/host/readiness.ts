import { MAX_STUCK_GROUPS } from '../../base/host-vitals.js';
import type { GroupNumber, NodeId } from '../../base/names.js';
import { quorumSize } from '../../base/quorum.js';
import type { Listing } from './catalogue-records.js';
import { conditionOf } from './condition.js';
import type { HostFacts, NameState } from './host-io.js';
import { knownVoters } from './refusals.js';
import { isReachable, targetOf } from './target.js';

/**
 * Decides when a host that has started can stand in for the next one to be stopped (docs/internals/groups.md, rule G34,
 * readiness). It waits only for the groups that it had at its start, so later creations and moves do not make it unready.
 */
export class Readiness {
  readonly #facts: HostFacts;
  readonly #names: ReadonlyMap<string, NameState>;
  /** The groups in which this process has not voted yet. Undefined until it knows the current catalogue. */
  #awaited: Map<GroupNumber, string> | undefined;

  constructor(facts: HostFacts, names: ReadonlyMap<string, NameState>) {
    this.#facts = facts;
    this.#names = names;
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
    for (const [number, name] of this.#awaited)
      if (this.#unfinished(number, name) === undefined) this.#awaited.delete(number);
  }

  isReady(): boolean {
    if (this.#awaited === undefined) this.update();
    if (this.#awaited === undefined || conditionOf(this.#facts, this.#facts.id) === 'diskFailed') return false;
    for (const [number, name] of this.#awaited) {
      const listing = this.#unfinished(number, name);
      if (listing !== undefined && !this.#isHopeless(listing)) return false;
    }
    return true;
  }

  /** Returns the group if this host should vote in it, and does not. */
  #unfinished(number: GroupNumber, name: string): Listing | undefined {
    const facts = this.#facts;
    const listing = facts.catalogue.listings.get(name);
    if (listing?.number !== number || targetOf(facts, listing).get(facts.id) !== 'voter') return undefined;
    const view = facts.viewOf(number);
    return view?.role === 'voter' && !view.isStarting ? undefined : listing;
  }

  /** Whether waiting is useless, because the copy needs an operator, or the group is broken on the other hosts too. */
  #isHopeless(listing: Listing): boolean {
    const facts = this.#facts;
    const { name, number } = listing;
    const phase = this.#names.get(name)?.copies.find((copy) => copy.number === number)?.phase;
    if (phase?.kind === 'failed' && (phase.retry === 'onRequest' || phase.retry === 'never')) return true;
    if (!this.#isStuck(facts.id, number)) return false;
    const voters = knownVoters(facts, listing);
    return voters.filter((id) => !this.#isStuck(id, number)).length < quorumSize(voters.length);
  }

  #isStuck(id: NodeId, number: GroupNumber): boolean {
    // The group may recover when a silent host returns, and then needs this copy.
    if (!isReachable(this.#facts, id)) return false;
    const stuck = this.#facts.vitalsOf(id)?.stuck;
    // An older release does not tell, and a broken group must not halt its upgrade.
    if (stuck === undefined) return id !== this.#facts.id;
    return stuck.some(({ group }) => group === number) || (stuck[MAX_STUCK_GROUPS - 1]?.group ?? number) < number;
  }
}
