import { CoverageCounter } from '../../../../src/testing/engine/coverage.js';
import type { Occurrence } from '../../../../src/testing/engine/monitor.js';
import type { PlanFormat } from '../../../../src/testing/engine/report.js';
import {
  type RunReport,
  runScenario,
  type Scenario,
  type ScenarioOptions,
  type ScheduledPlan,
} from '../../../../src/testing/engine/runner.js';
import { ELECTOR_COVERAGE, World as ElectorWorld } from '../../../core/election/world/world.js';
import { BUCKET_COVERAGE, BucketWorld } from '../../../core/pool/jetstream/world/bucket-world.js';
import { POOL_CORE_COVERAGE, PoolWorld as PoolCoreWorld } from '../../../core/pool/world/world.js';
import { BALANCE_SCENARIO } from '../balance/scenario.js';
import { BUGS, type SoughtBug } from '../bugs/bugs.js';
import { POOL_BUGS } from '../bugs/pool-bugs.js';
import { coreScenario } from '../cores/core-world.js';
import { HOST_BUGS } from '../host-bugs/host-bugs.js';
import { HOST_OPERATOR_SCENARIO } from '../hosts/operator/scenario.js';
import { LARGE_SCENARIO, PLACEMENT_SCENARIO } from '../hosts/placement/scenario.js';
import { HOST_SCENARIO } from '../hosts/scenario.js';
import { POOL_SCENARIO } from '../pools/scenario.js';
import { MAP_BUGS } from '../replica-bugs/map-bugs.js';
import { REPLICA_BUGS } from '../replica-bugs/replica-bugs.js';
import { OPERATOR_SCENARIO } from '../replicas/operator/scenario.js';
import { MAP_SCENARIO } from '../replicas/scenario.js';
import { NODE_SCENARIO } from '../unequal-timings/nodes.js';

type CommandPlan = ScheduledPlan & { readonly harm?: string };

/** A scenario as the command runs it, with the types of its plans and events erased. */
export interface CommandScenario {
  /** The command line that selects it. */
  readonly command: string;
  readonly format: PlanFormat<CommandPlan>;
  readonly mutants: readonly SoughtBug[];
  /** The number of seeds that a worker gets at a time. They take about a second. */
  readonly chunk: number;
  /** The seeds of `--ci`, where the usual ones would take too long. */
  readonly ciSeeds?: readonly { readonly from: number; readonly count: number }[];
  /** Likewise, the number of seeds that `--ci` runs twice. */
  readonly comparedSeeds?: number;
  /** Runs a seed, and counts the coverage conditions that it meets. */
  run(
    seed: number,
    options?: Pick<ScenarioOptions<never, never, never>, 'keep' | 'untilStep' | 'trace'>,
  ): Promise<RunReport<CommandPlan> & { readonly happened: Readonly<Record<string, number>> }>;
}

export const COMMAND = 'npm run simulate --';

function entry<Plan extends ScheduledPlan, Event extends Occurrence, View extends { readonly nowMs: number }>(
  flag: string,
  scenario: Scenario<Plan, Event, View>,
  chunk: number,
  mutants: readonly SoughtBug[] = [],
): CommandScenario {
  return {
    command: `${COMMAND} ${flag}`.trim(),
    format: scenario,
    mutants,
    chunk,
    async run(seed, options) {
      const counters = scenario.coverage.map((condition) => new CoverageCounter(condition));
      const report = await runScenario(scenario, seed, { ...options, hearers: counters });
      return { ...report, happened: Object.fromEntries(counters.map(({ name, count }) => [name, count])) };
    },
  };
}

const jetStream = coreScenario((options) => new BucketWorld(options), BUCKET_COVERAGE);
const electionCore = coreScenario((options) => new ElectorWorld(options), ELECTOR_COVERAGE);
const poolCore = coreScenario((options) => new PoolCoreWorld(options), POOL_CORE_COVERAGE);

/** The scenarios of pure cores have no mutants here: the tests in test/core pass theirs to the worlds directly. */
export const SCENARIOS = {
  nodes: entry('', NODE_SCENARIO, 50, BUGS),
  pools: entry('--pools', POOL_SCENARIO, 50, POOL_BUGS),
  replicas: entry('--replicas', MAP_SCENARIO, 10, [...REPLICA_BUGS, ...MAP_BUGS]),
  operator: { ...entry('--operator', OPERATOR_SCENARIO, 15), ciSeeds: [{ from: 1, count: 500 }], comparedSeeds: 10 },
  hosts: { ...entry('--hosts', HOST_SCENARIO, 15, HOST_BUGS), ciSeeds: [{ from: 1, count: 50 }], comparedSeeds: 4 },
  'host-operator': {
    ...entry('--hosts --operator', HOST_OPERATOR_SCENARIO, 5),
    ciSeeds: [{ from: 1, count: 100 }],
    comparedSeeds: 3,
  },
  placement: { ...entry('--placement', PLACEMENT_SCENARIO, 3), ciSeeds: [{ from: 1, count: 27 }], comparedSeeds: 1 },
  'many-hosts': { ...entry('--many-hosts', LARGE_SCENARIO, 1), ciSeeds: [{ from: 1, count: 1 }], comparedSeeds: 0 },
  jetstream: entry('--jetstream', jetStream, 20),
  'election-core': entry('--election-core', electionCore, 20),
  'pool-core': entry('--pool-core', poolCore, 20),
  balance: entry('--balance', BALANCE_SCENARIO, 4),
};

export type ScenarioName = keyof typeof SCENARIOS;
