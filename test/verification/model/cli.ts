import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { Elector } from '../../../src/election/core/elector.ts';
import { COVER_BUGS, type CoverBug, findCoverBug } from '../cover-model/bugs.ts';
import type { CheckedCovers } from '../cover-model/check.ts';
import { COVER_CONFIGURATIONS, isCoverConfiguration } from '../cover-model/configurations.ts';
import { findHostBug, HOST_BUGS, type HostBug } from '../host-model/bugs.ts';
import type { CheckedHosts } from '../host-model/check.ts';
import { HOST_CONFIGURATIONS, isHostConfiguration } from '../host-model/configurations.ts';
import { POOL_BUGS, type PoolBug, poolBugNamed } from '../pool-model/bugs.ts';
import type { CheckedPool } from '../pool-model/check.ts';
import {
  isPoolConfiguration,
  LARGE_POOL_CONFIGURATIONS,
  POOL_CONFIGURATIONS,
  poolConfigurationNamed,
} from '../pool-model/configurations.ts';
import { findPoolBug, reachedTable, tellPoolAgain } from '../pool-model/report.ts';
import type { PoolStory } from '../pool-model/story.ts';
import { findReplicaBug, REPLICA_MODEL_BUGS, type ReplicaBug } from '../replica-model/bugs.ts';
import type { CheckedReplicas } from '../replica-model/check.ts';
import {
  isReplicaConfiguration,
  LARGE_REPLICA_CONFIGURATIONS,
  REPLICA_CONFIGURATIONS,
} from '../replica-model/configurations.ts';
import { BUGS, type Bug, bugNamed } from './bugs.ts';
import { type Checked, check } from './check.ts';
import { CI_CONFIGURATIONS, configurationNamed, LARGE_CONFIGURATIONS } from './configurations.ts';
import type { Harm } from './explorer.ts';
import { exploreAll, type Job } from './jobs.ts';
import type { MakeElector } from './opened-elector.ts';
import { confirms, needsMutant, replay } from './replay.ts';
import { grouped, table } from './report.ts';
import type { Story } from './story.ts';

const HELP = `npm run model -- --ci                  every small configuration, to the end
npm run model -- --config NAME         one of them; may be repeated; see --list
npm run model -- --bugs                the mutants: each must be found
npm run model -- --bug NAME            one of them, with the run that shows it
npm run model -- --replay FILE         a story that was printed, step by step
npm run model -- --list                the configurations

--states N    give up after so many distinct states
--jobs N      configurations explored at once; by default 2, or 1 on one core

Exit codes: 0 all holds, 1 an invariant is broken, a bug was missed or a configuration is idle, 2 not explored to the end, 3 wrong use.`;

/** Each takes a core, and up to a few gigabytes. */
const MOST_JOBS = 2;

const FLAGS = {
  ci: { type: 'boolean' },
  config: { type: 'string', multiple: true },
  jobs: { type: 'string' },
  bug: { type: 'string' },
  bugs: { type: 'boolean' },
  replay: { type: 'string' },
  list: { type: 'boolean' },
  states: { type: 'string' },
  help: { type: 'boolean', short: 'h' },
} as const;

