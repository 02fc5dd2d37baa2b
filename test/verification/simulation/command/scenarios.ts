import type { Occurrence } from '../../../../src/testing/engine/monitor.ts';
import type { PlanFormat } from '../../../../src/testing/engine/report.ts';
import {
  type RunReport,
  runScenario,
  type Scenario,
  type ScenarioOptions,
  type ScheduledPlan,
} from '../../../../src/testing/engine/runner.ts';
import { CoverageCounter } from '../conditions/coverage-counter.ts';

type CommandPlan = ScheduledPlan & { readonly harm?: string };

/** A scenario as the command runs it, with the types of its plans and events erased. */
export interface CommandScenario {
  /** The command line that selects it. */
  readonly command: string;
  loadFormat(): Promise<PlanFormat<CommandPlan>>;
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
  load: () => Promise<Scenario<Plan, Event, View>>,
  chunk: number,
): CommandScenario {
  return {
    command: `${COMMAND} ${flag}`.trim(),
    loadFormat: load,
    chunk,
    async run(seed, options) {
      const scenario = await load();
      const counters = scenario.coverage.map((condition) => new CoverageCounter(condition));
      const report = await runScenario(scenario, seed, { ...options, hearers: counters });
      return { ...report, happened: Object.fromEntries(counters.map(({ name, count }) => [name, count])) };
    },
  };
}

// A scenario is imported on first use. Importing all of them would take a mutant's worker longer than running its seed.
const nodes = async () => (await import('../unequal-timings/nodes.ts')).NODE_SCENARIO;
const pools = async () => (await import('../pools/scenario.ts')).POOL_SCENARIO;
const replicas = async () => (await import('../replicas/scenario.ts')).MAP_SCENARIO;
const unwellReplicas = async () => (await import('../unwell/replicas.ts')).UNWELL_REPLICAS;
const operator = async () => (await import('../replicas/operator/scenario.ts')).OPERATOR_SCENARIO;
const hosts = async () => (await import('../hosts/scenario.ts')).HOST_SCENARIO;
const unwellHosts = async () => (await import('../unwell/hosts.ts')).UNWELL_HOSTS;
const hostOperator = async () => (await import('../hosts/operator/scenario.ts')).HOST_OPERATOR_SCENARIO;
const placement = async () => (await import('../hosts/placement/scenario.ts')).PLACEMENT_SCENARIO;
const manyHosts = async () => (await import('../hosts/placement/scenario.ts')).LARGE_SCENARIO;
const balance = async () => (await import('../balance/scenario.ts')).BALANCE_SCENARIO;
const lifetimes = async () => (await import('../lifetimes/scenario.ts')).LIFETIME_SCENARIO;
const jetStream = async () => (await import('../cores/scenarios.ts')).JETSTREAM_SCENARIO;
const postgres = async () => (await import('../cores/scenarios.ts')).POSTGRES_SCENARIO;
const electionCore = async () => (await import('../cores/scenarios.ts')).ELECTION_CORE_SCENARIO;
const poolCore = async () => (await import('../cores/scenarios.ts')).POOL_CORE_SCENARIO;
const unwellNodes = async () => (await import('../unwell/nodes.ts')).UNWELL_NODES;
const unwellPools = async () => (await import('../unwell/pools.ts')).UNWELL_POOLS;
const unwellJetStream = async () => (await import('../unwell/jetstream.ts')).UNWELL_JETSTREAM;
const slowNodes = async () => (await import('../unwell/nodes.ts')).SLOW_NODES;
const slowPools = async () => (await import('../unwell/pools.ts')).SLOW_POOLS;
const slowReplicas = async () => (await import('../unwell/replicas.ts')).SLOW_REPLICAS;
const slowHosts = async () => (await import('../unwell/hosts.ts')).SLOW_HOSTS;
const recoveringNodes = async () => (await import('../unwell/nodes.ts')).RECOVERING_NODES;
const recoveringPools = async () => (await import('../unwell/pools.ts')).RECOVERING_POOLS;
const recoveringReplicas = async () => (await import('../unwell/replicas.ts')).RECOVERING_REPLICAS;
const recoveringHosts = async () => (await import('../unwell/hosts.ts')).RECOVERING_HOSTS;

