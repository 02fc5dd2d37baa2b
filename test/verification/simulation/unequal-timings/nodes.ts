// The command's worlds of nodes. The public `drawPlan` keeps equal timings, because users have pinned its seeds.
import type { PlanTimings } from '../../../../src/testing/engine/process-timings.ts';
import { drawPlan } from '../../../../src/testing/nodes/draw-plan.ts';
import { timingsOn } from '../../../../src/testing/nodes/invariants/ground-rules.ts';
import { describePlan, type Plan } from '../../../../src/testing/nodes/plan.ts';
import { nodeScenario } from '../../../../src/testing/nodes/scenario.ts';
import { derivedRng, PlanRandom } from '../../../../src/testing/random.ts';
import { NODE_COVERAGE } from '../conditions/node-coverage.ts';
import {
  describeProcessTimings,
  drawProcessTimings,
  hasUnequalTimings,
  LONGER_WAIT,
  RESTART_COVERAGE,
  restartsBehind,
  SHORTER_GRANT,
  scaled,
  withItems,
} from './plan.ts';

function withUnequalTimings(plan: Plan): Plan & PlanTimings {
  if (!hasUnequalTimings(plan.seed)) return plan;
  const random = new PlanRandom(derivedRng(plan.seed, 'timings'));
  // With a factor of 6, the long heartbeat interval exceeds most short election timeouts.
  const factor = random.pick([1.5, 3, 3, 6]);
  const [short, long] = [plan.timings, scaled(plan.timings, factor)];
  const ids = plan.machines.filter(({ observer }) => !observer).map(({ id }) => id);
  const forgetful = plan.schedule.flatMap(({ kind, whom }) =>
    kind !== 'replaceDisk' ? [] : ids.includes(whom) ? [whom] : ids,
  );
  // The faults are spread out, or they would be over before the long startup waits.
  const schedule = plan.schedule.map((item) => ({ ...item, atMs: item.atMs * factor }));
  const quietAtMs = plan.quietAtMs * factor;
  const [leader, longMs] = [random.pick(ids), long.electionTimeoutMinMs];
  const transfer = { kind: 'transfer', whom: 'LEADER', to: leader, atMs: random.between(longMs, quietAtMs) } as const;
  const atMs = transfer.atMs + random.upTo(random.chance(0.5) ? 4 * plan.network.delayMs[1] : longMs);
  const items = [transfer, ...restartsBehind(random, ids, { leader, atMs, longMs })];
  return {
    ...plan,
    ...drawProcessTimings(random, ids, { short, long, forgetful }),
    ...withItems({ schedule, quietAtMs }, items, atMs + longMs),
  };
}

const COVERAGE: typeof NODE_COVERAGE = [
  {
    name: SHORTER_GRANT,
    source: 'rule 8',
    hears: ['delivered'],
    messages: ['heartbeatResponse'],
    matches: ({ message, to }, world) =>
      message.round > 0 && message.grantMs < timingsOn(world, to).electionTimeoutMinMs,
  },
  {
    name: 'a vote comes with too short a grant for a lease',
    source: 'rule 8',
    hears: ['delivered'],
    messages: ['voteResponse'],
    matches: ({ message, to }, world) =>
      message.standsBy && message.grantMs < timingsOn(world, to).electionTimeoutMinMs,
  },
  {
    name: LONGER_WAIT,
    source: 'rule 7',
    hears: ['sent'],
    messages: ['voteResponse'],
    matches: ({ message, from }, world) => message.retryAfterMs > timingsOn(world, from).electionTimeoutMaxMs + 1,
  },
];

export const NODE_SCENARIO = {
  ...nodeScenario(),
  coverage: [...NODE_COVERAGE, ...RESTART_COVERAGE, ...COVERAGE],
  drawPlan: (seed: number) => withUnequalTimings(drawPlan(seed)),
  describePlan: (plan: Plan) => describePlan(plan) + describeProcessTimings(plan),
};
