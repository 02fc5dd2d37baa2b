import type { Rng } from '../base/random.js';

/**
 * Makes a random generator whose numbers depend on the seed alone (sfc32 of Doty-Humphrey's PractRand, seeded by
 * splitmix32). A test holds its first numbers, so that a seed that has found a bug finds it in later releases too.
 *
 * @param seed any integer. Its low 32 bits count.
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
