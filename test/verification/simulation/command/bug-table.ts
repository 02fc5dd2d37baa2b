import { BUGS, type SoughtBug } from '../bugs/bugs.ts';
import { POOL_BUGS, UNWELL_POOL_BUGS } from '../bugs/pool-bugs.ts';
import { RECOVERY_BUGS } from '../bugs/recovery-bugs.ts';
import { HOST_BUGS } from '../host-bugs/host-bugs.ts';
import { LIFETIME_BUGS } from '../replica-bugs/lifetime-bugs.ts';
import { MAP_BUGS } from '../replica-bugs/map-bugs.ts';
import { REPLICA_BUGS } from '../replica-bugs/replica-bugs.ts';
import { type Command, EXIT, UsageError } from './arguments.ts';
import type { ScenarioName } from './scenarios.ts';
import { type SweepOptions, sweep } from './sweep.ts';
import type { Failure } from './tally.ts';

/** So many seeds are tried where the bug does not say within how many it is caught. */
const MAX_SEEDS = 20_000;

/** The scenarios of pure cores have no mutants here: the tests of each core pass theirs to the worlds directly. */
const MUTANTS: Partial<Record<ScenarioName, readonly SoughtBug[]>> = {
  nodes: BUGS,
  pools: POOL_BUGS,
  'unwell-pools': UNWELL_POOL_BUGS,
  'unwell-jetstream': UNWELL_POOL_BUGS,
  replicas: [...REPLICA_BUGS, ...MAP_BUGS],
  lifetimes: LIFETIME_BUGS,
  hosts: HOST_BUGS,
  ...RECOVERY_BUGS,
};

interface Row {
  readonly bug: SoughtBug;
  readonly caught: Failure | undefined;
  readonly tried: number;
}

/** Tries every mutant, or one, and prints the table of bug and seeds to catch. @returns the exit code. */
export async function bugTable(
  { worlds, only, workers }: Extract<Command, { kind: 'bugs' }>,
  print: (text: string) => void,
): Promise<number> {
  const all = MUTANTS[worlds];
  if (all === undefined)
    throw new UsageError(`--${worlds} has its mutants in the tests of its core: run them with npm test`);
  const bugs = all.filter(({ name, by }) => only === undefined || name === only || by.className === only);
  if (bugs.length === 0) {
    throw new UsageError(`--bug is ${only}: one of ${all.map(({ by }) => by.className).join(', ')}`);
  }
  const head = ['mutant', 'rule', 'caught by', 'first seed', 'within'];
  print(line(head));
  print(line(head.map((name) => '-'.repeat(name.length))));
  let isMissed = false;
  for (const bug of bugs) {
    const row = await tried(bug, { kind: worlds, workers });
    isMissed ||= row.caught === undefined;
    print(rowOf(row));
  }
  return isMissed ? EXIT.missed : EXIT.passed;
}

async function tried(bug: SoughtBug, how: Pick<SweepOptions, 'kind' | 'workers'>): Promise<Row> {
  const count = bug.withinSeeds > 0 ? bug.withinSeeds : MAX_SEEDS;
  const counts = ({ invariant }: Failure): boolean => bug.breaks.length === 0 || bug.breaks.includes(invariant);
  const onProgress = ({ failures }: { readonly failures: readonly Failure[] }): boolean => failures.some(counts);
  const search = async (seeds: number): Promise<Row> => {
    const { failures, worlds } = await sweep({ ...how, bug, ranges: rangesOf(bug, seeds), onProgress });
    const [caught] = failures.filter(counts).sort((one, other) => one.seed - other.seed);
    return { bug, caught, tried: worlds };
  };
  // The first selected seed usually catches it, and selecting the others draws thousands of plans.
  const first = bug.isSoughtIn === undefined ? undefined : await search(1);
  return first?.caught === undefined ? await search(count) : first;
}

function rangesOf({ isSoughtIn, likelySeed }: SoughtBug, count: number): SweepOptions['ranges'] {
  if (isSoughtIn === undefined) return [{ from: 1, count }];
  const ranges = likelySeed === undefined ? [] : [{ from: likelySeed, count: 1 }];
  for (let from = 1; ranges.length < count; from++) if (isSoughtIn(from)) ranges.push({ from, count: 1 });
  return ranges;
}

function rowOf({ bug, caught, tried: worlds }: Row): string {
  const { name, rule, withinSeeds } = bug;
  const seed = caught === undefined ? `MISSED in ${worlds}` : String(caught.seed);
  return line([name, rule, caught?.invariant ?? '', seed, String(withinSeeds)]);
}

function line(cells: readonly string[]): string {
  const widths = [42, 5, 32, 12, 6];
  return `| ${cells.map((cell, index) => cell.padEnd(widths[index] ?? 0)).join(' | ')} |`;
}
