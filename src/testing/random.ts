import { GraftError } from '../base/errors.ts';
import type { Rng } from '../base/random.ts';

/**
 * Creates a deterministic random generator (sfc32 of Doty-Humphrey's PractRand, seeded by splitmix32). A test pins its
 * first numbers, so that a seed that found a bug reproduces it in later releases.
 *
 * @param seed any integer. Only its low 32 bits are used.
 */
export function seededRng(seed: number): Rng {
  let mix = seed | 0;
  const splitmix32 = (): number => {
    mix = (mix + 0x9e3779b9) | 0;
    let z = mix;
    z = Math.imul(z ^ (z >>> 16), 0x85ebca6b);
    z = Math.imul(z ^ (z >>> 13), 0xc2b2ae35);
    return (z ^ (z >>> 16)) | 0;
  };
  let a = splitmix32();
  let b = splitmix32();
  let c = splitmix32();
  let counter = 1;
  return {
    next() {
      const drawn = (((a + b) | 0) + counter) | 0;
      counter = (counter + 1) | 0;
      a = b ^ (b >>> 9);
      b = (c + (c << 3)) | 0;
      c = (((c << 21) | (c >>> 11)) + drawn) | 0;
      return (drawn >>> 0) / 0x1_0000_0000;
    },
  };
}

/**
 * Derives an independent generator for one purpose. Drawing more or fewer numbers for one purpose does not affect
 * another, so removing a fault from a schedule leaves the rest of the world unchanged.
 */
export function derivedRng(seed: number, purpose: string): Rng {
  let hash = 0x811c9dc5 ^ (seed | 0);
  // A seed that was taken from a commit has more than 32 bits.
  hash = Math.imul(hash ^ Math.floor(seed / 2 ** 32), 0x01000193);
  for (let index = 0; index < purpose.length; index++) hash = Math.imul(hash ^ purpose.charCodeAt(index), 0x01000193);
  return seededRng(hash);
}

/** Draws the parts of a plan. */
export class PlanRandom {
  readonly #rng: Rng;

  constructor(rng: Rng) {
    this.#rng = rng;
  }

  /** True with this probability, 0 to 1. */
  chance(probability: number): boolean {
    return this.#rng.next() < probability;
  }

  /** A number from 0 to `limit`, without `limit`. */
  upTo(limit: number): number {
    return limit * this.#rng.next();
  }

  /** A number from `min` to `max`, without `max`. */
  between(min: number, max: number): number {
    return min + (max - min) * this.#rng.next();
  }

  /**
   * One of the items.
   * @throws GraftError `INTERNAL` when there are none.
   */
  pick<T>(items: readonly T[]): T {
    const item = items[Math.floor(items.length * this.#rng.next())];
    if (item === undefined) throw new GraftError('INTERNAL', 'nothing to pick from');
    return item;
  }

  /** One of the names, by their weights. */
  weighted<Name extends string>(weights: Readonly<Record<Name, number>>): Name {
    const names = Object.keys(weights) as Name[];
    return this.weightedOf(names.map((name) => [weights[name], name] as const));
  }

  /** One of the items, by their weights. */
  weightedOf<T>(items: readonly (readonly [weight: number, item: T])[]): T {
    let left = items.reduce((sum, [weight]) => sum + weight, 0) * this.#rng.next();
    const last = items.at(-1);
    for (const [weight, item] of items) {
      left -= weight;
      if (left < 0) return item;
    }
    if (last === undefined) throw new GraftError('INTERNAL', 'nothing to pick from');
    return last[1];
  }
}
