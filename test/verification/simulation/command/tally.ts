import { digestOf, type Verdict } from '../../../../src/testing/engine/runner.ts';
import { EXCUSES } from '../replicas/operator/invariants.ts';
import { SCENARIOS, type ScenarioName } from './scenarios.ts';

/** The results of a range of seeds. It is plain data, since worker processes send it. */
export interface Tally {
  readonly worlds: number;
  readonly steps: number;
  readonly simulatedMs: number;
  /** How often each coverage condition was met. */
  readonly happened: Readonly<Record<string, number>>;
  /** The number of times that each kind of fault was scheduled. */
  readonly faults: Readonly<Record<string, number>>;
  /** Worlds of each kind, and how many of them broke an invariant that they need not keep. */
  readonly kinds: Readonly<Record<string, { readonly worlds: number; readonly harmed: number }>>;
  readonly failures: readonly Failure[];
  /** The seeds that were traced twice, with the digests of both traces. */
  readonly repeats: readonly { readonly seed: number; readonly digests: readonly [string, string] }[];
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
  repeats: [],
});

/** Runs the world of one seed, and returns its tally. */
export async function tallyOf(name: ScenarioName, seed: number): Promise<Tally> {
  const { plan, verdict, breach, harms, steps, simulatedMs, happened } = await SCENARIOS[name].run(seed);
  const { harm = 'none' } = plan;
  const counts: Record<string, number> = {};
  for (const { kind } of plan.schedule) counts[kind] = (counts[kind] ?? 0) + 1;
  const invariant = breach?.invariant ?? 'none';
  return {
    worlds: 1,
    steps,
    simulatedMs,
    happened,
    faults: counts,
    kinds: { [harm]: { worlds: 1, harmed: harms.length > 0 ? 1 : 0 } },
    failures: verdict === 'passed' ? [] : [{ seed, verdict, invariant }],
    repeats: [],
  };
}

/** Traces a seed twice, for the check of determinism. These runs do not count as worlds. */
export async function tallyOfRepeat(name: ScenarioName, seed: number): Promise<Tally> {
  const digest = async (): Promise<string> => (await digestOf((trace) => SCENARIOS[name].run(seed, { trace }))).digest;
  return { ...EMPTY_TALLY, repeats: [{ seed, digests: [await digest(), await digest()] }] };
}

export function addTallies(one: Tally, other: Tally): Tally {
  const kinds = { ...one.kinds };
  for (const [harm, { worlds, harmed }] of Object.entries(other.kinds)) {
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
    repeats: [...one.repeats, ...other.repeats],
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

/** One line: how far a run has come. */
export function progressLine({ worlds, simulatedMs, failures }: Tally, seeds: number, elapsedMs: number): string {
  const perSecond = (1_000 * worlds) / elapsedMs;
  const leftS = (seeds - worlds) / perSecond;
  return (
    `${grouped(worlds)} of ${grouped(seeds)} worlds, ${perSecond.toFixed(0)}/s, ` +
    `${grouped(simulatedMs / elapsedMs)} x real time, ${failures.length} failed, ${leftS.toFixed(0)} s left`
  );
}

/** Prints the number of times that each thing happened. */
export function summary(tally: Tally, elapsedMs: number): string {
  const { worlds, steps, simulatedMs, happened, faults, kinds, failures } = tally;
  const hours = simulatedMs / 3_600_000;
  const counted = (entries: readonly (readonly [string, number])[]): readonly string[] =>
    entries.map(([name, count]) => `  ${grouped(count).padStart(12)}  ${name}`);
  return [
    `${grouped(worlds)} worlds, ${grouped(steps)} steps, ${hours.toFixed(1)} simulated hours in ${(elapsedMs / 1_000).toFixed(1)} s ` +
      `(${grouped((1_000 * worlds) / elapsedMs)} worlds/s, ${grouped(simulatedMs / elapsedMs)} x real time); ${failures.length} failed`,
    'faults',
    ...counted(Object.entries(faults).sort(([, one], [, other]) => other - one)),
    'happened',
    ...counted(Object.entries(happened)),
    'worlds that expect harm',
    ...counted(
      Object.entries(kinds)
        .filter(([harm]) => harm !== 'none')
        .map(([harm, count]) => [`${harm}, ${count.harmed} of them harmed`, count.worlds]),
    ),
  ].join('\n');
}

function grouped(count: number): string {
  return Math.round(count).toLocaleString('en').replaceAll(',', ' ');
}

/**
 * Seen fewer than twenty times in 2,500 worlds: it takes a long run to miss them. The others come 50 times and more.
 */
const RARE: ReadonlySet<string> = new Set([
  'a newer term deposes a leader',
  'a vote is given again after a restart',
  'the voter of a lost machine is back, and still votes, after another one has its seat',
]);
/** Counted, but not required: an excuse that no world needs is good news. */
const OPTIONAL: ReadonlySet<string> = new Set(Object.values(EXCUSES));
/** From this many worlds on, every condition that is not rare must have been met. `--ci` always runs this many. */
export const MANY_WORLDS = 1_500;
/** From this many on, the rare ones too. */
const ALL_COVERED_WORLDS = 10_000;

/** The coverage conditions that should have been met and were not. Empty for a short run. */
export function neverHappened({ worlds, happened }: Pick<Tally, 'worlds' | 'happened'>): readonly string[] {
  if (worlds < MANY_WORLDS) return [];
  return Object.keys(happened).filter(
    (name) => happened[name] === 0 && !OPTIONAL.has(name) && (worlds >= ALL_COVERED_WORLDS || !RARE.has(name)),
  );
}
