import { describeItems, describeRun } from '../../../../src/testing/engine/report.ts';
import { shrinkRun } from '../../../../src/testing/engine/runner.ts';
import { commitId } from '../../../support/commit.ts';
import { type Command, EXIT, parseCommand, UsageError } from './arguments.ts';
import { bugTable } from './bug-table.ts';
import { COMMAND, SCENARIOS, type ScenarioName } from './scenarios.ts';
import { type SweepOptions, sweep } from './sweep.ts';
import { MANY_WORLDS, neverHappened, progressLine, summary, type Tally } from './tally.ts';

const HELP = `${COMMAND} --seeds 10000        runs the seeds 1 to 10000; --from N starts at another one
${COMMAND} --seed N             runs one seed; --trace prints every event, --until STEP stops early,
                                         --keep 3,7,9 injects only these faults, --shrink finds the fewest that fail
${COMMAND} --bugs               checks that every mutant is caught; --bug NAME checks one
${COMMAND} --ci                 runs a fixed range of seeds, and checks that runs are deterministic

--pools          simulates pools on voters instead of nodes
--replicas       simulates the replicas of a map
--operator       simulates replicas under a careless operator, with failing disks and wrong clocks
--hosts          simulates hosts with many groups; with --operator, under a careless operator
--placement      simulates 4 to 9 hosts in zones, whose groups have copies
--many-hosts     simulates 32 such hosts, of which one joins, one is lost and one is removed
--jetstream      simulates the cores of pool members on JetStream, with a model of the bucket
--postgres       the same on PostgreSQL, which publishes revisions and can lose writes; every fourth seed has shards
--election-core  simulates bare electors
--pool-core      simulates the cores of pool voters and members
--balance        simulates a service with shards, and checks time to balance and moves
--lifetimes      simulates a quiet map under restarts, failovers and wrong dates, and checks when keys expire
--unwell         adds a phase in which some machines stay unwell, and the others must make progress;
                 for nodes, --pools, --jetstream, --replicas and --hosts
--slow-writes    adds a failover while a majority writes slowly, and another when writes are fast again;
                 for nodes, --pools, --replicas and --hosts
--recovery       adds outages of up to minutes, after which a minority stays down and the others must elect in time;
                 for nodes, --pools, --replicas and --hosts
--workers N      the number of processes; default: one per core

Exit codes: 0 passed, 1 safety violation, 2 liveness violation, 3 crash, 4 usage error,
            5 a coverage condition was never met, 6 a mutant was not caught.`;

/** The number of failures that are run again, shrunk and printed. */
const MAX_PRINTED = 3;
const CI_SEEDS = [{ from: 1, count: MANY_WORLDS }];
/** The number of seeds that are run twice and compared, byte for byte. */
const COMPARED_SEEDS = 20;
const PROGRESS_EVERY_MS = 2_000;

type Print = (text: string) => void;

/** Runs a command line. @returns the exit code. */
export async function main(args: readonly string[], print: Print): Promise<number> {
  try {
    return await dispatch(parseCommand(args), print);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    print(`${error.message}\n\n${HELP}`);
    return EXIT.usage;
  }
}

async function dispatch(command: Command, print: Print): Promise<number> {
  switch (command.kind) {
    case 'help':
      print(HELP);
      return EXIT.usage;
    case 'one':
      return await runOne(command, print);
    case 'sweep':
      return await runMany({ ranges: [{ from: command.from, count: command.seeds }] }, command, print);
    case 'ci': {
      const { ciSeeds: ranges = CI_SEEDS, comparedSeeds = COMPARED_SEEDS } = SCENARIOS[command.worlds];
      return await runMany({ ranges, comparedSeeds }, command, print);
    }
    case 'bugs':
      return await bugTable(command, print);
    default:
      return command satisfies never;
  }
}

