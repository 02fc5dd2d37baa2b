// The phase that `npm run simulate -- --recovery` adds before the healing:
//
//   scheduled faults  ->  outages of up to minutes  ->  a minority stays down, and the others must elect  ->  healing
//
// The scheduled faults are too short to show a wait that grows with the past, and the healing brings every machine back.
import { quorumSize } from '../../../../src/base/quorum.ts';
import { noted } from '../../../../src/testing/engine/coverage.ts';
import { formatMs } from '../../../../src/testing/engine/plan.ts';
import type { Playback, Scenario } from '../../../../src/testing/engine/runner.ts';
import type { Simulation } from '../../../../src/testing/engine/simulation.ts';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import { drawAilment, inflict } from './ailments.ts';
import { type Elections, Failovers } from './failovers.ts';
import { delayWrites, withSlowDisks } from './slow-disks.ts';

export const RECOVERY = {
  name: 'a leader soon after any outage',
  kind: 'liveness',
  source: 'docs/reference/guarantees.md',
} as const;

/** The outages, and the ways to stay down, with their weights. */
const OUTAGES = { stall: 20, pause: 8, 'pause in a write': 20, delays: 25, 'slow writes': 10, partition: 7, crash: 10 };
const ABSENCES = { dead: 45, 'cut off': 10, deaf: 10, congested: 20, 'without a disk': 15 };
/** The longest delay of a message, and of a slow write. */
const MAX_DELAY_MS = 10_000;

export interface RecoveryPhase extends Elections {
  /** The machines that store votes. */
  readonly voters: readonly string[];
  /** The members of a pool, or observers. */
  readonly others?: readonly string[];
  /** The bound, in multiples of `maxTimeoutMs`. */
  readonly withinTimeouts: number;
  /** Replaces some of the usual weights. */
  readonly outages?: Partial<typeof OUTAGES>;
}

/** Completes a scenario that calls {@link playRecoveryPhase}. */
export function recoveryScenario(scenario: Scenario): Scenario {
  const notes = [
    ...Object.keys(OUTAGES).map((outage) => `an outage: ${outage}`),
    ...Object.keys(ABSENCES).map((absence) => `a machine stays ${absence}`),
    'an outage of minutes',
  ];
  return withSlowDisks({ ...scenario, coverage: notes.map((text) => noted(text)) });
}

/** Requires a stable leader in every election within a bound that depends neither on the outages nor on their length. */
export async function playRecoveryPhase(world: Simulation, playback: Playback, phase: RecoveryPhase): Promise<void> {
  const random = new PlanRandom(derivedRng(world.plan.seed, 'recovery'));
  const failovers = new Failovers(world, playback, phase, random);
  const outages = new Outages(world, playback, phase, random);
  await failovers.settle();

  const absent = outages.pickMinority();
  // A machine that fails last may have taken part in an election that is still undecided.
  const early = absent.filter(() => random.chance(0.5));
  for (const id of early) outages.takeDown(id);
  const history = [];
  do history.push(await outages.play(random.weighted({ ...OUTAGES, ...phase.outages })));
  while (history.length < 3 && random.chance(0.3));
  for (const id of absent.filter((each) => !early.includes(each))) outages.takeDown(id);
  await outages.drain();

  await failovers.awaitLeaders({
    invariant: RECOVERY,
    description: `the outages are over (${history.join(', ')}), and ${absent.join(', ') || 'no machine'} stays down`,
    withinMs: phase.withinTimeouts * phase.maxTimeoutMs,
    lastsMs: 1.5 * phase.maxTimeoutMs,
  });
  await outages.end();
}

/** Injects faults that are much longer than the scheduled ones, and hit a majority together. */
class Outages {
  readonly #world: Simulation;
  readonly #playback: Playback;
  readonly #phase: RecoveryPhase;
  readonly #random: PlanRandom;
  readonly #ids: readonly string[];
  readonly #cures: (() => void)[] = [];
  readonly #absent = new Set<string>();
  /** When the last delayed message or write of an outage is over. */
  #drainedAtMs = 0;

