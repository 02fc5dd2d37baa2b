import type { Rng } from '../../../base/random.js';
import { seededRng } from '../../random.js';

/**
 * Makes a random generator for one purpose out of the seed. Drawing more or fewer numbers for one purpose does not
 * change those of another. So a schedule without one of its faults leaves the rest of the world as it was.
 */
export function derivedRng(seed: number, purpose: string): Rng {
  let hash = 0x811c9dc5 ^ (seed | 0);
  // A seed that was taken from a commit has more than 32 bits.
  hash = Math.imul(hash ^ Math.floor(seed / 2 ** 32), 0x01000193);
  for (let index = 0; index < purpose.length; index++) hash = Math.imul(hash ^ purpose.charCodeAt(index), 0x01000193);
  return seededRng(hash);
}
