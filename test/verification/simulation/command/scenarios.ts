import type { Occurrence } from '../../../../src/testing/engine/monitor.js';
import type { Scenario, ScheduledPlan } from '../../../../src/testing/engine/runner.js';
import { nodeScenario } from '../../../../src/testing/nodes/scenario.js';
import { BUGS, type SoughtBug } from '../bugs/bugs.js';
import { POOL_BUGS } from '../bugs/pool-bugs.js';
import { POOL_SCENARIO } from '../pools/scenario.js';
import { REPLICA_BUGS } from '../replica-bugs/replica-bugs.js';
import { MAP_SCENARIO } from '../replicas/map-world.js';

/** A scenario as the command runs it, with the types of its plans and events erased. */
export interface CommandScenario {
  readonly scenario: Scenario<ScheduledPlan & { readonly harm?: string }, Occurrence, { readonly nowMs: number }>;
  /** The command line that selects it. */
  readonly command: string;
  readonly mutants: readonly SoughtBug[];
  /** The number of seeds that a worker gets at a time. They take about a second. */
  readonly chunk: number;
}

export const COMMAND = 'npm run simulate --';

export const SCENARIOS = {
  nodes: { scenario: nodeScenario(), command: COMMAND, mutants: BUGS, chunk: 50 },
  pools: { scenario: POOL_SCENARIO, command: `${COMMAND} --pools`, mutants: POOL_BUGS, chunk: 50 },
  replicas: { scenario: MAP_SCENARIO, command: `${COMMAND} --replicas`, mutants: REPLICA_BUGS, chunk: 10 },
};

export type ScenarioName = keyof typeof SCENARIOS;

export function scenarioOf(name: ScenarioName): CommandScenario {
  return SCENARIOS[name];
}