export const SCENARIOS = {
  nodes: entry('', nodes, 50),
  pools: entry('--pools', pools, 50),
  replicas: entry('--replicas', replicas, 10),
  'unwell-replicas': {
    ...entry('--unwell --replicas', unwellReplicas, 10),
    ciSeeds: [{ from: 1, count: 150 }],
    comparedSeeds: 3,
  },
  operator: { ...entry('--operator', operator, 15), ciSeeds: [{ from: 1, count: 200 }], comparedSeeds: 10 },
  hosts: { ...entry('--hosts', hosts, 15), ciSeeds: [{ from: 1, count: 50 }], comparedSeeds: 4 },
  'unwell-hosts': {
    ...entry('--unwell --hosts', unwellHosts, 10),
    ciSeeds: [{ from: 1, count: 100 }],
    comparedSeeds: 3,
  },
  'host-operator': {
    ...entry('--hosts --operator', hostOperator, 5),
    ciSeeds: [{ from: 1, count: 50 }],
    comparedSeeds: 3,
  },
  placement: {
    ...entry('--placement', placement, 3),
    // Only seed 33 loses a disk.
    ciSeeds: [
      { from: 1, count: 27 },
      { from: 33, count: 1 },
    ],
    comparedSeeds: 1,
  },
  'many-hosts': { ...entry('--many-hosts', manyHosts, 1), ciSeeds: [{ from: 1, count: 1 }], comparedSeeds: 0 },
  jetstream: entry('--jetstream', jetStream, 20),
  postgres: entry('--postgres', postgres, 20),
  'election-core': entry('--election-core', electionCore, 20),
  'pool-core': entry('--pool-core', poolCore, 20),
  balance: entry('--balance', balance, 4),
  lifetimes: { ...entry('--lifetimes', lifetimes, 10), ciSeeds: [{ from: 1, count: 200 }], comparedSeeds: 3 },
  'unwell-nodes': { ...entry('--unwell', unwellNodes, 25), ciSeeds: [{ from: 1, count: 300 }], comparedSeeds: 3 },
  'unwell-pools': {
    ...entry('--unwell --pools', unwellPools, 10),
    ciSeeds: [{ from: 1, count: 150 }],
    comparedSeeds: 3,
  },
  'unwell-jetstream': {
    ...entry('--unwell --jetstream', unwellJetStream, 10),
    ciSeeds: [{ from: 1, count: 150 }],
    comparedSeeds: 3,
  },
  'slow-writes-nodes': {
    ...entry('--slow-writes', slowNodes, 25),
    ciSeeds: [{ from: 1, count: 200 }],
    comparedSeeds: 1,
  },
  'slow-writes-pools': {
    ...entry('--slow-writes --pools', slowPools, 10),
    ciSeeds: [{ from: 1, count: 40 }],
    comparedSeeds: 1,
  },
  'slow-writes-replicas': {
    ...entry('--slow-writes --replicas', slowReplicas, 10),
    ciSeeds: [{ from: 1, count: 40 }],
    comparedSeeds: 1,
  },
  'slow-writes-hosts': {
    ...entry('--slow-writes --hosts', slowHosts, 10),
    ciSeeds: [{ from: 1, count: 40 }],
    comparedSeeds: 1,
  },
  'recovery-nodes': {
    ...entry('--recovery', recoveringNodes, 25),
    ciSeeds: [{ from: 1, count: 200 }],
    comparedSeeds: 1,
  },
  'recovery-pools': {
    ...entry('--recovery --pools', recoveringPools, 10),
    ciSeeds: [{ from: 1, count: 100 }],
    comparedSeeds: 1,
  },
  'recovery-replicas': {
    ...entry('--recovery --replicas', recoveringReplicas, 10),
    ciSeeds: [{ from: 1, count: 40 }],
    comparedSeeds: 1,
  },
  'recovery-hosts': {
    ...entry('--recovery --hosts', recoveringHosts, 10),
    ciSeeds: [{ from: 1, count: 40 }],
    comparedSeeds: 1,
  },
};

export type ScenarioName = keyof typeof SCENARIOS;
