import type { PlanRandom } from '../random.ts';
import { type CommonFault, type Death, type DiskPlan, type NetworkPlan, type Whom, WRITE_STEPS } from './plan.ts';

/** What drawing a common fault depends on. */
interface CommonFaultBasis {
  /**
   * The shortest and the longest time after which a silent leader is replaced. The lengths of all faults follow from
   * it.
   */
  readonly minMs: number;
  readonly maxMs: number;
  /**
   * True if machines may sleep in this world. Wall clocks are then never set back, since a lease needs one of its two
   * clocks to keep running (rule 8, lease).
   */
  readonly machinesSleep: boolean;
  readonly ids: readonly string[];
  /** Draws the target of a fault. */
  readonly whom: () => Whom;
}

/** Draws faults that can happen in any world. */
export class CommonFaultDraw {
  readonly #random: PlanRandom;
  readonly #basis: CommonFaultBasis;

  constructor(random: PlanRandom, basis: CommonFaultBasis) {
    this.#random = random;
    this.#basis = basis;
  }

  /** @param forMs the length of the fault, unless its kind has a length of its own. */
  fault(kind: CommonFault['kind'], forMs: number): CommonFault {
    const random = this.#random;
    const { minMs, maxMs, whom } = this.#basis;
    switch (kind) {
      case 'cut':
        return { kind, from: whom(), to: whom(), ways: random.pick(['one', 'both']), forMs };
      case 'isolate':
        return { kind, whom: whom(), ways: random.pick(['both', 'both', 'in', 'out']), forMs };
      case 'split':
        return { kind, groups: this.#groups(), forMs };
      case 'freeze':
        return { kind, forMs };
      case 'storm':
        return this.#storm();
      case 'crash':
        return this.crash(whom());
      case 'crashAtWrite': {
        const step = Math.floor(random.upTo(WRITE_STEPS + 1));
        return { kind, whom: whom(), how: this.#death(), step, forMs: this.downMs() };
      }
      case 'failWrites':
        return { kind, whom: whom(), step: Math.floor(random.upTo(WRITE_STEPS)), forMs };
      case 'hangWrites':
      case 'pause':
      case 'suspend':
        return { kind, whom: whom(), forMs };
      case 'wallJump':
        return { kind, whom: whom(), byMs: this.#wallJumpMs() };
      case 'restart':
        return { kind, whom: whom(), forMs: this.downMs() };
      case 'rollingRestart': {
        const how = random.pick(['close', 'kill'] as const);
        return { kind, how, downMs: this.downMs(), everyMs: random.upTo(minMs), forMs: 4 * maxMs };
      }
      default:
        return kind satisfies never;
    }
  }

  crash(whom: Whom): CommonFault {
    return { kind: 'crash', whom, how: this.#death(), forMs: this.downMs() };
  }

  /** Draws a storm. It is either short and lossy, or so slow that its messages arrive seconds after its end. */
  #storm(): CommonFault {
    const random = this.#random;
    const { minMs, maxMs } = this.#basis;
    const isLate = random.chance(0.4);
    const network: NetworkPlan = {
      delayMs: [0, isLate ? random.between(0.5, random.chance(0.8) ? 2 : 8) * maxMs : random.upTo(minMs / 2)],
      loss: random.chance(0.5) ? 0 : random.upTo(0.8),
      repeat: random.chance(0.5) ? 0 : random.upTo(0.8),
      reorder: isLate || random.chance(0.7),
    };
    return { kind: 'storm', network, forMs: minMs * (isLate ? random.upTo(0.5) : random.upTo(2)) };
  }

  #groups(): readonly (readonly string[])[] {
    const random = this.#random;
    const groups: string[][] = [[], [], []];
    const count = random.chance(0.7) ? 2 : 3;
    for (const id of this.#basis.ids) groups[Math.floor(random.upTo(count))]?.push(id);
    return groups.filter((group) => group.length > 0);
  }

  #wallJumpMs(): number {
    const byMs = this.#random.upTo(this.#random.chance(0.5) ? 1_000 : 100_000);
    return !this.#basis.machinesSleep && this.#random.chance(0.5) ? -byMs : byMs;
  }

  /** Draws the time for which a process is down. Half of the time it is too short for its peers to notice. */
  downMs(): number {
    const { minMs } = this.#basis;
    return this.#random.chance(0.5) ? this.#random.upTo(minMs / 5) : this.#random.upTo(2 * minMs);
  }

  #death(): Death {
    return this.#random.pick(['kill', 'powerCut']);
  }
}

/**
 * Draws the speed of a clock. Half of all clocks are as fast or as slow as allowed, because bugs show up at the
 * extremes.
 */
export function drawRate(random: PlanRandom, drift: number): number {
  if (drift === 0) return 1;
  if (random.chance(0.5)) return 1 + (random.chance(0.5) ? drift : -drift);
  return 1 + drift * (random.upTo(2) - 1);
}

export function drawNetwork(random: PlanRandom): NetworkPlan {
  const longestMs = random.weighted({ 2: 60, 20: 25, 60: 15 });
  return {
    delayMs: [random.chance(0.5) ? 0.2 : 0, Number(longestMs)],
    loss: random.chance(0.5) ? 0 : random.upTo(random.chance(0.7) ? 0.1 : 0.3),
    repeat: random.chance(0.6) ? 0 : random.upTo(0.2),
    reorder: random.chance(0.5),
  };
}

export function drawDisk(random: PlanRandom): DiskPlan {
  return {
    stepMs: random.chance(0.6) ? 0 : random.upTo(random.chance(0.7) ? 1 : 8),
    failure: random.chance(0.8) ? 0 : random.upTo(0.2),
  };
}

/** Makes three kinds of faults more frequent in one world, because bugs often need a combination of faults. */
export function biasWeights<Kind extends string>(
  random: PlanRandom,
  weights: Readonly<Record<Kind, number>>,
): Record<Kind, number> {
  const biased: Record<Kind, number> = { ...weights };
  const kinds = Object.keys(weights) as Kind[];
  for (let count = 0; count < 3; count++) biased[random.pick(kinds)] += 15;
  return biased;
}
