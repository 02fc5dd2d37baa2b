import type { Tally } from './tally.js';

/**
 * Seen fewer than twenty times in 2,500 worlds: it takes a long run to miss them. The others come 50 times and more.
 */
const RARE: ReadonlySet<string> = new Set([
  'a newer term deposes a leader',
  'a vote is given again after a restart',
  'the voter of a lost machine is back, and still votes, after another one has its seat',
]);
/** From so many worlds on, whatever is not rare must have happened: as many as `--ci` runs always (seeds.ts). */
export const MANY_WORLDS = 1_500;
/** From so many on, all of it. */
export const MOST_WORLDS = 10_000;

/** The events that should have happened and never did. A short run cannot show that, and gives none. */
export function neverHappened({ worlds, happened }: Pick<Tally, 'worlds' | 'happened'>): readonly string[] {
  if (worlds < MANY_WORLDS) return [];
  return Object.keys(happened).filter((name) => happened[name] === 0 && (worlds >= MOST_WORLDS || !RARE.has(name)));
}
