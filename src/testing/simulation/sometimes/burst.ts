import type { WorldEvent, WorldView } from '../invariant.js';
import { Sometimes } from './sometimes.js';

/** The number of messages at one instant that make a burst. */
const BURST = 12;

/** A node receives many messages at one instant. Only a network that was frozen causes that. */
export class Burst extends Sometimes {
  readonly name = 'what was held arrives in one burst';
  readonly source = 'rule 8; docs/internals/election.md, section 2';
  readonly hears = ['delivered'] as const;
  readonly #atMs = new Map<string, number>();
  readonly #arrived = new Map<string, number>();

  protected happensIn(event: WorldEvent, world: WorldView): boolean {
    if (event.kind !== 'delivered') return false;
    const { to } = event;
    const arrived = this.#atMs.get(to) === world.nowMs ? (this.#arrived.get(to) ?? 0) + 1 : 1;
    this.#atMs.set(to, world.nowMs);
    this.#arrived.set(to, arrived);
    return arrived === BURST;
  }
}