/** Runs the command line. @returns the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({ args: [...args], options: FLAGS });
  if (values.help) {
    console.log(HELP);
    return 0;
  }
  if (values.list) return list();
  if (values.bugs) return findBugs([...BUGS, ...POOL_BUGS, ...COVER_BUGS, ...HOST_BUGS, ...REPLICA_MODEL_BUGS]);
  if (values.bug !== undefined) {
    const bug =
      [...COVER_BUGS, ...HOST_BUGS, ...REPLICA_MODEL_BUGS].find(({ name }) => name === values.bug) ??
      poolBugNamed(values.bug) ??
      bugNamed(values.bug);
    return findBugs([bug], { told: true });
  }
  if (values.replay !== undefined) return replayFile(values.replay);
  const small = [
    ...CI_CONFIGURATIONS,
    ...POOL_CONFIGURATIONS,
    ...REPLICA_CONFIGURATIONS,
    ...COVER_CONFIGURATIONS,
    ...HOST_CONFIGURATIONS,
  ];
  const names = values.config ?? (values.ci ? small.map(({ name }) => name) : []);
  if (names.length === 0) {
    console.log(HELP);
    return 3;
  }
  const mostStates = values.states === undefined ? undefined : Number(values.states);
  const replicas = names.filter(isReplicaConfiguration);
  const covers = names.filter(isCoverConfiguration);
  const hosts = names.filter(isHostConfiguration);
  const nodes = names
    .filter((name) => !isPoolConfiguration(name) && ![...replicas, ...covers, ...hosts].includes(name))
    .map((name) => configurationNamed(name).name);
  const pools = names.filter(isPoolConfiguration).map((name) => poolConfigurationNamed(name).name);
  const atOnce = Number(values.jobs ?? Math.min(MOST_JOBS, availableParallelism()));
  const jobsFor = (some: readonly string[]): readonly Job[] => some.map((name) => ({ name, mostStates }));
  const began = performance.now();
  const checked = await exploreAll<Checked>(new URL('./worker.ts', import.meta.url), jobsFor(nodes), atOnce);
  const poolWorker = new URL('../pool-model/worker.ts', import.meta.url);
  const checkedPools = await exploreAll<CheckedPool>(poolWorker, jobsFor(pools), atOnce);
  const replicaWorker = new URL('../replica-model/worker.ts', import.meta.url);
  const checkedReplicas = await exploreAll<CheckedReplicas>(replicaWorker, jobsFor(replicas), atOnce);
  const coverWorker = new URL('../cover-model/worker.ts', import.meta.url);
  const checkedCovers = await exploreAll<CheckedCovers>(coverWorker, jobsFor(covers), atOnce);
  const hostWorker = new URL('../host-model/worker.ts', import.meta.url);
  const checkedHosts = await exploreAll<CheckedHosts>(hostWorker, jobsFor(hosts), atOnce);
  const all = [...checked, ...checkedPools, ...checkedReplicas, ...checkedCovers, ...checkedHosts];
  console.log(`${table(COUNTED, all.map(countsOf))}\n`);
  if (checked.length > 0) console.log(`${table(REACHED, checked.map(reachedOf))}\n`);
  if (checkedPools.length > 0) console.log(`${reachedTable(checkedPools)}\n`);
  for (const { story } of [...checked, ...checkedPools]) if (story !== undefined) report(story);
  for (const { story, configuration } of [...checkedReplicas, ...checkedCovers, ...checkedHosts]) {
    if (story !== undefined) console.log(`FAILED  ${configuration.name}\n${story.lines.join('\n')}\n`);
  }
  const states = sum(all.map((one) => one.states));
  const seconds = (performance.now() - began) / 1000;
  console.log(`${grouped(states)} distinct states in ${seconds.toFixed(0)} s`);
  if (all.some(({ story, unreached }) => story !== undefined || unreached.length > 0)) return 1;
  return all.every(({ complete }) => complete) ? 0 : 2;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

function list(): number {
  const rows = [
    ...[...CI_CONFIGURATIONS, ...LARGE_CONFIGURATIONS],
    ...[...POOL_CONFIGURATIONS, ...LARGE_POOL_CONFIGURATIONS],
    ...[...REPLICA_CONFIGURATIONS, ...LARGE_REPLICA_CONFIGURATIONS],
    ...COVER_CONFIGURATIONS,
    ...HOST_CONFIGURATIONS,
  ].map(({ name, purpose }) => [name, purpose]);
  console.log(table(['configuration', 'what for'], rows));
  return 0;
}

const COUNTED = [
  ...['configuration', 'distinct states', 'transitions', 'depth', 'cut off', 'machines', 'handle() calls'],
  ...['s', 'states/s', 'MB', 'result'],
];

/** The counts that explorations of nodes and of pools have in common. */
type Counted = Omit<Checked, 'configuration' | 'story' | 'reached' | 'reachability'> & {
  readonly configuration: { readonly name: string };
  readonly story: { readonly harm: Harm } | undefined;
};

function countsOf(checked: Counted): string[] {
  const { states, transitions, depth, cutOff, machines, handled, seconds, storeBytes } = checked;
  const counts = [states, transitions, depth, cutOff, machines, handled].map(grouped);
  const rates = [seconds.toFixed(1), grouped(states / seconds), grouped(storeBytes / 1e6)];
  return [checked.configuration.name, ...counts, ...rates, resultOf(checked)];
}

function resultOf({ story, unreached, complete }: Counted): string {
  if (story !== undefined) return story.harm === 'broken' ? 'BROKEN' : 'STUCK';
  if (!complete) return 'not to the end';
  return unreached.length > 0 ? `IDLE: never ${unreached.join(', ')}` : 'holds';
}