async function runOne(
  { worlds, seed, keep, until, trace, shrink: isToShrink }: Extract<Command, { kind: 'one' }>,
  print: Print,
): Promise<number> {
  const part = { keep, untilStep: until };
  if (isToShrink) return await printShrunk(worlds, seed, part, print);
  print(`seed    ${seed}    build ${build()}`);
  const { run, loadFormat, command } = SCENARIOS[worlds];
  const format = await loadFormat();
  const report = await run(seed, { ...part, trace: trace ? print : undefined });
  const { plan, verdict, steps, simulatedMs } = report;
  if (verdict === 'passed') {
    print(`world   ${format.describePlan(plan)}`);
    for (const line of describeItems(plan.schedule, (item) => format.describeFault(item), keep))
      print(`        ${line}`);
    print(`${until === undefined ? 'passed ' : 'so far '} ${steps} steps, ${simulatedMs.toFixed(0)} ms`);
  } else print(describeRun(format, report, { command, build: build(), keep }));
  return EXIT[verdict];
}

async function runMany(
  { ranges, comparedSeeds = 0 }: Pick<SweepOptions, 'ranges' | 'comparedSeeds'>,
  { worlds, workers }: Pick<Extract<Command, { kind: 'sweep' }>, 'worlds' | 'workers'>,
  print: Print,
): Promise<number> {
  const seeds = ranges.reduce((sum, { count }) => sum + count, 0);
  const named = ranges.map(({ from, count }) => `${from} to ${from + count - 1}`).join(' and ');
  print(`seeds   ${named}    build ${build()}    ${workers} workers`);
  const startMs = performance.now();
  let printedAtMs = startMs;
  let printed = 0;
  const onProgress = (tally: Tally): boolean => {
    const nowMs = performance.now();
    // Print failures immediately, in case a long run is interrupted.
    for (const { seed, invariant } of tally.failures.slice(printed)) print(`failed  seed ${seed} (${invariant})`);
    printed = tally.failures.length;
    if (nowMs - printedAtMs >= PROGRESS_EVERY_MS) {
      printedAtMs = nowMs;
      print(progressLine(tally, seeds, nowMs - startMs));
    }
    return false;
  };
  const tally = await sweep({ kind: worlds, ranges, comparedSeeds, workers, onProgress });
  print(summary(tally, performance.now() - startMs));
  return await conclude(tally, print, worlds);
}

/** Prints the failures of the most severe kind. @returns the exit code. */
export async function conclude(tally: Tally, print: Print, kind: ScenarioName = 'nodes'): Promise<number> {
  const { failures, worlds } = tally;
  const worst = (['safety', 'crash', 'liveness'] as const).find((verdict) =>
    failures.some((failure) => failure.verdict === verdict),
  );
  if (worst !== undefined) {
    const printed = failures.filter(({ verdict }) => verdict === worst).slice(0, MAX_PRINTED);
    for (const { seed } of printed) await printShrunk(kind, seed, {}, print);
    print(`failed seeds: ${failures.map(({ seed, invariant }) => `${seed} (${invariant})`).join(', ')}`);
    return EXIT[worst];
  }
  const never = neverHappened(tally);
  if (never.length === 0) return compareRuns(tally, print);
  print(`IDLE    in ${worlds} worlds these never happened: ${never.join('; ')}`);
  return EXIT.idle;
}

/** Shrinks a failing seed and prints the result. @returns its exit code. */
async function printShrunk(
  worlds: ScenarioName,
  seed: number,
  part: { readonly keep?: readonly number[] | undefined; readonly untilStep?: number | undefined },
  print: Print,
): Promise<number> {
  const { run, loadFormat, command } = SCENARIOS[worlds];
  const format = await loadFormat();
  const { keep, report, runs } = await shrinkRun((keep) => run(seed, { ...part, keep }), part.keep);
  if (report.verdict === 'passed') print(`seed ${seed} passes: there is nothing to shrink`);
  else {
    print(`\n${describeRun(format, report, { command, build: build(), keep })}`);
    print(`shrunk  from ${report.plan.schedule.length} faults to ${keep.length}, in ${runs} runs\n`);
  }
  return EXIT[report.verdict];
}

/** Checks determinism: two runs of a seed must have the same trace, byte for byte. */
function compareRuns({ repeats }: Tally, print: Print): number {
  for (const { seed, digests } of repeats) {
    const [one, other] = digests;
    if (one === other) continue;
    print(`seed ${seed} ran in two ways: ${one} and ${other}`);
    return EXIT.crash;
  }
  if (repeats.length > 0) print(`${repeats.length} seeds ran twice, byte for byte the same`);
  return EXIT.passed;
}

function build(): string {
  return commitId()?.slice(0, 7) ?? 'unknown';
}
