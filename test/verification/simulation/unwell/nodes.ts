import { quorumSize } from '../../../../src/base/quorum.ts';
import { shortestMs } from '../../../../src/testing/engine/process-timings.ts';
import type { Playback } from '../../../../src/testing/engine/runner.ts';
import { clocksKeepTime, quorumsOverlap, timingsOn } from '../../../../src/testing/nodes/invariants/ground-rules.ts';
import { healingMs } from '../../../../src/testing/nodes/invariants/liveness.ts';
import { nodeScenario } from '../../../../src/testing/nodes/scenario.ts';
import type { World } from '../../../../src/testing/nodes/world.ts';
import { networkFor } from '../pools/draw-plan.ts';
import { NODE_SCENARIO } from '../unequal-timings/nodes.ts';
import { drawAilment } from './ailments.ts';
import { ailmentCoverage, pickUnwell, playUnwellPhase, watchLeaders } from './phase.ts';
import { playRecoveryPhase, recoveryScenario } from './recovery.ts';
import { playSlowWritesPhase, slowWritesScenario } from './slow-writes.ts';

/** An unwell leader can keep its lease for a while, and the election begins only when it has lost it. */
const WITHIN_TIMEOUTS = 20;

async function playPhase(world: World, playback: Playback): Promise<void> {
  const { plan } = world;
  if (!quorumsOverlap(plan) || !clocksKeepTime(plan)) return;
  const timeoutMs = plan.timings.electionTimeoutMinMs;
  const voters = plan.machines.filter(({ observer }) => !observer);
  let unwell: readonly string[] = [];
  await playUnwellPhase(world, playback, {
    ids: plan.machines.map(({ id }) => id),
    timeoutMs,
    withinMs: WITHIN_TIMEOUTS * timeoutMs + healingMs(plan),
    drawAilments(random) {
      const candidate = random.pick(voters.filter(({ priority }) => priority !== 0));
      const others = voters.filter((voter) => voter !== candidate).map(({ id }) => id);
      unwell = pickUnwell(random, others, voters.length - quorumSize(voters.length), world.leader?.id);
      return unwell.map((id) => drawAilment(random, id, timeoutMs));
    },
    findProblem: watchLeaders(
      () => [['the cluster', world.leader?.fencingToken, world.leader?.id]],
      // A node with a shorter election timeout is the first to campaign after each of its lapses.
      (_election, former, latest) =>
        former === latest && unwell.includes(latest) && timingsOn(world, latest).electionTimeoutMinMs < timeoutMs,
    ),
  });
}

export const UNWELL_NODES = {
  ...NODE_SCENARIO,
  coverage: ailmentCoverage(),
  drawPlan(seed: number) {
    const plan = NODE_SCENARIO.drawPlan(seed);
    // A quorum is healthy only if its own round trips fit into a lease.
    const network = networkFor(shortestMs(plan, 'electionTimeoutMinMs'), plan.network);
    // Without pre-vote, a node that misses heartbeats deposes the leader each time (rule 6).
    return { ...plan, network, preVote: true };
  },
  start: nodeScenario(undefined, playPhase).start,
};

function electionsOf(world: World) {
  const { plan } = world;
  const voters = plan.machines.filter(({ observer }) => !observer);
  const candidates = voters.filter(({ priority }) => priority !== 0);
  return {
    voters: voters.map(({ id }) => id),
    others: plan.machines.filter(({ observer }) => observer).map(({ id }) => id),
    candidates: candidates.length,
    minTimeoutMs: plan.timings.electionTimeoutMinMs,
    maxTimeoutMs: plan.timings.electionTimeoutMaxMs,
    leaders: () => new Map([['the cluster', world.leader && { id: world.leader.id, token: world.leader.term }]]),
    isDispensable: (...lost: string[]) =>
      voters.filter(({ id }) => !lost.includes(id)).length >= quorumSize(voters.length) &&
      candidates.some(({ id }) => !lost.includes(id)),
  };
}

async function playSlowWrites(world: World, playback: Playback): Promise<void> {
  if (!quorumsOverlap(world.plan) || !clocksKeepTime(world.plan)) return;
  // The documented limit, on a clock that may run fast.
  const maxWriteMs = 0.9 * 8 * shortestMs(world.plan, 'electionTimeoutMaxMs');
  await playSlowWritesPhase(world, playback, { ...electionsOf(world), maxWriteMs });
}

export const SLOW_NODES = slowWritesScenario({ ...UNWELL_NODES, start: nodeScenario(undefined, playSlowWrites).start });

async function playRecovery(world: World, playback: Playback): Promise<void> {
  if (!quorumsOverlap(world.plan) || !clocksKeepTime(world.plan)) return;
  await playRecoveryPhase(world, playback, { ...electionsOf(world), withinTimeouts: 20 });
}

export const RECOVERING_NODES = recoveryScenario({
  ...UNWELL_NODES,
  start: nodeScenario(undefined, playRecovery).start,
});