const REACHED = [
  ...['configuration', 'elected', 'lease', "lease after another's", 'after a restart', 'after a transfer'],
  ...['after a failed write', 'a leader reachable', 'bound decides', 'stuck'],
];

/** In how many states there was what. */
function reachedOf({ configuration, reached, reachability }: Checked): string[] {
  const { elected, lease, succession, afterRestart, afterTransfer, afterFailedWrite } = reached;
  const { terms, restarts, transfers, failedWrites } = configuration.bounds;
  return [
    configuration.name,
    grouped(elected),
    grouped(lease),
    terms > 1 ? grouped(succession) : '',
    restarts > 0 ? grouped(afterRestart) : '',
    transfers > 0 ? grouped(afterTransfer) : '',
    failedWrites > 0 ? grouped(afterFailedWrite) : '',
    ...(reachability === undefined
      ? ['', '', '']
      : [reachability.reaching, reachability.undecided, reachability.stuck].map(grouped)),
  ];
}

type AnyBug = Bug | PoolBug | CoverBug | HostBug | ReplicaBug;

const FOUND = ['mutant', 'rule', 'configuration', 'what it breaks', 'steps', 'states until found', 's'];

/** @param told also prints the run that shows each. */
function findBugs(bugs: readonly AnyBug[], { told = false } = {}): number {
  const rows: string[][] = [];
  let code = 0;
  for (const bug of bugs) {
    const { violation, steps = '', isFound, states, seconds } = search(bug, told);
    if (!isFound) code = 1;
    const harm = isFound ? (violation?.split(':')[0] ?? '') : 'MISSED';
    rows.push([bug.name, String(bug.rule), bug.configuration, harm, `${steps}`, grouped(states), seconds.toFixed(1)]);
  }
  console.log(table(FOUND, rows));
  return code;
}

function search(bug: AnyBug, told: boolean) {
  if ('parts' in bug || 'mutation' in bug || 'Copy' in bug || 'Group' in bug || 'comparison' in bug) {
    const { lines, ...found } =
      'parts' in bug ? findCoverBug(bug) : 'mutation' in bug ? findHostBug(bug) : findReplicaBug(bug);
    if (told) console.log(`${lines.join('\n')}\n`);
    return { ...found, violation: lines.at(-1), steps: found.isFound ? lines.length - 1 : undefined };
  }
  const { story, ...found } = 'makers' in bug ? findPoolBug(bug) : findBug(bug);
  if (told && story !== undefined) report(story);
  return { ...found, violation: story?.violation, steps: story?.steps.length };
}

function findBug({ name, make, configuration: where }: Bug) {
  const configuration = configurationNamed(where);
  const { story, states, seconds } = check(configuration, { make });
  const isFound = story !== undefined && confirms(story, configuration, make) && needsMutant(story, configuration);
  return { story: story && { ...story, bug: name }, isFound, states, seconds };
}

function report(story: Story | PoolStory): void {
  console.log(`FAILED  ${story.violation}\nconfiguration  ${story.configuration}\n`);
  console.log(tellAgain(story).lines.join('\n'));
  console.log(`\nreplay  npm run model -- --replay FILE, with this in the file:\n${JSON.stringify(story)}\n`);
}

function replayFile(file: string): number {
  const story: Story | PoolStory = JSON.parse(readFileSync(file, 'utf8'));
  const { lines, isConfirmed } = tellAgain(story);
  console.log(lines.join('\n'));
  if (!isConfirmed) return 0;
  if (story.harm === 'stuck') console.log(story.violation);
  return 1;
}

/** Runs a story again. @returns the lines to print, and whether it ends as it says. */
function tellAgain(story: Story | PoolStory): { readonly lines: readonly string[]; readonly isConfirmed: boolean } {
  if (isStoryOfPool(story)) return tellPoolAgain(story);
  const configuration = configurationNamed(story.configuration);
  const make = makeOf(story);
  return { lines: replay(story, configuration, make).lines, isConfirmed: confirms(story, configuration, make) };
}

function isStoryOfPool(story: Story | PoolStory): story is PoolStory {
  return isPoolConfiguration(story.configuration);
}

function makeOf({ bug }: Story): MakeElector {
  return bug === undefined ? (start) => new Elector(start) : bugNamed(bug).make;
}
