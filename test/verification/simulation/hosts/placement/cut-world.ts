import { derivedRng, PlanRandom } from '../../../../../src/testing/random.ts';
import type { HostMachine } from '../machine.ts';
import { action } from '../operator/stories.ts';
import { type PlacementWorldPlan, placementStory } from './plan.ts';
import { PlacementWorld } from './world.ts';

const FOUNDERS = ['a', 'b', 'c'];
const NEWCOMER = 'd';
const NAMES = ['p0', 'p1', 'p2', 'p3'];
const JOIN_AT_MS = 9_000;
const HEAL_AT_MS = 30_000;

/** A host joins, and its links to one or two of the others are cut in one or both directions, as by a missing firewall rule. */
export function drawCutPlan(seed: number): PlacementWorldPlan {
  const random = new PlanRandom(derivedRng(seed, 'cut plan'));
  const reached = random.pick(FOUNDERS);
  const unreached = FOUNDERS.filter((id) => id !== reached).slice(random.pick([0, 0, 1]));
  const cuts = unreached.map((id) => ({
    ...(random.chance(0.5) ? { from: id, to: NEWCOMER } : { from: NEWCOMER, to: id }),
    kind: 'cut',
    ways: random.pick(['one', 'both']),
    atMs: JOIN_AT_MS,
    forMs: HEAL_AT_MS - JOIN_AT_MS,
  }));
  const schedule = [
    ...NAMES.map((name) => ({ ...action('create', { name, copies: 3 }), atMs: 4_000 })),
    { kind: 'leadCatalogue', whom: reached, atMs: JOIN_AT_MS - 1_000 },
    ...cuts,
    { kind: 'addHost', whom: NEWCOMER, atMs: JOIN_AT_MS },
  ];
  const plan = placementStory([...FOUNDERS, NEWCOMER], schedule, HEAL_AT_MS);
  const machines = plan.machines.map((machine) => ({ ...machine, zone: undefined }));
  return { ...plan, seed, machines, hasCutNewcomer: true, balance: random.chance(0.7) };
}

/** Checks that balancing leaves each group a voter that can reach all the others. */
export class CutWorld extends PlacementWorld {
  override onSync(machine: HostMachine): void {
    super.onSync(machine);
    if (this.nowMs >= HEAL_AT_MS) return;
    for (const name of NAMES) {
      const voters = this.copies.membersOf(name).flatMap(({ id, role }) => (role === 'voter' ? [id] : []));
      if (!voters.includes(NEWCOMER)) continue;
      this.note('a host with cut links votes');
      if (voters.every((id) => this.#hasCutLink(id)))
        this.violate('a move keeps the voters connected', `${name} has the voters ${voters}`);
    }
  }

  #hasCutLink(id: string): boolean {
    return this.plan.schedule.some((fault) => fault.kind === 'cut' && (fault.from === id || fault.to === id));
  }
}
