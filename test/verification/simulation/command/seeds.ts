import { MANY_WORLDS } from './tally.ts';

/** The seeds that `--ci` runs: always the same ones, and `OF_COMMIT` more that the commit decides. */
const FIXED = { from: 1, count: MANY_WORLDS };
const OF_COMMIT = 250;

/** The ranges of seeds that a commit is tried with; only the fixed one where it is not known. */
export function ciSeeds(commit: string | undefined): readonly { readonly from: number; readonly count: number }[] {
  const start = commit === undefined ? Number.NaN : Number.parseInt(commit.slice(0, 8), 16);
  return Number.isNaN(start) ? [FIXED] : [FIXED, { from: start, count: OF_COMMIT }];
}
