import type { GroupNumber } from '../../../../../src/base/names.ts';
import type { HostFacts } from '../../../../../src/host/core/host-io.ts';
import type { MembershipView } from '../../../../../src/replica/core/membership/membership-view.ts';
import type { HostReports } from '../invariants.ts';
import type { Action } from '../operator/plan.ts';

/** Checks that no voter is removed from a group that then has fewer than the operator has ever asked for. */
export class CopyWatch {
  readonly #world: HostReports;
  readonly #actions: Action[] = [];
  /** The newest committed configuration of each group. */
  readonly #views = new Map<GroupNumber, MembershipView>();
  readonly #numbers = new Map<string, GroupNumber>();

  constructor(world: HostReports) {
    this.#world = world;
  }

  onAction(action: Action): void {
    this.#actions.push(action);
  }

  /** The committed members of the newest group of this name. */
  membersOf(name: string): MembershipView['members'] {
    return this.#views.get(this.#numbers.get(name))?.members ?? [];
  }

  check(facts: HostFacts): void {
    for (const { name, number } of facts.catalogue.listings.values()) {
      const [before, view] = [this.#views.get(number), facts.viewOf(number)];
      if (view === undefined || view.version <= (before?.version ?? 0)) continue;
      this.#views.set(number, view);
      this.#numbers.set(name, Math.max(number, this.#numbers.get(name) ?? 0));
      this.#world.note(`${name}#${number} has the members ${view.members.map(({ id, role }) => `${id} (${role})`)}`);
      const gone = before?.members.find(
        ({ id, role }) => role === 'voter' && view.members.every((each) => each.id !== id),
      );
      if (gone === undefined) continue;
      const [left, fewest] = [view.members.filter(({ role }) => role === 'voter').length, this.#fewestVoters(name)];
      if (left === fewest) this.#world.note('a voter leaves a group that can spare no other');
      if (left < fewest)
        this.#world.violate(
          'a move keeps the copies',
          `${name}#${number} removes ${gone.id}, and has ${left} of ${fewest} voters`,
        );
    }
  }

  /** A group without `copies` shrinks when a host is removed, and a refill has to leave only two voters. */
  #fewestVoters(name: string): number {
    const limitOf = ({ kind, copies }: Action): number => {
      if (kind.startsWith('refill')) return 2;
      return /^move|create|restore/.test(kind) ? (copies ?? 1) : Number.POSITIVE_INFINITY;
    };
    return Math.min(...this.#actions.filter((action) => action.name === name).map(limitOf));
  }
}
