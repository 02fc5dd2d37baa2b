import type { Harm } from '../../../../src/testing/simulation/plan/plan.js';
import type { Verdict } from '../../../../src/testing/simulation/watch/verdict.js';
import type { WorldKind } from './world-kind.js';

/** The results of a range of seeds. It is plain data, since worker processes send it. */
export interface Tally {
  readonly worlds: number;
  readonly steps: number;
  readonly simulatedMs: number;
  /** The number of times that each event has happened which must happen sometimes. */
  readonly happened: Readonly<Record<string, number>>;
  /** The number of times that each kind of fault was scheduled. */
  readonly faults: Readonly<Record<string, number>>;
  /** Worlds of each kind, and how many of them broke an invariant that they need not keep. */
  readonly kinds: Readonly<Partial<Record<Harm, { readonly worlds: number; readonly harmed: number }>>>;
  readonly failures: readonly Failure[];
}

export interface Failure {
  readonly seed: number;
  readonly verdict: Exclude<Verdict, 'passed'>;
  readonly invariant: string;
}

export const EMPTY_TALLY: Tally = Object.freeze({
  worlds: 0,
  steps: 0,
  simulatedMs: 0,
  happened: {},
  faults: {},
  kinds: {},
  failures: [],
});

/** Runs the world of one seed, and says what it adds. */
export async function tallyOf(kind: WorldKind, seed: number): Promise<Tally> {
  const { verdict, breach, harm, harms, steps, simulatedMs, faults, happened } = await kind.count(seed);
  const counts: Record<string, number> = {};
  for (const fault of faults) counts[fault] = (counts[fault] ?? 0) + 1;
  const invariant = breach?.invariant ?? 'none';
  return {
    worlds: 1,
    steps,
    simulatedMs,
    happened,
    faults: counts,
    kinds: { [harm]: { worlds: 1, harmed: harms.length > 0 ? 1 : 0 } },
    failures: verdict === 'passed' ? [] : [{ seed, verdict, invariant }],
  };
}

export function addTallies(one: Tally, other: Tally): Tally {
  const kinds = { ...one.kinds };
  for (const [harm, { worlds, harmed }] of Object.entries(other.kinds) as [
    Harm,
    { worlds: number; harmed: number },
  ][]) {
    const before = kinds[harm] ?? { worlds: 0, harmed: 0 };
    kinds[harm] = { worlds: before.worlds + worlds, harmed: before.harmed + harmed };
  }
  return {
    worlds: one.worlds + other.worlds,
    steps: one.steps + other.steps,
    simulatedMs: one.simulatedMs + other.simulatedMs,
    happened: sums(one.happened, other.happened),
    faults: sums(one.faults, other.faults),
    kinds,
    failures: [...one.failures, ...other.failures],
  };
}

function sums(
  one: Readonly<Record<string, number>>,
  other: Readonly<Record<string, number>>,
): Readonly<Record<string, number>> {
  const sum = { ...one };
  for (const [name, count] of Object.entries(other)) sum[name] = (sum[name] ?? 0) + count;
  return sum;
}
