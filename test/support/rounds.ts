/** The number of times that a test repeats something that fails only now and then, or the number of its seeds. */
export interface Rounds {
  /** In `npm test`. */
  readonly quick: number;
  /** In `npm test -- --all`. */
  readonly all: number;
}

/** True in `npm test -- --all`. */
export const runsAll = process.env['GRAFT_TESTS'] === 'all';

/** False with `--ci`, which leaves out the tests that only `.ci/run --release` runs. */
export const runsReleaseChecks = process.env['GRAFT_RELEASE_CHECKS'] !== '0';

export function rounds({ quick, all }: Rounds): number {
  return runsAll ? all : quick;
}

/** The variants of one claim that a test tries: the first in `npm test`, and all of them with `--all`. */
export function variants<T>(all: readonly T[]): readonly T[] {
  return runsAll ? all : all.slice(0, 1);
}