  constructor(world: Simulation, playback: Playback, phase: RecoveryPhase, random: PlanRandom) {
    this.#world = world;
    this.#playback = playback;
    this.#phase = phase;
    this.#random = random;
    this.#ids = [...phase.voters, ...(phase.others ?? [])];
  }

  /** As many voters as can be spared, and sometimes other machines. */
  pickMinority(): readonly string[] {
    const { voters, others = [], isDispensable } = this.#phase;
    const picked: string[] = [];
    for (const id of this.#shuffled([...voters, ...others.filter(() => this.#random.chance(0.5))])) {
      if (isDispensable(...picked, id)) picked.push(id);
    }
    return picked;
  }

  /** The machine stays down until {@link end} and the healing. */
  takeDown(whom: string): void {
    const [world, random, forMs] = [this.#world, this.#random, Number.POSITIVE_INFINITY];
    // A machine without votes to store shows little by losing its disk.
    const drawn = random.weighted(ABSENCES);
    const absence = drawn === 'without a disk' && !this.#phase.voters.includes(whom) ? 'congested' : drawn;
    this.#note(`a machine stays ${absence}`);
    this.#absent.add(whom);
    if (absence === 'dead') world.strike({ kind: 'crash', whom, how: 'kill', forMs });
    else if (absence === 'without a disk') world.strike({ kind: 'hangWrites', whom, forMs });
    else if (absence === 'congested') this.#congest(whom);
    else world.strike({ kind: 'isolate', whom, ways: absence === 'deaf' ? 'in' : 'both', forMs });
  }

  /** Plays one outage to its end, and returns its description. */
  async play(outage: keyof typeof OUTAGES): Promise<string> {
    const [world, random, { voters, minTimeoutMs }] = [this.#world, this.#random, this.#phase];
    const forMs = this.#drawLengthMs(outage);
    this.#note(`an outage: ${outage}`);
    if (forMs >= 60_000) this.#note('an outage of minutes');
    switch (outage) {
      case 'stall':
        await this.#stall(this.#majorityOf(voters), forMs);
        await this.#playback.wait(forMs);
        break;
      case 'pause in a write': {
        const stallMs = random.upTo(random.chance(0.5) ? 2 : 8) * minTimeoutMs;
        await this.#stall(voters, stallMs + forMs);
        await this.#playback.wait(stallMs);
        await this.#pause(this.#ids, forMs);
        break;
      }
      case 'pause':
        await this.#pause(this.#majorityOf(this.#ids), forMs);
        break;
      case 'delays':
        await this.#delayMessages(forMs);
        break;
      case 'slow writes':
        await this.#delayWrites(forMs);
        break;
      case 'crash':
        await this.#crash(forMs);
        break;
      case 'partition':
        for (const whom of this.#majorityOf(this.#ids)) {
          world.strike({ kind: 'isolate', whom, ways: random.pick(['in', 'out', 'both']), forMs });
        }
        await this.#playback.wait(forMs);
        break;
    }
    return `${outage} for ${formatMs(Math.round(forMs))}`;
  }

  /** Waits until the healthy machines are fast again. */
  async drain(): Promise<void> {
    await this.#playback.wait(Math.max(0, this.#drainedAtMs - this.#world.nowMs));
    // The end of a storm restores the losses of the plan.
    this.#world.network.setConditions({ dropProbability: 0, repeatProbability: 0 });
  }

  /** Ends the congestion, which the engine's healing does not know of. */
  async end(): Promise<void> {
    for (const cure of this.#cures) cure();
    await this.drain();
  }

  /** Minutes cost little while every process is paused. Otherwise they take most of a run's time, so they are rare. */
  #drawLengthMs(outage: keyof typeof OUTAGES): number {
    const chance = { 'pause in a write': 0.8, pause: 0.1, stall: 0.1, crash: 0.3 }[outage] ?? 0.02;
    if (this.#random.chance(chance)) return this.#random.between(60_000, 150_000);
    return this.#phase.minTimeoutMs * this.#random.between(2, 20);
  }

  /** A replica with a pending write soon stops campaigning, so half of the stalls begin only when the election does. */
  async #stall(ids: readonly string[], forMs: number): Promise<void> {
    const splitMs = this.#endLeases();
    if (this.#random.chance(0.5)) await this.#playback.wait(splitMs);
    for (const whom of ids) this.#world.strike({ kind: 'hangWrites', whom, forMs });
  }

  /** Splits the network, and returns for how long. Under a stable leader, nodes and pool voters write nothing. */
  #endLeases(): number {
    const forMs = this.#random.between(1, 3) * this.#phase.minTimeoutMs;
    this.#world.strike({ kind: 'split', groups: this.#ids.map((id) => [id]), forMs });
    return forMs;
  }

  async #pause(ids: readonly string[], forMs: number): Promise<void> {
    for (const whom of ids) this.#world.strike({ kind: 'pause', whom, forMs });
    await this.#playback.wait(forMs);
  }

  /** If only the members of a pool crash, those that stay down have the voters to themselves. */
  async #crash(forMs: number): Promise<void> {
    const { others = [] } = this.#phase;
    const ids = others.length > 0 && this.#random.chance(0.7) ? others : this.#majorityOf(this.#ids);
    for (const whom of ids.filter((id) => !this.#absent.has(id))) {
      this.#world.strike({ kind: 'crash', whom, how: 'kill', forMs });
    }
    await this.#playback.wait(forMs);
  }

  async #delayMessages(forMs: number): Promise<void> {
    // Delays of about a timeout let some elections succeed, and others time out.
    const delayMs = this.#random.chance(0.5)
      ? this.#random.between(0.5, 1.5) * this.#phase.minTimeoutMs
      : this.#drawDelayMs();
    const network = { ...this.#world.plan.network, delayMs: [1, delayMs] };
    this.#world.strike({ kind: 'storm', network, forMs });
    await this.#playback.wait(forMs);
    this.#drainIn(delayMs);
  }

  async #delayWrites(forMs: number): Promise<void> {
    const delayMs = this.#drawDelayMs();
    const slow = this.#majorityOf(this.#phase.voters);
    this.#world.emit({ kind: 'fault', text: `writes take ${formatMs(Math.round(delayMs))} on ${slow.join(', ')}` });
    const cures = slow.map((id) => delayWrites(this.#world.find(id).writes, () => delayMs));
    this.#endLeases();
    await this.#playback.wait(forMs);
    for (const cure of cures) cure();
    this.#drainIn(delayMs);
  }

  #congest(whom: string): void {
    const delayMs = this.#random.between(MAX_DELAY_MS / 10, MAX_DELAY_MS);
    const ailment = { ...drawAilment(this.#random, whom, this.#phase.minTimeoutMs, ['delay']), delayMs };
    // The bound on messages in flight depends on the longest delay, which it learns from storms.
    const begins = { kind: 'storm', network: { delayMs: [0, delayMs] } };
    this.#world.emit({ kind: 'fault', text: `${whom} has a delay of ${formatMs(Math.round(delayMs))}`, begins });
    const cure = inflict(this.#world, ailment, this.#ids);
    this.#cures.push(() => {
      cure();
      this.#drainIn(delayMs);
    });
  }

  /** Draws logarithmically, from an election timeout up. */
  #drawDelayMs(): number {
    const minMs = this.#phase.minTimeoutMs;
    return minMs * Math.max(1, MAX_DELAY_MS / minMs) ** this.#random.upTo(1);
  }

  #drainIn(delayMs: number): void {
    this.#drainedAtMs = Math.max(this.#drainedAtMs, this.#world.nowMs + delayMs);
  }

  #majorityOf(ids: readonly string[]): readonly string[] {
    return this.#random.chance(0.6) ? ids : this.#shuffled(ids).slice(0, quorumSize(ids.length));
  }

  #shuffled(ids: readonly string[]): readonly string[] {
    const rest = [...ids];
    return ids.flatMap(() => rest.splice(Math.floor(this.#random.upTo(rest.length)), 1));
  }

  #note(text: string): void {
    this.#world.emit({ kind: 'note', text });
  }
}
